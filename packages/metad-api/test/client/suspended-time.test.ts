import { expect, onTestFinished, test, vi } from 'vitest';
import { suspendedMs } from '../../src/client/suspended-time.ts';

test('adds up the forward jumps of the wall clock, also small ones', () => {
  let [wall, monotonic] = [Date.now(), performance.now()];
  vi.spyOn(Date, 'now').mockImplementation(() => wall);
  vi.spyOn(performance, 'now').mockImplementation(() => monotonic);
  onTestFinished(() => void vi.restoreAllMocks());
  wall -= 1000;
  const start = suspendedMs();
  const after = (wallMs: number, monotonicMs: number) => {
    wall += wallMs;
    monotonic += monotonicMs;
    return Math.round(suspendedMs() - start);
  };
  expect(after(60_000, 60_000)).toBe(0);
  expect(after(7000, 1000)).toBe(6000);
  expect(after(-3_600_000, 0)).toBe(6000);
  expect([after(15, 0), after(15, 0)]).toEqual([6000, 6030]);
});
