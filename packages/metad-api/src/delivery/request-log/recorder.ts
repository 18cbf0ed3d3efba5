import type { Claim } from '../../client/claim.ts';
import { withItem, withoutItem } from '../../few.ts';
import type { Caller, Callers } from '../../hosts/callers.ts';
import { type Answer, CONNECTION_RESET } from '../../http/answer.ts';
import type { ApiRequest } from '../../http/api-request.ts';
import { readEtags } from '../../http/etag.ts';
import { STATUS_OF } from '../../http/problem.ts';
import { splitTarget } from '../../http/target.ts';
import type { CacheNotes } from '../../read/cache-notes.ts';
import { hasToken } from '../../sessions/sessions.ts';
import { type ClientProfiles, profileAt } from '../../view/client-profiles.ts';
import { FAVICON } from '../../view/mapping.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { noteClaim } from './claims.ts';
import {
  type ClientRecord,
  NEUTRON,
  type OpenRequest,
  PathEntry,
  type RequestKind,
  UNIDENTIFIED,
} from './client-record.ts';
import { HELD, type Standings } from './guest-status.ts';
import { explainError, explainMissing, explainStranger, HANDOVER } from './reasons.ts';
import type { RequestLog } from './request-log.ts';

/** A longer path or reason is cut, and ends with `CUT`. */
export const MAX_TEXT_CHARACTERS = 160;
export const CUT = '…';

/** A request to the metadata port, as far as it is known. */
export interface Visit extends OpenRequest, Readonly<CacheNotes> {
  readonly request: ApiRequest;
  readonly requestId: string;
  readonly caller: Caller | null;
  /** Canonical. Null if the target is invalid, or was not parsed. */
  readonly path: string | null;
  readonly claim: Claim | null;
  /** Set by the recorder if the request stays open. Null: there was no room for it. */
  entry: PathEntry | null | undefined;
}

/** One line of the access log. */
export interface AccessEntry {
  /** `ADDRESS` or `ADDRESS@NETWORK`. Null if the request names no client. */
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
export interface MalformedRequest extends Pick<ApiRequest, 'peerAddress' | 'network'> {
  readonly status: number;
  /** Has nothing of the client's bytes. */
  readonly reason: string;
}

/** Stands for the method and the path of a malformed request. */
export const UNREAD = '-';

interface RecorderParts {
  readonly log: RequestLog;
  readonly standings: Standings;
  readonly feed: ChangeFeed;
  readonly profiles: ClientProfiles;
  readonly callers: Callers;
  readonly onAccess: ((entry: AccessEntry) => void) | undefined;
}

/** Writes the requests of the metadata port into the request log and the access log. */
export class Recorder {
  readonly #parts: RecorderParts;
  readonly #log: RequestLog;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
    this.#log = parts.log;
  }

