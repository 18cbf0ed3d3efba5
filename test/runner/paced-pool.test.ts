import { expect, onTestFinished, test, vi } from 'vitest';
import { MAX_FILES, MIN_FILES, Pacer } from './paced-pool.ts';

test('files beyond the minimum begin one at a time, and only while the processors are idle', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const times = { idle: 0, total: 0 };
  const pacer = new Pacer(() => ({ ...times }));
  const begun: object[] = [];
  const begunAfterSample = (idleMs: number) => {
    times.idle += idleMs;
    times.total += 1_000;
    vi.advanceTimersToNextTimer();
    return begun.length;
  };

  const workers = Array.from({ length: MAX_FILES }, (_, id) => ({ id }));
  for (const worker of workers) pacer.add(worker, () => begun.push(worker));
  expect(begunAfterSample(100)).toBe(MIN_FILES);
  expect(begunAfterSample(1_000)).toBe(MIN_FILES + 1);
  pacer.remove(begun[0] ?? {});
  expect(begunAfterSample(0), 'the additional file is not replaced').toBe(MIN_FILES + 1);
  pacer.remove(begun[1] ?? {});
  expect(begun, 'the minimum also runs on busy processors').toEqual(workers.slice(0, MIN_FILES + 2));
});
