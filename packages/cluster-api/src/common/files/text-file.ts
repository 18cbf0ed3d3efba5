import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Writes or replaces a small file atomically. It is on disk when this returns. Only this user can read it. */
export function writeDurably(file: string, text: string): void {
  const part = `${file}.part`;
  openAndSync(part, 'w', (handle) => writeFileSync(handle, text));
  renameSync(part, file);
  // The rename is on disk only after an fsync of the directory.
  openAndSync(dirname(file), 'r', () => undefined);
}

function openAndSync(path: string, flags: 'r' | 'w', write: (handle: number) => void): void {
  const handle = openSync(path, flags, 0o600);
  try {
    write(handle);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}
