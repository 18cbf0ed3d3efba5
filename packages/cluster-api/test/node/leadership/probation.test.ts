import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { Probation } from '../../../src/node/leadership/probation.ts';

/** For each healthy period, returns the second in which the voter passes its probation. A failure ends each period. */
function passesAfter(...periods: number[]) {
  const [probation, node] = [new Probation(), nodeId(1)];
  let now = 0;
  return periods.map((seconds) => {
    let passed: number | null = null;
    for (let second = 0; second < seconds; second += 1, now += 1000) {
      probation.noteHealthy(node, now);
      if (probation.reasonOf(node, now) === null) passed ??= second;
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

test('a crash that ends a short leadership is a single failure', () => {
  const [probation, node] = [new Probation(), nodeId(1)];
  probation.noteHealthy(node, 0);
  probation.noteFailure(node, 60_000, 'lostLeadership');
  probation.noteFailure(node, 62_000);
  expect([probation.failuresOf(node), probation.reasonOf(node, 63_000)]).toEqual([1, 'lostLeadership']);
});

test('failed transfers to a voter that sends no reports are repeated ever later', () => {
  const [probation, node] = [new Probation(), nodeId(1)];
  const seconds: number[] = [];
  for (let second = 0; second < 100; second += 1) {
    if (probation.reasonOf(node, second * 1000) === 'failedTransfer') continue;
    seconds.push(second);
    probation.noteFailure(node, second * 1000, 'failedTransfer');
  }
  expect(seconds).toEqual([0, 10, 30, 70]);
});
