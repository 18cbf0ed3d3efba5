import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type ChangeAnswer, type ShownMembership, useCluster } from '../../harness/cluster.ts';
import { type Reply, send, versionOf } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const CLIENT = '10.0.0.7';
const SAID = /this node was removed from its cluster/;
const HELD_TIMEOUT_MS = 150_000;
const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  for (let number = 0; number < 50; number += 1) await cluster.write(1, `early/${number}`, `${number}`);
});

function membershipOf(answer: ChangeAnswer): ShownMembership {
  if ('Err' in answer) throw new Error(`refused: ${JSON.stringify(answer)}`);
  return answer.Ok.membership;
}

function nodeIds(membership: ShownMembership): number[] {
  return Object.keys(membership.nodes).map(Number);
}

async function startStandby(id: number): Promise<void> {
  await cluster.add(id, '--standby');
  cluster.launch(id);
  await cluster.listening(id);
}

async function addStandby(id: number, through: number): Promise<ShownMembership> {
  const membership = membershipOf(await cluster.addLearner(through, id));
  await cluster.ready(id);
  return membership;
}

/** Expects local and linearizable reads on node `id` to return the version of node `source`. */
async function expectSameVersion(id: number, source: number): Promise<void> {
  const version = await cluster.version(source);
  const linearizable = await cluster.metadata(id, '/?consistency=linearizable', '203.0.113.1');
  expect(versionOf(linearizable)).toBe(version);
  expect(versionOf(await cluster.manage(id, 'GET', '/v1/data'))).toBe(version);
  expect(await cluster.version(id), 'a local read after a linearizable one').toBe(version);
}

/** Expects every running node to report how many more voters may fail, and which peer it cannot reach. */
async function expectFaultTolerance(voters: number, unlinked: number | null): Promise<void> {
  for (const id of cluster.runningIds) {
    await waitUntil(async () => {
      const { text } = await cluster.manage(id, 'GET', '/metrics');
      const cut = [...text.matchAll(/^metad_peer_link\{peer="(\d+)"\} 0$/gm)].map((match) =>
        Number(match[1]),
      );
      const isTold = text.includes(`\nmetad_fault_tolerance ${voters}\n`);
      return isTold && String(cut) === String(unlinked === null ? [] : [unlinked]);
    }, `node ${id} to report that ${voters} more voters may fail`);
  }
}

/** Removes the node through another one. */
async function remove(id: number): Promise<void> {
  await setVoters(cluster.ids.filter((other) => other !== id));
}

/** Retries, because a new leader may have another membership change in progress. */
async function setVoters(voters: readonly number[]): Promise<void> {
  const [through = 0] = voters;
  await waitUntil(async () => 'Ok' in (await cluster.changeMembership(through, voters)), `voters ${voters}`);
}

async function expectRemoved(id: number): Promise<void> {
  await waitUntil(
    async () => SAID.test((await cluster.manage(id, 'GET', '/ready')).text),
    `node ${id} to know that it was removed`,
  );
  const ready = await cluster.manage(id, 'GET', '/ready');
  expect([ready.status, ready.text]).toEqual([
    503,
    expect.stringMatching(/add it again with metadctl member add/),
  ]);
  for (const path of ['/color', '/color?wait=true', '/color?consistency=linearizable']) {
    await expect(cluster.metadata(id, path, CLIENT), path).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  }
  for (const path of ['/read', '/read?consistency=local'])
    expect(await cluster.post(id, path, 'color'), path).toMatchObject({ status: 503 });
  const write = await cluster.post(id, '/write', { Put: { key: 'never', value: 'taken' } });
  expect([write.status, write.headers['x-metad-error']]).toEqual([503, expect.stringMatching(SAID)]);
  const status = await metadctl('status', ...cluster.endpoints(id));
  expect(status).toEqual({
    code: 1,
    output: expect.stringMatching(
      new RegExp(
        `\nmetadctl: node ${id} was removed from the cluster; .*query one of the members above.*\n$`,
      ),
    ),
  });
  expect((await cluster.manage(id, 'GET', '/metrics')).text).toMatch(/^metad_removed 1$/m);
  expect(cluster.process(id).exit, 'it keeps running to report this').toBeNull();
}

