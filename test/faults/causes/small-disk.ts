import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const MOUNTS = '/proc/self/mounts';
/** The flags of a node on a small disk: the default reserve, which other tests make smaller. */
export const FULL_RESERVE = ['--disk_reserve', '64MiB'] as const;

/** The name contains the process id, so that later tests can find disks of killed processes. */
const NAME = 'metad-test-';
const FILLER = 'filler';
const LEFTOVER = new RegExp(`^${NAME}(\\d+) (\\S+) tmpfs `);

/** A small file system in memory. Its directory must be unmounted before it can be removed. */
export class SmallDisk {
  readonly #folder: string;

  /** Throws if this process may not mount file systems. */
  constructor(folder: string, size: string) {
    unmountLeftovers();
    mkdirSync(folder, { recursive: true });
    const name = `${NAME}${process.pid}`;
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, name, folder], { stdio: 'pipe' });
    this.#folder = folder;
  }

  /** Changes the size and keeps the files. */
  resize(size: string): void {
    execFileSync('mount', ['-o', `remount,size=${size}`, this.#folder], { stdio: 'pipe' });
  }

  /** Uses up all free space, as another program could. */
  fill(): void {
    const handle = openSync(join(this.#folder, FILLER), 'a');
    try {
      // Smaller blocks fill the rest.
      for (const block of [Buffer.alloc(1024 ** 2), Buffer.alloc(4096)]) while (append(handle, block));
    } finally {
      closeSync(handle);
    }
  }

  /** Frees the space that `fill` has used. */
  clear(): void {
    rmSync(join(this.#folder, FILLER), { force: true });
  }

  unmount(): void {
    unmount(this.#folder);
  }
}

/** Returns whether there may be more space. */
function append(handle: number, block: Buffer): boolean {
  try {
    return writeSync(handle, block) === block.length;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOSPC') return false;
    throw error;
  }
}

/** The reason why this process cannot mount a small disk, or null if it can. */
export function whyNoSmallDisk(folder: string): string | null {
  try {
    new SmallDisk(folder, '1m').unmount();
    return null;
  } catch (error) {
    return `no tmpfs can be mounted: ${error instanceof Error ? error.message.split('\n')[1] : error}`;
  }
}

/** Unmounts the disks of killed test processes, which would otherwise use memory forever. */
function unmountLeftovers(): void {
  if (!existsSync(MOUNTS)) return;
  for (const line of readFileSync(MOUNTS, 'utf8').split('\n')) {
    const [, pid, folder] = LEFTOVER.exec(line) ?? [];
    if (pid === undefined || folder === undefined || existsSync(`/proc/${pid}`)) continue;
    // If a node is still using the disk, it disappears when the last file is closed.
    unmount(folder, '--lazy');
  }
}

function unmount(folder: string, ...flags: readonly string[]): void {
  execFileSync('umount', [...flags, folder], { stdio: 'pipe' });
}
