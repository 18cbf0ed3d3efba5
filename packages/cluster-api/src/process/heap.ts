import { setFlagsFromString } from 'node:v8';
import type { ResourceLimits } from 'node:worker_threads';

// V8's memory settings. Two other settings keep their defaults on purpose. The memory reducer stays on, although it
// discards compiled code in a quiet moment: without it, the next writes take up to a sixth less CPU, but an idle node
// keeps up to 50 MiB more. And V8's thresholds for optimizing code stay, because earlier optimization would slow a node
// that has just started.

/**
 * Heap limits of the HTTP thread. By default V8 lets the young generation of a busy thread grow to 192 MiB. It derives
 * the limit of the old generation from the container's memory, and would terminate the thread although its caches and
 * long polls fit.
 */
export const HTTP_THREAD_HEAP: ResourceLimits = {
  maxYoungGenerationSizeMb: 48,
  maxOldGenerationSizeMb: 6 * 1024,
};

/**
 * Keeps the heaps of all threads close to their live size. On a machine with much memory, V8 by default collects old
 * garbage only when a heap has grown fourfold. A heap limit would also make V8 collect sooner, but the node would crash
 * when a peak exceeds the limit.
 *
 * Call it after the start: with changed flags, V8 rejects the code in its compile cache.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=30');
  // Without this flag, V8 learns from filling the caches or from thousands of long polls that such objects live long.
  // It would then allocate the objects of every later request in the old generation.
  setFlagsFromString('--no-allocation-site-pretenuring');
}
