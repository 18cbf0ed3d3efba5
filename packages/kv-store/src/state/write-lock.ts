import { setTimeout as sleep } from 'node:timers/promises';
import type Database from 'better-sqlite3';
import { isLocked, namingFile } from '../files/store-error.ts';
import type { LargeJobs } from './large-jobs.ts';
import type { StateCheckpoints } from './state-checkpoints.ts';

const RETRY_MS = 10;
const REPORT_AFTER_MS = 1000;

export function describeWriteLock(file: string): string {
  return `another process holds the write lock of ${file}; end its transaction, for example in a sqlite3 shell`;
}

/** Waits for SQLite's write lock on the state without blocking the thread, so that consensus keeps running. */
export class WriteLock {
  /** Why entries have been waiting for the lock; null if they have not. */
  fault: string | null = null;
  readonly #file: string;
  readonly #db: Database.Database;
  readonly #jobs: LargeJobs;
  readonly #checkpoints: StateCheckpoints;

  constructor(file: string, db: Database.Database, jobs: LargeJobs, checkpoints: StateCheckpoints) {
    this.#file = file;
    this.#db = db;
    this.#jobs = jobs;
    this.#checkpoints = checkpoints;
  }

  /** Runs `write` when the lock is free, and again if another process took the lock first. Rejects after a close. */
  async whenFree<T>(write: () => Promise<T>): Promise<T> {
    for (const since = performance.now(); ; await sleep(RETRY_MS)) {
      this.#jobs.throwIfClosed();
      try {
        // A running job has the lock itself, and `write` waits for that job.
        if (!this.#jobs.isRunning) namingFile(this.#file, () => this.#db.exec('BEGIN IMMEDIATE; ROLLBACK'));
        this.fault = null;
        return await write();
      } catch (error) {
        if (!isLocked(error)) throw error;
      }
      const isOwnLock = this.#checkpoints.isTruncating;
      if (!isOwnLock && performance.now() - since >= REPORT_AFTER_MS)
        this.fault = describeWriteLock(this.#file);
    }
  }
}
