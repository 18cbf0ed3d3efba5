import { type Version, version } from '@metad/kv-store';
import { badOption, type Checked, ok, refuse } from './problem.ts';

export type Consistency = 'local' | 'linearizable';

/** True for every value of `pretty` except the empty one and `false`. */
export function isPretty(query: URLSearchParams | null): boolean {
  const value = query?.get('pretty') ?? '';
  return value !== '' && value !== 'false';
}

/** True for `wait=true`, in upper or lower case. Other values do not start a long poll. */
export function isWait(query: URLSearchParams): boolean {
  return query.get('wait')?.toLowerCase() === 'true';
}

/**
 * Returns the value of `wait` if it is neither `true` nor `false`, else null. Such a value starts no long poll,
 * although the client probably wants one: Consul's clients send `wait=5m`.
 */
export function findIgnoredWait(query: URLSearchParams): string | null {
  const value = query.get('wait');
  return value === null || /^(?:true|false)$/i.test(value) ? null : value;
}

export function readConsistency(query: URLSearchParams | null, fallback: Consistency): Checked<Consistency> {
  const value = query?.get('consistency') ?? fallback;
  if (value === 'local' || value === 'linearizable') return ok(value);
  return refuse(badOption('consistency', `expected "local" or "linearizable", not ${JSON.stringify(value)}`));
}

/** How fresh the state must be for a request. */
export interface Demand {
  readonly consistency: Consistency;
  readonly minVersion: Version | null;
  /** The maximum age of the state in the response. Null when the request does not limit it. */
  readonly maxLagMs: number | null;
}

export const ANY_STATE: Demand = { consistency: 'local', minVersion: null, maxLagMs: null };

/** Reads `consistency`, `min_version` and `max_lag`. `versionHeader` is like `min_version`, but is never refused. */
export function readDemand(
  query: URLSearchParams | null,
  fallback: Consistency,
  versionHeader: string | undefined,
): Checked<Demand> {
  const consistency = readConsistency(query, fallback);
  if (consistency.type === 'problem') return consistency;
  const text = query?.get('min_version') ?? null;
  if (text !== null && isMistakenVersion(text))
    return refuse(
      badOption('min_version', `${JSON.stringify(text)} is not a version; pass a positive integer`),
    );
  const maxLag = readSeconds(query, 'max_lag');
  if (maxLag.type === 'problem') return maxLag;
  const least = Math.max(readVersion(text) ?? 0, readVersion(versionHeader ?? null) ?? 0);
  if (consistency.value === 'local' && least === 0 && maxLag.value === null) return ok(ANY_STATE);
  return ok({
    consistency: consistency.value,
    minVersion: least === 0 ? null : version(least),
    maxLagMs: maxLag.value === null ? null : maxLag.value * 1000,
  });
}

/**
 * The version of the state that the client has seen, from `prev_version` or its other spelling `pre_version`. With 0,
 * the client wants the current state soon, even if nothing changes: confd sends this value after it switches nodes.
 * Anything else but a positive integer is ignored.
 */
export function readPreviousVersion(query: URLSearchParams): Version | null {
  const text = query.get('prev_version') ?? query.get('pre_version');
  return text === '0' ? version(0) : readVersion(text);
}

/** Names that other APIs, or our own responses, use for a version, and misspellings of `prev_version`. */
const VERSION_NAME =
  /version|index|cursor|revision|^prev?[_-]|^(?:v|ver|rev|since|after|from|etag|base|last_event_id)$/i;

/** Returns the name of a parameter that seems to specify a version, but from which a long poll cannot wait; or null. */
export function findIgnoredVersion(query: URLSearchParams): string | null {
  for (const [name, value] of query) {
    if (name === 'prev_version' || name === 'pre_version' || name === 'min_version') {
      if (isMistakenVersion(value)) return name;
    } else if (name === 'base' && readBase(query, undefined) === value) {
      if (value !== '' && readCursorVersion(value) === null) return name;
    } else if (VERSION_NAME.test(name)) return name;
  }
  return null;
}

/** A first long poll may send 0 or an empty value, so neither is a mistake. */
export function isMistakenVersion(text: string): boolean {
  return !/^0*$/.test(text) && readVersion(text) === null;
}

/** Reads the `timeout` of a long poll. A value above the maximum is reduced to the maximum, not refused. */
export function readTimeoutMs(
  query: URLSearchParams,
  settings: { readonly waitTimeoutSeconds: number; readonly maxWaitTimeoutSeconds: number },
): Checked<number> {
  const seconds = readSeconds(query, 'timeout');
  if (seconds.type === 'problem') return seconds;
  return ok(Math.min(seconds.value ?? settings.waitTimeoutSeconds, settings.maxWaitTimeoutSeconds) * 1000);
}

/** Maximum delay of the response to a long poll after a change. */
const MAX_JITTER_SECONDS = 60;

/**
 * Reads `jitter`. After a change, the response to a long poll is delayed by a random fraction of this time, so that
 * clients do not all return at once. A value above the maximum is reduced to the maximum.
 */
export function readJitterMs(
  query: URLSearchParams | null,
  settings: { readonly waitJitterSeconds: number },
): Checked<number> {
  const seconds = readSeconds(query, 'jitter');
  if (seconds.type === 'problem') return seconds;
  return ok(Math.min(seconds.value ?? settings.waitJitterSeconds, MAX_JITTER_SECONDS) * 1000);
}

/** Reads a parameter that is `true` or `false`, in upper or lower case. The default is false. */
export function readSwitch(query: URLSearchParams | null, name: string): Checked<boolean> {
  const text = query?.get(name)?.toLowerCase() ?? '';
  if (text === '' || text === 'false') return OFF;
  if (text === 'true') return ok(true);
  return refuse(badOption(name, `expected "true" or "false", not ${JSON.stringify(text)}`));
}

const OFF = ok(false);

/**
 * The cursor of the copy that the client wants to patch; empty for none. `Last-Event-ID` takes precedence, because a browser
 * reconnects with the URL of its first request.
 */
export function readBase(query: URLSearchParams | null, lastEventId: string | undefined): string {
  return query?.get('patch')?.toLowerCase() === 'true' ? (lastEventId ?? query.get('base') ?? '') : '';
}

/** The version at the start of a cursor. A version alone is accepted too. */
export function readCursorVersion(cursor: string): Version | null {
  return readVersion(/^(\d+)(?:\.\d+\.[\w-]+)?$/.exec(cursor)?.[1] ?? null);
}

/** Returns null when the parameter is absent or empty. */
function readSeconds(query: URLSearchParams | null, name: string): Checked<number | null> {
  const text = query?.get(name) ?? '';
  if (text === '') return ok(null);
  if (!/^\d+(?:\.\d+)?$/.test(text)) {
    return refuse(badOption(name, `expected a number of seconds, not ${JSON.stringify(text)}`));
  }
  return ok(Number(text));
}

export function readVersion(text: string | null): Version | null {
  if (text === null || !/^\d{1,16}$/.test(text)) return null;
  const value = Number(text);
  return value > 0 && Number.isSafeInteger(value) ? version(value) : null;
}
