import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { Probation } from '../../../../src/server/node/slowness/probation.ts';

/** For each healthy period, returns the second in which the voter passes its probation. A failure ends each period. */
function passesAfter(...periods: number[]) {
  const [probation, node] = [new Probation(), nodeId(1)];
  let now = 0;
  return periods.map((seconds) => {
    let passed: number | null = null;
    for (let second = 0; second < seconds; second += 1, now += 1000) {
      probation.noteHealthy(node, now);
      if (probation.hasPassed(node, now)) passed ??= second;
    }
    probation.noteFailure(node, now);
    return passed;
  });
}

test('a voter that restarts every minute soon stops passing', () => {
  expect(passesAfter(60, 60, 60, 60, 60, 60)).toEqual([10, 10, 20, 40, null, null]);
});

test('a probation is at most eight minutes, and a calm time resets it', () => {
  expect(passesAfter(...Array(20).fill(60), 1000, 60).slice(-2)).toEqual([480, 10]);
});

test('an unsteady start is a single failure', () => {
  expect(passesAfter(60, 1, 2, 1, 60).at(-1)).toBe(10);
});
