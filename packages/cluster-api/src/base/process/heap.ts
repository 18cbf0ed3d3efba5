import { setFlagsFromString } from 'node:v8';

/** For the HTTP thread. By default V8 lets the young generation of a busy thread grow to 192 MiB. */
export const MAX_YOUNG_GENERATION_MIB = 48;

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
