import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { WireError } from '@metad/kv-store/internal';
import { BARRIER_LEASE_MS } from '@metad/metad-api/internal';
import type { Message, NodeId } from '@metad/raft-core';
import type { LinkDirection, PeerEvent } from './events.ts';
import { FrameStream } from './frame-stream.ts';
import type { LinkProof } from './handshake/link-proof.ts';
import type { PeerIdentity } from './handshake/peer-identity.ts';
import type { PeerLimits } from './limits.ts';
import { cancelIfAbandoned, OpenCalls } from './open-calls.ts';
import { batchesOf } from './pacing.ts';
import { checkSourceAddress } from './source-address.ts';
import type { PeerHandlers, SnapshotChannel } from './transport.ts';
import type { Call, CallOutcome } from './wire/call.ts';
import type { ComparisonFrame } from './wire/comparison-frame.ts';
import { type DigestMark, encodeFrame, FRAME_HEADER_BYTES, type PeerFrame } from './wire/frame.ts';
import {
  type CallKind,
  kindOf,
  MEMBER_CALLS,
  type OutcomeOf,
  perKind,
  type RequestOf,
} from './wire/member-call-table.ts';
import type { SnapshotFrame } from './wire/snapshot-frame.ts';

export type LinkHandlers = Pick<
  PeerHandlers,
  | 'receive'
  | 'call'
  | 'memberCalls'
  | 'status'
  | 'snapshot'
  | 'digests'
  | 'comparison'
  | 'clock'
  | 'disk'
  | 'speed'
>;

export interface LinkOptions {
  readonly socket: Duplex;
  readonly direction: LinkDirection;
  readonly self: NodeId;
  readonly peer: PeerIdentity;
  readonly proof: LinkProof;
  readonly limits: PeerLimits;
  readonly handlers: LinkHandlers;
  readonly onEvent: (event: PeerEvent) => void;
  /** Called once, when the connection is closed. */
  readonly onClosed: (link: PeerLink, reason: string) => void;
}

/** An open connection to an accepted peer: frames in both directions, a bounded queue, open calls and pings. */
export class PeerLink {
  readonly peer: PeerIdentity;
  readonly direction: LinkDirection;
  readonly proof: LinkProof;
  /** For sending and receiving snapshots over this link. */
  readonly snapshots: SnapshotChannel;
  /** Whether the link has been open for at least one ping interval. */
  wasStable = false;

