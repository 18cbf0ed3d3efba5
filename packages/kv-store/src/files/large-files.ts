import { close, openSync, rmSync, statSync } from 'node:fs';
import { ownReadersEnded } from './own-readers.ts';

// The kernel frees a deleted file when its last handle is closed, which takes up to a second for each GiB. The consensus
// thread must not wait for that. Neither may SQLite close the last handle in another thread, because it holds a mutex
// meanwhile that every transaction of the process needs.

const LARGE_BYTES = 16 * 1024 * 1024;

/** Removes a file of a database, if it exists. A large file is freed in the background. */
export function removeFile(database: string, suffix = ''): void {
  const file = database + suffix;
  const handle = openIfLarge(file);
  try {
    rmSync(file, { force: true });
  } finally {
    if (handle !== null) void ownReadersEnded(database).then(() => close(handle));
  }
}

function openIfLarge(file: string): number | null {
  try {
    const stats = statSync(file, { throwIfNoEntry: false });
    // A file with another name stays in use, and closing a handle would release this process's locks on it.
    return stats?.nlink === 1 && stats.size >= LARGE_BYTES ? openSync(file, 'r') : null;
  } catch {
    // The file can be removed even if it cannot be opened.
    return null;
  }
}
