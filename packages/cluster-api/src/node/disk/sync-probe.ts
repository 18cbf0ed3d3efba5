import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { reasonOf } from '../../process/reason.ts';
import type { TaskGroup } from '../../process/task-group.ts';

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

  start(tasks: TaskGroup): void {
    tasks.every(INTERVAL_MS, () => this.#check(tasks.signal));
  }

  #check(stopped: AbortSignal): void {
    const index = this.#options.lastIndex();
    if (this.#intervals !== null) {
      this.#intervals += 1;
      if (this.#intervals === HANGING_INTERVALS) this.#report('an fsync of the Raft log is hanging');
    } else if (index === this.#lastIndex || this.#fault !== null) void this.#probe(stopped);
    this.#lastIndex = index;
  }

  /**
   * Syncs the log's write-ahead file through a separate handle, so that the log's own handle still gets each error.
   * SQLite has no lock on this file, so closing the handle releases no lock.
   */
  async #probe(stopped: AbortSignal): Promise<void> {
    this.#intervals = 0;
    let fault: string | null = null;
    try {
      await using handle = await open(join(this.#options.dataDir, 'log.db-wal'), 'r+');
      const onSynced = this.#options.onSync();
      await handle.datasync().finally(onSynced);
    } catch (error) {
      fault = `an fsync of the log fails (${reasonOf(error)})`;
    }
    if (!stopped.aborted) this.#report(fault);
    this.#intervals = null;
  }

  #report(fault: string | null): void {
    if (fault === this.#fault) return;
    this.#fault = fault;
    if (fault === null) this.#options.logger.info('fsync works again on the disk of this node');
    else this.#options.logger.warn(`${fault}: check the disk of this node`);
  }
}
