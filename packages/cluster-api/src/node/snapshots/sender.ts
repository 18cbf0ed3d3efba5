import {
  type InstallSnapshot,
  isVoter,
  type LogIndex,
  logIndex,
  type Membership,
  type NodeId,
} from '@metad/raft-core';
import type { Logger } from 'pino';
import { printable } from '../../peers/handshake/handshake.ts';
import type { PeerTransport, SnapshotChannel } from '../../peers/transport.ts';
import type { SnapshotAnswer } from '../../peers/wire/snapshot-frame.ts';
import { reasonOf } from '../../process/reason.ts';
import { pause, type Runtime } from '../../process/runtime.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import type { Confirm, OpenSnapshot, SnapshotBuilds, SnapshotWish } from './builds.ts';
import type { SnapshotLimits } from './limits.ts';
import { RateLimit } from './rate-limit.ts';
import { SharedChunks } from './shared-chunks.ts';
import { SnapshotTransfer, type TransferOutcome } from './transfer.ts';

export interface SnapshotSenderOptions {
  readonly runtime: Runtime;
  readonly builds: Pick<SnapshotBuilds, 'open' | 'openConfirmed' | 'doubt'>;
  /** Lets the voters confirm this node's rows. Default: the snapshots are sent as they are. */
  readonly confirm?: Confirm;
  readonly transport: Pick<PeerTransport, 'snapshotChannel'>;
  readonly membership: () => Membership;
  /** The last entry that was removed from the log. A snapshot must contain it. */
  readonly compacted: () => LogIndex;
  /** The last entry that a peer is known to have. Default: no peer can continue with the log. */
  readonly matched?: (peer: NodeId) => LogIndex | undefined;
  /** Whether a node that installs a snapshot up to this entry would be better off with a new snapshot. */
  readonly isOutdated?: SnapshotWish['isOutdated'];
  /** Called once for each peer that `send` was called for, with the result. */
  readonly report: (peer: NodeId, result: 'sent' | 'failed') => void;
  readonly limits: SnapshotLimits;
  /** The setting `snapshot_rate_limit`. Default: no limit. */
  readonly bytesPerSecond?: number | undefined;
  readonly logger: Logger;
  readonly metrics: ConsensusMetrics;
}

/** A snapshot for a peer whose state is damaged. */
export interface RepairOrder {
  /** The snapshot must contain this entry. */
  readonly atLeast: LogIndex;
  /** The voters that have just confirmed this node's rows. */
  readonly confirmedBy: readonly NodeId[];
  /** Called if this node can't take or send the snapshot. */
  readonly onFailure: () => void;
}

/** A peer that needs a snapshot. */
interface Task {
  readonly isToVoter: boolean;
  /** Whether the peer is an invited learner. */
  readonly isInvited: boolean;
  readonly repair: RepairOrder | undefined;
  readonly abort: AbortController;
  /** The last message of the core for this peer. */
  message: InstallSnapshot;
  /** Entries after this one must stay in the log for the peer. null while the task waits for its turn. */
  needed: LogIndex | null;
  running: {
    readonly channel: SnapshotChannel;
    readonly transfer: SnapshotTransfer;
    readonly id: number;
  } | null;
}

