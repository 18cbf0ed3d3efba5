import type { Version } from '@metad/kv-store';
import { assert } from '@metad/raft-core';
import type { Answer } from '../http/answer.ts';
import type { EventSink } from '../http/api-request.ts';
import { inBatches } from '../http/node-http.ts';
import type { Problem } from '../http/problem.ts';
import type { ClientCopy } from '../patch/client-copy.ts';
import { isEmptyPatch, patchStreamEvent } from '../patch/patch-answer.ts';
import { scheduler } from '../scheduler.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { type Clock, Deadlines, type Timed } from '../wait/deadlines.ts';
import type { Waiters } from '../wait/waiters.ts';
import type { WaitEnd, WaitListener, WaitQuery, Watch } from '../wait/watch.ts';
import { heartbeat, OPENING, STOPPING, type StateEvent, stateEventOf } from './state-event.ts';

interface StreamRequest extends WaitQuery {
  /** The version that the client has seen; null for none. */
  readonly since: Version | null;
  readonly jitterMs: number;
  /** Header fields of the response: alternating names and values. */
  readonly fields: readonly string[];
  /** Set if the client has requested patches. */
  readonly copy: ClientCopy | null;
  /** Reads what the client sees now: compact JSON or a patch with status 200, or 404. Any other status ends the stream. */
  read(): Answer | Promise<Answer>;
  /** Reserves memory for a response until the returned function is called. Returns null if the budget is exhausted. */
  admit(answer: Answer): (() => void) | null;
  /**
   * Closes the stream if its permit has ended, because the client has no valid session token or its address has a new
   * owner.
   */
  checkPermit(): void;
  /** Returns why this node must not serve the stream any longer; null if it may. */
  findProblem(): Problem | null | Promise<Problem | null>;
  onGone(listener: () => void): () => void;
  /** Called once, when the stream has ended. */
  onClosed(): void;
}

/** A client that reads nothing during this many heartbeats is disconnected. */
const MAX_UNREAD_HEARTBEATS = 4;

/**
 * A stream of server-sent events. It sends a client the data that the client can see, and sends the data again after
 * each change. After each event the stream waits for changes after the version that it sent, so the guarantees of long
 * polls apply: no change is missed. A slow client skips states. It gets the newest state when it is ready, never a
 * backlog.
 *
 * A waiting stream holds no promise or closure from its last event. With thousands of streams, moving such objects to the
 * old generation and collecting them there would take a fifth of the time.
 */
export class EventStream implements Timed, WaitListener {
  /** The deadline of the next heartbeat. */
  deadlineSlot: number | null = null;
  readonly fields: readonly string[];
  readonly #request: StreamRequest;
  readonly #streams: EventStreams;
  readonly #closed = Promise.withResolvers<void>();
  #sink: EventSink | null = null;
  #watch: Watch | null = null;
  /** Whether the client has yet to read what was sent. */
  #isBlocked = false;
  #unblock: (() => void) | null = null;
  /** True between the pieces of a large event. No heartbeat may be sent there. */
  #isWithinEvent = false;
  #unreadHeartbeats = 0;
  /** The last event id that the client was sent. Ids are versions of the state. */
  #lastId: Version | null;
  #lastDigest: string | null = null;
  #end: WaitEnd | null = null;
  /** The version of the last state that was written to the sink; 0 for none. */
  #writtenVersion: number;
  /** While the client is blocked: the version of the last state that has left this process. */
  #flushedVersion: number;

  constructor(request: StreamRequest, streams: EventStreams) {
    this.fields = request.fields;
    this.#request = request;
    this.#streams = streams;
    this.#lastId = request.since;
    this.#writtenVersion = this.#flushedVersion = request.since ?? 0;
  }

  /** For the request log: the client has been sent every change up to this version. See `OpenRequest`. */
  get sentVersion(): number {
    return this.#isBlocked ? this.#flushedVersion : this.#writtenVersion;
  }

  /** For the request log: whether the client has been sent all published changes that it sees. */
  get isCurrent(): boolean {
    return !this.#isBlocked && this.#watch?.state === 'waiting';
  }

