import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { reasonOf } from '../../../common/process/reason.ts';

export interface SyncProbeOptions {
  readonly dataDir: string;
  /** The last index of the log. While it grows, the log's own syncs evidently work, and no probe is needed. */
  readonly lastIndex: () => number;
  /** Called when an fsync starts. The returned function is called when the fsync ends. */
  readonly onSync: () => () => void;
  readonly logger: Logger;
}

const INTERVAL_MS = 1_000;
/**
 * An fsync is considered hanging after this many intervals. The probe counts intervals instead of reading a clock, so a
 * pause of the whole process raises no alarm.
 */
const HANGING_INTERVALS = 4;

/** Syncs the log while nothing is written. Otherwise only the next write would show that the disk is slow or hangs. */
export class SyncProbe {
  readonly #options: SyncProbeOptions;
  #ticker: NodeJS.Timeout | null = null;
  #lastIndex = 0;
  /** For how many intervals the probe has run. null: none runs. */
  #intervals: number | null = null;
  #fault: string | null = null;

  constructor(options: SyncProbeOptions) {
    this.#options = options;
  }

  /** Why this node can't sync its log. null: it can. */
  get fault(): string | null {
    return this.#fault;
  }

  start(): void {
    this.#ticker = setInterval(() => this.#check(), INTERVAL_MS);
  }

  stop(): void {
    if (this.#ticker) clearInterval(this.#ticker);
    this.#ticker = null;
  }

  #check(): void {
    const index = this.#options.lastIndex();
    if (this.#intervals !== null) {
      this.#intervals += 1;
      if (this.#intervals === HANGING_INTERVALS) this.#report('an fsync of the Raft log is hanging');
    } else if (index === this.#lastIndex || this.#fault !== null) void this.#probe();
    this.#lastIndex = index;
  }

  /**
   * Syncs the log's write-ahead file through a separate handle, so that the log's own handle still gets each error.
   * SQLite has no lock on this file, so closing the handle releases no lock.
   */
  async #probe(): Promise<void> {
    this.#intervals = 0;
    try {
      const handle = await open(join(this.#options.dataDir, 'log.db-wal'), 'r+');
      const onSynced = this.#options.onSync();
      await handle
        .datasync()
        .finally(onSynced)
        .finally(() => handle.close());
      this.#report(null);
    } catch (error) {
      this.#report(`an fsync of the log fails (${reasonOf(error)})`);
    }
    this.#intervals = null;
  }

  #report(fault: string | null): void {
    if (fault === this.#fault || this.#ticker === null) return;
    this.#fault = fault;
    if (fault === null) this.#options.logger.info('fsync works again on the disk of this node');
    else this.#options.logger.warn(`${fault}: check the disk of this node`);
  }
}
