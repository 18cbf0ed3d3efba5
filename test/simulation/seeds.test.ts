import { Coverage, simulate } from '@metad/raft-core/simulation';
import { describe, expect, test } from 'vitest';
import { isLong, seeds } from '../runner/effort.ts';

/** `npm run simulate -- --seeds 10000` runs more seeds, on all cores. */
const SEEDS = seeds(isLong ? 1000 : 40);
const AT_ONCE = 20;

describe('clusters under faults', () => {
  const covered = new Coverage();

  for (let at = 0; at < SEEDS.length; at += AT_ONCE) {
    const some = SEEDS.slice(at, at + AT_ONCE);
    test(`seeds ${some[0]} to ${some.at(-1)}`, { timeout: 600_000 }, () => {
      for (const seed of some) {
        const { failure, coverage } = simulate({ seed });
        expect(failure, `npm run simulate -- --seed ${seed} --trace`).toBeNull();
        covered.add(coverage);
      }
    });
  }

  test('every kind of event occurred', () => {
    expect(covered.missing()).toEqual([]);
  });
});

describe('a seed', () => {
  test.each(isLong ? [3, 17, 42] : [17])('%i produces the same trace twice', (seed) => {
    const [one, other] = [simulate({ seed, trace: true }), simulate({ seed, trace: true })];
    expect(one.trace.length).toBeGreaterThan(1000);
    expect(one.trace.join('\n')).toBe(other.trace.join('\n'));
  });

  test('tracing does not affect the run', () => {
    const [told, silent] = [simulate({ seed: 5, trace: true }), simulate({ seed: 5 })];
    expect(told.coverage.counts()).toEqual(silent.coverage.counts());
    expect(silent.trace).toEqual([]);
  });

  test('different seeds produce different runs', () => {
    const [one, other] = [simulate({ seed: 1, trace: true }), simulate({ seed: 2, trace: true })];
    expect(one.trace.slice(0, 200)).not.toEqual(other.trace.slice(0, 200));
  });
});