  /**
   * Notes a response after it was sent. `isWithdrawn`: it ends a request whose pass has ended, and shows no state. This is in
   * the path of every read.
   */
  noteAnswer(visit: Visit, answer: Answer, isWithdrawn: boolean): void {
    const { bookmark, request } = visit;
    const { status, version } = answer;
    const isPlain = status === 200 && request.method === 'GET' && visit.entry === undefined && !isWithdrawn;
    if (!isPlain || bookmark === null || version === null || visit.claim !== null)
      this.#note(visit, answer, isWithdrawn);
    else if (bookmark.entry instanceof PathEntry && bookmark.entry.mayRepeat) {
      bookmark.entry.repeat(version, this.#log.now(), visit.sameSince);
      if (noteManner(bookmark.entry, visit)) this.#parts.standings.noteProxy(visit);
      if (this.#parts.onAccess !== undefined)
        this.#tell(visit, { kind: 'read', status, version, reason: null });
    } else {
      const entry = this.#note(visit, answer, isWithdrawn);
      bookmark.entry = entry;
      // A repeat counts as served, which the empty answer to a client without access is not.
      if (entry !== null) entry.mayRepeat = entry.denial === null;
    }
  }

  #note(visit: Visit, answer: Answer, isWithdrawn: boolean): PathEntry | null {
    const { status } = answer;
    const path = pathOf(visit);
    // Proxies use it for their health checks.
    if (path === FAVICON) return null;
    const version = answer.version ?? this.#parts.feed.version;
    // After these the state may be unreadable.
    const isFault = status === STATUS_OF.internal || answer === CONNECTION_RESET;
    const name = this.#nameOf(visit);
    const record = isFault ? (this.#log.peek(name) ?? null) : this.#log.recordFor(name);
    const kind = visit.entry === undefined ? 'read' : 'wait';
    const entry = kind === 'read' ? this.#enter(record, visit, path) : this.release(visit);
    // The 404 of a handover says nothing about the next request.
    if (!isFault && !(isWithdrawn && status === STATUS_OF.notFound))
      this.#parts.standings.note(visit, { record, entry, status });
    const reason =
      status < STATUS_OF.badRequest ? null : this.#explain(visit, { answer, isWithdrawn, record, entry });
    if (entry !== null) {
      entry.kind = kind;
      entry.status = status;
      entry.version = version;
      entry.reason = reason;
      if (status !== STATUS_OF.notFound) entry.explainedAt = 0;
      if (!isWithdrawn && showsState(visit, answer)) {
        // A long poll has made its claim when it began, and the guest may have made a newer one since.
        if (kind === 'read') this.#noteClaim(visit, entry, version);
        entry.noteSent(version, visit.sameSince);
      }
    }
    if (this.#parts.onAccess !== undefined) this.#tell(visit, { kind, status, version, reason });
    return entry;
  }

  /** Without its headers, the request of a proxy names no client. */
  noteMalformed({ peerAddress, network, status, reason }: MalformedRequest, requestId: string): void {
    const { callers, feed, onAccess } = this.#parts;
    const peer = callers.peer(peerAddress, network);
    const client = network === undefined && callers.isProxy(peerAddress ?? '') ? null : peer;
    const outcome = { kind: 'read', status, version: feed.version, reason } as const;
    const record = this.#log.recordFor(client ?? UNIDENTIFIED + (peer ?? ''));
    const entry = record && this.#log.entryFor(record, UNREAD, UNREAD);
    if (entry !== null) {
      const wasRegistered = record?.place.type === 'registered';
      Object.assign(entry, outcome, { count: entry.count + 1, time: this.#log.now(), wasRegistered });
    }
    onAccess?.({ client, peer, method: UNREAD, path: UNREAD, ...outcome, requestId });
  }

  /** Notes a long poll or a stream that stays open. A long poll ends with `noteAnswer`, a stream with `release`. */
  hold(visit: Visit, kind: 'wait' | 'stream'): void {
    const { version } = this.#parts.feed;
    const record = this.#log.recordFor(this.#nameOf(visit));
    const entry = this.#enter(record, visit, pathOf(visit));
    visit.entry = entry;
    this.#parts.standings.note(visit, { record, entry, status: HELD });
    if (kind === 'stream') this.#tell(visit, { kind, status: 200, version, reason: null });
    if (entry === null) return;
    this.#noteClaim(visit, entry, version);
    entry.open = withItem<OpenRequest>(entry.open, visit);
    entry.kind = kind;
    if (kind === 'wait' && entry.status !== 0) return;
    entry.version = version;
    entry.status = kind === 'stream' ? 200 : 0;
    entry.reason = null;
    entry.explainedAt = 0;
  }

  /** Notes what a stream has sent so far, before its next event. */
  noteProgress(visit: Visit): void {
    const { entry, sentVersion } = visit;
    if (entry == null) return;
    entry.noteSent(sentVersion, null);
    this.#parts.standings.review(visit, entry);
  }

  /** Ends what `hold` has begun. */
  release(visit: Visit): PathEntry | null {
    const { entry } = visit;
    this.#parts.standings.release(visit);
    if (entry == null) return null;
    entry.mayRepeat = false;
    entry.noteSent(visit.sentVersion, null);
    entry.version = Math.max(entry.version, entry.sentVersion);
    entry.time = this.#log.now();
    entry.open = withoutItem<OpenRequest>(entry.open, visit);
    return entry;
  }

  #noteClaim({ claim, request }: Visit, entry: PathEntry, version: number): void {
    if (claim !== null && request.method === 'GET')
      noteClaim(entry, claim, { version, time: this.#log.now() });
  }

  #nameOf({ caller, request }: Visit): string {
    return caller?.client ?? UNIDENTIFIED + (this.#peerOf(request) ?? '');
  }

  #peerOf({ peerAddress, network }: ApiRequest): string | null {
    return this.#parts.callers.peer(peerAddress, network);
  }

  #enter(record: ClientRecord | null, visit: Visit, path: string): PathEntry | null {
    const entry = record && this.#log.entryFor(record, visit.request.method, path);
    if (record === null || entry === null) return null;
    noteManner(entry, visit);
    record.endRepeat(entry);
    entry.count += 1;
    entry.time = this.#log.now();
    entry.wasRegistered = record.place.type === 'registered';
    return entry;
  }

  #explain(visit: Visit, refusal: Refusal): string {
    const { answer, isWithdrawn, record, entry } = refusal;
    const isOfProfile =
      answer.status === STATUS_OF.notFound &&
      !isWithdrawn &&
      record !== null &&
      record.place.type !== 'nobody';
    const isKnown = isOfProfile && entry?.explainedAt === record.placings;
    if (entry !== null) entry.explainedAt = isOfProfile ? record.placings : 0;
    return (isKnown ? entry.reason : null) ?? this.#log.share(shortened(this.#findReason(visit, refusal)));
  }

  #findReason({ caller, request, path }: Visit, { answer, isWithdrawn, record }: Refusal): string {
    if (caller?.fault !== undefined && answer.status < STATUS_OF.clientGone) return caller.fault;
    if (answer.status !== STATUS_OF.notFound || caller === null) return explainError(request, answer);
    if (isWithdrawn) return HANDOVER;
    const { client } = caller;
    if (client === null) return 'X-Forwarded-For has no valid address';
    if (path === null || (request.method !== 'GET' && request.method !== 'HEAD'))
      return 'there is no such service for this client';
    if (record?.place.type === 'nobody') return explainStranger(request, caller);
    const { feed, profiles } = this.#parts;
    const changesKnownTo = feed.deliveredVersion;
    const profile = feed.read((view, version) =>
      profileAt(profiles, client, { view, version, changesKnownTo }),
    );
    const isStranger = record === null && profile.access === null && profile.boot === undefined;
    return isStranger ? explainStranger(request, caller) : explainMissing(profile, path);
  }

  #tell(
    visit: Visit,
    { reason, ...outcome }: Pick<AccessEntry, 'kind' | 'status' | 'version' | 'reason'>,
  ): void {
    const { request, caller, requestId } = visit;
    this.#parts.onAccess?.({
      client: caller?.client ?? null,
      peer: this.#peerOf(request),
      method: request.method,
      path: asText(pathOf(visit)),
      ...outcome,
      reason: reason && asText(reason),
      requestId,
    });
  }
}

