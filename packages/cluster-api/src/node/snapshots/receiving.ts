import { type SnapshotManifest, StoreError } from '@metad/kv-store';
import type { SnapshotOffer, SnapshotReceiver, SnapshotStore } from '@metad/kv-store/internal';
import type { InstallSnapshot, LogIndex, NodeId, RaftStatus } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { SnapshotChannel } from '../../peers/transport.ts';
import { type ChunkFrame, isChunk, type SnapshotRequest } from '../../peers/wire/snapshot-frame.ts';
import { reasonOf } from '../../process/reason.ts';
import type { Runtime, Timer } from '../../process/runtime.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import { decompressChunk } from './compression.ts';
import { describeLackOfSpace, type SnapshotLimits } from './limits.ts';

type Offer = Extract<SnapshotRequest, { type: 'offer' }>;

export type PartialSnapshot = Pick<
  SnapshotReceiver,
  'offer' | 'offset' | 'hasEnded' | 'write' | 'finish' | 'abandon'
>;

/** The hooks through which consistency checks and repairs handle received snapshots. */
export interface SnapshotChecks {
  /** Whether a snapshot up to this entry can repair this node, even if the node has all its entries. */
  wants(index: LogIndex): boolean;
  /**
   * Runs `install`, or adopts the snapshot as a repair if Raft does not need it, and notes whether the new rows are
   * confirmed. Rejects with a StoreError.
   */
  take(manifest: SnapshotManifest, from: NodeId, install: () => void): Promise<void>;
  /**
   * Called when this node cannot accept a snapshot, for example because its disk is too full. A repair is blocked until
   * the cause is fixed.
   */
  noteRefusal(reason: string): void;
}

export interface SnapshotReceivingOptions {
  readonly runtime: Runtime;
  readonly store: {
    readonly snapshots: Pick<SnapshotStore, 'received' | 'dropReceived'> & {
      receive(offer: SnapshotOffer): PartialSnapshot;
    };
  };
  /** Free space on the disk for snapshots, in bytes. */
  readonly spareBytes: () => number;
  readonly status: () => RaftStatus;
  /** Passes the message to Raft and installs the snapshot, before it returns. */
  readonly install: (message: InstallSnapshot) => void;
  readonly checks?: SnapshotChecks;
  /** Called for an unexpected error. The node stops. */
  readonly onFault: (error: unknown) => void;
  readonly limits: SnapshotLimits;
  readonly logger: Logger;
  readonly metrics: ConsensusMetrics;
}

/** The current transfer. */
interface Incoming {
  readonly offer: Offer;
  readonly channel: SnapshotChannel;
  /** null if this node already has all entries of the snapshot. */
  readonly receiver: PartialSnapshot | null;
  readonly startedAt: number;
}

/**
 * Receives snapshots from a leader, one at a time. A newer offer replaces an older one. A snapshot that does not fit on
 * the disk is refused.
 *
 * The leader sends an `offer`, then `chunk`s, then `finish`. This node responds with `progress` (the offset that it
 * needs next), and ends with `done` or `refused`.
 */
export class SnapshotReceiving {
  readonly #options: SnapshotReceivingOptions;
  #incoming: Incoming | null = null;
  /** Processes one frame after the other. */
  #work: Promise<void> = Promise.resolve();
  #queuedBytes = 0;
  /** The partly received snapshot. It is kept when the connection breaks. */
  #partial: PartialSnapshot | null = null;
  #expiry: Timer | null = null;
  #stopped = false;

  constructor(options: SnapshotReceivingOptions) {
    this.#options = options;
  }

