import type { Version } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { assert } from '@metad/raft-core';
import { type Answer, CONNECTION_RESET, withFields } from '../http/answer.ts';
import type { ApiRequest, EventSink, ResponseWriter } from '../http/api-request.ts';
import {
  type CrossOrigin,
  ERROR_HEADER,
  LAST_STATE_HEADER,
  PORT_HEADER,
  STALE_HEADER,
} from '../http/headers.ts';
import { type Exchange, isHeldRoute, STREAM_ROUTE, waitRoute } from '../http/observer.ts';
import { notReached, type Problem, problemOfError, REASSIGNED, STATUS_OF } from '../http/problem.ts';
import { parseTarget } from '../http/target.ts';
import type { Transfers } from '../http/transfers.ts';
import type { ClientCopy } from '../patch/client-copy.ts';
import type { ReadNotes } from '../read/answer-keys.ts';
import type { Freshness } from '../read/freshness.ts';
import { MISSING } from '../read/uncached-read.ts';
import { errorAnswer } from '../render/error-answer.ts';
import { problemAnswer } from '../render/render.ts';
import type { MetadSettings } from '../settings.ts';
import type { Caller } from '../view/caller.ts';
import type { Client } from '../view/client.ts';
import { FAVICON, SELF } from '../view/mapping.ts';
import { inEnvelope } from './envelope.ts';
import type { OpenPermits } from './open-permits.ts';
import type { Permit, PermitEnd, PermitParts, Permits } from './permits.ts';
import { type ReadOptions, readOptions } from './read-options.ts';
import type { ObservedRequest, OpenRequest, RefusalReason, RequestRecorder } from './request-recorder.ts';
import { handoverEvent, STOPPING } from './state-event.ts';

/** What all responses of a node share. The optional parts come from features. */
export interface ResponseParts extends PermitParts {
  readonly settings: MetadSettings;
  readonly transfers: Transfers;
  readonly freshness: Freshness;
  /** Null if no web page may read from this node. Most reads then skip the lookup of `Origin`. */
  readonly crossOrigin: CrossOrigin | null;
  readonly permits: Permits;
  readonly openPermits: OpenPermits;
  readonly recorder?: RequestRecorder;
  /** Changes a response that the caller's proxy could not forward. */
  readonly adaptForProxy?: (answer: Answer, caller: Caller) => Answer;
}

interface Stream extends OpenRequest {
  run(sink: EventSink): Promise<void>;
  withdraw(lastEvent: string): void;
}

/** Null if a long poll or a stream responds later. */
export type Reply = Answer | null | Promise<Answer | null>;

/**
 * The state of one request to the metadata port. It sends one `Answer` or one stream, and reports the result to the
 * observer and the request log.
 *
 * It checks the request's `Permit` after the data are read and before they are sent. A permit ends when the request
 * needs a new session token, or at a handover: when its address gets another owner. The request is then withdrawn: it
 * gets a refusal instead.
 */
export class PendingResponse implements ObservedRequest {
  readonly request: ApiRequest;
  /** The canonical path. Null if the target is invalid, and `pathProblem` then says why. */
  readonly path: string | null;
  readonly pathProblem: Problem | null;
  readonly options: ReadOptions;
  /** Null until the sender is identified. */
  caller: Caller | null = null;
  /** The record of `caller.client`. */
  client: Client;
  /** What a client that has requested patches already has. */
  copy: ClientCopy | null = null;
  /** The outcome of a read barrier that began after the request. After a failed one, the response is marked as stale. */
  barrier: 'passed' | 'failed' | null = null;
  /** Header fields that point out a client's mistake. The status and the body stay as in the original Metad. */
  mistakeFields: readonly string[] | null;
  access: ReadNotes['access'] = null;
  sameSince: ReadNotes['sameSince'] = null;
  entry: ObservedRequest['entry'];

