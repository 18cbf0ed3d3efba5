import type { Version } from '@metad/kv-store';
import { etagOf } from './etag.ts';
import type { Format } from './negotiate.ts';

/** The original Metad spells its headers like this. HTTP ignores the case. */
export const REQUEST_ID_HEADER = 'X-Metad-RequestID';
export const VERSION_HEADER = 'X-Metad-Version';
/** Contains the machine-readable reason for an error of the metadata API. */
export const ERROR_HEADER = 'X-Metad-Error';
/** `true` on a response whose body is `{version, stale, value}`. */
export const ENVELOPE_HEADER = 'X-Metad-Envelope';
/** Set on the response to a write that cannot be undone. */
export const UNDO_HEADER = 'X-Metad-Undo';
/** `false` on the response to a write that has changed nothing. */
export const CHANGED_HEADER = 'X-Metad-Changed';
/** Set on the responses of a node that has not found a leader since it started. */
export const LAST_STATE_HEADER = 'X-Metad-Last-State';
/**
 * `true` on responses of a node that has not recently confirmed with the leader that it is up to date. If the request
 * has this header with the value `refuse`, it gets 503 instead of such a response.
 */
export const STALE_HEADER = 'X-Metad-Stale';

/** `true` on the 503 for a guest that must wait for its registration. Every node would return the same response. */
export const UNREGISTERED_HEADER = 'X-Metad-Unregistered';

/** `metadata` on responses of the metadata port below `/v1/`, so that a manage client can detect the wrong port. */
export const PORT_HEADER = 'X-Metad-Port';

/** Returns the CORS headers that let pages of `origin` read a response. Names and values alternate. */
export type CrossOrigin = (origin: string | undefined) => readonly string[];

const NONE: readonly string[] = [];
const EXPOSED = [
  'ETag',
  ENVELOPE_HEADER,
  ERROR_HEADER,
  LAST_STATE_HEADER,
  REQUEST_ID_HEADER,
  STALE_HEADER,
  UNREGISTERED_HEADER,
  VERSION_HEADER,
].join(', ');

/** `allowed` lists origins such as `https://panel.example`. `*` allows every origin. */
export function createCrossOrigin(allowed: readonly string[]): CrossOrigin {
  const origins = new Set(allowed);
  const allowsEveryOrigin = origins.has('*');
  return (origin) => {
    if (origin === undefined || !(allowsEveryOrigin || origins.has(origin))) return NONE;
    return [
      ...['Access-Control-Allow-Origin', origin],
      ...['Access-Control-Expose-Headers', EXPOSED],
      ...['Vary', 'Origin'],
    ];
  };
}

/** The headers of the response to a CORS preflight request. */
export const PREFLIGHT_HEADERS = {
  'Access-Control-Allow-Methods': 'GET, HEAD',
  'Access-Control-Allow-Headers': `Accept, If-None-Match, Last-Event-ID, ${VERSION_HEADER}`,
  'Access-Control-Max-Age': '86400',
};

/** Each client sees different content. So shared caches must not store responses, and clients must revalidate them. */
export const CACHE_HEADERS = { 'Cache-Control': 'private, no-cache', Vary: 'Accept' } as const;

/** The headers of the response to a read. With the ETag, the client can later check whether the response has changed. */
export function tagHeaders(version: Version, format: Format): Readonly<Record<string, string>> {
  const { Vary } = CACHE_HEADERS;
  return { 'Cache-Control': CACHE_HEADERS['Cache-Control'], Vary, ETag: etagOf(version, format) };
}

/** A JSON list of texts about a write that was applied, but is probably a mistake. */
export const WARNING_HEADER = 'X-Metad-Warning';
/** A JSON list with one item for each warning: its details, or null. The header is absent if no warning has details. */
export const WARNING_DETAILS_HEADER = 'X-Metad-Warning-Details';

/** For a secret, and for a response that can change without a new version. */
export const NO_STORE = { 'Cache-Control': 'no-store' };

/** Matches the lower-case names of this API's headers, and those names with underscores, as in environment variables. */
export const METAD_HEADER = /^x[-_]metad[-_]/;