/**
 * Sends snapshots to the peers that need one, to a few at the same time, and to voters first. A peer needs one when the
 * log no longer has its next entries, or when applying them would take longer. Voters and learners have separate limits,
 * and a slow transfer gives its turn away. An interrupted transfer continues where it stopped.
 */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #rateLimit: RateLimit;
  readonly #tasks = new Map<NodeId, Task>();
  readonly #waiting: Task[] = [];
  /** After a failed transfer: the entries that must stay in the log, and until when, in milliseconds. */
  readonly #resumable = new Map<NodeId, { readonly needed: LogIndex; readonly until: number }>();
  readonly #stopping = new AbortController();
  /** Number of consecutive failures of each peer. */
  readonly #failures = new Map<NodeId, number>();
  /** The running tasks that count towards the limits. A slow task runs on, but leaves this set. */
  readonly #active = new Set<Task>();
  /** See `endInvitedBefore`. */
  #oldestForInvited = logIndex(0);
  #sharedChunks = new SharedChunks();
  #lastId = 0;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
    this.#rateLimit = new RateLimit(options.runtime, options.bytesPerSecond ?? 0);
  }

  /** Entries after this one must stay in the log for the snapshots that are being sent. null: none are needed. */
  get needed(): LogIndex | null {
    const now = this.#options.runtime.now();
    let least: LogIndex | null = null;
    for (const [peer, { until }] of this.#resumable) if (until < now) this.#resumable.delete(peer);
    for (const { needed } of [...this.#tasks.values(), ...this.#resumable.values()]) {
      if (needed !== null && (least === null || needed < least)) least = needed;
    }
    return least;
  }

  /** Starts to send a snapshot to `message.to`, or continues the current transfer with the new message. */
  send(message: InstallSnapshot, repair?: RepairOrder): void {
    const current = this.#tasks.get(message.to);
    if (current) {
      current.message = message;
      return;
    }
    const membership = this.#options.membership();
    const task: Task = {
      isToVoter: isVoter(membership, message.to),
      isInvited: membership.nodes.get(message.to)?.invitation !== undefined,
      repair,
      abort: new AbortController(),
      message,
      needed: null,
      running: null,
    };
    this.#tasks.set(message.to, task);
    this.#waiting.push(task);
    this.#startNext();
  }

  isSending(to: NodeId): boolean {
    return this.#tasks.has(to);
  }

  receive(answer: SnapshotAnswer, channel: SnapshotChannel): void {
    const running = this.#tasks.get(channel.peer.node)?.running;
    // Other responses belong to a transfer that has ended.
    if (running?.channel === channel && running.id === answer.id) running.transfer.receive(answer);
  }

  /**
   * Aborts the transfers to invited learners whose snapshots are older than `index`, and starts no more such transfers.
   * An untrusted learner could keep a transfer open, and with it a file that has a value which an operator has erased.
   */
  endInvitedBefore(index: LogIndex): void {
    this.#oldestForInvited = index;
    for (const { isInvited, running, needed, abort } of this.#tasks.values())
      if (isInvited && running !== null && (needed ?? index) < index)
        abort.abort('the snapshot file is being replaced');
  }

  stop(): void {
    this.#stopping.abort('this node is stopping');
    this.#waiting.length = 0;
  }

  #startNext(): void {
    for (let task = this.#next(); task !== undefined; task = this.#next()) {
      this.#waiting.splice(this.#waiting.indexOf(task), 1);
      this.#active.add(task);
      void this.#carryOut(task);
    }
  }

  #next(): Task | undefined {
    if (this.#stopping.signal.aborted) return undefined;
    const { maxTransfers, maxLearnerTransfers } = this.#options.limits;
    const toVoters = [...this.#active].filter(({ isToVoter }) => isToVoter).length;
    const voter = this.#waiting.find(({ isToVoter }) => isToVoter);
    if (voter !== undefined) return toVoters < maxTransfers ? voter : undefined;
    return toVoters === 0 && this.#active.size < maxLearnerTransfers ? this.#waiting[0] : undefined;
  }

  /** Lets the next task start when this one is slow. Returns a function that ends the watch. */
  #watchSpeed(task: Task, transfer: SnapshotTransfer): () => void {
    const { slowMs, chunkBytes, chunksAhead } = this.#options.limits;
    let last = 0;
    const timer = this.#options.runtime.every(slowMs, () => {
      // More transfers would not help while the rate limit is exhausted.
      const isSlow = transfer.confirmed - last < chunkBytes * chunksAhead && !transfer.isThrottled;
      if (isSlow && this.#active.delete(task)) this.#startNext();
      last = transfer.confirmed;
    });
    return () => timer.cancel();
  }

  async #carryOut(task: Task): Promise<void> {
    const peer = task.message.to;
    const { runtime, builds, logger, metrics, limits, report } = this.#options;
    const outcome = await this.#attempt(task);
    this.#active.delete(task);
    if (this.#stopping.signal.aborted) return;
    // After a failure, the chunks may be damaged. After the last transfer, they would only take memory.
    if (outcome.type !== 'sent' || this.#tasks.size === 1) this.#sharedChunks = new SharedChunks();
    metrics.snapshots.inc({ event: outcome.type === 'sent' ? 'sent' : 'notSent' });
    this.#startNext();
    if (outcome.type === 'sent') {
      this.#resumable.delete(peer);
      this.#failures.delete(peer);
    } else {
      if (task.needed !== null) {
        this.#resumable.set(peer, { needed: task.needed, until: runtime.now() + limits.resumeMs });
      }
      const reason = outcome.type === 'broken' ? 'the connection is closed' : printable(outcome.reason);
      logger.warn({ peer, reason }, `could not send a snapshot to node ${peer}`);
    }
    if (outcome.type === 'refused') builds.doubt();
    if (outcome.type === 'failed') task.repair?.onFailure();
    // The core would ask again after the next heartbeat, which is too soon for most problems.
    if (outcome.type === 'failed' || outcome.type === 'refused')
      await pause(runtime, this.#retryMs(peer), this.#stopping.signal);
    this.#tasks.delete(peer);
    if (!this.#stopping.signal.aborted) report(peer, outcome.type === 'sent' ? 'sent' : 'failed');
  }

  async #attempt(task: Task): Promise<TransferOutcome> {
    // An absent learner is not worth a new snapshot.
    if (task.isInvited && this.#options.transport.snapshotChannel(task.message.to) === null)
      return { type: 'broken' };
    const compacted = this.#options.compacted();
    const wish = this.#wishOf(task, compacted);
    task.needed = compacted;
    try {
      const reader = await this.#open(task, compacted, wish);
      try {
        task.needed = reader.manifest.meta.last.index;
        return await this.#transfer(task, reader);
      } finally {
        task.running = null;
        await reader.close();
      }
    } catch (error) {
      return { type: 'failed', reason: reasonOf(error) };
    }
  }

  #wishOf({ message, repair }: Task, compacted: LogIndex): SnapshotWish {
    const { matched, isOutdated } = this.#options;
    return {
      // A snapshot that other transfers use or may resume is never replaced for its age, so that all of them share it.
      isOutdated: this.needed === null ? isOutdated : undefined,
      // An unconfirmed snapshot could spread damage, which the log cannot.
      needsConfirmation: repair === undefined && (matched?.(message.to) ?? -1) >= compacted,
    };
  }

  #open(
    { isInvited, repair }: Task,
    compacted: LogIndex,
    wish: SnapshotWish,
  ): ReturnType<SnapshotBuilds['open']> {
    const { builds } = this.#options;
    const atLeast = logIndex(
      Math.max(compacted, isInvited ? this.#oldestForInvited : 0, repair?.atLeast ?? 0),
    );
    const confirm = repair ? async () => repair.confirmedBy : this.#options.confirm;
    return confirm ? builds.openConfirmed(atLeast, confirm, wish) : builds.open(atLeast);
  }

  async #transfer(task: Task, reader: OpenSnapshot): Promise<TransferOutcome> {
    const { runtime, transport, limits, logger, metrics } = this.#options;
    const peer = task.message.to;
    const channel = transport.snapshotChannel(peer);
    if (channel === null) return { type: 'broken' };
    const { bytes, meta } = reader.manifest;
    this.#lastId += 1;
    const transfer = new SnapshotTransfer({
      runtime,
      id: this.#lastId,
      reader,
      channel,
      limits,
      rateLimit: this.#rateLimit,
      sharedChunks: this.#sharedChunks,
      message: () => task.message,
      onSent: (count) => metrics.snapshotSentBytes.inc(count),
      signal: AbortSignal.any([this.#stopping.signal, task.abort.signal]),
    });
    task.running = { channel, transfer, id: this.#lastId };
    const started = runtime.now();
    logger.info({ peer, index: meta.last.index, bytes }, `sending a snapshot to node ${peer}`);
    const outcome = await transfer.run().finally(this.#watchSpeed(task, transfer));
    const ms = Math.round(runtime.now() - started);
    if (outcome.type === 'sent')
      logger.info({ peer, index: meta.last.index, bytes, ms }, `sent a snapshot to node ${peer}`);
    return outcome;
  }

  #retryMs(peer: NodeId): number {
    const { retryMs, maxRetryMs } = this.#options.limits;
    const failures = this.#failures.get(peer) ?? 0;
    this.#failures.set(peer, failures + 1);
    return Math.min(retryMs * 2 ** failures, maxRetryMs);
  }
}
