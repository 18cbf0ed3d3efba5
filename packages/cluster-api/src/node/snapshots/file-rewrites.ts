import { setImmediate, setTimeout } from 'node:timers/promises';
import { type Store, StoreError } from '@metad/kv-store';
import type { StateCopy } from '@metad/kv-store/internal';
import type { LogIndex } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { Node } from '../consensus/node.ts';
import type { LogCompaction } from './log-compaction.ts';
import type { SnapshotSender } from './sender.ts';

export interface FileRewritesOptions {
  readonly store: Store;
  readonly node: Pick<Node, 'replaceState' | 'betweenTurns' | 'fail' | 'isStopped'>;
  readonly compaction: Pick<LogCompaction, 'compactAll'>;
  readonly sender: Pick<SnapshotSender, 'endInvitedBefore'>;
  /** Free space on the disk for a copy of the state, in bytes. */
  readonly spareBytes: () => number;
  /** Removes the state files that nobody reads any more. */
  readonly removeReplaced: () => void;
  /** Called when a copy has found the state damaged. */
  readonly onDamage: () => void;
  readonly logger: Logger;
}

const PAUSE_MS = 20;
const RETRY_MS = 10_000;
/** How long a rewrite keeps log entries for peers that are behind. A slower peer needs a snapshot afterwards. */
const PEER_WAIT_MS = 10_000;
/** The rewrite of the log blocks the thread. So a longer log is compacted again first, for up to `PEER_WAIT_MS`. */
const SHORT_LOG_BYTES = 4 * 1024 * 1024;

/**
 * Rewrites the node's state and log files, and removes its older snapshots, while the node keeps running. The new files
 * contain neither free pages nor the values that an operator has removed with `metadctl erase`.
 *
 * Each node starts a rewrite automatically when the last erase in its state (`erasedVersion`) is later than the last
 * erase that was purged from its files (`clearedVersion`). A node that was down therefore needs no separate request,
 * and `metadctl erase` only watches the two versions in the status.
 */
export class FileRewrites {
  /** What the rewrite is doing, or why the last one failed. Null: neither. */
  progress: string | null = null;
  /**
   * The log must keep the entries after this index, because the copy of the state replays them. Null: no copy is
   * running.
   */
  needed: LogIndex | null = null;
  readonly #options: FileRewritesOptions;
  readonly #stopping = new AbortController();
  #running: Promise<StoreError | null> | null = null;
  #retryAt = 0;

  constructor(options: FileRewritesOptions) {
    this.#options = options;
  }

  /** Starts a rewrite if the files may have erased values. */
  tick(): void {
    const { store, node } = this.#options;
    if (this.#running !== null || node.isStopped || performance.now() < this.#retryAt) return;
    try {
      if (store.state.erasedVersion > store.log.clearedVersion) void this.run();
    } catch (error) {
      node.fail(error);
    }
  }

  /** Starts a rewrite, or joins the running one. Resolves to null, or to the reason why it failed. Never rejects. */
  run(): Promise<StoreError | null> {
    this.#running ??= this.#attempt().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    // Terminates a thread that replays a large entry.
    this.#options.store.dropCopy();
    await this.#running;
  }

  async #attempt(): Promise<StoreError | null> {
    const { store, node, logger } = this.#options;
    try {
      const { index, erasedVersion } = await this.#replaceState();
      await this.#removeOldFiles(index);
      await this.#shortenLog(index);
      if (!(await node.betweenTurns(() => store.log.rewrite(erasedVersion)))) throw DISK_FULL;
      this.progress = null;
      logger.info(
        { index, erasedVersion },
        'rewrote the state and the log to remove erased values and unused database pages',
      );
      return null;
    } catch (error) {
      if (this.#stopping.signal.aborted || node.isStopped) return STOPPED;
      if (!(error instanceof StoreError)) {
        node.fail(error);
        return STOPPED;
      }
      if (this.progress !== error.message)
        logger.error(
          { reason: error.message },
          'could not rewrite the database files, so any erased values may remain on disk',
        );
      this.progress = error.message;
      this.#retryAt = performance.now() + RETRY_MS;
      return error;
    }
  }

  /**
   * Copies the state while the node keeps running, replays the entries that were applied meanwhile, and switches to the
   * copy. If the switch is not possible yet (`behind`), it replays more and tries again.
   */
  async #replaceState(): Promise<StateCopy> {
    const { store, node, spareBytes, removeReplaced } = this.#options;
    const { signal } = this.#stopping;
    signal.throwIfAborted();
    const { usedBytes, applied } = store.state;
    if (applied.index === 0) throw new StoreError('io', 'this node has no data in its state database yet');
    if (spareBytes() < usedBytes) {
      const mebibytes = Math.ceil(usedBytes / 1024 ** 2);
      throw new StoreError(
        'full',
        `a copy of the state database needs ${mebibytes} MiB in addition to the reserved disk space; free up disk space`,
      );
    }
    this.progress = 'copying the state';
    this.needed = applied.index;
    try {
      const copy = await store.copyState(signal);
      for (;;) {
        while (!(await copy.advance())) await setImmediate(undefined, { signal });
        await copy.state.makeDurableAsync();
        signal.throwIfAborted();
        const outcome = await node.replaceState(() => store.adoptCopy(copy));
        if (outcome === 'done') return copy;
        if (outcome !== 'behind') throw outcome === 'full' ? DISK_FULL : STOPPED;
        await this.#pause();
      }
    } catch (error) {
      if (error instanceof StoreError && error.code === 'damaged') this.#options.onDamage();
      throw error;
    } finally {
      this.needed = null;
      store.dropCopy();
      removeReplaced();
    }
  }

  /** Removes the snapshots and state files from before `index`, once nobody reads them. */
  async #removeOldFiles(index: LogIndex): Promise<void> {
    const { store, sender, removeReplaced } = this.#options;
    this.progress = 'waiting to delete the old files, which a snapshot transfer or a read is still using';
    while (!(await store.removeFilesBefore(index))) {
      sender.endInvitedBefore(index);
      await this.#pause();
      removeReplaced();
    }
  }

  /** Compacts the log at least up to `index`, so that it has no entry with an erased value. */
  async #shortenLog(index: LogIndex): Promise<void> {
    const { store, compaction } = this.#options;
    const waitUntil = performance.now() + PEER_WAIT_MS;
    this.progress = 'compacting the log';
    for (;;) {
      const sparesPeers = performance.now() < waitUntil;
      await compaction.compactAll({ sparesPeers });
      this.#stopping.signal.throwIfAborted();
      while (store.log.purge()) await this.#pause();
      const isLogShortEnough = !sparesPeers || store.log.size().bytes <= SHORT_LOG_BYTES;
      if (store.log.compacted.index >= index && isLogShortEnough) return;
      await this.#pause();
    }
  }

  #pause(): Promise<void> {
    return setTimeout(PAUSE_MS, undefined, { signal: this.#stopping.signal });
  }
}

const DISK_FULL = new StoreError('full', 'the disk is full; free up disk space');
const STOPPED = new StoreError('io', 'this node is stopping');
