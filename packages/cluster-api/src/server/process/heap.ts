import { setFlagsFromString } from 'node:v8';
import type { ResourceLimits } from 'node:worker_threads';

/**
 * By default V8 lets the young generation of a busy thread grow to 192 MiB. It derives the limit of the old one from the memory of the
 * container, and would end the thread although its caches and long polls fit.
 */
export const HTTP_THREAD_HEAP: ResourceLimits = {
  maxYoungGenerationSizeMb: 48,
  maxOldGenerationSizeMb: 6 * 1024,
};

/**
 * Keeps the heaps of all threads close to their live size. On a machine with much memory, V8 by default collects old garbage
 * only when a heap has grown fourfold. A heap limit would also change that, but would end the node at a peak.
 *
 * Call it after the start: with changed flags, V8 rejects the compiled code that it has saved.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=30');
  // After the caches or thousands of long polls were filled, V8 would put the objects of every later request into the old heap.
  setFlagsFromString('--no-allocation-site-pretenuring');
}
