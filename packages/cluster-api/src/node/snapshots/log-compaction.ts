import type { LogStore, StateMachine } from '@metad/kv-store';
import type { SnapshotStore } from '@metad/kv-store/internal';
import { type LogIndex, logIndex, type RaftStatus } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { SnapshotSettings } from '../../config/node-config.ts';
import type { Runtime } from '../../process/runtime.ts';

export interface LogCompactionOptions {
  readonly runtime: Runtime;
  readonly store: {
    readonly log: Pick<
      LogStore,
      'lastLog' | 'compacted' | 'size' | 'purge' | 'checkpointBeyond' | 'saveSyncMark'
    >;
    readonly state: Pick<StateMachine, 'applied' | 'makeDurableAsync' | 'shortenLog'>;
    readonly snapshots: Pick<SnapshotStore, 'removeUnread'>;
  };
  readonly settings: SnapshotSettings;
  readonly status: () => RaftStatus;
  /** Entries after this one are needed for the snapshots that are being sent. null: none are. */
  readonly neededForSnapshots: () => LogIndex | null;
  /** Removes the entries up to `upTo` from the log. Keeps the entries that the state does not have on disk. */
  readonly compact: (upTo: LogIndex) => Promise<void>;
  /** Whether the disk has so little free space that data which can be created again should be deleted. */
  readonly isTight: () => boolean;
  /** How long an fsync currently takes. */
  readonly syncMs?: (() => number) | undefined;
  readonly onFault: (error: unknown) => void;
  readonly logger: Logger;
}

/** The log is kept for active peers until it exceeds its limits by this factor. */
const MAX_EXCESS_FACTOR = 8;

/** Pause between two steps of removing entries, so that the node can do its other work. */
const PURGE_PAUSE_MS = 5;

/** When nobody writes, a write-ahead log of at least this length is checkpointed. Then no later write has to do it. */
const QUIET_WAL_PAGES = 250;
/** A checkpoint blocks the thread for several fsyncs. On a slower disk than this, it is postponed for as long as possible. */
const MAX_QUIET_SYNC_MS = 50;

/** The log may always have this size, even if the disk is nearly full. */
const TIGHT_LOG_BYTES = 1024 * 1024;

/**
 * Keeps the log short. If it exceeds its limits, removes entries that the state has on disk, in small steps between
 * other work. Keeps the last entries for peers that are a little behind. Compacting only marks entries as removed;
 * purging then deletes their rows. If the disk is nearly full, it also keeps all other files short.
 */
export class LogCompaction {
  readonly #options: LogCompactionOptions;
  #isCompacting = false;
  #isPurging = false;
  #lastIndexAtTick = 0;
  #stopped = false;

  constructor(options: LogCompactionOptions) {
    this.#options = options;
  }

  start(): void {
    // Purge the entries that the previous process compacted but did not delete.
    void this.#purge();
  }

  stop(): void {
    this.#stopped = true;
  }

  tick(): void {
    if (this.#stopped) return;
    const { store, isTight, syncMs } = this.#options;
    this.#runOrFail(() => {
      const { index } = store.log.lastLog;
      const isGoodMoment = index === this.#lastIndexAtTick && (syncMs?.() ?? 0) <= MAX_QUIET_SYNC_MS;
      if (isGoodMoment || isTight()) store.log.checkpointBeyond(QUIET_WAL_PAGES);
      if (index === this.#lastIndexAtTick) store.log.saveSyncMark();
      this.#lastIndexAtTick = index;
      if (isTight()) this.#freeDiskSpace();
      const { entries, bytes } = store.log.size();
      const { logEntries, logBytes } = this.#settings;
      if (entries > logEntries || bytes > logBytes) void this.compact();
    });
  }

