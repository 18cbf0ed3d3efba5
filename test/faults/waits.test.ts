import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { expectNoFalseAlarm, OFTEN_COMPARED } from '../harness/comparison.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { FAULT_ROUNDS as rounds, SEED } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import type { Fault } from './causes/faults.ts';
import { formBehind, PeerNetwork } from './causes/peer-network.ts';
import { untilHighestLevel } from './feature-level.ts';
import { startInvited, startLearner } from './learner.ts';
import { WaitLoop } from './waits/wait-loop.ts';

// Runs in the short pass, and by `npm run faults -- --waits`. test/e2e/api/client.test.ts tests single waits.

const seed = Number(process.env.FAULTS_SEED ?? SEED);
const CLIENTS = 80;
const FAULTS: readonly Fault[] = [
  ...(['leader', 'follower', 'again', 'two', 'all', 'stopLeader', 'stopFollower'] as const),
  ...(['pauseLeader', 'pauseFollower', 'cutLeader', 'cutFollower'] as const),
];
const FLAGS = [
  // Long enough that a node needs no snapshot after a short absence. A snapshot would end all its waits.
  ...['--snapshot_log_entries', '300', '--snapshot_keep_entries', '50'],
  // A node that needs longer to catch up answers requests with prev_version from an older version.
  ...['--catch_up_wait', '30s'],
  ...OFTEN_COMPARED,
];
const [LEARNER, INVITED] = [4, 5];
const ROUND_LIMIT_MS = 120_000;

const cluster = useCluster();
const network = new PeerNetwork();

afterAll(() => network.close());

beforeAll(async () => {
  await formBehind(cluster, network, ...FLAGS);
  await startLearner(cluster, LEARNER, { flags: FLAGS });
  await untilHighestLevel(cluster);
  await startInvited(cluster, INVITED, { flags: FLAGS, network });
  // A later voter list would make a version that no write explains.
  const saved = join(cluster.node(INVITED).dataDir, 'voters.json');
  await waitUntil(
    () => JSON.parse(readFileSync(saved, 'utf8')).voters.length === 3,
    'a voter list with all voters',
  );
  await cluster.metadata(INVITED, '/?consistency=linearizable', '192.0.2.1');
});

test(`${rounds} rounds of writes, rules, mappings and faults under ${CLIENTS} waiting clients, seed ${seed}`, {
  ...skipFor(rounds > 0 ? null : LONG_RUN),
  timeout: rounds * ROUND_LIMIT_MS,
}, async () => {
  const loop = new WaitLoop({
    cluster,
    emptyUntil: await cluster.version(INVITED),
    network,
    rounds,
    seed,
    clients: CLIENTS,
    kinds: FAULTS,
    maxFaultMs: 2_000,
    onRound: console.info,
  });
  await loop.run().finally(() => console.info(`seed ${seed}, ${loop.tally}`));
  expect(loop.tally.rounds).toBe(rounds);
  expect(loop.tally.reasons.seen).toBeGreaterThan(rounds * CLIENTS);
  expect(loop.tally.clients.patches).toBeGreaterThan(rounds);
  expect(loop.faults.errors).toEqual([]);
  await expectNoFalseAlarm(cluster);
});
