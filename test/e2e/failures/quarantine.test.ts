import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlFailure, metadctlOk } from '../../harness/metadctl.ts';
import { Database } from '../../harness/sqlite.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// A node learns from its peers that its data is wrong. It quarantines itself, and can be rebuilt.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(3);
  for (let number = 0; number < 20; number += 1) await cluster.write(1, `key/${number}`, `${number}`);
});

/** Makes it look as if the node had applied other entries at some time in the past. */
function forgeDigest(id: number): void {
  const db = new Database(join(cluster.node(id).dataDir, 'state.db'));
  // With the checksum of its position, the node would know that the file is damaged.
  db.prepare('DROP VIEW IF EXISTS seal').run();
  db.prepare('UPDATE state SET digest = ?').run(Buffer.alloc(32, 0xee));
  db.close();
}

async function metric(id: number, name: string): Promise<number> {
  const { text } = await cluster.manage(id, 'GET', '/metrics');
  const values = [...text.matchAll(new RegExp(`^${name}(?:{.*})? (\\d+)$`, 'gm'))];
  return values.reduce((sum, [, value]) => sum + Number(value), 0);
}

async function expectDifferent(id: number): Promise<void> {
  const reason = new RegExp(
    `this node is quarantined, because this node has applied different log entries up to index \\d+ than node \\d and node \\d: ` +
      `its digest is [0-9a-f]{64}, and theirs is [0-9a-f]{64}. Stop the node and rebuild it: .*metadctl cluster replace ${id}. Otherwise remove it with metadctl member remove ${id}`,
  );
  await waitUntil(() => reason.test(cluster.process(id).log), `node ${id} to detect the difference`);
  await waitUntil(
    async () => (await cluster.manage(id, 'GET', '/ready')).status === 503,
    `node ${id} not ready`,
  );
  expect((await cluster.manage(id, 'GET', '/ready')).text).toMatch(reason);
  await expect(cluster.metadata(id, '/key/1', '203.0.113.1')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  for (const query of ['', '?consistency=local'])
    expect((await cluster.post(id, `/read${query}`, 'key/1')).status, query).toBe(503);
  expect((await cluster.post(id, '/write', { Put: { key: 'never', value: 'taken' } })).status).toBe(503);
  expect(await metric(id, 'metad_quarantined')).toBe(1);
  expect(await metric(id, 'metad_digest_mismatch_total')).toBeGreaterThan(0);
  expect(cluster.process(id).exit, 'it keeps running to report this').toBeNull();
}

/** Copies the disk of a stopped node. The returned function restores the copy. */
function copyDisk(id: number): () => void {
  const { dataDir } = cluster.node(id);
  const copy = join(cluster.scratch('copy'), 'disk');
  cpSync(dataDir, copy, { recursive: true });
  return () => {
    rmSync(dataDir, { recursive: true });
    cpSync(copy, dataDir, { recursive: true });
  };
}

const SET_BACK =
  /quarantined, because its disk was rolled back, .* had entry \d+ and was in term \d+, but node \d remembers that it had reached entry \d+ and term \d+. Stop the node and rebuild it: .*remove it with metadctl member remove \d; .*A lost majority/;

async function expectSetBack(id: number): Promise<void> {
  await waitUntil(
    () => SET_BACK.test(cluster.process(id).log),
    `node ${id} to learn that its disk was set back`,
  );
  const ready = await waitUntil(async () => {
    const reply = await cluster.manage(id, 'GET', '/ready');
    return SET_BACK.test(reply.text) ? reply : null;
  }, `node ${id} to report it`);
  expect(ready.status).toBe(503);
  expect(cluster.process(id).exit, 'it keeps running to report this').toBeNull();
}

/** Follows the advice of the error message. */
async function rebuild(id: number): Promise<void> {
  const others = cluster.ids.filter((other) => other !== id);
  const [through = 0] = others;
  expect(await cluster.changeMembership(through, others)).toHaveProperty('Ok');
  if (cluster.runningIds.includes(id)) await cluster.stop(id);
  rmSync(cluster.node(id).dataDir, { recursive: true });
  cluster.launch(id, '--standby');
  await cluster.listening(id);
  expect(await cluster.addLearner(through, id)).toHaveProperty('Ok');
  expect(await cluster.changeMembership(through, cluster.ids)).toHaveProperty('Ok');
  await cluster.ready(id);
}

describe('a node that has applied different log entries than the others', () => {
  test('nodes with equal state are not quarantined', async () => {
    for (const id of [1, 2, 3]) {
      expect(await metric(id, 'metad_digest_mismatch_total')).toBe(0);
      expect(await metric(id, 'metad_quarantined')).toBe(0);
    }
  });

  test('a follower with different state quarantines itself until it is rebuilt', async () => {
    const leader = await cluster.leader();
    const odd = cluster.ids.find((id) => id !== leader) ?? 0;
    await cluster.stop(odd);
    forgeDigest(odd);
    cluster.launch(odd);
    await expectDifferent(odd);
    await cluster.write(leader, 'goes/on', 'without it');
    const other = cluster.ids.find((id) => id !== leader && id !== odd) ?? 0;
    await expect
      .poll(() => cluster.process(other).log)
      .toMatch(new RegExp(`node ${odd} has applied different log entries`));

    const { code } = await cluster.stop(odd);
    expect(code).toBe(0);
    const again = cluster.launch(odd);
    expect((await again.exited).code).toBe(1);
    const refusal = /the data directory .* is quarantined, because .*rebuild it: .*remove it/;
    expect(again.log).toMatch(refusal);
    expect(await metadctlFailure('verify', cluster.node(odd).dataDir)).toMatch(refusal);

    await rebuild(odd);
    expect(await cluster.read(odd, 'goes/on')).toBe('without it');
    expect(await metric(odd, 'metad_digest_mismatch_total')).toBe(0);
  });

  test(
    'a leader with different state is quarantined too, and the others continue without it',
    LONG_ONLY,
    async () => {
      const [odd = 0, ...rest] = cluster.ids;
      await cluster.stop(odd);
      forgeDigest(odd);
      // The node may win an election before any digests are compared. The others must not adopt its state.
      await Promise.all(rest.map((id) => cluster.stop(id)));
      for (const id of cluster.ids) cluster.launch(id);
      await expectDifferent(odd);
      const leader = await cluster.leader(rest);
      await cluster.write(leader, 'goes/on', 'without the leader');
      for (const id of rest) {
        expect(await cluster.read(id, 'goes/on')).toBe('without the leader');
        expect(await metric(id, 'metad_quarantined')).toBe(0);
      }
      await cluster.stop(odd);
      await rebuild(odd);
      expect(await cluster.read(odd, 'goes/on')).toBe('without the leader');
    },
  );
});

// A snapshot of its machine, or an old copy, has forgotten entries that the node has acknowledged.
describe('a disk that was set back in time', () => {
  test('a follower that was set back by one write is quarantined, and the write is kept', async () => {
    const leader = await cluster.leader();
    const victim = cluster.ids.find((id) => id !== leader) ?? 0;
    const others = cluster.ids.filter((id) => id !== victim);
    await cluster.stop(victim);
    const setBack = copyDisk(victim);
    await cluster.start(victim);
    await cluster.write(leader, 'acknowledged', 'by all');
    await cluster.converged();
    await cluster.stop(victim);
    setBack();
    cluster.launch(victim);
    await expectSetBack(victim);
    await waitUntil(
      () => others.some((id) => SET_BACK.test(cluster.process(id).log)),
      'another node to report the reason',
    );
    expect(cluster.runningIds).toEqual(cluster.ids);
    await cluster.write(leader, 'goes/on', 'without it');

    await cluster.stop(victim);
    const again = cluster.launch(victim);
    expect((await again.exited).code, 'a quarantined node does not start again').toBe(1);
    expect(again.log).toMatch(SET_BACK);

    await rebuild(victim);
    for (const id of cluster.ids) expect(await cluster.read(id, 'acknowledged')).toBe('by all');
  });

  test('a leader that was killed and set back is quarantined', LONG_ONLY, async () => {
    const leader = await cluster.leader();
    await cluster.kill9(leader);
    const setBack = copyDisk(leader);
    await cluster.start(leader);
    await waitUntil(async () => {
      await cluster.post(leader, '/transfer-leader', leader);
      return (await cluster.leader()) === leader;
    }, `node ${leader} to lead again`);
    await cluster.write(leader, 'acknowledged', 'under it');
    await cluster.converged();
    await cluster.kill9(leader);
    setBack();
    cluster.launch(leader);
    await expectSetBack(leader);
    const others = cluster.ids.filter((id) => id !== leader);
    for (const id of others) expect(await cluster.read(id, 'acknowledged')).toBe('under it');
    await rebuild(leader);
  });

  test('a disk that was set back while all nodes were down is detected at the start', LONG_ONLY, async () => {
    await cluster.stop(2);
    const setBack = copyDisk(2);
    await cluster.start(2);
    for (const key of ['a', 'b', 'c']) await cluster.write(1, key, 'acknowledged');
    await cluster.converged();
    for (const id of cluster.ids) await cluster.stop(id);
    setBack();
    for (const id of cluster.ids) cluster.launch(id);
    await expectSetBack(2);
    for (const id of [1, 3]) {
      await cluster.ready(id);
      expect(await cluster.read(id, 'c')).toBe('acknowledged');
    }
    await rebuild(2);
  });

  test('no write is lost if only a stopped node still has it', LONG_ONLY, async () => {
    await cluster.stop(2);
    const setBack = copyDisk(2);
    await cluster.start(2);
    await cluster.write(1, 'meanwhile', 'seen by all');
    await cluster.converged();
    await cluster.stop(2);
    await cluster.start(2);
    await cluster.stop(3);
    await cluster.write(1, 'on/two', 'acknowledged');
    await cluster.stop(2);
    await cluster.stop(1);
    setBack();
    // The two nodes are a majority, but node 3 knows that node 2 had more entries.
    for (const id of [2, 3]) cluster.launch(id);
    await expectSetBack(2);
    await cluster.start(1);
    await cluster.ready(3);
    expect(await cluster.read(3, 'on/two')).toBe('acknowledged');
    await rebuild(2);
  });

  test('healthy disks are never refused, after kills, long absence and moves', async () => {
    await cluster.kill9(2);
    for (let number = 0; number < 50; number += 1) await cluster.write(1, `away/${number}`, 'written');
    await cluster.start(2);
    await cluster.kill9(...cluster.ids);
    for (const id of cluster.ids) cluster.launch(id);
    for (const id of cluster.ids) await cluster.ready(id);
    await cluster.stop(3);
    const { dataDir } = cluster.node(3);
    const { dataDir: moved } = await cluster.add(3);
    expect(moved).toBe(dataDir);
    cluster.launch(3);
    await cluster.listening(3);
    expect(await cluster.addLearner(1, 3)).toHaveProperty('Ok');
    await cluster.ready(3);
    for (const id of cluster.ids) {
      expect(await cluster.read(id, 'away/49')).toBe('written');
      expect(cluster.process(id).log).not.toMatch(/set back|rolled back/);
    }
  });

  test(
    'a healthy node survives a majority that has lost committed entries, and its data can be backed up',
    LONG_ONLY,
    async () => {
      await cluster.stop(3);
      await cluster.stop(2);
      const setBack = copyDisk(2);
      await cluster.start(2);
      // The others use the same terms again. If they reached the index of its last entry in one of them, the logs would seem to match.
      for (let count = 0; count < 20; count += 1) await cluster.write(1, 'only/here', 'acknowledged');
      await cluster.stop(2);
      // A stopping leader hands over, which begins another term.
      const { current_term: lastTerm } = (await cluster.metrics(1)).Ok;
      await cluster.stop(1);
      setBack();
      // Neither node can detect the loss: one disk has forgotten the entry, the other never had it.
      await Promise.all([2, 3].map((id) => cluster.start(id)));
      // In an earlier term than that of node 1, they would follow node 1, and lose what they have written instead.
      while ((await cluster.metrics(2)).Ok.current_term <= lastTerm) {
        await cluster.kill9(2, 3);
        await Promise.all([2, 3].map((id) => cluster.start(id)));
      }
      for (const key of ['x', 'y', 'z', 'and/more']) await cluster.write(3, key, 'instead');

      cluster.launch(1);
      const reason =
        /quarantined, because the leader's log contradicts committed entry \d+.* metadctl backup --local/;
      await waitUntil(
        () => reason.test(cluster.process(1).log),
        'node 1 to report that the others have lost entries',
      );
      expect(cluster.runningIds).toEqual([1, 2, 3]);
      const backup = join(cluster.scratch('backup'), 'of-node-1');
      await metadctlOk('backup', backup, '--local', ...cluster.endpoints(1));
      await cluster.add(9);
      await cluster.start(9, '--trust_backup', '--restore', backup);
      expect(await cluster.read(9, 'only/here')).toBe('acknowledged');
    },
  );
});