  /** Resolves when the client or this node has closed the stream. */
  async run(sink: EventSink): Promise<void> {
    this.#sink = sink;
    this.#streams.add(this);
    const stopWatchingClient = this.#request.onGone(() => this.#finish('gone'));
    try {
      this.#write(sink, OPENING);
      if (this.#request.since === null) void this.#sendNext('changed');
      else this.#waitAfter(this.#request.since);
      await this.#closed.promise;
    } finally {
      stopWatchingClient();
      this.#streams.delete(this);
      this.#request.onClosed();
    }
    if (this.#end === 'stopped') this.#endWith(STOPPING);
  }

  /** Closes the stream with a `stopping` event, so that the client connects to another node. */
  stop(): void {
    this.#finish('stopped');
  }

  /**
   * Closes the stream because its permit has ended. Unlike `stop`, it does not wait for a read in progress, and drops
   * data that are not sent yet.
   */
  withdraw(lastEvent: string): void {
    if (this.#end !== null) return;
    this.#finish('gone');
    if (this.#isBlocked || this.#isWithinEvent) this.#sink?.destroy();
    else this.#endWith(lastEvent);
  }

  #endWith(event: string): void {
    this.#sink?.write(event);
    this.#sink?.end();
  }

  /** Sends a heartbeat. */
  async beat(): Promise<void> {
    const sink = this.#sink;
    // If the address has a new owner, the heartbeat must not carry an id from after that handover.
    if (this.#end === null) this.#request.checkPermit();
    if (sink === null || this.#end !== null) return;
    if (this.#isBlocked) {
      this.#unreadHeartbeats += 1;
      if (this.#unreadHeartbeats === MAX_UNREAD_HEARTBEATS) sink.destroy();
      return;
    }
    const { copy } = this.#request;
    const id = this.#advanceEventId();
    // In a stream of patches, the last id must remain the cursor that the next patch repeats as its base.
    if (!this.#isWithinEvent) this.#write(sink, heartbeat(copy === null ? id : null));
    if (this.#watch !== null && copy?.fault === 'expired') this.#streams.waiters.end(this.#watch, 'changed');
    if ((await this.#request.findProblem()) !== null) this.stop();
  }

  #waitAfter(since: Version | null): void {
    if (this.#end !== null || since === null) this.#closed.resolve();
    else {
      this.#writtenVersion = since;
      const options = { since, jitterMs: this.#request.jitterMs, timeoutMs: Number.POSITIVE_INFINITY };
      this.#watch = this.#streams.waiters.hold(this.#request, options, this);
    }
  }

  onWaitEnd(end: WaitEnd, unchangedUntil: number): void {
    this.#watch = null;
    if (this.#request.copy !== null) this.#request.copy.unchangedUntil = unchangedUntil;
    void this.#sendNext(end);
  }

  async #sendNext(end: WaitEnd): Promise<void> {
    try {
      if (end !== 'changed') this.#finish(end);
      if (this.#isBlocked) await this.#untilWritable();
      // The condition of this node may have changed during the wait.
      const problem = this.#end === null ? this.#request.findProblem() : null;
      if (problem !== null && (await problem) !== null) this.stop();
      this.#waitAfter(this.#end === null && this.#sink !== null ? await this.#sendState(this.#sink) : null);
    } catch (error) {
      this.#closed.reject(error);
    }
  }

  /** The state is read and rendered only when the client is ready for it. */
  async #untilWritable(): Promise<void> {
    if (!this.#isBlocked || this.#end !== null) return;
    await new Promise<void>((resolve) => {
      this.#unblock = resolve;
    });
    this.#unblock = null;
  }

  /**
   * Reads the state, sends it as an event, and returns its version. Sends nothing if the content is the same as in the
   * last event, because a wait may end without a visible change.
   */
  async #sendState(sink: EventSink): Promise<Version | null> {
    const read = this.#request.read();
    const answer = read instanceof Promise ? await read : read;
    if (answer.status !== 200 && answer.status !== 404) {
      this.stop();
      return null;
    }
    assert(answer.version !== null, 'a state has a version');
    const { copy } = this.#request;
    const event = copy === null ? await stateEventOf(answer) : null;
    if (this.#end === null) this.#request.checkPermit();
    const isKnown = event === null ? isEmptyPatch(answer) : event.digest === this.#lastDigest;
    if (this.#end !== null || isKnown) return answer.version;
    const release = this.#request.admit(answer);
    if (release === null) {
      this.stop();
      return answer.version;
    }
    this.#lastDigest = event?.digest ?? null;
    this.#lastId = answer.version;
    const frame = copy === null ? (event?.frame ?? []) : patchStreamEvent(answer, answer.version, copy);
    const only = frame.length === 1 ? frame[0] : undefined;
    try {
      // Most events are small, and the promises of `#writeEvent` would cost more than writing them.
      if (only !== undefined) this.#write(sink, only);
      else await this.#writeEvent(sink, frame);
    } finally {
      release();
    }
    return answer.version;
  }

  /**
   * Writes the pieces as fast as the client reads them, one batch in each task. If the stream is stopped in the meantime,
   * writes the rest without waiting for the client.
   */
  async #writeEvent(sink: EventSink, frame: StateEvent['frame']): Promise<void> {
    for (const batch of inBatches(frame)) {
      if (this.#isWithinEvent) {
        await this.#untilWritable();
        await scheduler.wait('sends');
        if (this.#end === 'gone') return;
      }
      for (const piece of batch) this.#write(sink, piece);
      this.#isWithinEvent = true;
    }
    this.#isWithinEvent = false;
  }

  /**
   * Returns the id for a heartbeat: the version up to which the client has seen every change. Null if that version is
   * unknown, or the client already has this id.
   */
  #advanceEventId(): Version | null {
    // Once the wait has ended, there may be a change that is not sent yet.
    if (this.#watch?.state !== 'waiting') return null;
    const version = this.#streams.settledVersion;
    if (version === null || (this.#lastId !== null && version <= this.#lastId)) return null;
    this.#lastId = this.#writtenVersion = version;
    return version;
  }

  #write(sink: EventSink, chunk: string | Buffer): void {
    if (sink.write(chunk) || this.#isBlocked) return;
    this.#isBlocked = true;
    this.#flushedVersion = this.#writtenVersion;
    sink.onceWritable(() => {
      this.#isBlocked = false;
      this.#unreadHeartbeats = 0;
      this.#unblock?.();
    });
  }

  #finish(end: WaitEnd): void {
    if (this.#end !== null) return;
    this.#end = end;
    if (this.#watch !== null) this.#streams.waiters.end(this.#watch, end);
    this.#unblock?.();
  }
}

/** Proxies close connections that are idle for about a minute. */
const HEARTBEAT_MS = 15_000;

/** The open streams of one node. Their heartbeats share one timer. */
export class EventStreams {
  readonly waiters: Waiters;
  readonly #feed: ChangeFeed;
  readonly #random: () => number;
  readonly #open = new Set<EventStream>();
  readonly #heartbeats: Deadlines<EventStream>;

  constructor(options: {
    readonly feed: ChangeFeed;
    readonly waiters: Waiters;
    readonly clock: Clock;
    readonly random: () => number;
  }) {
    this.waiters = options.waiters;
    this.#feed = options.feed;
    this.#random = options.random;
    this.#heartbeats = new Deadlines(options.clock, (stream) => {
      this.#heartbeats.add(stream, HEARTBEAT_MS);
      void stream.beat();
    });
  }

  get settledVersion(): Version | null {
    return this.#feed.settledVersion;
  }

  add(stream: EventStream): void {
    this.#open.add(stream);
    // Streams that open together must not send their heartbeats together.
    this.#heartbeats.add(stream, HEARTBEAT_MS * this.#random());
  }

  delete(stream: EventStream): void {
    this.#open.delete(stream);
    this.#heartbeats.delete(stream);
  }

  stop(): void {
    for (const stream of [...this.#open]) stream.stop();
  }
}
