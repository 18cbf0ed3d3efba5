import { markHandled, type SnapshotReader } from '@metad/kv-store/internal';
import type { InstallSnapshot } from '@metad/raft-core';
import type { SnapshotChannel } from '../../peers/transport.ts';
import type { SnapshotAnswer } from '../../peers/wire/snapshot-frame.ts';
import { pause, type Runtime } from '../../process/runtime.ts';
import { compressChunk, type WireChunk } from './compression.ts';
import type { SnapshotLimits } from './limits.ts';
import type { RateLimit } from './rate-limit.ts';
import type { PreparedChunk, SharedChunks } from './shared-chunks.ts';

export type TransferOutcome =
  /** The peer has received everything, and has passed the `InstallSnapshot` message to its Raft core. */
  | { readonly type: 'sent' }
  /** The connection is closed. A later transfer of the same snapshot continues where this one ended. */
  | { readonly type: 'broken' }
  /** The peer has refused the snapshot: it has no free space, or the data does not match the offer. */
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'failed'; readonly reason: string };

export interface TransferOptions {
  readonly runtime: Runtime;
  /** Unique among the transfers of this process. */
  readonly id: number;
  readonly reader: Pick<SnapshotReader, 'manifest' | 'read'>;
  readonly channel: SnapshotChannel;
  readonly limits: SnapshotLimits;
  readonly rateLimit: RateLimit;
  readonly sharedChunks: SharedChunks;
  /** Returns the newest message of the core, which the peer steps after it has received everything. */
  readonly message: () => InstallSnapshot;
  readonly onSent: (bytes: number) => void;
  /** Aborts the transfer. Its reason is a text. */
  readonly signal: AbortSignal;
}

/** Sends one snapshot over one connection: the offer, the chunks within a window, and the end. */
export class SnapshotTransfer {
  /** Whether the next chunk is waiting for the rate limit. */
  isThrottled = false;
  readonly #options: TransferOptions;
  readonly #answers: SnapshotAnswer[] = [];
  readonly #chunks: ReadAhead<PreparedChunk>;
  readonly #closedOrAborted: AbortSignal;
  #wake: (() => void) | null = null;
  /** Offset of the next chunk. */
  #next = 0;
  #confirmed = 0;
  #hasSentFinish = false;

  constructor(options: TransferOptions) {
    this.#options = options;
    const { reader, sharedChunks, limits } = options;
    const read = (offset: number, length: number) =>
      sharedChunks.get(reader.manifest.checksum, offset, () => this.#prepare(offset, length));
    this.#chunks = new ReadAhead({ read }, limits);
    this.#closedOrAborted = AbortSignal.any([options.channel.closed, options.signal]);
  }

  /** The offset up to which the peer has confirmed the data. The offset can decrease. */
  get confirmed(): number {
    return this.#confirmed;
  }

  /** Handles a response from the peer to this transfer. */
  receive(answer: SnapshotAnswer): void {
    this.#answers.push(answer);
    this.#wake?.();
  }

  async run(): Promise<TransferOutcome> {
    try {
      return await this.#run();
    } finally {
      // The caller closes the reader afterwards, so all reads must have ended.
      await this.#chunks.end();
    }
  }

  async #run(): Promise<TransferOutcome> {
    const { id, channel, reader, message, signal } = this.#options;
    const { meta, bytes, checksum } = reader.manifest;
    channel.send({ type: 'offer', id, term: message().term, meta, bytes, checksum });
    let isOfferAccepted = false;
    while (!signal.aborted) {
      const answer = this.#answers.shift();
      if (answer?.type === 'done') return { type: 'sent' };
      if (answer?.type === 'refused') return { type: 'refused', reason: answer.reason };
      if (answer?.type === 'progress') {
        const isOffsetValid = isOfferAccepted ? this.#confirm(answer.offset) : this.#begin(answer.offset);
        if (!isOffsetValid)
          return {
            type: 'failed',
            reason: `the peer confirms ${answer.offset} bytes, but only ${this.#next} were sent`,
          };
        isOfferAccepted = true;
      } else if (isOfferAccepted && this.#maySend()) {
        const end = await this.#sendNext();
        if (end !== null) return end;
      } else {
        const end = await this.#wait();
        if (end !== null) return end;
      }
    }
    return { type: 'failed', reason: String(signal.reason) };
  }

  /** Continues from the offset that the peer asks for. Returns false if that is beyond the end of the snapshot. */
  #begin(offset: number): boolean {
    if (offset > this.#options.reader.manifest.bytes) return false;
    this.#next = offset;
    this.#confirmed = offset;
    return true;
  }

  /**
   * Handles the peer's confirmation. Returns false if it confirms more than was sent. A lower offset than before means
   * that the peer has lost data and starts again at that offset.
   */
  #confirm(offset: number): boolean {
    if (offset > this.#next) return false;
    if (offset < this.#confirmed) {
      this.#hasSentFinish = false;
      return this.#begin(offset);
    }
    this.#confirmed = offset;
    return true;
  }

