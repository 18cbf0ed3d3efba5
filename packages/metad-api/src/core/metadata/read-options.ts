import { type Version, version } from '@metad/kv-store';
import type { Claim } from '../../client/claim.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { newestEtag } from '../http/etag.ts';
import { type Form, type Format, negotiate, prefersEvents } from '../http/negotiate.ts';
import type { Checked, Problem } from '../http/problem.ts';
import {
  ANY_STATE,
  type Demand,
  findIgnoredVersion,
  findIgnoredWait,
  isMistakenVersion,
  isPretty,
  isWait,
  readBase,
  readCursorVersion,
  readDemand,
  readJitterMs,
  readPreviousVersion,
  readSwitch,
  readTimeoutMs,
  readVersion,
} from '../http/query-options.ts';
import type { MetadSettings } from '../settings.ts';
import type { RequestRecorder } from './request-recorder.ts';

interface OptionParts {
  readonly settings: MetadSettings;
  readonly recorder?: Pick<RequestRecorder, 'readClaim'>;
}

const NO_QUERY = new URLSearchParams();
const PLAIN: Partial<Record<Format, ReadOptions>> = {};

/** What the query and the headers of a request to the metadata port ask for. */
export class ReadOptions {
  readonly form: Form;
  /** The first invalid option. That option has its default value. */
  problem: Problem | null = null;
  readonly hasQuery: boolean;
  readonly isStream: boolean;
  /** Whether the request has `wait=true`, and is not a stream. */
  readonly isLongPoll: boolean;
  /** Whether the request is a GET for a long poll or a stream. */
  readonly staysOpen: boolean;
  readonly hasEnvelope: boolean;
  /** The cursor of the copy that the client wants to patch, which may be empty. Null if it wants no patches. */
  readonly base: string | null;
  readonly demand: Demand;
  /** The value of `consistency`, which may be invalid. */
  readonly consistency: string | null;
  /** The version from which the client follows the changes. The gateway reads it in the same way, in relay/versions.go. */
  readonly seen: Version | null;
  /** The highest version that the request specifies in any parameter or header; 0 for none. */
  readonly newest: Version;
  /** The version that the client already has, from `If-None-Match`. `any` for `*`. */
  readonly etagVersion: Version | 'any' | null;
  /** The version after which a long poll or a stream waits for a change. */
  readonly since: Version | null;
  /** Null unless the request waits as a long poll. Some requests without `wait=true` do. */
  readonly timeoutMs: number | null;
  readonly jitterMs: number;
  /** Whether a long poll has the version 0, which requests the current state. */
  readonly hasNothing: boolean;
  /** Whether a long poll specifies its version in a way that this node does not understand. */
  readonly isMistaken: boolean;
  /** The name of the parameter that makes it so. */
  readonly ignoredVersion: string | null;
  /** The value of `wait` if it is neither `true` nor `false`. */
  readonly ignoredWait: string | null;
  /** The guest's statement that it has applied a version, or has failed to apply it. */
  readonly claim: Claim | null;

  constructor(request: ApiRequest, query: URLSearchParams, { settings, recorder }: OptionParts) {
    const { method } = request;
    const accept = request.header('accept');
    const isRead = method === 'GET' || method === 'HEAD';
    const isStream = prefersEvents(accept);
    const isLongPoll = !isStream && isWait(query);
    this.isStream = isStream;
    this.isLongPoll = isLongPoll;
    this.staysOpen = method === 'GET' && (isLongPoll || isStream);
    this.hasQuery = query !== NO_QUERY;
    const wantsEnvelope = isRead && !isStream && this.#take(readSwitch(query, 'envelope'), false);
    const wantsPatches = isRead && this.#take(readSwitch(query, 'patch'), false);
    this.hasEnvelope = wantsEnvelope || (wantsPatches && !isStream);
    this.form = { format: this.hasEnvelope ? 'json' : negotiate(accept), pretty: isPretty(query) };
    this.claim = isStream || !recorder ? null : this.#take(recorder.readClaim(query), null);

    const versionHeader = request.header('x-metad-version') ?? '';
    const eventHeader = request.header('last-event-id');
    const previous = readPreviousVersion(query);
    const lastEvent = readCursorVersion(eventHeader ?? query.get('last_event_id') ?? '');
    this.base = wantsPatches ? readBase(query, eventHeader) : null;
    const based = readCursorVersion(this.base ?? '');
    const etags = request.header('if-none-match');
    const newestTag = newestEtag(etags);
    const tagged = newestTag === 'any' ? null : newestTag;
    const least = readVersion(query.get('min_version'));
    const stated = readVersion(versionHeader);
    this.seen = previous ?? lastEvent ?? based ?? tagged;
    this.newest = version(
      Math.max(previous ?? 0, lastEvent ?? 0, based ?? 0, tagged ?? 0, least ?? 0, stated ?? 0),
    );
    this.etagVersion = newestEtag(etags, this.form.format);
    const held = previous || (this.etagVersion === 'any' ? null : this.etagVersion);
    const since = held ?? (previous === 0 ? null : (stated ?? least));
    this.since = isStream ? lastEvent : since;
    this.hasNothing = previous === 0 || (since === null && versionHeader === '0');

    this.ignoredWait = isLongPoll || isStream ? null : findIgnoredWait(query);
    this.ignoredVersion = isLongPoll || this.ignoredWait !== null ? findIgnoredVersion(query) : null;
    const isIgnored = this.ignoredVersion !== null;
    this.isMistaken = isIgnored || !isLongPoll || (since === null && isMistakenVersion(versionHeader));
    // Consul's clients send `index=N&wait=5m`, and repeat the request as soon as it returns.
    const waits = isLongPoll || (this.ignoredWait !== null && (isIgnored || Boolean(previous)));
    this.timeoutMs = waits ? this.#take(readTimeoutMs(query, settings), 0) : null;
    this.jitterMs = waits || isStream ? this.#take(readJitterMs(query, settings), 0) : 0;
    this.demand = this.#take(readDemand(query, 'local', this.staysOpen ? '' : versionHeader), ANY_STATE);
    this.consistency = query.get('consistency');
  }

  #take<T>(option: Checked<T>, fallback: T): T {
    if (option.type === 'ok') return option.value;
    this.problem ??= option.problem;
    return fallback;
  }
}

/** Parses all options of a request, once. Most reads specify nothing but a format, and share their options. */
export function readOptions(
  request: ApiRequest,
  query: URLSearchParams | null,
  parts: OptionParts,
): ReadOptions {
  const accept = request.header('accept');
  const condition =
    request.header('x-metad-version') ?? request.header('if-none-match') ?? request.header('last-event-id');
  if (query !== null || condition !== undefined || prefersEvents(accept))
    return new ReadOptions(request, query ?? NO_QUERY, parts);
  const format = negotiate(accept);
  PLAIN[format] ??= new ReadOptions(request, NO_QUERY, parts);
  return PLAIN[format];
}
