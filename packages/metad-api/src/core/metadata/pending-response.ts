import { isAtOrBelow, type Version } from '@metad/kv-store';
import { assert } from '@metad/raft-core';
import { describeRefusal, type EnrollmentRefusal } from '../../client/not-enrolled.ts';
import type { Caller } from '../../features/callers/callers.ts';
import type { OpenRequest } from '../../features/delivery/request-log/client-record.ts';
import type { Recorder, TrackedRequest } from '../../features/delivery/request-log/recorder.ts';
import { REASON_HEADER } from '../../features/gateways/gateway-protocol.ts';
import { IDENTITY_PATH } from '../../features/identity/token-claims.ts';
import type { OpenPermits } from '../../features/sessions/open-permits.ts';
import {
  PERMIT_ENDED,
  type Permit,
  type PermitEnd,
  type Sessions,
} from '../../features/sessions/sessions.ts';
import { type Answer, CONNECTION_RESET, withFields } from '../http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../http/api-request.ts';
import { CACHE_HEADERS, ERROR_HEADER, STALE_HEADER } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import { type Exchange, isHeldRoute, STREAM_ROUTE, UNREGISTERED_ROUTE, waitRoute } from '../http/observer.ts';
import {
  INTERNAL_ERROR,
  NOT_FOUND,
  notReached,
  type Problem,
  REASSIGNED,
  STATUS_OF,
  unavailable,
} from '../http/problem.ts';
import type { Transfers } from '../http/transfers.ts';
import type { EnvelopeNotes } from '../read/cache-notes.ts';
import { problemAnswer } from '../render/render.ts';
import { FAVICON, SELF } from '../view/mapping.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { inEnvelope } from './envelope.ts';
import type { EventStream } from './event-stream.ts';
import { readNamedVersions } from './named-versions.ts';
import { PLAIN_TEXT } from './request-kinds.ts';
import { handoverEvent, STOPPING } from './state-event.ts';

/** Shared by all replies of a node. */
export interface ReplyContext {
  readonly transfers: Transfers;
  readonly feed: ChangeFeed;
  readonly sessions: Sessions;
  readonly permits: OpenPermits;
  readonly recorder: Recorder;
  /** Header fields for any answer to this request: alternating names and values. */
  fieldsFor(reply: Reply): readonly string[];
}

/**
 * The response to one request of the metadata port. It sends one answer or one stream, and reports the result to the
 * observer and the request log.
 *
 * It checks the request's `Permit` after the data are read and before they are sent. A permit ends when the request
 * needs a new session token, or at a handover: when its address gets another owner. The request is then withdrawn: it
 * gets a refusal instead.
 */
export class Reply implements TrackedRequest, EnvelopeNotes {
  readonly request: ApiRequest;
  caller: Caller | null = null;
  path: string | null = null;
  query: URLSearchParams | null = null;
  /** The outcome of a read barrier that began after the request. After a failed one, the response is marked as stale. */
  barrier: 'passed' | 'failed' | null = null;
  /** The guest's statement, in the query, that it has applied a version or has failed to. */
  claim: TrackedRequest['claim'] = null;
  /** Set by the request log. The answer cache sets the next two fields: see `CacheNotes`. */
  entry: TrackedRequest['entry'];
  bookmark: TrackedRequest['bookmark'] = null;
  sameSince: TrackedRequest['sameSince'] = null;
  /** Set when a read is admitted. No data are sent after the permit has ended. */
  permit: Permit | null = null;
  /** Ends the long poll or the stream of this request, when its permit ends. */
  onWithdrawn: ((end: PermitEnd) => void) | null = null;
  /**
   * A linearizable read calls `followOwner` only after its read barrier, because this node may know only an earlier
   * owner of the address before the barrier.
   */
  isLinearizable = false;
  hasEnvelope = false;
  /** Additional header fields: see mistake-fields.ts. */
  mistakeFields: readonly string[] | null = null;
  /** Set by the `Enroller`, for the request log and the gateway. */
  notEnrolled: EnrollmentRefusal | null = null;
  /** The field `access` of the envelope. The code that makes the answer sets it, so that both are from one version. */
  access: EnvelopeNotes['access'] = null;
  #form: Form = PLAIN_TEXT;
  #isForNeutron = false;
  #hasBegun = false;
  #isPermitWatched = false;
  #isWithdrawn = false;
  #openRequest: OpenRequest | null = null;
  readonly #writer: ResponseWriter;
  readonly #exchange: Exchange;
  #route: string;
  readonly #context: ReplyContext;

  constructor(
    request: ApiRequest,
    to: { readonly writer: ResponseWriter; readonly exchange: Exchange },
    context: ReplyContext,
  ) {
    this.request = request;
    this.#writer = to.writer;
    this.#exchange = to.exchange;
    this.#route = metadataRoute(request.target);
    this.#context = context;
  }