  readonly #options: LinkOptions;
  readonly #socket: Duplex;
  readonly #frames: FrameStream;
  readonly #calls = new OpenCalls<CallOutcome>((message) => ({ type: 'unknown', message }));
  readonly #statusCalls = new OpenCalls<string | null>(() => null);
  /** Each kind is counted separately, so that member calls do not crowd out writes. */
  readonly #memberCalls = perKind((kind) => ({
    sent: new OpenCalls<unknown>(MEMBER_CALLS[kind].unanswered),
    beingAnswered: 0,
  }));
  readonly #closeSignal = new AbortController();
  #callsBeingAnswered = 0;
  /** Cancels the membership changes among those calls, by id. */
  readonly #changesBeingAnswered = new Map<number, AbortController>();
  #statusCallsBeingAnswered = 0;
  #isClosed = false;
  /** The first reason is kept, because later ones are its effects. */
  #closeReason: string | null = null;
  #closeTimer: NodeJS.Timeout | null = null;
  #retireTimer: NodeJS.Timeout | null = null;
  #unresponsiveIntervals = 0;
  #roundTripMs = 0;

  constructor(options: LinkOptions) {
    this.peer = options.peer;
    this.direction = options.direction;
    this.proof = options.proof;
    this.#options = options;
    this.#socket = options.socket;
    this.#frames = new FrameStream({ ...options, onBacklog: () => options.handlers.speed?.backlog() });
    this.snapshots = {
      peer: options.peer,
      closed: this.#closeSignal.signal,
      send: (frame) => this.#sendSnapshotFrame(frame),
      quiet: () => this.#frames.quiet(),
      destroy: (reason) => this.destroy(reason),
    };
  }

  /** Starts to read. `head` was received together with the handshake. */
  start(head: Buffer): void {
    const socket = this.#socket;
    if (socket instanceof Socket) {
      socket.setNoDelay(true);
      socket.setTimeout(0);
    }
    socket.on('error', (error) => {
      this.#closeReason ??= error.message;
    });
    socket.on('close', () => this.#finish());
    // The server's sockets allow half-open connections, so close this side when the peer has closed its side.
    socket.on('end', () => this.end('the peer closed the connection'));
    this.ping();
    if (head.length > 0) this.#receive(head);
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  /** Sends messages, in few frames and one write. Returns how many were dropped. */
  sendMessages(messages: readonly Message[]): number {
    let dropped = 0;
    this.#socket.cork();
    for (const batch of batchesOf(messages, this.#options.limits.maxFrameBytes)) {
      const reason = this.#sendBatch(batch);
      if (reason === null) continue;
      dropped += batch.length;
      const { node } = this.peer;
      this.#options.onEvent({ type: 'messagesDropped', node, count: batch.length, reason });
    }
    this.#socket.uncork();
    return dropped;
  }

  sendDigests(marks: readonly DigestMark[]): void {
    this.#sendOrDrop({ type: 'digests', marks });
  }

  sendComparison(frame: ComparisonFrame): void {
    this.#sendOrDrop({ type: 'comparison', frame });
  }

  sendWritableBytes(bytes: number): void {
    this.#sendOrDrop({ type: 'disk', writableBytes: bytes });
  }

  /** Forwards a write or a membership change to the peer, which should be the leader. */
  call(call: Call, timeoutMs: number, signal?: AbortSignal): Promise<CallOutcome> {
    const { maxFrameBytes } = this.#options.limits;
    if (!this.#canSend())
      return refused({ type: 'noLink', message: this.#closeReason ?? 'the link is closing' });
    const { id, outcome } = this.#calls.expect(timeoutMs);
    const frame: PeerFrame = { type: 'call', id, call };
    const bytes = encodeFrame(frame);
    if (bytes.length - FRAME_HEADER_BYTES > maxFrameBytes) {
      const maxBytes = maxFrameBytes - CALL_OVERHEAD_BYTES;
      this.#calls.settle(id, { type: 'refused', error: { type: 'tooLarge', maxBytes } });
    } else if (!this.#hasCapacity(frame, bytes.length)) {
      this.#calls.settle(id, { type: 'refused', error: { type: 'overloaded' } });
    } else {
      this.#frames.write(frame, [bytes]);
      if (signal) void cancelIfAbandoned(outcome, signal, () => this.#sendOrDrop({ type: 'cancel', id }));
    }
    return outcome;
  }

  callMember<Kind extends CallKind>(
    kind: Kind,
    request: RequestOf<Kind>,
    timeoutMs: number,
  ): Promise<OutcomeOf<Kind>> {
    const { sent } = this.#memberCalls[kind];
    const { isLimited, unanswered } = MEMBER_CALLS[kind];
    const { id, outcome } = sent.expect(timeoutMs);
    const frame = { type: `${kind}Call`, id, request } as PeerFrame;
    const isOverLimit = isLimited && sent.size > this.#options.limits.maxCallsPerLink;
    if (!isOverLimit && this.#canSend() && this.#hasCapacity(frame)) this.#frames.write(frame);
    else if (isLimited) sent.settle(id, unanswered(`node ${this.peer.node} is not available`));
    return outcome as Promise<OutcomeOf<Kind>>;
  }

  /** Asks an invited learner for its status. Null: it has not responded. */
  askStatus(timeoutMs: number): Promise<string | null> {
    const { id, outcome } = this.#statusCalls.expect(timeoutMs);
    this.#sendOrDrop({ type: 'statusCall', id });
    return outcome;
  }

  /**
   * Pings the peer, or closes an unresponsive link. It counts its calls instead of reading a clock, so a long stall of
   * this process counts as only one interval.
   */
  tick(): void {
    const { maxUnresponsiveIntervals } = this.#options.limits;
    this.wasStable = true;
    this.#unresponsiveIntervals += 1;
    if (this.#unresponsiveIntervals > maxUnresponsiveIntervals) {
      this.destroy('the peer has been silent for too long');
      return;
    }
    this.ping();
    // Waiting for the peer's silence would take so long that the nodes become stale, and refuse guests.
    if (this.direction === 'dialled' && this.#socket instanceof Socket)
      checkSourceAddress(this.#socket, () =>
        this.destroy('its source address was removed from this machine'),
      );
  }

  /** Ends open calls as `unknown`. They may still take effect. */
  abandonCalls(message: string): void {
    this.#calls.abandon(message);
  }

  /** A newer link has replaced this one. It stays open until its calls are answered, at most for `retireTimeoutMs`. */
  retire(): void {
    this.#retireTimer = setTimeout(() => this.end(REPLACED), this.#options.limits.retireTimeoutMs);
    this.#endIfRetired();
  }

  /**
   * Closes a retired link without open calls. Only the dialling end does this: it switches to the new link after the
   * accepting end, so only it knows that no more calls will come.
   */
  #endIfRetired(): void {
    if (this.#retireTimer === null || this.direction !== 'dialled') return;
    let open = this.#calls.size + this.#callsBeingAnswered;
    open += this.#statusCalls.size + this.#statusCallsBeingAnswered;
    for (const { sent, beingAnswered } of Object.values(this.#memberCalls)) open += sent.size + beingAnswered;
    if (open === 0) this.end(REPLACED);
  }

  /** Closes the connection after its queue is sent, or after `closeTimeoutMs`. */
  end(reason: string): void {
    if (this.#isClosed || this.#closeTimer) return;
    this.#closeReason ??= reason;
    this.#closeTimer = setTimeout(() => this.destroy(reason), this.#options.limits.closeTimeoutMs);
    this.#frames.end();
  }

  destroy(reason: string): void {
    this.#closeReason ??= reason;
    this.#socket.destroy();
    this.#finish();
  }

  #finish(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#closeTimer) clearTimeout(this.#closeTimer);
    if (this.#retireTimer) clearTimeout(this.#retireTimer);
    const reason = this.#closeReason ?? 'the connection broke';
    this.#calls.abandon(`the connection to node ${this.peer.node} broke: ${reason}`);
    this.#statusCalls.abandon(reason);
    for (const { sent } of Object.values(this.#memberCalls)) sent.abandon('its connection has closed');
    for (const change of this.#changesBeingAnswered.values()) change.abort();
    this.#closeSignal.abort();
    this.#options.onClosed(this, reason);
  }

  #canSend(): boolean {
    return !this.#isClosed && this.#socket.writable;
  }

  /** Whether the send queue can take a frame of `bytes`. An empty queue accepts any frame, whatever the limits are. */
  #hasCapacity(frame: PeerFrame, bytes = 1): boolean {
    const queued = this.#frames.bytesAheadOf(frame);
    return queued === 0 || queued + bytes <= this.#options.limits.maxQueuedBytes;
  }

  #sendOrDrop(frame: PeerFrame): void {
    if (this.#canSend() && this.#hasCapacity(frame)) this.#frames.write(frame);
  }

  ping(): void {
    this.#sendOrDrop({ type: 'ping', sentAt: Math.floor(performance.now()) });
  }

  #pong(sentAt: number): void {
    const speed = this.#options.handlers.speed?.report();
    this.#sendOrDrop({ type: 'pong', sentAt, time: Date.now(), ...(speed && { speed }) });
  }

  #sendSnapshotFrame(frame: SnapshotFrame): void {
    if (this.#canSend()) this.#frames.write({ type: 'snapshot', frame });
  }

  #sendBatch(messages: readonly Message[]): 'queueFull' | 'tooLarge' | null {
    const { maxFrameBytes } = this.#options.limits;
    // The connection is closing, which is reported separately.
    if (!this.#canSend()) return null;
    const frame: PeerFrame = { type: 'messages', messages };
    // Checked first, to save the encoding.
    if (!this.#hasCapacity(frame)) return 'queueFull';
    const bytes = encodeFrame(frame);
    if (bytes.length - FRAME_HEADER_BYTES > maxFrameBytes) return 'tooLarge';
    if (!this.#hasCapacity(frame, bytes.length)) return 'queueFull';
    this.#frames.write(frame, [bytes]);
    return null;
  }

  #receive(chunk: Buffer): void {
    this.#unresponsiveIntervals = 0;
    const { frames, error } = this.#parse(chunk);
    for (const frame of frames) {
      if (this.#isClosed) return;
      this.#handle(frame);
    }
    if (error && !this.#isClosed) this.#reject(error.message);
    this.#endIfRetired();
  }

  #reject(reason: string): void {
    this.#options.onEvent({ type: 'frameRejected', node: this.peer.node, reason });
    this.destroy(`a frame was rejected: ${reason}`);
  }

  /** Returns the frames that `chunk` completes, and the error that follows them, if any. */
  #parse(chunk: Buffer): { readonly frames: readonly PeerFrame[]; readonly error: WireError | null } {
    const frames: PeerFrame[] = [];
    try {
      for (const frame of this.#frames.read(chunk)) frames.push(this.#validate(frame));
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return { frames, error };
    }
    return { frames, error: null };
  }

  #validate(frame: PeerFrame): PeerFrame {
    for (const { from, to, type } of messagesOf(frame)) {
      if (from === this.peer.node && to === this.#options.self) continue;
      throw new WireError(
        `received a ${type} from node ${from} to node ${to} on a connection between other nodes`,
      );
    }
    if (frame.type === 'pong' && frame.sentAt > performance.now()) {
      throw new WireError('received a pong for a ping that was never sent');
    }
    return frame;
  }

  #handle(frame: PeerFrame): void {
    switch (frame.type) {
      case 'messages': {
        const problem = this.#options.handlers.receive(this.#withoutFutileReads(frame.messages), this.peer);
        if (problem !== null) this.#reject(problem);
        return;
      }
      case 'call':
        void this.#answer(frame.id, frame.call);
        return;
      case 'answer':
        this.#calls.settle(frame.id, frame.outcome);
        return;
      case 'cancel':
        this.#changesBeingAnswered.get(frame.id)?.abort();
        return;
      case 'statusCall':
        void this.#answerStatusCall(frame.id);
        return;
      case 'statusAnswer':
        this.#statusCalls.settle(frame.id, frame.text);
        return;
      case 'snapshot':
        this.#options.handlers.snapshot(frame.frame, this.snapshots);
        return;
      case 'digests':
        this.#options.handlers.digests(frame.marks, this.peer);
        return;
      case 'comparison':
        this.#options.handlers.comparison?.(frame.frame, this.peer);
        return;
      case 'disk':
        this.#options.handlers.disk(frame.writableBytes, this.peer);
        return;
      case 'ping':
        this.#pong(frame.sentAt);
        return;
      case 'pong':
        this.#roundTripMs = performance.now() - frame.sentAt;
        this.#options.handlers.speed?.pong(this.peer.node, frame.sentAt, frame.speed);
        this.#options.handlers.clock(
          { time: frame.time, askedAt: frame.sentAt, answeredAt: performance.now() },
          this.peer,
        );
        return;
      default:
        if ('request' in frame) void this.#answerMemberCall(kindOf(frame), frame.id, frame.request);
        else if ('outcome' in frame) this.#memberCalls[kindOf(frame)].sent.settle(frame.id, frame.outcome);
    }
  }

  /**
   * Drops the peer's requests for a read index while a round trip takes longer than the lease of a barrier. The peer
   * could not use the responses, but each request would make the next handover of an address wait for that peer.
   */
  #withoutFutileReads(messages: readonly Message[]): readonly Message[] {
    if (this.#roundTripMs <= BARRIER_LEASE_MS) return messages;
    return messages.filter(({ type }) => type !== 'readIndexRequest');
  }

  /**
   * Answers a call. Responses are not dropped when the queue is full: they may fill it to twice its limit. A peer that
   * sends calls and never reads the responses loses its connection.
   */
  async #answer(id: number, call: Call): Promise<void> {
    const outcome = await this.#outcomeOf(id, call);
    if (!this.#canSend()) return;
    if (this.#socket.writableLength >= 2 * this.#options.limits.maxQueuedBytes)
      this.destroy('the peer does not read the answers to its calls');
    else this.#frames.write({ type: 'answer', id, outcome });
  }

  /** The response is dropped if the queue is full. The peer's call then ends at its time limit. */
  async #answerMemberCall<Kind extends CallKind>(
    kind: Kind,
    id: number,
    request: RequestOf<Kind>,
  ): Promise<void> {
    const { handlers, limits } = this.#options;
    const handler = handlers.memberCalls?.[kind];
    if (handler === undefined) return;
    const { isLimited, unanswered } = MEMBER_CALLS[kind];
    const calls = this.#memberCalls[kind];
    calls.beingAnswered += 1;
    const isOverLimit = isLimited && calls.beingAnswered > limits.maxCallsPerLink;
    const outcome = isOverLimit ? unanswered('this node has too many open calls') : await handler(request);
    calls.beingAnswered -= 1;
    this.#sendOrDrop({ type: `${kind}Answer`, id, outcome } as PeerFrame);
  }

  async #answerStatusCall(id: number): Promise<void> {
    const text = this.#options.handlers.status?.();
    if (text === undefined) return;
    this.#statusCallsBeingAnswered += 1;
    this.#sendOrDrop({ type: 'statusAnswer', id, text: await text });
    this.#statusCallsBeingAnswered -= 1;
  }

  async #outcomeOf(id: number, call: Call): Promise<CallOutcome> {
    if (this.#callsBeingAnswered >= this.#options.limits.maxCallsPerLink)
      return refused({ type: 'overloaded' });
    this.#callsBeingAnswered += 1;
    const change = call.type === 'propose' ? undefined : new AbortController();
    if (change) this.#changesBeingAnswered.set(id, change);
    const outcome = await this.#options.handlers.call(call, this.peer, change?.signal);
    this.#changesBeingAnswered.delete(id);
    this.#callsBeingAnswered -= 1;
    return outcome;
  }
}

/** Size of a call's frame without its command. */
const CALL_OVERHEAD_BYTES = 64;

const REPLACED = 'a newer connection has replaced it';

function messagesOf(frame: PeerFrame): readonly Message[] {
  if (frame.type === 'messages') return frame.messages;
  return frame.type === 'snapshot' && frame.frame.type === 'finish' ? [frame.frame.message] : [];
}

function refused(error: Extract<CallOutcome, { type: 'refused' }>['error']): Promise<CallOutcome> {
  return Promise.resolve({ type: 'refused', error });
}
