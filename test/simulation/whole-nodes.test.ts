import {
  type Covered,
  type SimulationResult,
  type StoreFactory,
  simulate,
} from '@metad/raft-core/simulation';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../runner/effort.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { openFileStore } from './file-store.ts';

/** Enough for the minimum counts below. */
const SEEDS = isLong ? 96 : 8;
/** Short runs with much work for the disk. */
const PROFILE = {
  ticks: 180,
  compactionTicks: 8,
  troubles: { crashWithinReady: 0.002, stallWithinReady: 0.05, applyLate: 0.05 },
};

/** Collects the steps of the store's calls at which a process crashed. */
function notingEnds(ends: Set<string>): StoreFactory {
  return (node, formed, { random, reached }) =>
    openFileStore(node, formed, {
      random,
      reached: (step, keep) =>
        reached(step, () => {
          ends.add(step);
          keep();
        }),
    });
}

test('nodes with real files pass all checks under random crashes', { timeout: 600_000 }, () => {
  const ends = new Set<string>();
  const results: SimulationResult[] = [];
  for (const seed of seeds(SEEDS)) {
    results.push(simulate({ seed, store: notingEnds(ends), profile: PROFILE }));
  }
  expect(results.flatMap(({ seed, failure }) => (failure === null ? [] : [{ seed, failure }]))).toEqual([]);
  const count = (kind: Covered) => results.reduce((sum, { coverage }) => sum + coverage.count(kind), 0);
  expect(count('snapshot installed')).toBeGreaterThan(SEEDS / 2);
  expect(count('compaction')).toBeGreaterThan(12 * SEEDS);
  expect(count('crash')).toBeGreaterThan(6 * SEEDS);
  expect(count('power loss')).toBeGreaterThan(3 * SEEDS);
  expect(count('disk wiped')).toBeGreaterThan(SEEDS / 2);
  expect(count('write acknowledged')).toBeGreaterThan(20 * SEEDS);
  expect(ends.size, [...ends].join()).toBeGreaterThan(2);
});

// seeds.test.ts checks the same for stores in memory.
test('the same seed produces the same run with files', LONG_ONLY, () => {
  const run = (seed: number) => simulate({ seed, store: openFileStore, profile: PROFILE, trace: true });
  for (const seed of seeds(SEEDS)) {
    const { coverage, trace } = run(seed);
    if (coverage.count('snapshot installed') === 0 || coverage.count('power loss') === 0) continue;
    expect(run(seed).trace).toEqual(trace);
    return;
  }
  expect.fail('no seed has a snapshot and a power failure');
});
