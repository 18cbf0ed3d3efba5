import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { removeDurably } from '@metad/kv-store/internal';
import { isRunning } from '../process/pid-file.ts';
import { reasonOf } from '../process/reason.ts';
import { unlessFailed } from '../process/unless-failed.ts';

export interface TemporaryCopy {
  /** Errors about the content use this name instead of the temporary one. */
  readonly name: string;
  /** The directory in which the copy is made. Default: `TMPDIR`. */
  readonly parent?: string | undefined;
}

/**
 * Gives `use` a path in a new private directory, and removes the directory afterwards. SQLite reads a backup only from
 * a file.
 */
export async function withTemporaryCopy<T>(
  { name, parent }: TemporaryCopy,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const directory = createPrivateDirectory(parent);
  const file = join(directory, 'backup');
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  process.once('exit', remove);
  try {
    const result = await use(file);
    // The copy is not encrypted, so a power failure must not bring it back.
    removeDurably(file);
    return result;
  } catch (error) {
    if (error instanceof StoreError && error.code !== 'io')
      error.message = error.message.split(file).join(name);
    throw error;
  } finally {
    process.off('exit', remove);
    remove();
  }
}

/**
 * The directory name contains the host name, because a folder may be shared, and a process id is valid only on its own
 * machine.
 */
const PREFIX = `metad-backup-${encodeURIComponent(hostname())}-`;

function createPrivateDirectory(parent: string | undefined): string {
  try {
    removeAbandonedCopies(parent);
    return mkdtempSync(join(parent ?? tmpdir(), `${PREFIX}${process.pid}-${startTimeOf(process.pid)}-`));
  } catch (error) {
    const advice = parent === undefined ? '; set TMPDIR to a writable directory' : '';
    throw new StoreError('io', `cannot make a temporary copy of the backup: ${reasonOf(error)}${advice}`);
  }
}

/** Removes the copies that killed processes of this user have left behind. */
export function removeAbandonedCopies(parent = tmpdir()): void {
  // A directory may allow writing, but not listing.
  for (const name of unlessFailed(() => readdirSync(parent)) ?? []) {
    const [, pid, start] =
      (name.startsWith(PREFIX) && /^(\d{1,9})-(\d+)-\w{6}$/.exec(name.slice(PREFIX.length))) || [];
    if (pid === undefined || (isRunning(Number(pid)) && startTimeOf(Number(pid)) === start)) continue;
    const stats = lstatSync(join(parent, name), { throwIfNoEntry: false });
    if (stats?.isDirectory() && stats.uid === process.getuid?.())
      rmSync(join(parent, name), { recursive: true, force: true });
  }
}

/**
 * Returns when a process started, in clock ticks since the boot. Returns '0' if that is unknown. The process id alone
 * is not enough to identify a process: after a reboot or in a new container, it may belong to another process.
 */
function startTimeOf(pid: number): string {
  const stat = unlessFailed(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) ?? '';
  // The start time is field 22. Counting begins at the end of field 2, the name, which may contain spaces.
  return stat.slice(stat.lastIndexOf(')')).split(' ')[20] ?? '0';
}
