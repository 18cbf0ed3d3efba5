import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { agreedState, type ShownLogId, useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

/** So short that every test compacts the log many times. */
const SHORT_LOG = ['--snapshot_log_entries', '80', '--snapshot_keep_entries', '10'];

const VALUE = 'v'.repeat(1000);

beforeAll(() => cluster.form(3, ...SHORT_LOG));

/** Overwrites a few keys many times, with concurrent writes. */
async function overwrite(through: number, count: number): Promise<void> {
  const clients = 16;
  await Promise.all(
    Array.from({ length: clients }, async (_, client) => {
      for (let number = 0; number < count / clients; number += 1) {
        await cluster.write(through, `over/${client}`, `${VALUE}${number}`);
      }
    }),
  );
}

async function purgedTo(id: number): Promise<number> {
  return (await cluster.metrics(id)).Ok.purged?.index ?? 0;
}

/**
 * Writes until the node has compacted everything that it had applied before. Returns the last compacted
 * index.
 */
async function compacted(id: number, writes = 160): Promise<number> {
  const applied = (await cluster.metrics(id)).Ok.last_applied?.index ?? 0;
  await overwrite(id, writes);
  return waitUntil(async () => {
    const purged = await purgedTo(id);
    return purged > applied && purged;
  }, `node ${id} compacts its log beyond entry ${applied}`);
}

async function restart(id: number): Promise<void> {
  await cluster.start(id, ...SHORT_LOG);
}

test('a learner that is added after a compaction gets the whole state at the same version', async () => {
  const leader = await cluster.leader();
  await cluster.write(leader, 'before/compaction', 'kept');
  await compacted(leader);
  await cluster.add(4);
  cluster.launch(4, '--standby', ...SHORT_LOG);
  await cluster.listening(4);
  expect(await cluster.addLearner(leader, 4)).toHaveProperty('Ok');
  await cluster.ready(4);
  const { content } = await agreedState(cluster);
  expect(content.get('before/compaction')).toBe('kept');
  await expect.poll(() => cluster.process(4).log).toContain('installed a snapshot');
});

test('a follower that missed compacted entries gets a snapshot during writes, and nothing is lost', async () => {
  const leader = await cluster.leader();
  const follower = [1, 2, 3].find((id) => id !== leader) ?? 0;
  await cluster.kill9(follower);
  await compacted(leader);
  const stream = new WriteStream(cluster, 'meanwhile');
  await restart(follower);
  await waitUntil(() => stream.acknowledged.length > 100, 'writes during the snapshot');
  await stream.stop();
  const { content } = await agreedState(cluster);
  expect(findLoss(stream.writes, content)).toEqual([]);
  await expect.poll(() => cluster.process(follower).log).toContain('installed a snapshot');
});

test('POST /snapshot takes a snapshot of everything that the node has applied', async () => {
  for (const id of [1, 4]) {
    const applied = await cluster.converged();
    const reply = await cluster.post(id, '/snapshot', null);
    expect(reply.status).toBe(200);
    const { log_id } = (json(reply) as { Ok: { log_id: ShownLogId } }).Ok;
    expect(log_id.index).toBeGreaterThanOrEqual(applied);
    expect((await cluster.metrics(id)).Ok.snapshot).toEqual(log_id);
  }
});

test('a damaged snapshot is detected, and a new one is taken and sent', LONG_ONLY, async () => {
  const leader = await cluster.leader();
  const follower = [1, 2, 3].find((id) => id !== leader) ?? 0;
  await cluster.kill9(follower);
  await compacted(leader);
  expect((await cluster.post(leader, '/snapshot', null)).status).toBe(200);
  await cluster.kill9(leader);
  const directory = join(cluster.node(leader).dataDir, 'snapshots');
  const [file = ''] = readdirSync(directory);
  writeFileSync(join(directory, file), Buffer.alloc(100, 1), { flag: 'r+' });
  await restart(leader);
  const reply = await cluster.post(leader, '/snapshot', null);
  expect(reply.status).toBe(200);
  await restart(follower);
  await agreedState(cluster);
});

test("the log's disk use is bounded under endless overwrites", LONG_ONLY, async () => {
  const leader = await cluster.leader();
  const size = () => statSync(join(cluster.node(leader).dataDir, 'log.db')).size;
  await compacted(leader, 320);
  const before = size();
  await overwrite(leader, 800);
  expect(size()).toBeLessThanOrEqual(before * 1.5);
});
