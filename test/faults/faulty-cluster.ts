import { afterAll, beforeAll } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { OFTEN_COMPARED } from '../harness/comparison.ts';
import { DISK_FAULTS, NODE_FAULTS, SLOW_FAULTS } from './causes/faults.ts';
import { addBehind, PeerNetwork } from './causes/peer-network.ts';
import { compilePreload } from './causes/preload.ts';
import { SlowNodes, whyNoSlowDisks } from './causes/slow-nodes.ts';
import { FULL_RESERVE, SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';
import { WallClocks } from './causes/wall-clocks.ts';
import { type KillLoopOptions, SHORT_LOG } from './kill-loop.ts';
import { LEARNER, LearnerGuests } from './load/learner-guests.ts';

export const ROUND_LIMIT_MS = 120_000;

/**
 * Starts the nodes of a kill loop for the tests of one suite, with as many causes of faults as this machine allows.
 * `scripts` has the `metad` of each node that runs another release. The returned function works once the tests run.
 */
export function useFaultyCluster(
  scripts: () => ReadonlyMap<number, string> = () => new Map(),
): () => Omit<KillLoopOptions, 'rounds' | 'seed'> {
  const [cluster, apart] = [useCluster(), useCluster()];
  const guests = new LearnerGuests(cluster, apart);
  const network = new PeerNetwork();
  const disks = new Map<number, SmallDisk>();
  let slow: SlowNodes;
  let clocks: WallClocks | null = null;

  afterAll(async () => {
    await network.close();
    await cluster.kill9(...cluster.runningIds);
    for (const disk of disks.values()) disk.unmount();
  });

  beforeAll(async () => {
    for (const [id, script] of scripts()) (id === LEARNER ? apart : cluster).install(id, script);
    const preload = compilePreload('jumping-clock');
    if ('missing' in preload) console.warn(`does not change clocks or slow down nodes: ${preload.missing}`);
    else clocks = new WallClocks(cluster, [1, 2, 3], preload.library);
    slow = new SlowNodes(cluster, network);
    const comparing = scripts().size === 0 ? OFTEN_COMPARED : [];
    await addBehind(cluster, network, ...SHORT_LOG, ...FULL_RESERVE, ...comparing);
    const missing = whyNoSmallDisk(cluster.scratch('probe'));
    if (missing) console.warn(`does not fill disks: ${missing}`);
    for (const id of cluster.ids) {
      if (!missing) disks.set(id, new SmallDisk(cluster.node(id).dataDir, '256m'));
      cluster.launch(id);
    }
    for (const id of cluster.ids) await cluster.ready(id);
  });

  return () => ({
    cluster,
    network,
    slow,
    guests,
    clocks,
    disks,
    kinds: [
      ...NODE_FAULTS,
      ...(disks.size > 0 ? DISK_FAULTS : []),
      ...(whyNoSlowDisks() === null ? SLOW_FAULTS : []),
    ],
    maxFaultMs: 4_000,
    onRound: console.info,
  });
}
