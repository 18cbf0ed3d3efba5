import {
  type AppliedBatch,
  type AppliedEntries,
  type Command,
  StoreError,
  type WriteResult,
} from '@metad/kv-store';
import { isReadDamage } from '@metad/kv-store/internal';
import { type Entry, entryBytes, type Ready } from '@metad/raft-core';
import type { Runtime } from '../../process/runtime.ts';
import type { DiskAccess } from '../disk/disk-watch.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import type { NodeOptions, NodeStore } from './node-options.ts';

/**
 * Writes and applies the entries of a Ready (the work that raft-core hands out), measures the time, and reports each
 * applied batch.
 *
 * Writing the log and applying ordinary entries are synchronous calls on the data directory. So a disk that stalls in
 * such a call blocks the whole consensus thread.
 */
export class Storage {
  /** Whether the state is set aside because it is damaged. Nothing is applied until another state replaces it. */
  isSuspended = false;
  readonly #runtime: Runtime;
  readonly #store: NodeStore;
  readonly #metrics: ConsensusMetrics;
  readonly #disk: DiskAccess;
  readonly #survives: (error: unknown) => boolean;
  readonly #meter: NodeOptions['meter'];
  #writingSince = 0;
  readonly #listeners = new Set<(batch: AppliedBatch) => void>();

  constructor({ runtime, store, metrics, disk, survives, meter }: NodeOptions) {
    this.#survives = (error) => survives?.(error, 'apply') === true;
    this.#runtime = runtime;
    this.#store = store;
    this.#metrics = metrics;
    this.#disk = disk;
    this.#meter = meter;
  }

  /** Calls `listener` with each applied batch, in log order, once reads see it. */
  onApplied(listener: (batch: AppliedBatch) => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Writes the entries and the hard state of a Ready. They are on disk after the next `sync`. A snapshot is installed
   * when the call returns, and is returned as a batch. Throws a StoreError `full` if the entries don't fit on the
   * disk. Then nothing is written, and the call can be repeated.
   */
  write(ready: Ready): AppliedBatch | null {
    if (ready.mustSync) {
      this.#writingSince = this.#runtime.now();
      this.#metrics.batchEntries.observe(ready.entries.length);
    }
    if (ready.snapshot === null) {
      this.#append(ready);
      return null;
    }
    const installed = this.#store.write(ready);
    if (installed !== null) this.resume(installed);
    return installed;
  }

  /** Reports a state that has come from another node. Applying continues from there. */
  resume(batch: AppliedBatch): void {
    this.isSuspended = false;
    this.#publish(batch);
  }

  /** Replaces the state by a file with the same rows. */
  adopt(replace: () => AppliedBatch | 'behind' | 'full'): 'done' | 'behind' | 'full' {
    const batch = replace();
    if (typeof batch === 'string') return batch;
    this.#publish(batch);
    return 'done';
  }

  #append(ready: Ready): void {
    const bytes = ready.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    if (bytes > 0 && !this.#disk.admits(bytes)) {
      throw new StoreError(
        'full',
        'the disk is full, and the space that metad keeps in reserve is used up; free up space on this disk',
      );
    }
    this.#disk.spendReserveOn(() => this.#store.write(ready));
  }

  /** Resolves when the last `write` is on disk. Rejects with a StoreError. */
  async sync(): Promise<void> {
    const since = this.#writingSince;
    const onSynced = this.#meter?.startSync();
    await this.#store.log.sync();
    onSynced?.();
    this.#metrics.logSyncSeconds.observe((this.#runtime.now() - since) / 1000);
  }

  /**
   * Applies entries in one transaction. Stops before a large entry, which is for `applyLarge`, and returns results for
   * the entries before it. While the state is set aside, each entry is considered large. Throws as `StateMachine.apply`
   * does.
   */
  apply(entries: readonly Entry[], decoded: (entry: Entry) => Command | undefined): readonly WriteResult[] {
    if (this.isSuspended) return [];
    const started = this.#runtime.now();
    let applied: AppliedEntries;
    try {
      applied = this.#disk.spendReserveOn(() => this.#store.state.applyUpToLarge(entries, decoded));
    } catch (error) {
      // After a damaged row, `applyLarge` applies the entries one at a time, and so finds the entry that needs the row.
      if (this.#survives(error) || isReadDamage(error)) return [];
      throw error;
    }
    return this.#reportApplied(started, applied);
  }

  /**
   * Applies a large entry in a thread. Nothing else may be applied meanwhile. Also rejects if the state is replaced
   * meanwhile. Never settles if the state is already set aside, or turns out to be damaged while the entry is applied.
   * The repair then continues from the state that it receives.
   */
  async applyLarge(entry: Entry): Promise<readonly WriteResult[]> {
    if (this.isSuspended) return new Promise(() => undefined);
    const started = this.#runtime.now();
    const { state } = this.#store;
    let applied: AppliedEntries;
    try {
      applied = await this.#disk.spendReserveLater(() => state.applyLarge(entry));
    } catch (error) {
      if (this.#store.state === state && this.#survives(error)) return new Promise(() => undefined);
      throw error;
    }
    return this.#reportApplied(started, applied);
  }

  /** Records the time of an applied batch, and passes the batch to the listeners. */
  #reportApplied(started: number, { batch, results }: AppliedEntries): readonly WriteResult[] {
    if (results.length === 0) return results;
    this.#metrics.applySeconds.observe((this.#runtime.now() - started) / 1000);
    this.#publish(batch);
    return results;
  }

  #publish(batch: AppliedBatch): void {
    for (const listener of this.#listeners) listener(batch);
  }
}
