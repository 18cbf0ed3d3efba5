import { type SnapshotManifest, type StateMachine, type Store, StoreError } from '@metad/kv-store';
import type { SnapshotReader, SnapshotStore } from '@metad/kv-store/internal';
import type { LogIndex, NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { reasonOf } from '../../process/reason.ts';
import type { Runtime } from '../../process/runtime.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import { describeLackOfSpace } from './limits.ts';

export type OpenSnapshot = Pick<SnapshotReader, 'manifest' | 'read' | 'close'>;

/**
 * Resolves to the voters that confirm this node's rows, or to an empty list if they cannot. Rejects if the rows are
 * wrong.
 */
export type Confirm = () => Promise<readonly NodeId[]>;

export interface SnapshotWish {
  /** Whether a snapshot that ends at this entry is too old to be worth sending. Default: no snapshot is. */
  readonly isOutdated?: ((last: LogIndex) => boolean) | undefined;
  /** Whether the peer would rather get no snapshot than an unconfirmed one. */
  readonly needsConfirmation?: boolean;
}

export interface SnapshotBuildsOptions {
  readonly runtime: Runtime;
  readonly store: Pick<Store, 'takeSnapshot'> & {
    readonly state: Pick<StateMachine, 'bytes'>;
    readonly snapshots: Pick<SnapshotStore, 'newest' | 'doubt'> & {
      openNewest(): Promise<OpenSnapshot | null>;
    };
  };
  /** Free space on the disk for snapshots, in bytes. */
  readonly spareBytes: () => number;
  /**
   * Called after each attempt. A state file that was replaced meanwhile can be removed only then, because the attempt
   * was copying it.
   */
  readonly onEnd: () => void;
  readonly logger: Logger;
  readonly metrics: ConsensusMetrics;
}

/** A damaged snapshot is deleted and taken again. Repeated damage is an error. */
const MAX_ATTEMPTS = 4;

/** Takes snapshots, one at a time. All callers that can use a snapshot share it. */
export class SnapshotBuilds {
  readonly #options: SnapshotBuildsOptions;
  #building: Promise<SnapshotManifest> | null = null;
  #renewing: Promise<boolean> | null = null;
  #stopped = false;

  constructor(options: SnapshotBuildsOptions) {
    this.#options = options;
  }

  /**
   * Opens a verified snapshot that contains entry `atLeast`, which must be applied. If the newest snapshot is too
   * old, takes a new one. The caller closes it. Rejects with a StoreError, or with an AbortError when the node stops.
   */
  async open(atLeast: LogIndex): Promise<OpenSnapshot> {
    const { snapshots } = this.#options.store;
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      const { newest } = snapshots;
      if (newest === null || newest.last.index < atLeast) {
        await this.#build();
        continue;
      }
      const reader = await snapshots.openNewest();
      if (reader !== null && reader.manifest.meta.last.index >= atLeast) return reader;
      if (reader === null) this.#options.logger.warn({ file: newest.file }, 'deleted a damaged snapshot');
      await reader?.close();
    }
    throw new Error(
      `could not create a usable snapshot that includes log entry ${atLeast} after ${MAX_ATTEMPTS} attempts`,
    );
  }

  /**
   * Like `open`, for a snapshot that another node will install. A snapshot is confirmed if a consistency check has
   * shown that a quorum has the same rows. Unless the newest snapshot is confirmed, has the entry and is not outdated,
   * this calls `confirm` and takes a new one. If no quorum confirms the rows, it opens an unconfirmed snapshot, or
   * rejects if `needsConfirmation`.
   */
  async openConfirmed(atLeast: LogIndex, confirm: Confirm, wish: SnapshotWish = {}): Promise<OpenSnapshot> {
    const { newest } = this.#options.store.snapshots;
    const last = newest?.last.index;
    if (last !== undefined && last >= atLeast && this.#renewing === null && !wish.isOutdated?.(last)) {
      const reader = await this.open(atLeast);
      if (reader.manifest.confirmedBy.length > 0) return reader;
      await reader.close();
    }
    this.#renewing ??= this.#renew(confirm).finally(() => {
      this.#renewing = null;
    });
    if (!(await this.#renewing) && wish.needsConfirmation)
      throw new Error('no quorum has confirmed the data of this node');
    return this.open(atLeast);
  }

  /** Resolves to whether a confirmed snapshot was taken. */
  async #renew(confirm: Confirm): Promise<boolean> {
    // A snapshot that is being taken has rows from before the consistency check.
    await Promise.allSettled([this.#building]);
    const confirmedBy = await confirm();
    if (confirmedBy.length > 0) await this.#build(confirmedBy);
    return confirmedBy.length > 0;
  }

  /** Called when a peer has refused a snapshot. The next `open` verifies it again. */
  doubt(): void {
    this.#options.store.snapshots.doubt();
  }

  /** Like `open`, but returns only the description of the snapshot. */
  async take(atLeast: LogIndex): Promise<SnapshotManifest> {
    const reader = await this.open(atLeast);
    await reader.close();
    return reader.manifest;
  }

  stop(): void {
    this.#stopped = true;
  }

  #build(confirmedBy: readonly NodeId[] = []): Promise<SnapshotManifest> {
    this.#building ??= this.#buildOne(confirmedBy).finally(() => {
      this.#building = null;
      this.#options.onEnd();
    });
    return this.#building;
  }

  #checkSpace(): void {
    const { store, spareBytes } = this.#options;
    const spare = Math.max(spareBytes(), 0);
    if (spare >= store.state.bytes) return;
    throw new StoreError('full', describeLackOfSpace(store.state.bytes, spare));
  }

  async #buildOne(confirmedBy: readonly NodeId[]): Promise<SnapshotManifest> {
    const { runtime, store, logger, metrics } = this.#options;
    const started = runtime.now();
    logger.info('taking a snapshot');
    try {
      this.#checkSpace();
      const manifest = await store.takeSnapshot(confirmedBy);
      const ms = Math.round(runtime.now() - started);
      const { bytes, version, meta } = manifest;
      metrics.snapshots.inc({ event: 'taken' });
      metrics.snapshotSeconds.observe(ms / 1000);
      metrics.snapshotBytes.set(bytes);
      logger.info({ index: meta.last.index, version, bytes, ms, confirmedBy }, 'took a snapshot');
      return manifest;
    } catch (error) {
      if (this.#stopped) throw error;
      metrics.snapshots.inc({ event: 'failed' });
      logger.error({ reason: reasonOf(error) }, 'could not take a snapshot');
      throw error;
    }
  }
}