  #refusalNote: { readonly reason: RefusalReason; readonly fields: readonly string[] } | null = null;
  /** Set when a read is admitted. No data are sent after its permit has ended. */
  #permit: Permit | null = null;
  #onWithdrawn: ((end: PermitEnd) => void) | null = null;
  #auditsDenial = false;
  #hasBegun = false;
  #isWithdrawn = false;
  #openRequest: OpenRequest | null = null;
  readonly #writer: ResponseWriter;
  readonly #exchange: Exchange;
  #route: string;
  readonly #parts: ResponseParts;

  constructor(request: ApiRequest, writer: ResponseWriter, exchange: Exchange, parts: ResponseParts) {
    this.request = request;
    this.#writer = writer;
    this.#exchange = exchange;
    this.#parts = parts;
    this.client = parts.clients.of(null);
    const target = parseTarget(request.target, parts.settings);
    const isValid = target.type === 'ok';
    this.path = isValid ? target.value.path : null;
    this.pathProblem = isValid ? null : target.problem;
    this.options = readOptions(request, isValid ? target.value.query : this.query, parts);
    this.mistakeFields = this.path?.startsWith('/v1/') ? WRONG_PORT : null;
    const routes = isAtOrBelow(this.path ?? request.target, SELF) ? SELF_ROUTES : ROUTES;
    this.#route = this.options.isLongPoll ? routes.wait : routes.read;
  }

  /** Parses the query again, for a parameter that is not among the `options`. */
  get query(): URLSearchParams {
    return new URLSearchParams(this.request.target.replace(/^[^?]*/, ''));
  }

  get claim(): ReadOptions['claim'] {
    return this.options.claim;
  }

  get hasEnvelope(): boolean {
    return this.options.hasEnvelope;
  }

  get refusalReason(): RefusalReason | null {
    return this.#refusalNote?.reason ?? null;
  }

  get isLinearizable(): boolean {
    return this.options.consistency === 'linearizable';
  }

  /** Whether the response has begun. A withdrawn request gets its response before its processing has finished. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  get isStale(): boolean {
    return this.barrier === 'failed' || this.#parts.freshness.isStale;
  }

  get crossOriginFields(): readonly string[] {
    return this.#parts.crossOrigin?.(this.request.header('origin')) ?? NO_FIELDS;
  }

  get requestId(): string {
    return this.#exchange.requestId;
  }

  get sentVersion(): number {
    return this.#openRequest?.sentVersion ?? 0;
  }

  /**
   * Whether the client of an open request has missed no change. It also checks the permit: after a handover, the long
   * poll of the previous owner may stay open for a moment.
   */
  get isCurrent(): boolean {
    return this.#openRequest?.isCurrent === true && this.#findEnd() === null;
  }

