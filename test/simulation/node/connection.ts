import type { Message } from '@metad/raft-core';
import { MAX_FRAME_BYTES } from '../../../packages/cluster-api/src/config/wire-limits.ts';
import { BulkQueue } from '../../../packages/cluster-api/src/peers/bulk-queue.ts';
import type { PeerIdentity } from '../../../packages/cluster-api/src/peers/handshake/peer-identity.ts';
import { batchesOf, isBulk } from '../../../packages/cluster-api/src/peers/pacing.ts';
import type { SnapshotChannel, SpeedHandlers } from '../../../packages/cluster-api/src/peers/transport.ts';
import type { Call, CallOutcome } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import type { ComparisonFrame } from '../../../packages/cluster-api/src/peers/wire/comparison-frame.ts';
import {
  type DigestMark,
  decodeFrame,
  encodeFrame,
  FRAME_HEADER_BYTES,
  FrameParser,
  type PeerFrame,
} from '../../../packages/cluster-api/src/peers/wire/frame.ts';
import type { SnapshotFrame } from '../../../packages/cluster-api/src/peers/wire/snapshot-frame.ts';
import { describeMessage } from '../../../packages/raft-core/simulation/describe-message.ts';
import type { Link } from '../../../packages/raft-core/simulation/network.ts';
import type { VirtualProcess } from './virtual-process.ts';

/** The receiver of a connection's frames. */
export interface ConnectionHandlers {
  messages(messages: readonly Message[]): void;
  call(call: Call): Promise<CallOutcome>;
  snapshot(frame: SnapshotFrame, channel: SnapshotChannel): void;
  disk(writableBytes: number, from: PeerIdentity): void;
  digests(marks: readonly DigestMark[], from: PeerIdentity): void;
  comparison(frame: ComparisonFrame, from: PeerIdentity): void;
  readonly speed: SpeedHandlers;
  closed(connection: Connection): void;
}

/** The `sentAt` of a ping that only shows that the sender is alive, and gets no pong. */
const KEEP_ALIVE = Number.MAX_SAFE_INTEGER;
/** A connection is closed after this many pings without any frame from the peer. */
const MAX_SILENT_PINGS = 2;

/**
 * One end of a TCP connection on the simulated network. Frames arrive once and in order. After a lost frame nothing
 * arrives any more, until one end gives up the connection. On a narrow uplink, frames have their real size, and bulk
 * frames pass through the production `BulkQueue`.
 */
