import { statfsSync } from 'node:fs';

/** Returns the size of the file system that holds `path`, and the part that an ordinary user can still fill. */
export function measureFileSystem(path: string): { readonly totalBytes: number; readonly freeBytes: number } {
  // The counts are in units of `frsize`. `bsize` is usually the same, but much larger on virtiofs.
  const { blocks, bavail, frsize } = statfsSync(path);
  return { totalBytes: blocks * frsize, freeBytes: bavail * frsize };
}
