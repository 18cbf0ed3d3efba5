import { closeSync, fdatasync, fdatasyncSync, openSync, readSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncDirectory } from './durable-file.ts';
import { namingFile, namingFileAsync } from './store-error.ts';
import { SALT_BYTES, WAL_SALT_OFFSET } from './wal-files.ts';

/**
 * Syncs a database's write-ahead log. One sync covers all transactions that were committed before it. SQLite's own sync
 * is part of the commit, and would block the thread for as long as the disk takes.
 */
export class WalSync {
  readonly #file: string;
  #handle: number | null = null;
  #runningSyncs = 0;
  #closed = false;

  /** `database` is the main file, which SQLite has open. */
  constructor(database: string) {
    this.#file = `${database}-wal`;
  }

  /** Whether a sync of `inBackground` has not ended yet. */
  get isRunning(): boolean {
    return this.#runningSyncs > 0;
  }

  /** Syncs, and blocks the thread. After an error it is unknown what is on the disk, even if a later sync succeeds. */
  now(): void {
    const handle = this.#open();
    namingFile(this.#file, () => fdatasyncSync(handle));
  }

  /** Syncs in Node's thread pool. Transactions that are committed meanwhile may not be covered. */
  inBackground(): Promise<void> {
    const handle = this.#open();
    this.#runningSyncs += 1;
    const ended = new Promise<void>((resolve, reject) => {
      fdatasync(handle, (error) => {
        this.#runningSyncs -= 1;
        this.#closeIfIdle();
        if (error === null) resolve();
        else reject(error);
      });
    });
    return namingFileAsync(this.#file, () => ended);
  }

  /** Reads the salt from the header of the file. Returns zeros if SQLite has not written a header yet. */
  readSalt(): Buffer {
    const salt = Buffer.alloc(SALT_BYTES);
    namingFile(this.#file, () => readSync(this.#open(), salt, 0, SALT_BYTES, WAL_SALT_OFFSET));
    return salt;
  }

  /** Closes the file as soon as the running syncs have ended. */
  close(): void {
    this.#closed = true;
    this.#closeIfIdle();
  }

  /** SQLite creates the file each time it opens the database, so the first sync also makes its name durable. */
  #open(): number {
    this.#handle ??= namingFile(this.#file, () => {
      syncDirectory(dirname(this.#file));
      return openSync(this.#file, 'r+');
    });
    return this.#handle;
  }

  #closeIfIdle(): void {
    if (!this.#closed || this.#runningSyncs > 0 || this.#handle === null) return;
    closeSync(this.#handle);
    this.#handle = null;
  }
}
