import { claimedVersion } from '../../client/claim.ts';
import { describeRefusal, type EnrollmentRefusal, isKnownRefusal } from '../../client/vm/not-enrolled.ts';
import { withItem, withoutItem } from '../../core/compact-set.ts';
import { type Answer, reportsFault } from '../../core/http/answer.ts';
import type { ApiRequest } from '../../core/http/api-request.ts';
import { readEtags } from '../../core/http/etag.ts';
import { STATUS_OF } from '../../core/http/problem.ts';
import { splitTarget } from '../../core/http/target.ts';
import type { ObservedRequest, OpenRequest, RequestRecorder } from '../../core/metadata/request-recorder.ts';
import { FAVICON } from '../../core/view/mapping.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Callers } from '../callers/callers.ts';
import { hasToken } from '../sessions/sessions.ts';
import { noteClaim, readClaim } from './claims.ts';
import {
  type ClientRecord,
  NEUTRON,
  type PathEntry,
  type RequestKind,
  UNIDENTIFIED,
} from './client-record.ts';
import { type GuestStatusTracker, HELD } from './guest-status.ts';
import {
  explainError,
  explainMissing,
  explainUnknownClient,
  HANDOVER,
  isPathOfBootFiles,
  NOT_IN_BOOT_FILES,
} from './reasons.ts';
import type { RequestLog } from './request-log.ts';

/** A longer path or reason is cut, and ends with `CUT`. */
export const MAX_TEXT_CHARACTERS = 160;
export const CUT = '…';

export interface TrackedRequest extends ObservedRequest {
  /** The entry of a request that stays open, set by `Recorder.hold`. Null if the log had no quota for it. */
  entry: PathEntry | null | undefined;
}

/** One line of the access log. */
export interface AccessEntry {
  /** `ADDRESS` or `ADDRESS@NETWORK`. Null if the request identifies no client. */
  readonly client: string | null;
  /** The other end of the connection. */
  readonly peer: string | null;
  readonly method: string;
  /** Without the query, shortened, and with control characters percent-encoded. */
  readonly path: string;
  readonly kind: RequestKind;
  readonly status: number;
  readonly version: number;
  /** The real reason for an error. */
  readonly reason: string | null;
  readonly requestId: string;
}

/** A request that the HTTP server has refused before the API got it. */
export interface MalformedRequest extends Pick<ApiRequest, 'peerAddress' | 'network' | 'gatewayKey'> {
  readonly status: number;
  /** Contains none of the bytes that the client sent. */
  readonly reason: string;
}

/** Stands for the method and the path of a malformed request. */
export const UNPARSED = '-';

interface RecorderParts {
  readonly log: RequestLog;
  readonly statuses: GuestStatusTracker;
  readonly feed: ChangeFeed;
  readonly callers: Callers;
  readonly onAccess: ((entry: AccessEntry) => void) | undefined;
}

