import { type Version, version } from '@metad/kv-store';
import type { Claim } from '../../client/claim.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { readEtags } from '../http/etag.ts';
import { type Form, type Format, negotiate, prefersEvents } from '../http/negotiate.ts';
import { type Checked, ok, type Problem } from '../http/problem.ts';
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
import { heldVersion } from '../read/conditional.ts';
import type { MetadSettings } from '../settings.ts';
import type { RequestRecorder } from './request-recorder.ts';

/** What the query and the headers of a request to the metadata port ask for. */
export interface ReadOptions {
  readonly form: Form;
  /** The first invalid option. That option has its default value. */
  readonly problem: Problem | null;
  readonly hasQuery: boolean;
  /** False if neither a query nor a header specifies anything but the format. */
  readonly hasOptions: boolean;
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
}

interface OptionParts {
  readonly settings: MetadSettings;
  readonly recorder?: Pick<RequestRecorder, 'readClaim'>;
}

const NO_QUERY = new URLSearchParams();
const NOTHING = ok(null);
const PLAIN: Partial<Record<Format, ReadOptions>> = {};

/** Parses all options of a request, once. This code runs for every read. */
export function readOptions(
  request: ApiRequest,
  query: URLSearchParams | null,
  parts: OptionParts,
): ReadOptions {
  const accept = request.header('accept');
  const format = negotiate(accept);
  const isStream = prefersEvents(accept);
  const hasOptions =
    query !== null ||
    isStream ||
    (request.header('x-metad-version') ??
      request.header('if-none-match') ??
      request.header('last-event-id')) !== undefined;
  if (hasOptions) return parse(request, query ?? NO_QUERY, { format, isStream, hasOptions }, parts);
  PLAIN[format] ??= parse(request, NO_QUERY, { format, isStream, hasOptions }, parts);
  return PLAIN[format];
}

function parse(
  request: ApiRequest,
  query: URLSearchParams,
  { format, isStream, hasOptions }: { format: Format; isStream: boolean; hasOptions: boolean },
  { settings, recorder }: OptionParts,
): ReadOptions {
  let problem: Problem | null = null;
  const take = <T>(option: Checked<T>, fallback: T): T => {
    if (option.type === 'ok') return option.value;
    problem ??= option.problem;
    return fallback;
  };
  const { method } = request;
  const isRead = method === 'GET' || method === 'HEAD';
  const isLongPoll = !isStream && isWait(query);
  const staysOpen = method === 'GET' && (isLongPoll || isStream);
  const wantsEnvelope = isRead && !isStream && take(readSwitch(query, 'envelope'), false);
  const wantsPatches = isRead && take(readSwitch(query, 'patch'), false);
  const hasEnvelope = wantsEnvelope || (wantsPatches && !isStream);
  const form: Form = { format: hasEnvelope ? 'json' : format, pretty: isPretty(query) };
  const claim = isStream ? null : take(recorder?.readClaim(query) ?? NOTHING, null);

  const versionHeader = request.header('x-metad-version') ?? '';
  const eventHeader = request.header('last-event-id');
  const previous = readPreviousVersion(query);
  const lastEvent = readCursorVersion(eventHeader ?? query.get('last_event_id') ?? '');
  const base = wantsPatches ? readBase(query, eventHeader) : null;
  const baseVersion = base === null ? null : readCursorVersion(base);
  const tagged = newestTag(request.header('if-none-match'));
  const etagVersion = heldVersion(request, form.format);
  const least = readVersion(query.get('min_version'));
  const stated = readVersion(versionHeader);

  const ignoredWait = isLongPoll || isStream ? null : findIgnoredWait(query);
  const ignoredVersion = isLongPoll || ignoredWait !== null ? findIgnoredVersion(query) : null;
  // Consul's clients send `index=N&wait=5m`, and repeat the request as soon as it returns.
  const waits = isLongPoll || (ignoredWait !== null && (ignoredVersion !== null || Boolean(previous)));
  const timeoutMs = waits ? take(readTimeoutMs(query, settings), 0) : null;
  const jitterMs = waits || isStream ? take(readJitterMs(query, settings), 0) : 0;
  const demand = take(readDemand(query, 'local', staysOpen ? '' : versionHeader), ANY_STATE);
  const held = previous || (etagVersion === 'any' ? null : etagVersion);
  const since = held ?? (previous === 0 ? null : (stated ?? least));
  const isMistaken =
    ignoredVersion !== null || !isLongPoll || (since === null && isMistakenVersion(versionHeader));
  return {
    form,
    problem,
    hasQuery: query !== NO_QUERY,
    hasOptions,
    isStream,
    isLongPoll,
    staysOpen,
    hasEnvelope,
    base,
    demand,
    consistency: query.get('consistency'),
    seen: previous ?? lastEvent ?? baseVersion ?? tagged,
    newest: version(
      Math.max(previous ?? 0, lastEvent ?? 0, baseVersion ?? 0, tagged ?? 0, least ?? 0, stated ?? 0),
    ),
    etagVersion,
    since: isStream ? lastEvent : since,
    timeoutMs,
    jitterMs,
    hasNothing: previous === 0 || (since === null && versionHeader === '0'),
    isMistaken,
    ignoredVersion,
    ignoredWait,
    claim,
  };
}

function newestTag(header: string | undefined): Version | null {
  const list = header === undefined ? null : readEtags(header);
  if (list?.type !== 'tags' || list.tags.length === 0) return null;
  return version(Math.max(...list.tags.map((tag) => tag.version)));
}
