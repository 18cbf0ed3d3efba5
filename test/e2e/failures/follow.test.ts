import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';

const cluster = useCluster();
const [CHANGES, ROUNDS] = isLong ? [10_000, 5] : [600, 2];
const WRITERS = 50;
/** A node that was killed needs a snapshot. */
const SHORT_LOG = ['--snapshot_log_entries', String(CHANGES / 20), '--snapshot_keep_entries', '10'];

type Written = readonly [version: number, path: string, value: unknown];

test(`followers see each of ${CHANGES} changes once and in order, while nodes are killed`, async () => {
  for (const id of [1, 2, 3]) await cluster.add(id, ...SHORT_LOG);
  await cluster.form(3);
  const stop = new AbortController();
  let failures = 0;
  const options = { from: 0, signal: stop.signal, onFailure: () => (failures += 1) };
  // The last one has no other node, so it must go on after that node's snapshot.
  const followers = [[1, 2, 3], [2, 3, 1], [3, 1, 2], [1]].map((ids) => {
    const seen: Written[] = [];
    const follow = async () => {
      for await (const event of cluster.client(ids).follow('/counters', options)) {
        expect(event.type).not.toBe('list');
        if (event.type === 'change')
          for (const { path, after } of event.changed) seen.push([event.version, path, after]);
      }
    };
    return { seen, ended: follow() };
  });

  const writer = cluster.client();
  const written: Written[] = [];
  const perRound = CHANGES / ROUNDS;
  for (let round = 0; round < ROUNDS; round += 1) {
    const victim = round % 2 === 0 ? 1 + (round % 3) : await cluster.leader();
    const writing = Array.from({ length: WRITERS }, async (_, own) => {
      for (let i = 0; i < perRound / WRITERS; i += 1) {
        const [path, value] = [`/counters/${own}`, `${round}.${i}`];
        const { version } = await writer.data.merge(path, value);
        if (written.push([version, path, value]) % perRound === perRound / 4) await cluster.kill9(victim);
      }
    });
    await Promise.all(writing);
    await cluster.start(victim);
  }

  await waitUntil(() => followers.every(({ seen }) => seen.length >= CHANGES), 'all changes');
  stop.abort();
  written.sort(([a], [b]) => a - b);
  for (const { seen, ended } of followers) {
    await ended;
    expect(seen).toEqual(written);
  }
  expect(failures).toBeGreaterThanOrEqual(ROUNDS);
  await cluster.kill9(1, 2, 3);
});

test('a follower lists anew after a restore, and after the return to the old cluster', async () => {
  const [OLD, RESTORED] = [8, 9];
  await cluster.add(OLD);
  const { dataDir, addr } = await cluster.add(RESTORED);
  await cluster.start(OLD);
  const client = cluster.client([OLD, RESTORED], { maxBackoffMs: 200 });
  const { version: from } = await client.data.merge('/a', 'saved');
  const backup = join(cluster.scratch('backup'), 'metad.backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(OLD));
  const { version } = await client.data.merge('/a', 'lost');
  const events = client.follow('/a', { from });
  expect((await events.next()).value).toMatchObject({ type: 'change', version });

  await cluster.kill9(OLD);
  await metadctlOk(
    'restore',
    backup,
    '--data_dir',
    dataDir,
    '--advertise_cluster',
    addr,
    '--id',
    String(RESTORED),
  );
  await cluster.start(RESTORED);
  expect((await events.next()).value).toMatchObject({ type: 'list' });
  expect(await client.data.get('/a')).toMatchObject({ value: 'saved' });

  await cluster.kill9(RESTORED);
  await cluster.start(OLD);
  expect((await events.next()).value).toMatchObject({ type: 'list' });
  expect(await client.data.get('/a')).toMatchObject({ value: 'lost' });
});
