// Loaded before a node that runs from its sources. It turns the request log on and off in short turns, which the product has
// no setting for, and adds the responses and the CPU time of each busy turn to the file `turns` in the data directory.

import { appendFileSync, existsSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import threads from 'node:worker_threads';

const TURN_MS = 50;

if (threads.isMainThread) {
  // A node starts its threads without the flags of the process.
  class Worker extends threads.Worker {
    constructor(file: string | URL, options?: threads.WorkerOptions) {
      const execArgv = String(file).includes('http-worker') ? ['--import', import.meta.url] : [];
      super(file, { ...options, execArgv });
    }
  }
  Object.assign(threads, { Worker });
  syncBuiltinESMExports();
} else {
  const { Recorder } = await import('../../../packages/metad-api/src/vm/request-log/recorder.ts');
  const { noteAnswer } = Recorder.prototype;
  const file = join(threads.workerData.config.dataDir, 'turns');
  let [isOn, responses, cpu] = [true, 0, process.cpuUsage()];
  let hasBegun = false;
  Recorder.prototype.noteAnswer = function (visit, answer, isWithdrawn) {
    responses += 1;
    if (isOn) noteAnswer.call(this, visit, answer, isWithdrawn);
  };
  setInterval(() => {
    const { user, system } = process.cpuUsage(cpu);
    // The log stays on until the benchmark makes the file, so that it has all hosts.
    hasBegun ||= existsSync(file);
    if (hasBegun && responses > 0) appendFileSync(file, `${Number(isOn)} ${responses} ${user + system}\n`);
    [isOn, responses, cpu] = [!hasBegun || !isOn, 0, process.cpuUsage()];
  }, TURN_MS).unref();
}
