import { type Version, version } from '@metad/kv-store';
import type { ApiRequest } from '../http/api-request.ts';
import { readEtags } from '../http/etag.ts';
import {
  readBase,
  readCursorVersion,
  readLastEventId,
  readPreviousVersion,
  readVersion,
  wantsPresentState,
} from '../http/query-options.ts';

/** The versions in a request to the metadata port. The gateway reads them in the same way, in relay/versions.go. */
interface NamedVersions {
  /** The version from which the client follows the changes; null for none. */
  readonly seen: Version | null;
  /** The highest version that the request specifies in any parameter or header; 0 for none. */
  readonly newest: Version;
}

export function readNamedVersions(request: ApiRequest, query: URLSearchParams | null): NamedVersions {
  const previous = query && (readPreviousVersion(query) ?? (wantsPresentState(query) ? version(0) : null));
  const event = readLastEventId(query, request.header('last-event-id'));
  const base = readCursorVersion(readBase(query, request.header('last-event-id')));
  const tagged = newestTag(request.header('if-none-match'));
  const demanded = Math.max(
    readVersion(query?.get('min_version') ?? null) ?? 0,
    readVersion(request.header('x-metad-version') ?? null) ?? 0,
  );
  return {
    seen: previous ?? event ?? base ?? tagged,
    newest: version(Math.max(previous ?? 0, event ?? 0, base ?? 0, tagged ?? 0, demanded)),
  };
}

/**
 * Returns the version after which a long poll waits for a change; null to wait from now. `tagged` is the version of the
 * request's ETag.
 */
export function readWaitStart(
  request: ApiRequest,
  query: URLSearchParams,
  tagged: Version | null,
): Version | null {
  const stated = readPreviousVersion(query) ?? tagged;
  if (stated !== null || wantsPresentState(query)) return stated;
  return readVersion(request.header('x-metad-version') ?? null) ?? readVersion(query.get('min_version'));
}

function newestTag(header: string | undefined): Version | null {
  const list = header === undefined ? null : readEtags(header);
  if (list?.type !== 'tags' || list.tags.length === 0) return null;
  return version(Math.max(...list.tags.map((tag) => tag.version)));
}
