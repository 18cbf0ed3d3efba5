import type { Duplex } from 'node:stream';
import { WireError } from '@metad/kv-store/internal';
import { BulkQueue } from './bulk-queue.ts';
import type { PeerLimits } from './limits.ts';
import { isBulk } from './pacing.ts';
import { decodeFrame, encodeFrame, encodeFrameParts, FrameParser, type PeerFrame } from './wire/frame.ts';

/** Larger than the high-water mark of any stream, so that a socket with more queued data emits 'drain'. */
const QUIET_BYTES = 128 * 1024;
const CONFIRMATION = encodeFrame({ type: 'fragmentReceived' });

export interface FrameStreamOptions {
  readonly socket: Duplex;
  readonly limits: PeerLimits;
  /** Called while bulk data fills the link in either direction. */
  readonly onBacklog: () => void;
}

/**
 * Writes and reads the frames of one link. Bulk frames go through a `BulkQueue`, so the other frames may overtake them.
 */
export class FrameStream {
  readonly #options: FrameStreamOptions;
  readonly #bulk: BulkQueue;
  readonly #parser: FrameParser;
  readonly #fragmentParser: FrameParser;
  readonly #awaitingQuiet: (() => void)[] = [];

  constructor(options: FrameStreamOptions) {
    const { socket, limits, onBacklog } = options;
    this.#options = options;
    const maxReceivedBytes = limits.maxReceivedFrameBytes ?? limits.maxFrameBytes;
    this.#parser = new FrameParser(maxReceivedBytes);
    this.#fragmentParser = new FrameParser(maxReceivedBytes);
    this.#bulk = new BulkQueue({
      now: () => performance.now(),
      maxFrameBytes: limits.maxFrameBytes,
      write: (bytes) => socket.write(bytes),
      writeFragment: (bytes, isBacklogged) => {
        for (const part of encodeFrameParts({ type: 'fragment', isBacklogged, bytes })) socket.write(part);
        if (isBacklogged) onBacklog();
      },
    });
    socket.on('drain', () => this.#resolveIfQuiet());
    socket.on('close', () => this.#resolveIfQuiet());
  }

  /** The bytes that would be sent before this frame. */
  bytesAheadOf(frame: PeerFrame): number {
    return isBulk(frame) ? this.queuedBytes : this.#options.socket.writableLength;
  }

  get queuedBytes(): number {
    return this.#options.socket.writableLength + this.#bulk.waitingBytes;
  }

  /** `parts` is the encoded frame. */
  write(frame: PeerFrame, parts: readonly Uint8Array[] = encodeFrameParts(frame)): void {
    const { socket } = this.#options;
    socket.cork();
    if (isBulk(frame)) this.#bulk.push(parts);
    else for (const part of parts) socket.write(part);
    socket.uncork();
  }

  /** Yields the frames that `chunk` completes. Throws a {@link WireError} at the first violation of the protocol. */
  *read(chunk: Buffer): Generator<PeerFrame, void> {
    const { socket } = this.#options;
    // One system call sends all confirmations and fragments that this chunk causes.
    socket.cork();
    try {
      for (const body of this.#parser.push(chunk)) {
        const frame = decodeFrame(body);
        if (frame.type === 'fragment') yield* this.#readFragment(frame);
        else if (frame.type === 'fragmentReceived') this.#takeConfirmation();
        else yield frame;
      }
    } finally {
      socket.uncork();
    }
    this.#resolveIfQuiet();
  }

  /** Resolves once little data is queued, or the socket is closed. */
  quiet(): Promise<void> {
    return new Promise((resolve) => {
      this.#awaitingQuiet.push(resolve);
      this.#resolveIfQuiet();
    });
  }

  /** Closes the socket after all queued frames. */
  end(): void {
    const { socket } = this.#options;
    if (socket.writable) this.#bulk.flush();
    socket.end();
  }

  *#readFragment({
    bytes,
    isBacklogged,
  }: Extract<PeerFrame, { type: 'fragment' }>): Generator<PeerFrame, void> {
    const { socket, limits, onBacklog } = this.#options;
    if (socket.writableLength > 2 * limits.maxQueuedBytes + limits.maxFrameBytes)
      throw new WireError('the peer sends fragments, but does not read their confirmations');
    if (socket.writable) socket.write(CONFIRMATION);
    if (isBacklogged) onBacklog();
    for (const body of this.#fragmentParser.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)))
      yield decodeFrame(body);
  }

  #takeConfirmation(): void {
    if (!this.#options.socket.writable) return;
    if (!this.#bulk.confirm())
      throw new WireError('received a confirmation of a fragment that was never sent');
  }

  #resolveIfQuiet(): void {
    if (this.#awaitingQuiet.length === 0) return;
    if (this.queuedBytes > QUIET_BYTES && !this.#options.socket.destroyed) return;
    for (const resolve of this.#awaitingQuiet.splice(0)) resolve();
  }
}