  receive(frame: SnapshotRequest, channel: SnapshotChannel): void {
    const bytes = isChunk(frame) ? frame.bytes.byteLength : 0;
    // A correct sender waits for confirmations.
    if (this.#queuedBytes + bytes > 2 * this.#options.limits.maxUnwrittenBytes) {
      channel.destroy('the peer sends a snapshot without waiting for confirmations');
      return;
    }
    this.#queuedBytes += bytes;
    this.#enqueue(async () => {
      this.#queuedBytes -= bytes;
      if (!this.#stopped) await this.#carryOut(frame, channel);
    });
  }

  /** Resolves when all writes have ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#work;
    await this.#dropPartial();
  }

  #enqueue(action: () => Promise<void>): void {
    this.#work = this.#work.then(action).catch((error: unknown) => {
      if (!this.#stopped) this.#options.onFault(error);
    });
  }

  async #carryOut(frame: SnapshotRequest, channel: SnapshotChannel): Promise<void> {
    try {
      await this.#handle(frame, channel);
    } catch (error) {
      if (this.#stopped || !(error instanceof StoreError)) throw error;
      // Most likely the disk is full. The log is not affected, so the node keeps running.
      this.#incoming = null;
      await this.#dropPartial();
      this.#refuse(frame.id, channel, reasonOf(error));
    }
  }

  async #handle(frame: SnapshotRequest, channel: SnapshotChannel): Promise<void> {
    if (frame.type === 'offer') {
      await this.#open(frame, channel);
      return;
    }
    const incoming = this.#incoming;
    // Ignore the frames of a transfer that was replaced. The sender already knows about the replacement.
    if (incoming === null || incoming.channel !== channel || incoming.offer.id !== frame.id) return;
    if (this.#options.status().term > incoming.offer.term) {
      this.#incoming = null;
      this.#refuse(frame.id, channel, LATER_LEADER);
    } else if (isChunk(frame)) {
      await this.#write(frame, incoming);
    } else {
      await this.#finish(frame.message, incoming);
    }
  }

  async #open(offer: Offer, channel: SnapshotChannel): Promise<void> {
    const { status, logger } = this.#options;
    const { term, committed } = status();
    const { index } = offer.meta.last;
    const isOfEarlierTerm = offer.term < Math.max(term, this.#incoming?.offer.term ?? 0);
    const hasAllEntries = index <= committed && !this.#options.checks?.wants(index);
    const obstacle = isOfEarlierTerm ? LATER_LEADER : hasAllEntries ? null : this.#findObstacle(offer);
    if (obstacle !== null) {
      this.#refuse(offer.id, channel, obstacle);
      return;
    }
    this.#tellReplaced(channel);
    const receiver = hasAllEntries ? null : await this.#receiverOf(offer);
    this.#incoming = { offer, channel, receiver, startedAt: this.#options.runtime.now() };
    const { bytes, id } = offer;
    const offset = receiver?.offset ?? bytes;
    const peer = channel.peer.node;
    if (!hasAllEntries) logger.info({ peer, index, bytes, offset }, `receiving a snapshot from node ${peer}`);
    channel.send({ type: 'progress', id, offset });
  }

  /** Tells the sender of the replaced transfer to stop. */
  #tellReplaced(by: SnapshotChannel): void {
    if (this.#incoming === null) return;
    const { offer, channel } = this.#incoming;
    if (channel !== by)
      channel.send({ type: 'refused', id: offer.id, reason: 'a newer snapshot was offered' });
  }

  async #receiverOf(offer: Offer): Promise<PartialSnapshot> {
    if (this.#partial?.offer.checksum !== offer.checksum) await this.#dropPartial();
    this.#partial = this.#options.store.snapshots.receive(offer);
    this.#renewExpiry();
    return this.#partial;
  }

  #renewExpiry(): void {
    const { runtime, limits } = this.#options;
    this.#expiry?.cancel();
    this.#expiry = runtime.after(limits.partialMs, () => this.#enqueue(() => this.#dropPartial()));
  }

  /** Returns why a snapshot is refused, or null. */
  #findObstacle({ bytes, checksum }: Offer): string | null {
    const { limits, spareBytes } = this.#options;
    if (bytes > limits.maxReceivedBytes)
      return `the snapshot has ${bytes} bytes, and the limit is ${limits.maxReceivedBytes}`;
    const partialBytes = this.#partial?.hasEnded === false ? this.#partial.offset : 0;
    const resumesPartial = this.#partial?.offer.checksum === checksum;
    // The data of another offer will be deleted.
    const spare = spareBytes() + (resumesPartial ? 0 : partialBytes);
    const wanted = bytes - (resumesPartial ? partialBytes : 0);
    return spare >= wanted ? null : describeLackOfSpace(wanted, Math.max(spare, 0));
  }

  async #write(chunk: ChunkFrame, incoming: Incoming): Promise<void> {
    const { receiver, channel, offer } = incoming;
    if (receiver === null || receiver.hasEnded) return;
    const bytes = chunk.type === 'chunk' ? chunk.bytes : await decompressChunk(chunk.bytes).catch(reasonOf);
    if (typeof bytes === 'string') {
      channel.destroy(`the peer has sent a snapshot chunk that cannot be decompressed: ${bytes}`);
      return;
    }
    const { offset } = await receiver.write(chunk.offset, bytes);
    this.#renewExpiry();
    this.#options.metrics.snapshotReceivedBytes.inc(bytes.byteLength);
    channel.send({ type: 'progress', id: offer.id, offset });
  }

  async #finish(asked: InstallSnapshot, incoming: Incoming): Promise<void> {
    const { channel, receiver, offer } = incoming;
    const { id, meta } = offer;
    const outcome = receiver && (await this.#verify(receiver, incoming));
    if (this.#stopped) return;
    if (outcome?.type === 'incomplete') {
      channel.send({ type: 'progress', id, offset: outcome.offset });
      return;
    }
    this.#incoming = null;
    if (outcome?.type === 'refused') {
      this.#refuse(id, channel, outcome.message);
      return;
    }
    await this.#install({ ...asked, snapshot: meta }, incoming);
    channel.send({ type: 'done', id });
  }

  /** Verifies the received file, which takes a while for a large one. */
  async #verify(receiver: PartialSnapshot, { channel, offer }: Incoming) {
    const { runtime, limits } = this.#options;
    const keepAlive = runtime.every(limits.progressMs, () =>
      channel.send({ type: 'progress', id: offer.id, offset: offer.bytes }),
    );
    try {
      return await receiver.finish();
    } finally {
      keepAlive.cancel();
    }
  }

  async #install(message: InstallSnapshot, { receiver, startedAt, offer, channel }: Incoming): Promise<void> {
    const { store, install, checks, logger, metrics } = this.#options;
    const manifest = receiver && store.snapshots.received?.manifest;
    if (manifest && checks) await checks.take(manifest, channel.peer.node, () => install(message));
    else install(message);
    if (receiver === null) return;
    const { index } = message.snapshot.last;
    if (store.snapshots.received !== null) {
      // The log has reached the snapshot meanwhile, or there is a later leader.
      await this.#dropPartial();
      logger.info({ index }, 'the received snapshot is not needed any more');
      return;
    }
    await this.#dropPartial();
    metrics.snapshots.inc({ event: 'installed' });
    const ms = Math.round(this.#options.runtime.now() - startedAt);
    logger.info({ index, bytes: offer.bytes, ms }, 'installed a snapshot');
  }

  /** Deletes the partly received snapshot. */
  async #dropPartial(): Promise<void> {
    const partial = this.#partial;
    this.#partial = null;
    this.#expiry?.cancel();
    this.#expiry = null;
    if (partial?.hasEnded === false) await partial.abandon();
    this.#options.store.snapshots.dropReceived();
  }

  #refuse(id: number, channel: SnapshotChannel, reason: string): void {
    const peer = channel.peer.node;
    this.#options.metrics.snapshots.inc({ event: 'refused' });
    this.#options.logger.warn({ peer, reason }, `refused a snapshot from node ${peer}`);
    channel.send({ type: 'refused', id, reason });
    if (reason !== LATER_LEADER) this.#options.checks?.noteRefusal(reason);
  }
}

const LATER_LEADER = 'there is a leader of a later term';