/** Writes the requests of the metadata port into the request log and the access log. */
export class Recorder implements RequestRecorder {
  readonly readClaim = readClaim;
  readonly #parts: RecorderParts;
  readonly #log: RequestLog;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
    this.#log = parts.log;
  }

  /**
   * Notes a response after it was sent. `isWithdrawn` means that the request lost its access while it was
   * in progress, for example because its address got another owner. Such a response shows no data.
   * This code runs for every read.
   */
  noteAnswer(tracked: TrackedRequest, answer: Answer, isWithdrawn: boolean): void {
    const { status } = answer;
    const path = pathOf(tracked);
    // Proxies request this path for their health checks.
    if (path === FAVICON) return;
    const version = answer.version ?? this.#parts.feed.version;
    const isFault = reportsFault(answer);
    const record = isFault ? (this.#log.peek(this.#nameOf(tracked)) ?? null) : this.#recordOf(tracked);
    const kind = tracked.entry === undefined ? 'read' : 'wait';
    const entry = kind === 'read' ? this.#enter(record, tracked, path) : this.release(tracked);
    // A 404 that terminates a request because its address has a new owner says nothing about the next request.
    if (!isFault && !(isWithdrawn && status === STATUS_OF.notFound))
      this.#parts.statuses.note(tracked, { record, entry, status });
    const reason =
      status < STATUS_OF.badRequest ? null : this.#explain(tracked, { answer, isWithdrawn, record, entry });
    if (entry !== null) {
      entry.kind = kind;
      entry.status = status;
      entry.version = version;
      entry.reason = reason;
      entry.notEnrolled = reason === null ? null : notEnrolledOf(tracked);
      if (status !== STATUS_OF.notFound) entry.reasonRevision = 0;
      if (!isWithdrawn && showsState(tracked, answer)) {
        // A long poll has made its claim when it began, and the guest may have made a newer one since.
        if (kind === 'read') this.#noteClaim(tracked, entry, version);
        entry.noteSent(version, tracked.sameSince);
      }
    }
    if (this.#parts.onAccess !== undefined) this.#logAccess(tracked, { kind, status, version, reason });
  }

  /**
   * Notes a request that could not be parsed, or that a gateway may not make. If it came from a proxy or a gateway, it
   * identifies no client.
   */
  noteMalformed(request: MalformedRequest, requestId: string): void {
    const { peerAddress, network, gatewayKey, status } = request;
    const reason = shortened(request.reason);
    const { callers, feed, statuses, onAccess } = this.#parts;
    if (gatewayKey !== undefined && status === STATUS_OF.unauthorized)
      statuses.gateways.noteRefused(gatewayKey, this.#log.now());
    const peer = callers.peer(peerAddress, network);
    const isRelayed =
      gatewayKey !== undefined || (network === undefined && callers.isProxy(peerAddress ?? ''));
    const client = isRelayed ? null : peer;
    const outcome = { kind: 'read', status, version: feed.version, reason } as const;
    const record = this.#log.recordFor(client ?? UNIDENTIFIED + (peer ?? ''));
    const entry = record && this.#log.entryFor(record, UNPARSED, UNPARSED);
    if (entry !== null) {
      const wasRegistered = record?.category.type === 'registered';
      Object.assign(entry, outcome, { count: entry.count + 1, time: this.#log.now(), wasRegistered });
    }
    onAccess?.({ client, peer, method: UNPARSED, path: UNPARSED, ...outcome, requestId });
  }

  /** Notes a long poll or a stream that stays open. A long poll ends with `noteAnswer`, a stream with `release`. */
  hold(tracked: TrackedRequest, kind: 'wait' | 'stream'): void {
    const { version } = this.#parts.feed;
    const record = this.#recordOf(tracked);
    const entry = this.#enter(record, tracked, pathOf(tracked));
    tracked.entry = entry;
    this.#parts.statuses.note(tracked, { record, entry, status: HELD });
    if (kind === 'stream') this.#logAccess(tracked, { kind, status: 200, version, reason: null });
    if (entry === null) return;
    this.#noteClaim(tracked, entry, version);
    entry.open = withItem<OpenRequest>(entry.open, tracked);
    entry.kind = kind;
    // While a long poll is open, the entry goes on showing the previous response, if there was one.
    if (kind === 'wait' && entry.status !== 0) return;
    entry.version = version;
    entry.status = kind === 'stream' ? 200 : 0;
    entry.reason = null;
    entry.notEnrolled = null;
    entry.reasonRevision = 0;
  }

  /** Notes what a stream has sent so far, before its next event. */
  noteProgress(tracked: TrackedRequest): void {
    const { entry, sentVersion } = tracked;
    if (entry == null) return;
    entry.noteSent(sentVersion, null);
    this.#parts.statuses.review(tracked, entry);
  }

  /** Notes the end of a request that `hold` has noted. Returns its entry. */
  release(tracked: TrackedRequest): PathEntry | null {
    const { entry } = tracked;
    this.#parts.statuses.release(tracked);
    if (entry == null) return null;
    entry.noteSent(tracked.sentVersion, null);
    entry.version = Math.max(entry.version, entry.sentVersion);
    entry.time = this.#log.now();
    entry.open = withoutItem<OpenRequest>(entry.open, tracked);
    return entry;
  }

  #noteClaim({ claim, request }: TrackedRequest, entry: PathEntry, version: number): void {
    if (claim !== null && request.method === 'GET' && !this.#log.skipped.has(claimedVersion(claim)))
      noteClaim(entry, claim, { version, time: this.#log.now() });
  }

  #recordOf(tracked: TrackedRequest): ClientRecord | null {
    const name = this.#nameOf(tracked);
    return name === tracked.caller?.client
      ? this.#log.recordOf(name, tracked.client)
      : this.#log.recordFor(name);
  }

  #nameOf({ caller, request }: TrackedRequest): string {
    if (caller?.client) return caller.refusal ? UNIDENTIFIED + caller.client : caller.client;
    return UNIDENTIFIED + (this.#peerOf(request) ?? '');
  }

  #peerOf({ peerAddress, network }: ApiRequest): string | null {
    return this.#parts.callers.peer(peerAddress, network);
  }

  /** Finds or creates the entry of a request, and counts the request in it. */
  #enter(record: ClientRecord | null, tracked: TrackedRequest, path: string): PathEntry | null {
    if (record === null) return null;
    if (tracked.caller?.via === 'gateway')
      this.#parts.statuses.gateways.notePlace(record, tracked.caller, tracked.request.gatewayKey);
    const entry = this.#log.entryFor(record, tracked.request.method, path);
    if (entry === null) return null;
    noteTokenAndProxy(entry, tracked);
    entry.count += 1;
    entry.time = this.#log.now();
    entry.wasRegistered = record.category.type === 'registered';
    return entry;
  }

  /** Returns the reason for an error. The reason for a 404 is reused until the client's entitlement changes. */
  #explain(tracked: TrackedRequest, error: ErrorResponse): string {
    const { answer, isWithdrawn, record, entry } = error;
    const dependsOnlyOnEntitlement =
      !tracked.refusalReason &&
      answer.status === STATUS_OF.notFound &&
      !isWithdrawn &&
      record !== null &&
      record.category.type !== 'nobody';
    const isReasonCached = dependsOnlyOnEntitlement && entry?.reasonRevision === record.revision;
    if (entry !== null) entry.reasonRevision = dependsOnlyOnEntitlement ? record.revision : 0;
    const notEnrolled = notEnrolledOf(tracked);
    if (notEnrolled !== null) return this.#log.intern(describeRefusal(notEnrolled));
    return (
      (isReasonCached ? entry.reason : null) ?? this.#log.intern(shortened(this.#findReason(tracked, error)))
    );
  }

  #findReason(
    { caller, client, request, path }: TrackedRequest,
    { answer, isWithdrawn, record }: ErrorResponse,
  ): string {
    if (caller?.fault !== undefined && answer.status < STATUS_OF.clientGone) return caller.fault;
    if (answer.status !== STATUS_OF.notFound || caller === null) return explainError(request, answer);
    if (isWithdrawn) return HANDOVER;
    if (client.name === null) return 'X-Forwarded-For has no valid address';
    if (path === null || (request.method !== 'GET' && request.method !== 'HEAD'))
      return 'this method or path is not available to this client';
    if (record?.category.type === 'nobody') return explainUnknownClient(caller);
    if (isPathOfBootFiles(client, path)) return NOT_IN_BOOT_FILES;
    const entitlement = client.entitlement();
    const isUnknownClient = record === null && entitlement.access === null && entitlement.boot === undefined;
    return isUnknownClient ? explainUnknownClient(caller) : explainMissing(entitlement, path);
  }

  #logAccess(
    tracked: TrackedRequest,
    { reason, ...outcome }: Pick<AccessEntry, 'kind' | 'status' | 'version' | 'reason'>,
  ): void {
    const { request, caller, requestId } = tracked;
    this.#parts.onAccess?.({
      client: caller?.client ?? null,
      peer: this.#peerOf(request),
      method: request.method,
      path: asText(pathOf(tracked)),
      ...outcome,
      reason: reason && asText(reason),
      requestId,
    });
  }
}

