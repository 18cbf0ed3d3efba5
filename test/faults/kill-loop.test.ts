import { afterAll, beforeAll, expect, test } from 'vitest';
import { FAULT_ROUNDS as rounds, SEED } from '../effort.ts';
import { useCluster } from '../harness/cluster.ts';
import { LONG_RUN, skipFor } from '../skips.ts';
import { DISK_FAULTS, NODE_FAULTS } from './causes/faults.ts';
import { addBehind, PeerNetwork } from './causes/peer-network.ts';
import { compilePreload } from './causes/preload.ts';
import { FULL_RESERVE, SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';
import { WallClocks } from './causes/wall-clocks.ts';
import { KillLoop, SHORT_LOG } from './kill-loop.ts';
import { LearnerGuests } from './load/learner-guests.ts';

// Runs in the short pass, and by `npm run faults`. The other files here and in test/e2e test each kind of fault alone.

const seed = Number(process.env.FAULTS_SEED ?? SEED);
const ROUND_LIMIT_MS = 120_000;

const cluster = useCluster();
const guests = new LearnerGuests(cluster, useCluster());
const network = new PeerNetwork();
let clocks: WallClocks | null = null;

const disks = new Map<number, SmallDisk>();

afterAll(async () => {
  await network.close();
  await cluster.kill9(...cluster.runningIds);
  for (const disk of disks.values()) disk.unmount();
});

beforeAll(async () => {
  const preload = compilePreload('jumping-clock');
  if ('missing' in preload) console.warn(`does not change clocks: ${preload.missing}`);
  else clocks = new WallClocks(cluster, [1, 2, 3], preload.library);
  await addBehind(cluster, network, ...SHORT_LOG, ...FULL_RESERVE);
  const missing = whyNoSmallDisk(cluster.scratch('probe'));
  if (missing) console.warn(`does not fill disks: ${missing}`);
  for (const id of cluster.ids) {
    if (!missing) disks.set(id, new SmallDisk(cluster.node(id).dataDir, '256m'));
    cluster.launch(id);
  }
  for (const id of cluster.ids) await cluster.ready(id);
});

test(`${rounds} rounds of faults under load, seed ${seed}`, {
  ...skipFor(rounds > 0 ? null : LONG_RUN),
  timeout: rounds * ROUND_LIMIT_MS,
}, async () => {
  const loop = new KillLoop({
    cluster,
    network,
    guests,
    rounds,
    clocks,
    seed,
    disks,
    kinds: disks.size > 0 ? [...NODE_FAULTS, ...DISK_FAULTS] : NODE_FAULTS,
    maxFaultMs: 4_000,
    onRound: console.info,
  });
  const tally = await loop.run().finally(() => console.info(`seed ${seed}, ${loop.tally}`));
  expect(tally.rounds).toBe(rounds);
  expect(tally.errors).toEqual([]);
  expect(tally.compactions).toBeGreaterThan(0);
});