  noteOpen(kind: 'wait' | 'stream', open: OpenRequest): void {
    this.#openRequest = open;
    if (!this.#hasBegun) this.#parts.recorder?.hold(this, kind);
  }

  /** Tells the request log what a stream has sent so far. */
  noteProgress(): void {
    this.#parts.recorder?.noteProgress(this);
  }

  /** Records why a feature refuses the caller: for the request log, and in header fields of the response. */
  noteRefusal(note: { reason: RefusalReason; fields: readonly string[] } | null): void {
    this.#refusalNote = note;
  }

  /** Sets the client that gets the response. */
  addressTo(caller: Caller): void {
    this.caller = caller;
    this.client = this.#parts.clients.of(caller.client);
    this.#exchange.client = caller.client ?? undefined;
  }

  /** Sets the route under which the metrics count the request. With `auditsDenial`, a 401 or 403 is audited. */
  countAs(route: string, { auditsDenial = false } = {}): void {
    this.#route = route;
    this.#auditsDenial = auditsDenial;
  }

  /** Obtains the permit to send data to the caller. Returns a problem if it is refused. */
  admit(caller: Caller): Problem | null {
    const permit = this.#parts.permits.issue(this.request, caller, this.client);
    const problem = this.#parts.sessions?.admit(permit) ?? null;
    if (problem === null) this.#permit = permit;
    return problem;
  }

  /** From now on, the request ends when its address gets another owner. */
  followOwner(): void {
    this.#permit?.followOwner();
  }

  /** Sets the function that ends the long poll of this request when its permit ends. */
  whenWithdrawn(end: () => void): void {
    this.#onWithdrawn = end;
  }

  /** Withdraws the request if the client may get no more data. */
  checkPermit(): void {
    const end = this.#findEnd();
    if (end !== null) this.withdraw(end);
  }

  /** Refuses the request immediately, even if it is still waiting for something. */
  withdraw(end: PermitEnd): void {
    this.#isWithdrawn = true;
    try {
      this.#send(this.#refusal(end));
    } catch (error) {
      this.fail(error);
    }
    this.#onWithdrawn?.(end);
  }

  send(reply: Reply): void {
    if (reply instanceof Promise) this.sendLater(reply);
    else this.#send(reply);
    if (!this.#hasBegun) this.#watchPermit();
  }

  /** Never sends at once. At the end of a long poll, the other wakes of the scheduler's group therefore go first. */
  sendLater(answer: Answer | Promise<Answer | null>): void {
    void Promise.resolve(answer).then(
      (ready) => this.#sendOrFail(ready),
      (error) => this.fail(error),
    );
  }

  #sendOrFail(answer: Answer | null): void {
    try {
      this.#send(answer);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Logs an unexpected error, and sends 500, or 503 if the state is damaged. */
  fail(error: unknown): void {
    this.#exchange.fail(error);
    this.#send(errorAnswer(problemOfError(error), null));
  }

  /** Sends the events of `stream` until it ends. Never rejects. `fields` are header fields: alternating names and values. */
  async stream(stream: Stream, fields: readonly string[]): Promise<void> {
    let sink: EventSink | null = null;
    try {
      this.noteOpen('stream', stream);
      sink = this.#writer.open([...fields, ...this.#commonFields()], this.#exchange.requestId);
      this.#hasBegun = true;
      this.#onWithdrawn = (end) =>
        stream.withdraw(end === 'tokenNeeded' ? STOPPING : handoverEvent(this.#versionBeforeHandover));
      await stream.run(sink);
      this.#exchange.end(STREAM_ROUTE, 200);
    } catch (error) {
      this.fail(error);
      if (sink === null) return;
      this.#exchange.end(STREAM_ROUTE, 500);
      sink.destroy();
    }
    this.#stopWatchingPermit();
    this.#parts.recorder?.release(this);
  }

  /** Has this request withdrawn as soon as its permit ends. */
  #watchPermit(): void {
    if (this.#permit === null) return;
    // A linearizable read calls `followOwner` after its read barrier, because this node may know only an earlier owner
    // of the address before that.
    if (!this.isLinearizable) this.followOwner();
    this.#parts.openPermits.add(this.#permit, this);
  }

  #stopWatchingPermit(): void {
    if (this.#permit !== null) this.#parts.openPermits.delete(this.#permit);
  }

  #findEnd(): PermitEnd | null {
    return this.#permit && this.#parts.permits.findEnd(this.#permit);
  }

  /**
   * Returns the response to a withdrawn request: 401 if it needs a session token. After a handover, a long poll gets
   * 404, and any other read 404 or 503.
   */
  #refusal(end: PermitEnd): Answer {
    const { feed, permits, sessions } = this.#parts;
    const { version } = feed;
    if (end === 'tokenNeeded') {
      assert(sessions !== undefined, 'only a permit with a token expires');
      return errorAnswer(sessions.expired, version);
    }
    const { form } = this.options;
    const isHeld = isHeldRoute(this.#route);
    this.access = isHeld ? 'changed' : 'none';
    if (isHeld) return problemAnswer(MISSING, form, this.#versionBeforeHandover);
    // The response to any other read must be true at its version. So it is a 404 only if the sender certainly sees
    // nothing at that version. Otherwise the client must repeat the request.
    const emptyAt = permits.findVersionWithoutData(this.request);
    return emptyAt === null ? errorAnswer(REASSIGNED, version) : problemAnswer(MISSING, form, emptyAt);
  }

  get #versionBeforeHandover(): Version {
    assert(this.#permit !== null, 'only a request with a permit is withdrawn');
    return this.#permit.validAt;
  }

  #send(ready: Answer | null): void {
    if (ready === null || this.#hasBegun) return;
    this.#stopWatchingPermit();
    // A failure needs no check of the permit: it shows no data, and the state with the session policy may be
    // unreadable.
    const end = ready.status >= STATUS_OF.clientGone ? null : this.#findEnd();
    const made = end === null ? ready : this.#refusal(end);
    const { transfers, adaptForProxy } = this.#parts;
    const problem = transfers.admit(made, this.request);
    const admitted = problem === null ? made : errorAnswer(problem, null);
    const versioned = admitted.status < STATUS_OF.badRequest ? admitted : this.#keepingVersion(admitted);
    const answer = adaptForProxy && this.caller ? adaptForProxy(versioned, this.caller) : versioned;
    this.#exchange.isShed =
      answer.status > 500 && (problem !== null || answer.headers[ERROR_HEADER] === 'overloaded');
    this.#exchange.end(this.#route, answer.status);
    if (this.#exchange.isShed || (this.#auditsDenial && isDenial(answer)))
      this.#exchange.audit({
        name: null,
        address: this.#exchange.client ?? null,
        path: this.#exchange.isShed ? (this.path ?? this.#route) : this.#route,
        status: answer.status,
      });
    const fields = this.#commonFields();
    const sent = this.hasEnvelope ? inEnvelope(answer, fields.includes(STALE_HEADER), this) : answer;
    const allFields = this.#refusalNote === null ? fields : [...fields, ...this.#refusalNote.fields];
    this.#writer.answer(withFields(sent, allFields), this.#exchange.requestId);
    this.#hasBegun = true;
    const logged = versioned.status === admitted.status ? admitted : versioned;
    this.#parts.recorder?.noteAnswer(this, logged, end !== null || this.#isWithdrawn);
  }

  /**
   * Ensures that an error response carries the version that the client already has. With a newer version, the client's
   * next long poll would skip changes. With an older version, the client would accept old data.
   */
  #keepingVersion(error: Answer): Answer {
    const { request, options } = this;
    const { seen, newest } = options;
    if (error === CONNECTION_RESET || (seen === null && newest === 0)) return error;
    const isBehind = newest > this.#parts.feed.version;
    const isFromOtherCluster = isBehind && this.barrier === 'passed';
    // A 404 or a 413 describes the state at its version. That state can be too old if the address was reassigned while
    // this node was catching up.
    if (error.status === STATUS_OF.notFound || error.status === STATUS_OF.tooLarge) {
      const isValid = (error.version ?? 0) >= newest || isFromOtherCluster || this.path === FAVICON;
      return isValid ? error : errorAnswer(isBehind ? notReached(newest) : REASSIGNED, seen ?? newest);
    }
    // The Node.js client sends this header. Only a lower version makes its watch look for a new cluster.
    if (isFromOtherCluster && !options.staysOpen && request.header('x-metad-version') !== undefined)
      return error;
    const { wire: _, ...unprepared } = error;
    return { ...unprepared, version: seen ?? newest };
  }

  /** Returns the header fields of any response to this request: alternating names and values. */
  #commonFields(): readonly string[] {
    const { freshness } = this.#parts;
    const { isStale, crossOriginFields, mistakeFields } = this;
    const { isStopping } = freshness;
    if (!isStale && !isStopping && mistakeFields === null) return crossOriginFields;
    return [
      ...crossOriginFields,
      ...(mistakeFields ?? []),
      ...(isStale ? [STALE_HEADER, 'true'] : []),
      ...(freshness.isLastState ? [LAST_STATE_HEADER, 'true'] : []),
      ...(isStopping ? ['Connection', 'close'] : []),
    ];
  }
}

const NO_FIELDS: readonly string[] = [];
/** For a path of the manage API. */
const WRONG_PORT = [PORT_HEADER, 'metadata'];

function isDenial({ status }: Answer): boolean {
  return status === STATUS_OF.unauthorized || status === STATUS_OF.forbidden;
}

// Route names for metrics. They are constants because a concatenated string is hashed again at each map lookup.
const SELF_ROUTES = { read: '/self/*', wait: waitRoute('/self/*') };
const ROUTES = { read: '/*', wait: waitRoute('/*') };