export class Connection implements SnapshotChannel {
  readonly peer: PeerIdentity;
  readonly #process: VirtualProcess;
  readonly #route: Link;
  readonly #abort = new AbortController();
  readonly #calls = new Map<number, (outcome: CallOutcome) => void>();
  /** The frames that wait for an earlier one, or for `open`, by their serial. */
  readonly #arrived = new Map<number, PeerFrame>();
  readonly #fragmentParser = new FrameParser(MAX_FRAME_BYTES);
  readonly #bulk = new BulkQueue({
    now: () => this.#process.now(),
    maxFrameBytes: MAX_FRAME_BYTES,
    write: (bytes) => this.#transmit(decodeFrame(bytes.subarray(FRAME_HEADER_BYTES))),
    writeFragment: (bytes, isBacklogged) => {
      if (isBacklogged) this.#handlers?.speed.backlog();
      this.#transmit({ type: 'fragment', isBacklogged, bytes });
    },
  });
  #lastCallId = 0;
  #other: Connection = this;
  #handlers: ConnectionHandlers | null = null;
  #isClosed = false;
  #sent = 0;
  #received = 0;
  #silentPings = 0;

  constructor(process: VirtualProcess, self: PeerIdentity, peer: PeerIdentity) {
    this.peer = peer;
    this.#process = process;
    this.#route = { from: self.node, to: peer.node };
  }

  static join(one: Connection, other: Connection): void {
    one.#other = other;
    other.#other = one;
  }

  get closed(): AbortSignal {
    return this.#abort.signal;
  }

  open(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    if (this.#isClosed) handlers.closed(this);
    this.#takeArrived();
  }

  /** Sends a frame of a snapshot. */
  send(frame: SnapshotFrame): void {
    const offset = 'offset' in frame ? ` at ${frame.offset}` : '';
    this.#process.note(() => `→ n${this.peer.node} snapshot ${frame.type}${offset}`);
    this.write({ type: 'snapshot', frame });
  }

  sendComparison(frame: ComparisonFrame): void {
    const hash =
      frame.type === 'report'
        ? ` of ${frame.index}: ${frame.hash.slice(0, 8)}, copy of ${frame.copyOf ?? 'none'}`
        : '';
    this.#process.note(() => `→ n${this.peer.node} comparison ${frame.type}${hash}`);
    this.write(overWire({ type: 'comparison', frame }));
  }

  quiet(): Promise<void> {
    return Promise.resolve();
  }

  sendMessages(all: readonly Message[]): void {
    for (const messages of batchesOf(all, MAX_FRAME_BYTES)) this.write({ type: 'messages', messages });
  }

  write(frame: PeerFrame): void {
    if (this.#isClosed || !this.#process.isAlive) return;
    if (frame.type === 'messages')
      for (const one of frame.messages) this.#process.note(() => describeMessage(one));
    if (this.#process.uplink.isNarrow && isBulk(frame)) this.#bulk.push([encodeFrame(frame)]);
    else this.#transmit(frame);
  }

  #transmit(frame: PeerFrame): void {
    const { uplink, world } = this.#process;
    const serial = this.#sent++;
    uplink.carry(world.queue, uplink.isNarrow ? encodeFrame(frame).length : 0, () =>
      world.network.send(this.#route, () => this.#other.#arrive(serial, frame)),
    );
  }

  call(call: Call, timeoutMs: number): Promise<CallOutcome> {
    const { random, troubles, queue } = this.#process.world;
    const id = ++this.#lastCallId;
    this.write(overWire({ type: 'call', id, call }));
    if (random.chance(troubles.resetDuringCall))
      queue.after(random.below(10), () => (random.chance(0.5) ? this : this.#other).reset());
    this.#process.after(timeoutMs, () => this.#settle(id, { type: 'unknown', message: 'no answer in time' }));
    return new Promise((resolve) => this.#calls.set(id, resolve));
  }

  ping(): void {
    this.#silentPings += 1;
    if (this.#silentPings > MAX_SILENT_PINGS) this.destroy('the peer is silent');
    else this.write({ type: 'ping', sentAt: KEEP_ALIVE });
  }

  /** The network breaks the connection. */
  reset(): void {
    if (!this.#isClosed) this.#process.met('connection reset');
    this.#process.run(() => this.destroy('it was reset'));
  }

  destroy(reason: string): void {
    if (this.#isClosed || !this.#process.isAlive) return;
    this.#process.note(() => `closes a connection with n${this.peer.node}: ${reason}`);
    this.hangUp();
    for (const id of this.#calls.keys())
      this.#settle(id, { type: 'unknown', message: 'the connection broke' });
    this.#abort.abort(reason);
    this.#handlers?.closed(this);
  }

  /** The operating system closes the socket. The news may overtake frames, which are then lost. */
  hangUp(): void {
    this.#isClosed = true;
    const other = this.#other;
    this.#process.world.network.send(this.#route, () =>
      other.#process.run(() => other.destroy('the peer has closed it')),
    );
  }

  #arrive(serial: number, frame: PeerFrame): void {
    if (this.#isClosed) {
      this.hangUp();
      return;
    }
    this.#process.run(() => {
      if (serial >= this.#received) this.#arrived.set(serial, frame);
      this.#takeArrived();
    });
  }

  #takeArrived(): void {
    while (this.#handlers !== null && !this.#isClosed) {
      const frame = this.#arrived.get(this.#received);
      if (frame === undefined) return;
      this.#arrived.delete(this.#received++);
      this.#silentPings = 0;
      this.#handle(frame, this.#handlers);
    }
  }

  #handle(frame: PeerFrame, handlers: ConnectionHandlers): void {
    if (frame.type === 'messages') handlers.messages(frame.messages);
    else if (frame.type === 'snapshot') handlers.snapshot(frame.frame, this);
    else if (frame.type === 'disk') handlers.disk(frame.writableBytes, this.peer);
    else if (frame.type === 'digests') handlers.digests(frame.marks, this.peer);
    else if (frame.type === 'comparison') handlers.comparison(frame.frame, this.peer);
    else if (frame.type === 'answer') this.#settle(frame.id, frame.outcome);
    else if (frame.type === 'call') void this.#answer(frame.id, handlers.call(frame.call));
    else this.#handleLinkFrame(frame, handlers);
  }

  #handleLinkFrame(frame: PeerFrame, handlers: ConnectionHandlers): void {
    if (frame.type === 'ping' && frame.sentAt !== KEEP_ALIVE) {
      const speed = handlers.speed.report();
      this.write({ type: 'pong', sentAt: frame.sentAt, time: 0, ...(speed && { speed }) });
    } else if (frame.type === 'pong') handlers.speed.pong(this.peer.node, frame.sentAt, frame.speed);
    else if (frame.type === 'fragmentReceived') this.#bulk.confirm();
    else if (frame.type === 'fragment') {
      this.write({ type: 'fragmentReceived' });
      if (frame.isBacklogged) handlers.speed.backlog();
      for (const body of this.#fragmentParser.push(Buffer.from(frame.bytes)))
        this.#handle(decodeFrame(body), handlers);
    }
  }

  async #answer(id: number, answer: Promise<CallOutcome>): Promise<void> {
    const outcome = await answer;
    this.#process.note(() => `→ n${this.peer.node} answer ${describeOutcome(outcome)}`);
    this.write(overWire({ type: 'answer', id, outcome }));
  }

  #settle(id: number, outcome: CallOutcome): void {
    this.#calls.get(id)?.(outcome);
    this.#calls.delete(id);
  }
}

/** The leader stamps a command in place, so it must get its own bytes. */
function overWire(frame: PeerFrame): PeerFrame {
  return decodeFrame(encodeFrame(frame).subarray(FRAME_HEADER_BYTES));
}

export function describeOutcome(outcome: CallOutcome): string {
  if (outcome.type === 'done') return `done at ${outcome.logId.term}.${outcome.logId.index}`;
  return outcome.type === 'refused' ? `refused: ${outcome.error.type}` : `unknown: ${outcome.message}`;
}
