import { type AppliedEntries, type StateMachine, StoreError, type WriteResult } from '@metad/kv-store';
import { assert, type Entry } from '@metad/raft-core';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { DiskOfProcess } from './disk.ts';
import { NO_LEASES, nextStepOf } from './lease-state.ts';
import type { VirtualLog } from './log.ts';
import { DISK_FULL } from './snapshot-files.ts';
import { applyEntry, comparisonIn, describeEntries, numberOn, passes, type State, writeIn } from './state.ts';

const STATE_CLOSED = new StoreError('io', 'the state is closed');
/** A wrong row can also break a decoder, which knows nothing of files. */
export const WRONG_ROW = new Error('a row is not what it should be');

export interface VirtualStateOptions extends DiskOfProcess {
  readonly log: VirtualLog;
  readonly file: string;
  /** The position of a state that is set aside. Null: this is the state on the disk. */
  readonly placeholder: State | null;
  readonly onApplied: (entry: Entry) => void;
}

/** The part of kv-store's `StateMachine` that a node uses. */
export class VirtualState {
  readonly bytes = 1;
  readonly usedBytes = 1;
  isClosed = false;
  beforeComparison: StateMachine['beforeComparison'] = null;
  readonly #options: VirtualStateOptions;

  constructor(options: VirtualStateOptions) {
    this.#options = options;
  }

  get file(): string {
    return this.#options.file;
  }

  get #state(): State {
    return this.#options.placeholder ?? this.#options.disk.state;
  }

  get applied() {
    return this.#state.applied;
  }

  get version() {
    return numberOn(
      this.#options.placeholder ? null : this.#options.disk.flaw,
      this.#state,
      this.#state.version,
    );
  }

  get membership() {
    return this.#state.membership;
  }

  get isRestored() {
    return false;
  }

  get featureLevel() {
    return this.#state.featureLevel;
  }

  get nextLeaseStepMs(): number | null {
    return nextStepOf(this.#state.leases ?? NO_LEASES);
  }

  hasRequest(): boolean {
    return false;
  }

  findRepeat(): null {
    return null;
  }

  /** Any entry may count as large, as during a real preview. */
  applyUpToLarge(entries: readonly Entry[]): AppliedEntries {
    const { process } = this.#options;
    const { random, troubles } = process.world;
    const large = entries.findIndex(
      (entry) => comparisonIn(entry) !== null || random.chance(troubles.largeEntry),
    );
    if (random.chance(troubles.slowApply)) process.block(25);
    if (this.#options.log.runningSyncs > 0) process.met('applied during a sync');
    return this.#apply(large === -1 ? entries : entries.slice(0, large));
  }

  async applyLarge(entry: Entry): Promise<AppliedEntries> {
    const { process } = this.#options;
    process.note(() => `begins to apply ${describeEntries([entry])} in a thread`);
    const comparison = comparisonIn(entry);
    if (comparison === null) await process.sleep(Math.floor(process.random() ** 3 * 10 * TICK));
    else await this.beforeComparison?.({ index: entry.index, trusted: comparison.trusted });
    if (this.isClosed) throw STATE_CLOSED;
    const applied = this.#apply([entry]);
    if (comparison === null) process.met('large entry applied');
    return applied;
  }

  makeDurable(): void {
    const { disk } = this.#options;
    disk.durableState = disk.state;
  }

  async makeDurableAsync(): Promise<void> {
    const { process, disk } = this.#options;
    const { state } = disk;
    await process.sleep(process.world.random.below(TICK));
    if (this.isClosed) throw STATE_CLOSED;
    if (state.applied.index > disk.durableState.applied.index) disk.durableState = state;
  }

  shortenLog(): void {
    // There is no write-ahead log.
  }

  #apply(entries: readonly Entry[]): AppliedEntries {
    const { process, disk, health, placeholder, onApplied } = this.#options;
    assert(!this.isClosed, 'a replaced state applies nothing');
    assert(placeholder === null, 'a placeholder applies nothing');
    if (disk.flaw?.kind === 'unappliable' && entries.some((entry) => writeIn(entry) !== null)) {
      process.met('damage found by applying');
      throw process.world.random.chance(0.5)
        ? WRONG_ROW
        : new StoreError('damaged', 'the state is corrupt', { damagedFile: this.file });
    }
    if (entries.length > 0 && health.space === 'full') {
      process.met('apply on a full disk');
      throw DISK_FULL;
    }
    if (entries.length > 0) process.note(() => `applies ${describeEntries(entries)}`);
    const results = entries.map((entry): WriteResult => {
      const write = writeIn(entry);
      const hasPassed = write === null || passes(write, disk.state, disk.flaw);
      disk.state = applyEntry(disk.state, entry);
      onApplied(entry);
      return hasPassed
        ? { type: 'applied', version: this.version }
        : { type: 'preconditionFailed', version: this.version, precondition: 0 };
    });
    process.mayCrash('an apply');
    return { batch: { applied: this.applied, version: this.version, changes: [] }, results };
  }
}
