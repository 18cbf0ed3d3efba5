import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { verifyBackup } from '@metad/kv-store/internal';
import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { filesWith } from '../../harness/file-search.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import type { WriteStream } from '../../harness/write-stream.ts';

export interface Round {
  readonly cluster: Cluster;
  readonly number: number;
  /** The node whose fsync triggers the cut. */
  readonly victim: number;
  readonly stream: WriteStream;
  /** Starts a standby node, which also loses power if all nodes do. */
  readonly startSpare: () => Promise<{ readonly id: number; readonly addr: string }>;
}

/** What a cluster is doing when the power fails. */
export interface Activity {
  /** The power fails at one of the victim's first `count` syncs of a path that contains `path`, or when `run` ends. */
  readonly syncs: { readonly path: string; readonly count: number };
  /** May fail because of the cut. */
  run(): Promise<unknown>;
  /** Runs after the cut, before the nodes start. */
  checkDisk?(): void;
  /** Runs after the nodes have started and `run` has ended. */
  check?(): Promise<void> | void;
}

export async function moreWrites(stream: WriteStream, count: number): Promise<void> {
  const wanted = stream.acknowledged.length + count;
  await waitUntil(() => stream.acknowledged.length >= wanted, `${count} more acknowledged writes`);
}

export async function writes({ cluster, victim }: Round): Promise<Activity> {
  return {
    syncs: { path: 'log.db', count: 5 },
    async run() {
      // A value of many pages can be torn.
      for (const digit of '123456') await cluster.write(victim, 'large', digit.repeat(50_000));
    },
    async check() {
      expect((await cluster.readAll(victim)).get('large') ?? 'missing').toMatch(/^(missing|(\d)\2{49999})$/);
    },
  };
}

export async function snapshot({ cluster, victim }: Round): Promise<Activity> {
  return { syncs: { path: '/snapshots', count: 3 }, run: () => cluster.post(victim, '/snapshot', null) };
}

/** The victim falls so far behind that the leader sends it a snapshot. */
export async function snapshotTransfer({ cluster, victim, stream }: Round): Promise<Activity> {
  await cluster.kill9(victim);
  const last = (await cluster.metrics(await cluster.leader())).Ok.last_log_index ?? 0;
  for (const id of cluster.runningIds) {
    await waitUntil(async () => {
      await moreWrites(stream, 6);
      await cluster.post(id, '/snapshot', null);
      return ((await cluster.metrics(id)).Ok.purged?.index ?? 0) > last + 1;
    }, `node ${id} to compact its log`);
  }
  return {
    syncs: { path: '/state-', count: 3 },
    run() {
      cluster.launch(victim);
      return waitUntil(
        async () => (await cluster.manage(victim, 'GET', '/ready')).status === 200,
        'the transfer',
      );
    },
  };
}

/** Adds a node, promotes it and removes it. */
export async function membershipChange({ cluster, victim, stream, startSpare }: Round): Promise<Activity> {
  // Without other writes, each sync of the log belongs to one of the five membership entries.
  await stream.stop();
  const { id, addr } = await startSpare();
  const remaining = [
    () => cluster.addLearner(victim, id, addr),
    () => cluster.changeMembership(victim, [...cluster.ids, id]),
    () => cluster.changeMembership(victim, cluster.ids),
  ];
  let acknowledgedIndex = 0;
  const run = async () => {
    for (const change of [...remaining]) {
      const response = await change();
      if ('Err' in response) throw new Error(JSON.stringify(response));
      acknowledgedIndex = response.Ok.log_id.index;
      remaining.shift();
    }
    return true;
  };
  const current = async () => (await cluster.metrics(victim)).Ok.membership_config;
  return {
    syncs: { path: 'log.db', count: 5 },
    run,
    async check() {
      await waitUntil(() => cluster.readAll(victim), 'a linearizable read');
      expect((await current()).log_id?.index).toBeGreaterThanOrEqual(acknowledgedIndex);
      await waitUntil(run, 'the remaining membership changes');
      await expect.poll(async () => (await current()).membership.configs).toEqual([cluster.ids]);
    },
  };
}

export async function erase({ cluster, victim, number }: Round): Promise<Activity> {
  const secret = `the-secret-of-round-${number}.`;
  const client = cluster.client([victim]);
  await client.data.merge('/secret', { password: secret });
  await client.cluster.takeSnapshot();
  await client.data.delete('/secret');
  const copies = (id: number) => filesWith(secret, cluster.node(id).dataDir);
  // The search fails if the node removes a file meanwhile.
  const copiesWhileRunning = (id: number) => waitUntil(() => copies(id), 'a search of the files');
  expect(await copiesWhileRunning(victim)).not.toEqual([]);
  let version: number | undefined;
  let hasFinished = false;
  const finish = async (id: number) => {
    version ??= (await client.erase('/secret')).version;
    const [wanted, node] = [version, cluster.client([id]).cluster];
    return waitUntil(
      async () => ((await node.status()).cleared_version ?? 0) >= wanted,
      `the erase on node ${id}`,
    );
  };
  return {
    syncs: { path: '/state', count: 8 },
    async run() {
      hasFinished = await finish(victim);
    },
    checkDisk() {
      if (hasFinished) expect(copies(victim)).toEqual([]);
    },
    async check() {
      for (const id of cluster.ids) {
        await finish(id);
        expect(await copiesWhileRunning(id)).toEqual([]);
      }
    },
  };
}

export async function backup({ cluster, victim }: Round): Promise<Activity> {
  const file = join(cluster.scratch('backup'), 'metad.backup');
  const version = await cluster.version(victim);
  let code: number | null = null;
  return {
    syncs: { path: 'backup.part', count: 1 },
    async run() {
      ({ code } = await metadctl('backup', file, ...cluster.endpoints(victim)));
    },
    check() {
      if (code === 0) expect(verifyBackup(file).version).toBeGreaterThanOrEqual(version);
      else expect(existsSync(file)).toBe(false);
      expect(existsSync(join(cluster.node(victim).dataDir, 'backup.part'))).toBe(false);
    },
  };
}
