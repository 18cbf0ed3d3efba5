import { StoreError } from '@metad/kv-store';
import type { Entry, LogId, LogIndex } from '@metad/raft-core';
import type { NodeStore } from '../../../packages/cluster-api/src/node/consensus/node-options.ts';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { DiskOfProcess } from './disk.ts';

export const SYNC_FAILED = new StoreError('io', 'the fsync has failed');

/** The part of kv-store's `LogStore` that a node uses. */
export class VirtualLog {
  runningSyncs = 0;
  readonly #options: DiskOfProcess;
  #hasFailed = false;

  constructor(options: DiskOfProcess) {
    this.#options = options;
  }

  get lastLog(): LogId {
    return this.#options.disk.log.last;
  }

  get compacted(): LogId {
    return this.#options.disk.log.compacted;
  }

  logId(index: LogIndex): LogId | undefined {
    return this.#options.disk.log.logId(index);
  }

  entries(range: Parameters<NodeStore['log']['entries']>[0]): readonly Entry[] {
    return this.#options.disk.log.entries(range);
  }

  async sync(): Promise<void> {
    const { process, disk, health } = this.#options;
    const { changes } = disk;
    const { random, maxSyncMs } = process.world;
    this.runningSyncs += 1;
    await process.sleep(random.below(maxSyncMs + 1));
    if (health.slownessMs > 0) process.met('slow sync');
    for (let waited = 0; waited < health.slownessMs; waited += TICK) await process.sleep(TICK);
    this.runningSyncs -= 1;
    this.#endSync(changes);
  }

  replace(): never {
    throw new Error(
      'only a row with a wrong checksum makes a node replace an entry, and the simulation has none',
    );
  }

  syncNow(): void {
    this.#options.process.met('sync finished for a snapshot');
    this.#endSync(this.#options.disk.changes);
  }

  size() {
    const entries = this.lastLog.index - this.compacted.index;
    return { entries, bytes: entries, fileBytes: entries };
  }

  /** Each entry counts as one byte, as in `size`. */
  payloadBytes(after: LogIndex, upTo: LogIndex): number {
    return upTo - after;
  }

  purge(): boolean {
    return false;
  }

  saveSyncMark(): void {
    // There is no write-ahead log.
  }

  checkpointBeyond(): void {
    // There is no write-ahead log.
  }

  #endSync(changes: number): void {
    const { process, disk, health } = this.#options;
    if (health.failsNextSync && process.isAlive) {
      health.failsNextSync = false;
      this.#hasFailed = true;
      process.met('failed sync');
    }
    if (this.#hasFailed) throw SYNC_FAILED;
    disk.sync(changes);
    process.note(() => `has synced up to ${describeLogId(disk.synced.last)}`);
    process.mayCrash('a sync');
  }
}
