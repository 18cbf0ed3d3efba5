import { expect, test } from 'vitest';
import { findServingProblem } from '../../src/core/read/freshness.ts';
import { servingOf } from '../../src/core/serving.ts';

/** Each fact, with the result that it causes unless an earlier one holds. */
const FACTS = [
  [{ quarantine: 'in quarantine' }, 'quarantined'],
  [{ damage: 'a row differs' }, 'damaged'],
  [{ removal: 'removed' }, 'removed'],
  [{ isRemoved: true }, 'removed'],
  [{ caughtUp: true }, 'caughtUp'],
  [{ showsLastState: true }, 'lastKnown'],
  [{ waitsFor: 'other nodes' }, 'catchingUp'],
] as const;

test('in every combination of facts, the most severe one decides whether a node serves', () => {
  for (let bits = 0; bits < 2 ** FACTS.length; bits += 1) {
    const holding = FACTS.filter((_, at) => bits & (1 << at));
    const status = Object.assign({ caughtUp: false, hasLeader: true }, ...holding.map(([fact]) => fact));
    const expected = holding[0]?.[1] ?? 'catchingUp';
    const { state, reason } = servingOf(status);
    expect(reason ?? state, JSON.stringify(status)).toBe(expected);
    expect(findServingProblem(status) === null).toBe(expected === 'caughtUp' || expected === 'lastKnown');
  }
});
