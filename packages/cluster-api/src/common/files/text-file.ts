import { closeSync, fsyncSync, openSync, renameSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';

/** Writes or replaces a small file atomically. It is on disk when this returns. Only this user can read it. */
export function writeDurably(file: string, text: string): void {
  const part = `${file}.part`;
  synced(part, 'w', (handle) => writeSync(handle, text));
  renameSync(part, file);
  synced(dirname(file), 'r', () => undefined);
}

function synced(path: string, flags: 'r' | 'w', write: (handle: number) => void): void {
  const handle = openSync(path, flags, 0o600);
  try {
    write(handle);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}
