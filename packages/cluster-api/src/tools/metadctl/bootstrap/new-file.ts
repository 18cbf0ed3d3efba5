import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  linkSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { reasonOf } from '../../../common/process/reason.ts';
import { CommandError } from '../framework/command-error.ts';

export interface Permissions {
  readonly mode: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

export const PRIVATE: Permissions = { mode: 0o600 };

/** Writes a file unless it exists. After a crash it is missing, or whole and with its permissions. Throws a CommandError. */
export function writeIfMissing(file: string, text: string, { mode, owner }: Permissions): void {
  const part = `${file}.part`;
  try {
    rmSync(part, { force: true });
    if (existsSync(file)) return;
    syncing(openSync(part, 'wx', 0o600), (handle) => {
      writeFileSync(handle, text);
      if (owner !== undefined) fchownSync(handle, owner.uid, owner.gid);
      fchmodSync(handle, mode);
    });
    // Unlike a rename, this fails if another command has made the file meanwhile.
    linkSync(part, file);
    rmSync(part);
    syncing(openSync(dirname(file), 'r'));
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${reasonOf(error)}`);
  }
}

function syncing(handle: number, change?: (handle: number) => void): void {
  try {
    change?.(handle);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}
