import type { Version } from '@metad/kv-store';
import { type Answer, notModifiedAnswer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { etagOf, readEtags } from '../http/etag.ts';
import { CACHE_HEADERS, NO_STORE } from '../http/headers.ts';
import type { Format } from '../http/negotiate.ts';

/** The newest version that `If-None-Match` specifies for this format; `any` for `*`; null for none. */
export function heldVersion(request: ApiRequest, format: Format): Version | 'any' | null {
  const header = request.header('if-none-match');
  const list = header === undefined ? null : readEtags(header);
  if (list?.type === 'any') return 'any';
  if (list?.type !== 'tags') return null;
  let newest: Version | null = null;
  for (const tag of list.tags) {
    const fits = tag.format === null || tag.format === format;
    if (fits && (newest === null || tag.version > newest)) newest = tag.version;
  }
  return newest;
}

/**
 * Returns 304 instead of `answer` when the client already has it. `held` is from `heldVersion`. `mayDiffer` tells
 * whether the response may have changed since an older version; it must return true unless all changes since then are
 * known.
 */
export function conditionalAnswer(
  answer: Answer,
  format: Format,
  held: Version | 'any' | null,
  mayDiffer: (since: Version) => boolean,
): Answer {
  const { status, version } = answer;
  if (held === null || status !== 200 || version === null || answer.headers === NO_STORE) return answer;
  const isSame = held === 'any' || held === version || (held < version && !mayDiffer(held));
  if (!isSame) return answer;
  return notModifiedAnswer({ etag: etagOf(version, format), version, headers: CACHE_HEADERS });
}
