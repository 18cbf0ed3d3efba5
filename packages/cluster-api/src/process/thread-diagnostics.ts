import type { Profiler } from 'node:inspector';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThreadDiagnostics } from '@metad/metad-api/client';
import { recentLog } from './recent-log.ts';

/** A fifth of V8's default sampling rate, because the node may already be overloaded. */
const SAMPLING_INTERVAL_MICROS = 5000;

/** Profiles the calling thread, and adds its heap statistics and recent log lines. Rejects if `signal` is aborted. */
export async function diagnoseThread(durationMs: number, signal?: AbortSignal): Promise<ThreadDiagnostics> {
  // These modules are loaded on demand, so that they do not delay the start of a node.
  const [{ Session }, v8] = await Promise.all([import('node:inspector/promises'), import('node:v8')]);
  signal?.throwIfAborted();
  const heap = { ...v8.getHeapStatistics(), spaces: v8.getHeapSpaceStatistics() };
  // An in-process session opens no port.
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLING_INTERVAL_MICROS });
    await session.post('Profiler.start');
    await sleep(durationMs, undefined, { signal, ref: false });
    const { profile } = await session.post('Profiler.stop');
    for (const node of profile.nodes) redactFrame(node);
    return { heap, profile, log: recentLog() };
  } finally {
    // Disconnecting also stops a profiler that is still running.
    session.disconnect();
  }
}

/** V8 names a regular expression after its pattern, which may have been built from a request or from stored data. */
function redactFrame({ callFrame }: Profiler.ProfileNode): void {
  if (callFrame.functionName.startsWith('RegExp')) callFrame.functionName = 'RegExp';
  if (!callFrame.url.startsWith('node:')) callFrame.url = basename(callFrame.url);
}
