import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { StoreError } from '@metad/kv-store';
import { isFull, namingFile, unlessFull } from '@metad/kv-store/internal';
import type { Logger } from 'pino';
import { noteStartObstacle } from '../../process/vitals.ts';
import { measureFileSystem } from './file-system.ts';

const FILE = 'disk-reserve';
const KIB = 1024;
/** Maximum growth in one step, so that the thread does not wait long. */
const MAX_GROWTH_BYTES = 1024 * KIB;
/** How much of the file is released when a write first finds the disk full. Each retry doubles the amount. */
const FIRST_RELEASED_BYTES = 256 * KIB;
/**
 * Free space that SQLite needs to open a database in the usual way. It maps a file into memory, and on a full disk the
 * process would crash.
 */
const START_BYTES = 1024 * KIB;
/** Time between two attempts to start. */
const RETRY_MS = 500;

/**
 * A file that occupies space on a node's disk, so that no other program can use it. The file is shortened only for a
 * write of the node that needs free space, and in small steps, because another program may take every free byte.
 */
export class ReserveFile {
  readonly #dataDir: string;
  readonly #file: string;

  /** The directory need not exist yet. */
  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.#file = join(dataDir, FILE);
  }

  get bytes(): number {
    return statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Enlarges the file by a small step, up to `maxBytes`, if the disk has free space. */
  grow(maxBytes: number): void {
    const { bytes } = this;
    const missing = Math.min(maxBytes - bytes, MAX_GROWTH_BYTES);
    if (missing > 0) unlessFull(() => this.#lengthen(bytes, missing), undefined);
  }

  /**
   * Runs a write. If the disk is full, shortens the file and tries again, until the write succeeds or no free space is
   * left. `action` must have no effect when it fails.
   */
  spendOn<T>(action: () => T): T {
    for (let step = FIRST_RELEASED_BYTES; ; step *= 2) {
      try {
        return action();
      } catch (error) {
        if (!isFull(error) || !this.give(step)) throw error;
      }
    }
  }

  /** Like `spendOn`, for an asynchronous write. */
  async spendOnLater<T>(action: () => Promise<T>): Promise<T> {
    for (let step = FIRST_RELEASED_BYTES; ; step *= 2) {
      try {
        return await action();
      } catch (error) {
        if (!isFull(error) || !this.give(step)) throw error;
      }
    }
  }

  /**
   * Like `spendOn`, for the start of the node, and tells `action` whether it must do without free space. If `action`
   * still finds the disk full, or the state locked, this retries until `signal` is aborted.
   */
  async waitFor<T>(
    action: (isDiskFull: boolean) => T,
    { logger, signal }: { logger: Logger; signal: AbortSignal },
  ): Promise<T> {
    for (let isLogged = false; ; isLogged = true) {
      try {
        const isDiskFull = !this.#freeSpaceForStart();
        return this.spendOn(() => action(isDiskFull));
      } catch (error) {
        if (!(error instanceof StoreError) || !(error.code === 'full' || error.code === 'busy')) throw error;
        noteStartObstacle(error.code);
        const need = error.code === 'busy' ? 'its state database is unlocked' : 'its disk has free space';
        if (!isLogged) logger.error(`this node can't start until ${need}: ${error.message}`);
      }
      await setTimeout(RETRY_MS, undefined, { signal });
    }
  }

  /** Shortens the file by `wanted` bytes, or to nothing. Returns false if the file was empty. */
  give(wanted: number): boolean {
    const { bytes } = this;
    if (bytes === 0) return false;
    this.#change('r+', (handle) => {
      ftruncateSync(handle, Math.max(bytes - wanted, 0));
      // Some file systems free the space only after a sync.
      fsyncSync(handle);
    });
    return true;
  }

  /** Returns whether it has succeeded. If root has filled the disk, released blocks go to the share reserved for root. */
  #freeSpaceForStart(): boolean {
    const isFree = () => measureFileSystem(this.#dataDir).freeBytes >= START_BYTES;
    return !existsSync(this.#dataDir) || isFree() || (this.give(START_BYTES) && isFree());
  }

  /** Writes random bytes: a file system that compresses would store zeros in almost no space. */
  #lengthen(from: number, bytes: number): void {
    this.#change(from === 0 ? 'w' : 'r+', (handle) => writeSync(handle, randomBytes(bytes), 0, bytes, from));
  }

  #change(flags: 'w' | 'r+', change: (handle: number) => void): void {
    namingFile(this.#file, () => {
      const handle = openSync(this.#file, flags, 0o600);
      try {
        change(handle);
      } finally {
        closeSync(handle);
      }
    });
  }
}