  get #settings(): SnapshotSettings {
    const { settings, store, isTight } = this.#options;
    if (!isTight()) return settings;
    // The file never shrinks, so the log should stay within its present size. One half is for peers that are behind,
    // the other for new entries.
    const tightBytes = Math.max(store.log.size().fileBytes / 2, TIGHT_LOG_BYTES);
    return { ...settings, logBytes: Math.min(settings.logBytes, tightBytes) };
  }

  #freeDiskSpace(): void {
    const { store } = this.#options;
    store.snapshots.removeUnread();
    store.state.shortenLog();
    // A full disk may have stopped the removal of entries.
    void this.#purge();
  }

  /** Compacts the log as far as allowed. Resolves when that is done, or at once if a compaction is in progress. */
  async compact(findTarget = () => this.#target()): Promise<void> {
    if (this.#isCompacting || this.#stopped) return;
    const target = findTarget();
    if (target === null) return;
    this.#isCompacting = true;
    const { store, compact, logger } = this.#options;
    const { state } = store;
    try {
      await state.makeDurableAsync();
      if (this.#stopped || store.state !== state) return;
      const before = store.log.compacted.index;
      await compact(target);
      if (this.#stopped || store.state !== state || store.log.compacted.index === before) return;
      logger.info(
        { upTo: store.log.compacted.index, entries: store.log.compacted.index - before },
        'compacted the log',
      );
      void this.#purge();
    } catch (error) {
      // If a snapshot has replaced the state, its file is gone, and the error does not matter.
      if (!this.#stopped && store.state === state) this.#options.onFault(error);
    } finally {
      this.#isCompacting = false;
    }
  }

  /**
   * Compacts all applied entries. With `sparesPeers`, it keeps the entries that an active peer or a transfer still
   * needs.
   */
  compactAll({ sparesPeers }: { readonly sparesPeers: boolean }): Promise<void> {
    const { store, neededForSnapshots, status } = this.#options;
    return this.compact(() => {
      const { index } = store.state.applied;
      const target = sparesPeers
        ? Math.min(index, neededForSnapshots() ?? index, neededByPeers(status()))
        : index;
      return target > store.log.compacted.index ? logIndex(target) : null;
    });
  }

  /** Returns the last entry that can be removed, or null if too few can. */
  #target(): LogIndex | null {
    const { store, neededForSnapshots, status } = this.#options;
    const { logEntries, logBytes, keepEntries } = this.#settings;
    const { entries, bytes } = store.log.size();
    if (entries === 0) return null;
    // Keep `keepEntries` entries, but only as many as fit into half of `logBytes` at the average entry size.
    const keep = Math.min(keepEntries, Math.floor((logBytes / 2) * (entries / bytes)));
    const lastRemovable = store.state.applied.index - keep;
    const isTooLong = entries > MAX_EXCESS_FACTOR * logEntries || bytes > MAX_EXCESS_FACTOR * logBytes;
    const target = isTooLong
      ? lastRemovable
      : Math.min(lastRemovable, neededForSnapshots() ?? lastRemovable, neededByPeers(status()));
    // Each compaction costs a sync, so it must remove enough entries.
    return target - store.log.compacted.index > entries / 8 ? logIndex(target) : null;
  }

  async #purge(): Promise<void> {
    if (this.#isPurging) return;
    this.#isPurging = true;
    while (!this.#stopped && this.#runOrFail(() => this.#options.store.log.purge())) {
      await new Promise<void>((resolve) => this.#options.runtime.after(PURGE_PAUSE_MS, resolve));
    }
    this.#isPurging = false;
  }

  #runOrFail<T>(action: () => T): T | undefined {
    try {
      return action();
    } catch (error) {
      this.#options.onFault(error);
      return undefined;
    }
  }
}

/** The last entry that all active peers of a leader have. Peers that receive a snapshot are handled separately. */
function neededByPeers({ peers }: RaftStatus): number {
  const activePeers = [...peers.values()].filter(
    ({ recentlyActive, state }) => recentlyActive && state !== 'snapshot',
  );
  return Math.min(...activePeers.map(({ matched }) => matched));
}