/** A request that is answered only when the data changes. */
function held(id: number, path: string, headers: Record<string, string> = {}): Promise<Reply> {
  const all = { 'X-Forwarded-For': CLIENT, ...headers };
  return send({ port: cluster.node(id).ports.metadata, path, headers: all, timeoutMs: HELD_TIMEOUT_MS });
}

/** Adds the removed node again, with its old data. */
async function addAgain(id: number): Promise<void> {
  const other = cluster.ids.find((candidate) => candidate !== id) ?? 0;
  await waitUntil(async () => 'Ok' in (await cluster.addLearner(other, id)), `node ${id} to be added`);
  await cluster.ready(id);
  await cluster.write(id, 'color', 'green');
  expect(await cluster.metadata(id, '/color', CLIENT)).toMatchObject({ status: 200, text: '"green"' });
  await setVoters(cluster.ids);
}

test('a standby waits until it is asked to join', async () => {
  await Promise.all([startStandby(2), startStandby(3)]);
  const ready = await cluster.manage(2, 'GET', '/ready');
  expect(ready.status).toBe(503);
  // It has no data yet, so it must not answer 404.
  await expect(cluster.metadata(2, '/early/1', '203.0.113.1')).rejects.toMatchObject({
    code: 'ECONNREFUSED',
  });
});

test('node 2 is added as a learner and reads at the same version', async () => {
  const membership = await addStandby(2, 1);
  expect(membership.configs).toEqual([[1]]);
  expect(nodeIds(membership)).toEqual([1, 2]);
  await expectSameVersion(2, 1);
  expect(await cluster.readAll(2)).toEqual(await cluster.readAll(1));
  await cluster.write(2, 'through/learner', 'forwarded');
  expect(await cluster.read(2, 'through/learner')).toBe('forwarded');
  await expectSameVersion(2, 1);
});

test('node 3 is added through the learner, and all three become voters', async () => {
  expect(nodeIds(await addStandby(3, 2))).toEqual([1, 2, 3]);
  const membership = membershipOf(await cluster.changeMembership(3, [1, 2, 3]));
  expect(membership.configs).toEqual([[1, 2, 3]]);
  expect(nodeIds(membership)).toEqual([1, 2, 3]);
  await expectSameVersion(3, 1);
});

test('an invalid change is refused with its error name, through any node', async () => {
  const before = (await cluster.metrics(1)).Ok.membership_config;
  for (const id of [1, 2, 3]) {
    const unknown = await cluster.changeMembership(id, [1, 2, 9]);
    const learnerNotFound = { LearnerNotFound: { node_id: 9 } };
    expect(unknown).toMatchObject({ Err: { APIError: { ChangeMembershipError: learnerNotFound } } });
    const empty = await cluster.changeMembership(id, []);
    expect(empty).toMatchObject({ Err: { APIError: { ChangeMembershipError: { EmptyMembership: {} } } } });
  }
  expect((await cluster.metrics(1)).Ok.membership_config).toEqual(before);
});

test('a cluster of three works without its leader', async () => {
  const killed = await cluster.leader();
  const [one = 0, other = 0] = cluster.runningIds.filter((id) => id !== killed);
  await cluster.kill9(killed);
  await waitUntil(
    () => cluster.write(one, 'without', 'leader').then(() => true),
    'a write without the old leader',
  );
  expect(await cluster.read(other, 'without')).toBe('leader');
  await expectFaultTolerance(0, killed);
  // Such a typo would leave a cluster that cannot decide anything without the dead node.
  expect(await cluster.changeMembership(one, [one, killed])).toEqual({
    Err: {
      APIError: {
        Unreachable: { message: expect.stringMatching(`^node ${killed} does not respond to the leader`) },
      },
    },
  });
  await cluster.write(other, 'after', 'the typo');
  await cluster.start(killed);
  await expectFaultTolerance(1, null);
  await cluster.converged();
  await expectSameVersion(killed, one);
});