interface Refusal {
  readonly answer: Answer;
  readonly isWithdrawn: boolean;
  readonly record: ClientRecord | null;
  readonly entry: PathEntry | null;
}

/** Returns whether the proxy is another one. */
function noteManner(entry: PathEntry, { request, caller }: Visit): boolean {
  const via = caller?.via;
  const proxy = via === 'proxy' ? (request.peerAddress ?? null) : via === 'neutron' ? NEUTRON : null;
  // Each connection has its own copy of the address. Keeping the old one makes no garbage in the old generation.
  const isOther = entry.proxy !== proxy;
  if (isOther) entry.proxy = proxy;
  entry.hasToken = hasToken(request);
  return isOther;
}

/** Whether the client now has the state of its path at the version of the answer. A 404 shows a deletion. */
function showsState({ request }: Visit, { status, version }: Answer): boolean {
  if (request.method !== 'GET' || version === null) return false;
  if (status === 304) return readEtags(request.header('if-none-match') ?? '').type !== 'any';
  return status === 200 || status === STATUS_OF.notFound;
}

function pathOf({ path, request }: Visit): string {
  if (path !== null) return shortened(path);
  const [written = ''] = request.target.split('?', 1);
  const target = splitTarget(written);
  // An absolute target may have a password before its path.
  return shortened(target.type === 'ok' ? target.value.path : written.replace(/^[^/]*\/\/[^/]*/, ''));
}

function shortened(text: string): string {
  return text.length > MAX_TEXT_CHARACTERS
    ? text.slice(0, MAX_TEXT_CHARACTERS - 1).toWellFormed() + CUT
    : text;
}

/** JSON leaves some characters as they are that a terminal obeys. */
function asText(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, encodeURIComponent);
}
