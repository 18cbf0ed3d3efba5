import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { reasonOf } from '../../base/process/reason.ts';

export interface TemporaryCopy {
  /** Errors about the content use this name instead of the temporary one. */
  readonly name: string;
  /** Default: `TMPDIR`. */
  readonly parent?: string | undefined;
}

/** Gives `use` a path in a new private directory, and removes that afterwards. SQLite reads a backup only from a file. */
export async function withTemporaryCopy<T>(
  { name, parent }: TemporaryCopy,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const directory = createPrivateDirectory(parent);
  const file = join(directory, 'backup');
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  process.once('exit', remove);
  try {
    return await use(file);
  } catch (error) {
    if (error instanceof StoreError && error.code !== 'io')
      error.message = error.message.split(file).join(name);
    throw error;
  } finally {
    process.off('exit', remove);
    remove();
  }
}

function createPrivateDirectory(parent: string | undefined): string {
  try {
    return mkdtempSync(join(parent ?? tmpdir(), 'metad-backup-'));
  } catch (error) {
    const advice = parent === undefined ? '; set TMPDIR to a writable directory' : '';
    throw new StoreError('io', `cannot make a temporary copy of the backup: ${reasonOf(error)}${advice}`);
  }
}
