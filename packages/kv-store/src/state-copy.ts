import { type Entry, type LogIndex, logIndex } from '@metad/raft-core';
import type { Version } from './commands/version.ts';
import { StoreError } from './files/store-error.ts';
import type { LogStore } from './log/log-store.ts';
import type { StateMachine } from './state/state-machine.ts';

/** The name of a copy while its rows are written. */
export const COPY_PART = 'state-copy.part';

/** Bytes of entries that `advance` replays at once: a few milliseconds of work. */
const STEP_BYTES = 64 * 1024;
/** Bytes of entries that `finish` replays at most. They delay the switch to the copy. */
const LAST_STEP_BYTES = 1024 * 1024;

interface CopyParts {
  readonly state: StateMachine;
  readonly generation: number;
  readonly log: LogStore;
  /** The state that was copied. */
  readonly source: StateMachine;
  /** The current state of the store. */
  readonly present: () => StateMachine;
}

/**
 * A new state file with only the rows of the current state. It replays the log until it can replace the current file. A
 * node creates a copy after an erase, because SQLite leaves removed bytes inside live pages, even with `secure_delete`.
 * The steps are:
 *
 * 1. `Store.copyState` copies the rows like a snapshot. The copy then replays the log, while the node continues to use
 *    the old file.
 * 2. `Store.adoptCopy` makes the copy the current state, in one transaction of log.db. A crash before that leaves a
 *    file that the next start removes.
 * 3. Once the log is compacted past the copy and older files are gone, `LogStore.rewrite` vacuums
 *    log.db. Only then does it record the erase as done, so after a crash the node starts again at step 1.
 */
export class StateCopy {
  readonly state: StateMachine;
  readonly generation: number;
  /**
   * The last entry that the copied rows included. The file has no trace of values that were removed up to that entry.
   */
  readonly index: LogIndex;
  /** The version of the last erase up to `index`; 0 if there was none. */
  readonly erasedVersion: Version;
  readonly #parts: CopyParts;

  constructor(parts: CopyParts) {
    this.#parts = parts;
    this.state = parts.state;
    this.generation = parts.generation;
    this.index = parts.state.applied.index;
    this.erasedVersion = parts.state.erasedVersion;
  }

  /**
   * Replays some entries. Resolves to true if the copy has reached the entry at which the source was when this was
   * called. Rejects with a StoreError if the copy can never catch up.
   */
  async advance(): Promise<boolean> {
    if (this.#cannotCatchUp)
      throw new StoreError(
        'io',
        'rewriting the state database into a new file failed, because the node compacted its Raft log or installed a snapshot in the meantime',
      );
    const target = this.#parts.source.applied.index;
    const entries = this.#nextEntries(STEP_BYTES);
    const largeEntry = entries[this.state.applyUpToLarge(entries).results.length];
    if (largeEntry !== undefined) await this.state.applyLarge(largeEntry);
    return this.state.applied.index >= target;
  }

  /** Replays the last entries, if they are few. Returns whether the copy equals the state now. */
  finish(): boolean {
    if (this.#cannotCatchUp) return false;
    this.state.applyUpToLarge(this.#nextEntries(LAST_STEP_BYTES));
    return this.state.applied.index === this.#parts.source.applied.index;
  }

  /** Whether a snapshot has replaced the state, or entries that the copy needs were compacted. */
  get #cannotCatchUp(): boolean {
    const { present, source, log } = this.#parts;
    return present() !== source || this.state.applied.index < log.compacted.index;
  }

  #nextEntries(maxBytes: number): Entry[] {
    const { source, log } = this.#parts;
    const [from, to] = [logIndex(this.state.applied.index + 1), logIndex(source.applied.index + 1)];
    return from < to ? log.entries({ from, to, maxBytes }) : [];
  }
}
