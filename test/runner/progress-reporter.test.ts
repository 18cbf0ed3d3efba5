import { expect, onTestFinished, test, vi } from 'vitest';
import ProgressReporter from './progress-reporter.ts';

test('a run prints a line every ten seconds until its end, also while no file ends', () => {
  vi.useFakeTimers();
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    vi.useRealTimers();
  });
  const files = [{ relativeModuleId: 'a.test.ts' }, { relativeModuleId: 'b.test.ts' }] as const;
  const reporter = new ProgressReporter();
  reporter.onTestRunStart(files);
  for (const file of files) reporter.onTestModuleStart(file);
  vi.advanceTimersByTime(20_000);
  reporter.onTestModuleEnd(files[0]);
  vi.advanceTimersByTime(10_000);
  reporter.onTestRunEnd();
  vi.advanceTimersByTime(10_000);
  expect(write.mock.calls.flat()).toEqual([
    '   10 s  0 of 2 files done; running a.test.ts\n',
    '   20 s  0 of 2 files done; running a.test.ts\n',
    '   30 s  1 of 2 files done; running b.test.ts\n',
  ]);
});
