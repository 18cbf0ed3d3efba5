import { expect, onTestFinished, test, vi } from 'vitest';
import { defaultCacheBytes } from '../../src/config/cache-sizes.ts';

const MIB = 1024 ** 2;

test.for([
  [16, 8],
  [256, 64],
  [512, 128],
  [2048, 160],
] as const)('a container with %d MiB gets caches of %d MiB', ([limit, caches]) => {
  const constrained = vi.spyOn(process, 'constrainedMemory').mockReturnValue(limit * MIB);
  onTestFinished(() => constrained.mockRestore());
  expect(defaultCacheBytes()).toBe(caches * MIB);
});
