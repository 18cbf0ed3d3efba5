import { parentPort, workerData } from 'node:worker_threads';
import { loadEngine, type Setting } from './layers.ts';
import type { Job, JobResult } from './seed-pool.ts';

/** Runs the jobs that seed-pool.ts sends, one per message. */
const setting = workerData as Setting; // Only seed-pool.ts starts this file.

/** Each mutant is loaded once. */
const engines = new Map<string | null, ReturnType<typeof loadEngine>>();

function engineOf(mutant: string | null): ReturnType<typeof loadEngine> {
  const engine = engines.get(mutant) ?? loadEngine(mutant, setting);
  engines.set(mutant, engine);
  return engine;
}

parentPort?.on('message', async ({ seed, mutant }: Job) => {
  const play = await engineOf(mutant);
  const { failure, coverage, nodeTicks } = await play(seed, false);
  const result: JobResult = { seed, mutant, failure, counts: coverage.counts(), nodeTicks };
  parentPort?.postMessage(result);
});