  #maySend(): boolean {
    const { reader, channel, limits } = this.#options;
    const { bytes } = reader.manifest;
    if (channel.closed.aborted) return false;
    if (this.#next >= bytes) return this.#confirmed >= bytes && !this.#hasSentFinish;
    return this.#next - this.#confirmed < limits.maxUnwrittenBytes;
  }

  async #prepare(offset: number, length: number): Promise<PreparedChunk> {
    const { reader, limits } = this.#options;
    const bytes = await reader.read(offset, length);
    const wire: WireChunk = limits.compresses ? await compressChunk(bytes) : { type: 'chunk', bytes };
    return { fileBytes: bytes.byteLength, wire };
  }

  /** Returns null if the transfer continues, or else how it ends. */
  async #sendNext(): Promise<TransferOutcome | null> {
    const { id, channel, reader, message, onSent, runtime, rateLimit } = this.#options;
    if (this.#next >= reader.manifest.bytes) {
      this.#hasSentFinish = true;
      channel.send({ type: 'finish', id, message: { ...message(), snapshot: reader.manifest.meta } });
      return null;
    }
    const offset = this.#next;
    const [{ fileBytes, wire }, isQuiet] = await Promise.all([this.#chunks.next(offset), this.#awaitQuiet()]);
    // A peer that still responds is only slow.
    if (!isQuiet) return this.#answers.length > 0 && !this.#closedOrAborted.aborted ? null : this.#failure();
    if (fileBytes === 0) throw new Error('the snapshot file has become shorter');
    const waitMs = rateLimit.reserve(wire.bytes.byteLength);
    if (waitMs > 0) {
      this.isThrottled = true;
      await pause(runtime, waitMs, this.#closedOrAborted);
      this.isThrottled = false;
    }
    channel.send({ ...wire, id, offset });
    onSent(fileBytes);
    this.#next = offset + fileBytes;
    return null;
  }

  /** Resolves to false if the link's queue does not drain in time, or the transfer is aborted. */
  async #awaitQuiet(): Promise<boolean> {
    const { runtime, channel, limits } = this.#options;
    if (this.#closedOrAborted.aborted) return false;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const giveUp = () => resolve(false);
    const timer = runtime.after(limits.stallMs, giveUp);
    this.#closedOrAborted.addEventListener('abort', giveUp);
    try {
      return await Promise.race([promise, channel.quiet().then(() => true)]);
    } finally {
      timer.cancel();
      this.#closedOrAborted.removeEventListener('abort', giveUp);
    }
  }

  /** Waits for a response from the peer. Returns null when there is one, or else how the transfer ends. */
  async #wait(): Promise<TransferOutcome | null> {
    await this.#answered();
    return this.#answers.length > 0 ? null : this.#failure();
  }

  /** Why a wait has ended without success. */
  #failure(): TransferOutcome {
    const { channel, limits, signal } = this.#options;
    if (channel.closed.aborted) return { type: 'broken' };
    const timedOut = `the peer has not responded for ${limits.stallMs} ms`;
    return { type: 'failed', reason: signal.aborted ? String(signal.reason) : timedOut };
  }

  #answered(): Promise<void> {
    if (this.#closedOrAborted.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        this.#closedOrAborted.removeEventListener('abort', wake);
        this.#wake = null;
        resolve();
      };
      const timer = this.#options.runtime.after(this.#options.limits.stallMs, wake);
      this.#closedOrAborted.addEventListener('abort', wake);
      this.#wake = wake;
    });
  }
}

interface ChunkReader<Chunk> {
  read(offset: number, length: number): Promise<Chunk>;
}

/**
 * Reads a snapshot in chunks, several of them in advance. On a busy node a read takes a whole turn of the event loop.
 * Without reading ahead, only one chunk could be sent in each turn.
 */
export class ReadAhead<Chunk> {
  readonly #reader: ChunkReader<Chunk>;
  readonly #limits: Pick<SnapshotLimits, 'chunkBytes' | 'chunksAhead'>;
  /** The pending reads, in order and without gaps. */
  readonly #reads: { readonly offset: number; readonly bytes: Promise<Chunk> }[] = [];

  constructor(reader: ChunkReader<Chunk>, limits: Pick<SnapshotLimits, 'chunkBytes' | 'chunksAhead'>) {
    this.#reader = reader;
    this.#limits = limits;
  }

  /**
   * Returns the chunk at `offset`, or an empty one at the end. It is fast if `offset` is the end of the previous
   * chunk.
   */
  async next(offset: number): Promise<Chunk> {
    if (this.#reads[0]?.offset !== offset) {
      await this.end();
      this.#read(offset);
    }
    while (this.#reads.length <= this.#limits.chunksAhead) {
      this.#read((this.#reads.at(-1)?.offset ?? 0) + this.#limits.chunkBytes);
    }
    return await (this.#reads.shift()?.bytes ?? this.#reader.read(offset, this.#limits.chunkBytes));
  }

  /** Resolves when all reads have ended. */
  async end(): Promise<void> {
    await Promise.allSettled(this.#reads.splice(0).map(({ bytes }) => bytes));
  }

  #read(offset: number): void {
    const bytes = markHandled(this.#reader.read(offset, this.#limits.chunkBytes));
    this.#reads.push({ offset, bytes });
  }
}