  /** Whether the response has begun. A withdrawn request is answered before its work ends. */
  get hasBegun(): boolean {
    return this.#hasBegun;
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

  /** Tells the request log that the request stays open. */
  noteOpen(kind: 'wait' | 'stream', open: OpenRequest): void {
    this.#openRequest = open;
    if (!this.#hasBegun) this.#context.recorder.hold(this, kind);
  }

  /** Tells the request log what a stream has sent so far. */
  noteProgress(): void {
    this.#context.recorder.noteProgress(this);
  }

  /** Sets the client that gets the response, and the format that it accepts. */
  addressTo(caller: Caller, form: Form): void {
    const { client, via } = caller;
    this.caller = caller;
    this.#exchange.client = client ?? undefined;
    this.#isForNeutron = via === 'neutron';
    this.#form = form;
  }

  /** Counts the request as one for an identity token. Refusals of these are audited. */
  countAsIdentityRequest(): void {
    this.#route = IDENTITY_PATH;
  }

  /** Counts the request as one of a guest that must wait for its registration. */
  countAsUnregistered(): void {
    this.#route = UNREGISTERED_ROUTE;
  }

  /** From now on, the request ends when its address gets another owner. */
  followOwner(): void {
    if (this.permit !== null) this.#context.sessions.follow(this.permit);
  }

  /** Withdraws the request if the client may get no more data. */
  checkPermit(): void {
    const end = this.#findEnd();
    if (end !== null) this.withdraw(end);
  }

  /** Refuses the request now, whatever it waits for. */
  withdraw(end: PermitEnd): void {
    this.#isWithdrawn = true;
    this.send(() => this.#refusal(end));
    this.onWithdrawn?.(end);
  }

  /**
   * Sends the answer that `make` returns. Null means that the reply comes later, from a long poll or a stream. Never
   * throws.
   */
  send(make: () => Answer | Promise<Answer | null>): void {
    try {
      const made = make();
      if (made instanceof Promise) {
        made.then((answer) => this.#send(answer)).catch((error) => this.#fail(error));
        this.#watchPermit();
      } else this.#send(made);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Sends the events of `stream` until it ends. */
  stream(stream: EventStream): void {
    const fields = [...stream.fields, ...this.#context.fieldsFor(this)];
    this.noteOpen('stream', stream);
    const sink = this.#writer.open(fields, this.#exchange.requestId);
    this.#hasBegun = true;
    this.onWithdrawn = (end) =>
      stream.withdraw(end === 'tokenNeeded' ? STOPPING : handoverEvent(this.#versionBeforeHandover));
    stream
      .run(sink)
      .finally(() => {
        this.#releasePermit();
        this.#context.recorder.release(this);
      })
      .then(
        () => this.#exchange.end(STREAM_ROUTE, 200),
        (error: unknown) => {
          this.#exchange.fail(error);
          this.#exchange.end(STREAM_ROUTE, 500);
          sink.destroy();
        },
      );
  }

  #watchPermit(): void {
    if (this.permit === null || this.#hasBegun) return;
    this.#isPermitWatched = true;
    if (!this.isLinearizable) this.followOwner();
    this.#context.permits.add(this.permit, this);
  }

  #releasePermit(): void {
    if (this.#isPermitWatched && this.permit !== null) this.#context.permits.delete(this.permit);
  }

  #findEnd(): PermitEnd | null {
    return this.permit && this.#context.sessions.findEnd(this.permit);
  }

  /**
   * Returns the answer to a withdrawn request: 401 if it needs a session token. After a handover, a long poll gets 404,
   * and any other read 404 or 503.
   */
  #refusal(end: PermitEnd): Answer {
    const { version } = this.#context.feed;
    if (end === 'tokenNeeded') return errorAnswer(PERMIT_ENDED, version);
    const isHeld = isHeldRoute(this.#route);
    this.access = isHeld ? 'changed' : 'none';
    if (isHeld) return problemAnswer(MISSING, this.#form, this.#versionBeforeHandover);
    // The response to any other read must be true at its version. So it is a 404 only if the sender certainly sees
    // nothing at that version. Otherwise the client must repeat the request.
    const emptyAt = this.#context.sessions.findVersionWithoutData(this.request);
    return emptyAt === null ? errorAnswer(REASSIGNED, version) : problemAnswer(MISSING, this.#form, emptyAt);
  }

  /**
   * The version of the 404 that ends a long poll or a stream at a handover. It is older than the handover: see
   * `mayFollowHandover`.
   */
  get #versionBeforeHandover(): Version {
    assert(this.permit !== null, 'only a request with a permit is withdrawn');
    return this.permit.validAt;
  }

  #send(ready: Answer | null): void {
    if (ready === null || this.#hasBegun) return;
    this.#releasePermit();
    // A failure needs no check of the permit: it shows no data, and the state with the session policy may be
    // unreadable.
    const end = ready.status >= STATUS_OF.clientGone ? null : this.#findEnd();
    const made = end === null ? ready : this.#refusal(end);
    const { transfers, fieldsFor } = this.#context;
    const problem = transfers.admit(made, this.request);
    const admitted = problem === null ? made : errorAnswer(problem, made.version);
    const versioned = admitted.status < STATUS_OF.badRequest ? admitted : this.#keepingVersion(admitted);
    const answer = this.#isForNeutron ? forNeutron(versioned) : versioned;
    this.#exchange.end(this.#route, answer.status);
    if (this.#route === IDENTITY_PATH && isDenial(answer))
      this.#exchange.audit({
        name: null,
        address: this.#exchange.client ?? null,
        path: IDENTITY_PATH,
        status: answer.status,
      });
    const fields = fieldsFor(this);
    const sent = this.hasEnvelope ? inEnvelope(answer, fields.includes(STALE_HEADER), this.access) : answer;
    const reason = this.notEnrolled && [
      ...fields,
      REASON_HEADER,
      encodeURIComponent(describeRefusal(this.notEnrolled)),
    ];
    this.#writer.answer(withFields(sent, reason || fields), this.#exchange.requestId);
    this.#hasBegun = true;
    const logged = versioned.status === admitted.status ? admitted : versioned;
    this.#context.recorder.noteAnswer(this, logged, end !== null || this.#isWithdrawn);
  }

  /**
   * Makes sure that an error leaves the client at its version. With a newer one, its next long poll would skip changes.
   * With an older one, it would accept old data.
   */
  #keepingVersion(error: Answer): Answer {
    const { request } = this;
    // A target with an invalid path is not parsed.
    const query = this.path === null ? new URLSearchParams(request.target.replace(/^[^?]*/, '')) : this.query;
    const { seen, newest } = readNamedVersions(request, query);
    if (error === CONNECTION_RESET || (seen === null && newest === 0)) return error;
    const isBehind = newest > this.#context.feed.version;
    const isFromOtherCluster = isBehind && this.barrier === 'passed';
    // These two show a state. It can be too old if the address has changed hands while this node was catching up.
    if (error.status === STATUS_OF.notFound || error.status === STATUS_OF.tooLarge) {
      const isValid = (error.version ?? 0) >= newest || isFromOtherCluster || this.path === FAVICON;
      return isValid ? error : errorAnswer(isBehind ? notReached(newest) : REASSIGNED, seen ?? newest);
    }
    // The Node.js client sends this header. Only a lower version makes its watch look for a new cluster.
    if (isFromOtherCluster && request.header('x-metad-version') !== undefined) return error;
    const { wire: _, ...unprepared } = error;
    return { ...unprepared, version: seen ?? newest };
  }

  #fail(error: unknown): void {
    this.#exchange.fail(error);
    this.#send(FAILURE);
  }
}

const MISSING: Problem = { ...NOT_FOUND, headers: CACHE_HEADERS };

/** The problems to send instead of statuses for which Neutron's proxy raises an exception. */
const NEUTRON_SUBSTITUTES = new Map<number, Problem>([
  [
    STATUS_OF.unauthorized,
    { reason: 'forbidden', message: "this client needs a session token, which Neutron's proxy drops" },
  ],
  [STATUS_OF.methodNotAllowed, NOT_FOUND],
  [STATUS_OF.tooLarge, { reason: 'badRequest', message: 'the answer is too large' }],
  [STATUS_OF.pathTooLong, { reason: 'badRequest', message: 'the path is too long' }],
  [STATUS_OF.tooManyRequests, unavailable('this client has too many requests')],
]);

function isDenial({ status }: Answer): boolean {
  return status === STATUS_OF.unauthorized || status === STATUS_OF.forbidden;
}

/** Adapts an answer to the statuses and content types that Neutron's proxy can pass on. */
function forNeutron(answer: Answer): Answer {
  const substitute = NEUTRON_SUBSTITUTES.get(answer.status);
  if (substitute !== undefined) return errorAnswer(substitute, answer.version);
  if (answer.contentType !== 'application/octet-stream') return answer;
  // The proxy decodes each body and encodes it again, and fails without a charset. ISO-8859-1 preserves all bytes.
  const { wire: _, ...binary } = answer;
  return { ...binary, contentType: `${answer.contentType}; charset=iso-8859-1` };
}

/**
 * Makes the answer for any error of the metadata API except 404, which has a format of its own. It is plain text,
 * because clients that ignore the status would take JSON for data.
 */
export function errorAnswer(problem: Problem, version: Version | null): Answer {
  const headers = { ...problem.headers, [ERROR_HEADER]: problem.reason };
  const answer = problemAnswer({ ...problem, headers }, PLAIN_TEXT, version);
  return problem.summary === undefined ? answer : { ...answer, summary: problem.summary };
}

/** The answer to a request that hit a bug or a fault. */
const FAILURE = errorAnswer(INTERNAL_ERROR, null);

// Route names for metrics. They are constants because a concatenated string is hashed anew at each map lookup.
const SELF_ROUTES = { read: '/self/*', wait: waitRoute('/self/*') };
const ROUTES = { read: '/*', wait: waitRoute('/*') };

function metadataRoute(target: string): string {
  const mark = target.indexOf('?');
  const path = mark < 0 ? target : target.slice(0, mark);
  const { read, wait } = isAtOrBelow(path, SELF) ? SELF_ROUTES : ROUTES;
  return mark >= 0 && /[?&]wait=true(?:&|$)/i.test(target) ? wait : read;
}
