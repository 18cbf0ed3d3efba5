import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, versionOf } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, type Write, WriteStream } from '../../harness/write-stream.ts';
import { isLong } from '../../runner/effort.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(3));

describe('kill -9 of the leader under a stream of writes', () => {
  test('another node leads, no acknowledged write is lost, and the killed node catches up', async () => {
    const stream = new WriteStream(cluster, 'stream');
    await waitUntil(() => stream.acknowledged.length > 100, 'a hundred acknowledged writes');

    const killed = await cluster.leader();
    const before = (await cluster.metrics(killed)).Ok.current_term;
    await cluster.kill9(killed);
    const killedAt = performance.now();
    const leader = await waitUntil(async () => {
      const { Ok } = await cluster.metrics(await cluster.leader());
      return Ok.current_term > before ? Ok.id : null;
    }, 'a leader of a newer term');
    expect(leader).not.toBe(killed);
    const electedAt = performance.now();
    const sinceElection = stream.acknowledged.length;
    await waitUntil(
      () => stream.acknowledged.length > sinceElection + 100,
      'a hundred more acknowledged writes',
    );

    await cluster.start(killed);
    await stream.stop();
    await cluster.converged();
    for (const id of cluster.ids) {
      expect(findLoss(stream.writes, await cluster.readAll(id)), `node ${id}`).toEqual([]);
    }
    const unknown = stream.writes.length - stream.acknowledged.length - stream.refused.length;
    console.info(
      `fail-over: another leads ${Math.round(electedAt - killedAt)} ms after the kill; of ${stream.writes.length} ` +
        `writes ${stream.refused.length} were refused and ${unknown} have an unknown outcome`,
    );
  });

  test('all nodes have the same data at the same version', async () => {
    await cluster.converged();
    const contents = await Promise.all(cluster.ids.map((id) => cluster.readAll(id)));
    const versions = await Promise.all(cluster.ids.map((id) => cluster.version(id)));
    for (const content of contents) expect([...content]).toEqual([...(contents[0] ?? [])]);
    expect(new Set(versions).size, `versions ${versions}`).toBe(1);
  });

  test('writes are acknowledged again after each further kill', LONG_ONLY, async () => {
    for (let round = 1; round <= 3; round += 1) {
      const killed = await cluster.leader();
      const witness = cluster.ids.find((id) => id !== killed) ?? 0;
      await cluster.kill9(killed);
      const killedAt = performance.now();
      await waitUntil(
        () => cluster.write(witness, `round/${round}`, 'written').then(() => true),
        'an acknowledged write without the old leader',
      );
      console.info(
        `fail-over ${round}: first write acknowledged ${Math.round(performance.now() - killedAt)} ms after`,
      );
      await cluster.start(killed);
      expect(await cluster.read(killed, `round/${round}`)).toBe('written');
    }
  });

  test('a leader that hangs is replaced, and follows when it resumes', async () => {
    const hung = await cluster.leader();
    const others = cluster.ids.filter((id) => id !== hung);
    cluster.pause(hung);
    const next = await cluster.leader(others);
    await cluster.write(next, 'hung', 'written by the next leader');
    // The read is already waiting when the node resumes. The node still believes that it leads.
    const reading = cluster.read(hung, 'hung');
    cluster.resume(hung);
    expect(await reading).toBe('written by the next leader');
    await cluster.write(hung, 'after', 'forwarded');
    await cluster.converged();
  });
});

test('after kill -9 of all nodes at once, no acknowledged write is lost', async () => {
  const writes: Write[] = [];
  for (let round = 1; round <= (isLong ? 3 : 1); round += 1) {
    const stream = new WriteStream(cluster, `round-${round}`);
    await waitUntil(() => stream.acknowledged.length > 100, 'a hundred acknowledged writes');
    await cluster.kill9(...cluster.ids);
    await stream.stop();
    writes.push(...stream.writes);

    for (const id of cluster.ids) cluster.launch(id);
    for (const id of cluster.ids) await cluster.ready(id);
    await cluster.converged();
    for (const id of cluster.ids) {
      expect(findLoss(writes, await cluster.readAll(id)), `node ${id} after round ${round}`).toEqual([]);
    }
    const versions = await Promise.all(cluster.ids.map((id) => cluster.version(id)));
    expect(new Set(versions).size, `versions ${versions}`).toBe(1);
    expect(versions[0]).toBeGreaterThanOrEqual(
      writes.filter(({ outcome }) => outcome === 'acknowledged').length,
    );
  }
});

