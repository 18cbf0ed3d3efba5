import { type Version, version as versionOf } from '@metad/kv-store';
import { type Answer, notModifiedAnswer } from '../../http/answer.ts';
import type { ApiRequest } from '../../http/api-request.ts';
import { newestEtag } from '../../http/etag.ts';
import type { Format } from '../../http/negotiate.ts';
import { notReached, type Problem } from '../../http/problem.ts';
import { readConsistency } from '../../http/query-options.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { NamedChange } from '../../wait/change-window.ts';
import type { ManageParts } from '../base/common.ts';

// `If-None-Match` and `wait=true` for the reads of the manage API. An ETag contains the version of its response.

/** A read that found content. */
interface Read {
  readonly version: Version;
  readonly format: Format;
  /** Whether a change may affect the response to this read. */
  readonly concerns: (change: NamedChange) => boolean;
}

/**
 * Returns 304 if `If-None-Match` shows that the client already has the current response. Returns null if the client's
 * copy is outdated, or if the changes since its version are no longer known.
 */
export function findUnchanged(http: ApiRequest, feed: ChangeFeed, read: Read): Answer | null {
  const { version, format } = read;
  const etagVersion = newestEtag(http.header('if-none-match'), format);
  if (etagVersion === null) return null;
  const isUnchanged = etagVersion === 'any' || isUnchangedSince(etagVersion, feed, read);
  return isUnchanged ? notModifiedAnswer(version, format) : null;
}

function isUnchangedSince(since: Version, feed: ChangeFeed, { version, concerns }: Read): boolean {
  if (since === version) return true;
  // The state may be ahead of the changes that the feed has published. The response is then considered changed.
  if (since > version || version > feed.publishedVersion || !feed.covers(since)) return false;
  return !feed.someChangeAfter(since, concerns);
}

/**
 * Waits, for a bounded time, until this node has the version in `If-None-Match`, which the client may have received
 * from another node. A linearizable read need not wait, as it includes every acknowledged version. Returns a problem if
 * this node stays behind, unless a read barrier proves that the cluster has no such version.
 */
export async function catchUpWithTags(
  http: ApiRequest,
  options: { readonly query: URLSearchParams | null; readonly format: Format },
  { catchUp, barriers }: ManageParts,
): Promise<Problem | null> {
  const consistency = readConsistency(options.query, 'linearizable');
  const etagVersion = newestEtag(http.header('if-none-match'), options.format);
  if (consistency.type === 'problem' || consistency.value === 'linearizable') return null;
  if (etagVersion === null || etagVersion === 'any') return null;
  const isReached = (await catchUp.reaches(etagVersion, http)) === 'reached';
  return isReached || (await barriers.pass()) ? null : notReached(etagVersion);
}

/**
 * The long poll of `wait=true`: waits, for a bounded time, until a change affects the response whose ETag is in
 * `If-None-Match`. Returns at once without that header. Each new version wakes all these long polls. That is cheap
 * enough, because the manage port has few long polls.
 */
export async function waitForChange(
  http: ApiRequest,
  { format, concerns }: Omit<Read, 'version'>,
  { feed, catchUp, clock, settings }: ManageParts,
): Promise<void> {
  const etagVersion = newestEtag(http.header('if-none-match'), format);
  if (etagVersion === null || etagVersion === 'any') return;
  const endsAt = clock.now() + settings.catchUpTimeoutMs;
  for (;;) {
    const { version } = feed;
    const leftMs = endsAt - clock.now();
    if (leftMs <= 0 || !isUnchangedSince(etagVersion, feed, { version, format, concerns })) return;
    const outcome = await catchUp.reaches(versionOf(version + 1), http, leftMs);
    if (outcome !== 'reached') return;
  }
}
