import type { SnapshotManifest, Store } from '@metad/kv-store';
import type { InstallSnapshot, LogIndex, NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { SnapshotSettings } from '../../config/node-config.ts';
import type { PeerTransport, SnapshotChannel } from '../../peers/transport.ts';
import { isSnapshotRequest, type SnapshotFrame } from '../../peers/wire/snapshot-frame.ts';
import type { Runtime, Timer } from '../../process/runtime.ts';
import type { Node } from '../consensus/node.ts';
import type { DiskReserve } from '../disk/disk-reserve.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import { type Confirm, SnapshotBuilds } from './builds.ts';
import { isSnapshotCheaper } from './choice.ts';
import { FileRewrites } from './file-rewrites.ts';
import { DEFAULT_SNAPSHOT_LIMITS, type SnapshotLimits } from './limits.ts';
import { LogCompaction } from './log-compaction.ts';
import { type SnapshotChecks, SnapshotReceiving } from './receiving.ts';
import { type RepairOrder, SnapshotSender } from './sender.ts';

export interface SnapshotsOptions {
  readonly runtime: Runtime;
  readonly store: Store;
  readonly disk: Pick<DiskReserve, 'check' | 'space'>;
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'snapshotChannel'>;
  /** Consistency checks and repairs. Without them, snapshots are sent and installed as they are. */
  readonly checks?: SnapshotChecks & { readonly confirm: Confirm; noteDoubt?(): void };
  readonly settings: SnapshotSettings;
  readonly limits?: Partial<SnapshotLimits>;
  readonly tickMs: number;
  /** How long an fsync currently takes. */
  readonly syncMs?: () => number;
  readonly logger: Logger;
  readonly metrics: ConsensusMetrics;
}

/** Takes, sends and receives the snapshots of a node, and keeps its log short. */
export class Snapshots {
  readonly rewrites: FileRewrites;
  /** See `RaftConfig.prefersSnapshot`. */
  readonly isCheaperThanLog: (last: LogIndex) => boolean;
  readonly #options: SnapshotsOptions;
  readonly #builds: SnapshotBuilds;
  readonly #sender: SnapshotSender;
  readonly #receiving: SnapshotReceiving;
  readonly #compaction: LogCompaction;
  #ticker: Timer | null = null;
  /** Number of readers that have not opened the current state file yet. */
  #readersBehind = 0;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    const { runtime, store, node, transport, disk, checks, settings, logger, metrics } = options;
    const limits = { ...DEFAULT_SNAPSHOT_LIMITS, ...options.limits };
    const onFault = (error: unknown) => node.fail(error);
    const status = () => node.status();
    const spareBytes = () => disk.check().spareBytes;
    const onEnd = () => this.#removeReplaced();
    this.isCheaperThanLog = (last) => isSnapshotCheaper(last, { store, spareBytes, limits });
    this.#builds = new SnapshotBuilds({ runtime, store, spareBytes, logger, metrics, onEnd });
    this.#sender = new SnapshotSender({
      runtime,
      builds: this.#builds,
      ...(checks && { confirm: () => checks.confirm() }),
      transport,
      membership: () => status().membership.membership,
      compacted: () => store.log.compacted.index,
      matched: (peer) => status().peers.get(peer)?.matched,
      isOutdated: this.isCheaperThanLog,
      report: (peer, result) => node.peerEvents.snapshot(peer, result),
      bytesPerSecond: settings.bytesPerSecond,
      limits,
      logger,
      metrics,
    });
    this.#receiving = new SnapshotReceiving({
      runtime,
      store,
      spareBytes,
      status,
      install: (message) => node.installSnapshot(message),
      ...(checks && { checks }),
      onFault,
      limits,
      logger,
      metrics,
    });
    this.#compaction = new LogCompaction({
      runtime,
      store,
      settings,
      status,
      neededForSnapshots: () => earlier(this.#sender.needed, this.rewrites.needed),
      compact: (upTo) => node.compactLog(upTo),
      isTight: () => disk.space.isTight,
      syncMs: options.syncMs,
      onFault,
      logger,
    });
    this.rewrites = new FileRewrites({
      store,
      node,
      compaction: this.#compaction,
      spareBytes,
      removeReplaced: onEnd,
      sender: this.#sender,
      onDamage: () => checks?.noteDoubt?.(),
      logger,
    });
  }

  start(): void {
    this.#compaction.start();
    this.#ticker = this.#options.runtime.every(this.#options.tickMs, () => {
      // While the state is damaged, the log must stay, because the repair replays it. And the state file is only an
      // empty placeholder, which needs no rewrite.
      if (this.#options.node.state.damage !== null) return;
      this.#compaction.tick();
      this.rewrites.tick();
    });
  }

  /** Stops all transfers. Resolves once none of them uses the store any more. */
  async stop(): Promise<void> {
    this.#ticker?.cancel();
    this.#compaction.stop();
    this.#sender.stop();
    this.#builds.stop();
    this.#options.store.snapshots.close();
    await Promise.all([this.#receiving.stop(), this.rewrites.stop()]);
  }

  send(message: InstallSnapshot, repair?: RepairOrder): void {
    this.#sender.send(message, repair);
  }

  isSending(to: NodeId): boolean {
    return this.#sender.isSending(to);
  }

  receive(frame: SnapshotFrame, channel: SnapshotChannel): void {
    if (isSnapshotRequest(frame)) this.#receiving.receive(frame, channel);
    else this.#sender.receive(frame, channel);
  }

  /** Takes a snapshot of at least the current state, and compacts the log. Rejects with a StoreError. */
  async take(): Promise<SnapshotManifest> {
    const manifest = await this.#builds.take(this.#options.store.state.applied.index);
    await this.#compaction.compact();
    return manifest;
  }

  /**
   * The state file was replaced, and a reader (the HTTP thread) must open the new one. The old file is kept until
   * `readerReopened` reports that the reader has done so.
   */
  readerBehind(): void {
    this.#readersBehind += 1;
  }

  readerReopened(): void {
    this.#readersBehind -= 1;
    this.#removeReplaced();
  }

  #removeReplaced(): void {
    const { store, node } = this.#options;
    if (this.#readersBehind === 0 && !node.isStopped) store.removeReplacedStates();
  }
}

function earlier(one: LogIndex | null, other: LogIndex | null): LogIndex | null {
  return one === null || (other !== null && other < one) ? other : one;
}
