import { afterEach, expect, test, vi } from 'vitest';
import { LoadMeter } from '../../src/process/load.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test('another thread sees the means of the last ten seconds', () => {
  vi.useFakeTimers();
  const cpu = { user: 5e6, system: 1e6 };
  vi.spyOn(process, 'cpuUsage').mockImplementation(() => cpu);
  const meter = new LoadMeter();
  const reader = new LoadMeter(meter.buffer);
  meter.start(() => ({ used: 7, limit: 20 }));
  for (let n = 0; n < 300; n += 1) meter.countRead();
  cpu.user += 500_000;
  cpu.system += 100_000;
  vi.advanceTimersByTime(1000);
  expect(reader.load).toEqual({ cpu_percent: 60, reads_per_second: 300, waiters: 7, max_waiters: 20 });
  vi.advanceTimersByTime(9000);
  expect(reader.load).toMatchObject({ cpu_percent: 6, reads_per_second: 30 });
  vi.advanceTimersByTime(1000);
  expect(reader.load).toMatchObject({ cpu_percent: 0, reads_per_second: 0 });
});
