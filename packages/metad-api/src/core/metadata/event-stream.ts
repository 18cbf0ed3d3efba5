import type { Version } from '@metad/kv-store';
import { assert } from '@metad/raft-core';
import type { EventSink } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { inBatches } from '../http/node-http.ts';
import type { Transfers } from '../http/transfers.ts';
import { isEmptyPatch, patchStreamEvent } from '../patch/patch-answer.ts';
import { checkInTurn, type FreshnessResult } from '../read/freshness.ts';
import { scheduler } from '../scheduler.ts';
import type { Timed } from '../wait/deadlines.ts';
import type { WaitEnd, WaitListener, Watch } from '../wait/watch.ts';
import type { Read, ReaderParts } from './guest-reader.ts';
import type { StaleGuard } from './stale-guard.ts';
import { heartbeat, OPENING, STOPPING, type StateEvent, stateEventOf } from './state-event.ts';

export interface StreamParts
  extends Pick<ReaderParts, 'feed' | 'freshness' | 'reader' | 'patches' | 'waiters'> {
  readonly staleGuard: StaleGuard;
  readonly transfers: Transfers;
}

const EVENT_FORM = { format: 'json', pretty: false } as const;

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
  readonly #read: Read;
  readonly #account: BudgetAccount;
  readonly #checkLag: () => FreshnessResult;
  readonly #parts: StreamParts;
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

  /** `since` is the version that the client has seen; null for none. */
  constructor(
    read: Read,
    { since, account }: { since: Version | null; account: BudgetAccount },
    parts: StreamParts,
  ) {
    this.#read = { ...read, form: EVENT_FORM, isEvent: true };
    this.#account = account;
    this.#checkLag = parts.freshness.streamCheck(read.client.name, read.response.options.demand.maxLagMs);
    this.#parts = parts;
    this.#lastId = since;
    this.#writtenVersion = this.#flushedVersion = since ?? 0;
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
    const stopWatchingClient = this.#read.response.request.onGone(() => this.#finish('gone'));
    try {
      this.#write(sink, OPENING);
      if (this.#lastId === null) void this.#sendNext('changed');
      else this.#waitAfter(this.#lastId);
      await this.#closed.promise;
    } finally {
      stopWatchingClient();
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
    if (this.#end === null) this.#read.response.checkPermit();
    if (sink === null || this.#end !== null) return;
    if (this.#isBlocked) {
      this.#unreadHeartbeats += 1;
      if (this.#unreadHeartbeats === MAX_UNREAD_HEARTBEATS) sink.destroy();
      return;
    }
    const { copy } = this.#read.response;
    const id = this.#advanceEventId();
    // In a stream of patches, the last id must remain the cursor that the next patch repeats as its base.
    if (!this.#isWithinEvent) this.#write(sink, heartbeat(copy === null ? id : null));
    if (this.#watch !== null && copy?.fault === 'expired') this.#parts.waiters.end(this.#watch, 'changed');
    if ((await this.#findProblem()) !== null) this.stop();
  }

  /** Returns why this node must not serve the stream any longer; null if it may. */
  #findProblem(): FreshnessResult {
    const { request, caller } = this.#read.response;
    return checkInTurn(this.#checkLag(), () => caller && this.#parts.staleGuard.check(request, caller));
  }

  #waitAfter(since: Version | null): void {
    if (this.#end !== null || since === null) this.#closed.resolve();
    else {
      this.#writtenVersion = since;
      const { jitterMs } = this.#read.response.options;
      const options = { since, jitterMs, timeoutMs: Number.POSITIVE_INFINITY };
      this.#watch = this.#parts.waiters.hold(this.#read, options, this);
    }
  }

  onWaitEnd(end: WaitEnd, unchangedUntil: number): void {
    this.#watch = null;
    const { copy } = this.#read.response;
    if (copy !== null) copy.unchangedUntil = unchangedUntil;
    void this.#sendNext(end);
  }

  async #sendNext(end: WaitEnd): Promise<void> {
    try {
      if (end !== 'changed') this.#finish(end);
      if (this.#isBlocked) await this.#untilWritable();
      // The condition of this node may have changed during the wait.
      const problem = this.#end === null ? this.#findProblem() : null;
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
    const { reader, patches } = this.#parts;
    const { response } = this.#read;
    const { copy, request } = response;
    response.noteProgress();
    const patch = copy && patches.read(this.#read, copy, request);
    const read = (patch instanceof Promise ? await patch : patch) ?? reader.readForGuest(this.#read, request);
    const answer = read instanceof Promise ? await read : read;
    if (answer.status !== 200 && answer.status !== 404) {
      this.stop();
      return null;
    }
    assert(answer.version !== null, 'a state has a version');
    const event = copy === null ? await stateEventOf(answer) : null;
    if (this.#end === null) response.checkPermit();
    const isKnown = event === null ? isEmptyPatch(answer) : event.digest === this.#lastDigest;
    if (this.#end !== null || isKnown) return answer.version;
    // The event's memory is reserved only until it is written.
    let release = (): void => undefined;
    const problem = this.#parts.transfers.admit(answer, {
      claimant: this.#account,
      onDone: (listener) => (release = listener),
      sentMark: () => request.sentMark?.() ?? 0,
      disconnect: () => request.disconnect?.(),
    });
    if (problem !== null) {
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
    const version = this.#parts.feed.settledVersion;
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
    if (this.#watch !== null) this.#parts.waiters.end(this.#watch, end);
    this.#unblock?.();
  }
}