interface ErrorResponse {
  readonly answer: Answer;
  readonly isWithdrawn: boolean;
  readonly record: ClientRecord | null;
  readonly entry: PathEntry | null;
}

/** Copies into the entry whether the request has a session token, and its proxy. */
function noteTokenAndProxy(entry: PathEntry, { request, caller }: TrackedRequest): void {
  const via = caller?.via;
  const proxy = via === 'proxy' ? (request.peerAddress ?? null) : via === 'neutron' ? NEUTRON : null;
  // Each connection has its own copy of the address string. Keeping the entry's equal string avoids garbage in V8's old
  // generation.
  if (entry.proxy !== proxy) entry.proxy = proxy;
  entry.hasToken = hasToken(request);
}

/** Whether the client now has the state of its path at the version of the response. A 404 shows a deletion. */
function showsState({ request }: TrackedRequest, { status, version }: Answer): boolean {
  if (request.method !== 'GET' || version === null) return false;
  // A 304 for `If-None-Match: *` says only that something exists, not that the client has it.
  if (status === 304) return readEtags(request.header('if-none-match') ?? '').type !== 'any';
  return status === 200 || status === STATUS_OF.notFound;
}

function pathOf({ path, request }: TrackedRequest): string {
  if (path !== null) return shortened(path);
  const [written = ''] = request.target.split('?', 1);
  const target = splitTarget(written);
  // An absolute target may have a password before its path.
  return shortened(target.type === 'ok' ? target.value.path : written.replace(/^[^/]*\/\/[^/]*/, ''));
}

export function shortened(text: string): string {
  return text.length > MAX_TEXT_CHARACTERS
    ? text.slice(0, MAX_TEXT_CHARACTERS - 1).toWellFormed() + CUT
    : text;
}

/**
 * Percent-encodes control characters and line separators. JSON leaves some of them unescaped, and a terminal would obey
 * them.
 */
function asText(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, encodeURIComponent);
}

function notEnrolledOf({ refusalReason }: ObservedRequest): EnrollmentRefusal | null {
  return refusalReason && isKnownRefusal(refusalReason) ? refusalReason : null;
}