// One of three nodes is not a majority. It acknowledges no writes, but with serve-stale it still serves
// local reads, so that machines can boot.
describe('a node without a majority', () => {
  const client = '192.0.2.7';

  beforeAll(async () => {
    cluster.serveStale(...cluster.ids);
    await cluster.manage(1, 'PUT', '/v1/data', { kept: 'as it is' });
    await cluster.manage(1, 'PUT', '/v1/rule', { [client]: [{ path: '/', mode: 1 }] });
    await cluster.converged();
  });

  test('a leader whose followers hang acknowledges no write, and its answers remain true', async () => {
    const leader = await cluster.leader();
    const others = cluster.ids.filter((id) => id !== leader);
    for (const id of others) cluster.pause(id);
    const replies = await Promise.all([
      cluster.post(leader, '/write', { Put: { key: 'hung/kv', value: 'x' } }),
      cluster.manage(leader, 'PUT', '/v1/data/hung/manage', 'x'),
    ]).finally(() => {
      for (const id of others) cluster.resume(id);
    });
    // The entries are in the leader's log, but not on a majority. They may or may not be committed later.
    for (const reply of replies) expect([503, 504], reply.text).toContain(reply.status);

    await waitUntil(
      () => cluster.write(leader, 'after', 'resumed').then(() => true),
      'a write after they resume',
    );
    const content = await cluster.readAll(leader);
    const keys = ['hung/kv', 'hung/manage'];
    for (const [index, { status }] of replies.entries()) {
      if (status === 503)
        expect(content.has(keys[index] ?? ''), 'a refused write is never applied').toBe(false);
    }
    for (const id of cluster.ids) expect(await cluster.readAll(id)).toEqual(content);
  });

  test('refuses writes and linearizable reads in time, and serves local reads', async () => {
    const alone = await cluster.leader();
    await cluster.converged();
    const version = await cluster.version(alone);
    await cluster.kill9(...cluster.ids.filter((id) => id !== alone));
    await waitUntil(
      async () => (await cluster.metrics(alone)).Ok.state !== 'Leader',
      'the leader to step down',
    );

    const [write, manage, read, ...reads] = await Promise.all([
      cluster.post(alone, '/write', { Put: { key: 'a', value: 'b' } }),
      cluster.manage(alone, 'PUT', '/v1/data/a', 'b'),
      cluster.post(alone, '/read', 'kept'),
      cluster.manage(alone, 'GET', '/v1/data'),
      cluster.metadata(alone, '/kept?consistency=linearizable', client),
      cluster.manage(alone, 'GET', '/ready'),
    ]);
    expect([write.status, write.text]).toEqual([503, '"Err"']);
    expect(write.headers['x-metad-error']).toMatch(/leader/i);
    expect([manage.status, json(manage)]).toMatchObject([503, { code: 503, type: 'ERROR' }]);
    for (const refused of [write, manage]) expect(refused.headers['retry-after']).toMatch(/^\d+$/);
    expect([read.status, json(read)]).toMatchObject([503, { err: { code: 503 } }]);
    expect(reads.map(({ status }) => status)).toEqual([503, 503, 503]);

    const local = await cluster.metadata(alone, '/kept', client);
    expect([local.status, json(local), versionOf(local)]).toEqual([200, 'as it is', version]);
    expect((await cluster.manage(alone, 'GET', '/health')).status).toBe(200);
  });

  test('works again as soon as another node is back', async () => {
    const [alone = 0] = cluster.runningIds;
    const back = cluster.ids.find((id) => id !== alone) ?? 0;
    await cluster.start(back);
    await cluster.write(back, 'a', 'b');
    expect(await cluster.read(alone, 'a')).toBe('b');
  });

  test('does not consider itself removed', async () => {
    await cluster.converged();
    await cluster.kill9(await cluster.leader());
    const [alone = 0] = cluster.runningIds;
    await waitUntil(
      async () => (await cluster.manage(alone, 'GET', '/ready')).text.includes('no leader is known'),
      `node ${alone} to miss its leader`,
    );
    expect((await cluster.manage(alone, 'GET', '/ready')).text).not.toMatch(
      /this node was removed from its cluster/,
    );
    expect((await cluster.metadata(alone, '/kept', client)).status).toBe(200);
    const { output } = await metadctl('status', ...cluster.endpoints(alone));
    expect(output).toMatch(/the cluster has no leader/);
  });
});