describe('a removed node reports its removal on all ports, and can be added again with its data:', () => {
  beforeAll(async () => {
    await cluster.manage(1, 'PUT', '/v1/data/color', 'red');
    await cluster.manage(1, 'PUT', '/v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }] });
    await cluster.converged();
  });

  test('a removed follower ends waits and streams, and serves no old data', async () => {
    const leader = await cluster.leader();
    const id = cluster.ids.find((other) => other !== leader) ?? 0;
    const seen = versionOf(await cluster.metadata(id, '/color', CLIENT));
    const waiting = held(id, `/color?wait=true&timeout=600&prev_version=${seen}`);
    const sentAway = expect(waiting).rejects.toMatchObject({ code: 'ECONNRESET' });
    const stream = held(id, '/color', { Accept: 'text/event-stream' });
    await remove(id);
    await sentAway;
    expect((await stream).text, 'a stream is ended').toMatch(/event: state/);
    await expectRemoved(id);
    await cluster.stop(id);
    cluster.launch(id);
    await expectRemoved(id);
    await addAgain(id);
  });

  test('a removed leader', async () => {
    const id = await cluster.leader();
    await remove(id);
    await expectRemoved(id);
    await addAgain(id);
  });

  test('a removed node that restarts during an outage, before and after it is added again', async () => {
    const restartAlone = async () => {
      await Promise.all(cluster.runningIds.map((id) => cluster.kill9(id)));
      cluster.launch(3, '--last_state_after', '1s');
    };
    const startOthers = () => Promise.all([1, 2].map((id) => cluster.start(id)));
    cluster.serveStale(3);
    await remove(3);
    await expectRemoved(3);
    await restartAlone();
    await expectRemoved(3);
    const file = join(cluster.node(3).dataDir, 'removed.txt');
    const saved = readFileSync(file);
    await startOthers();
    await addAgain(3);
    await waitUntil(() => !existsSync(file), 'the deletion of the file');
    await cluster.stop(3);
    // An earlier release would not have deleted the file.
    writeFileSync(file, saved);
    await restartAlone();
    await waitUntil(async () => (await cluster.metadata(3, '/color', CLIENT)).status === 200, 'stale data');
    await startOthers();
  });

  test('a node that was removed while it was down', async () => {
    await cluster.stop(3);
    await remove(3);
    cluster.launch(3);
    await expectRemoved(3);
    await addAgain(3);
  });
});

test('a leader that removes itself is replaced, and leaves the membership', async () => {
  await cluster.converged();
  const removed = await cluster.leader();
  const rest = cluster.runningIds.filter((id) => id !== removed);
  const membership = membershipOf(await cluster.changeMembership(removed, rest));
  expect(membership.configs).toEqual([rest]);
  expect(nodeIds(membership)).toEqual(rest);
  expect(rest).toContain(await cluster.leader(rest));
  await cluster.write(rest[0] ?? 0, 'two', 'left');
  await cluster.stop(removed);
});

test("the cluster shrinks to one node when the leader's removal is requested through the other node", async () => {
  const ids = cluster.runningIds;
  const leader = await cluster.leader();
  const last = ids.find((id) => id !== leader) ?? 0;
  const membership = membershipOf(await cluster.changeMembership(last, [last]));
  expect(membership).toEqual({ configs: [[last]], nodes: { [last]: { addr: cluster.node(last).addr } } });
  expect(await cluster.leader([last])).toBe(last);
  await cluster.stop(leader);

  await cluster.write(last, 'one', 'left');
  const content = await cluster.readAll(last);
  for (let number = 0; number < 50; number += 1) expect(content.get(`early/${number}`)).toBe(`${number}`);
  expect(content.get('one')).toBe('left');
  await cluster.stop(last);
  await cluster.start(last);
  expect(await cluster.readAll(last)).toEqual(content);
});
