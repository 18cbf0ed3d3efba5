import { statfsSync } from 'node:fs';

/** Returns the size of the file system that holds `path`, and the part that an ordinary user can still fill. */
export function measureFileSystem(path: string): { readonly totalBytes: number; readonly freeBytes: number } {
  // The counts are in units of `frsize`, which early releases of Node.js 24 do not report. `bsize` is the preferred size
  // of a write. It is usually the same, but much larger on virtiofs.
  const { blocks, bavail, bsize, frsize = bsize } = statfsSync(path);
  return { totalBytes: blocks * frsize, freeBytes: bavail * frsize };
}
