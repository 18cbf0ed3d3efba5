import { expect, test } from 'vitest';
import { expectNoFalseAlarm } from '../harness/comparison.ts';
import { FAULT_ROUNDS as rounds, SEED } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import { ROUND_LIMIT_MS, useFaultyCluster } from './faulty-cluster.ts';
import { KillLoop } from './kill-loop.ts';

// Runs in the short pass, and by `npm run faults`. The other files here and in test/e2e test each kind of fault alone.

const seed = Number(process.env.FAULTS_SEED ?? SEED);
const started = useFaultyCluster();

test(`${rounds} rounds of faults under load, seed ${seed}`, {
  ...skipFor(rounds > 0 ? null : LONG_RUN),
  timeout: rounds * ROUND_LIMIT_MS,
}, async () => {
  const loop = new KillLoop({ ...started(), rounds, seed });
  const tally = await loop.run().finally(() => console.info(`seed ${seed}, ${loop.tally}`));
  expect(tally.rounds).toBe(rounds);
  expect(tally.errors).toEqual([]);
  expect(tally.compactions).toBeGreaterThan(0);
  await expectNoFalseAlarm(started().cluster);
});
