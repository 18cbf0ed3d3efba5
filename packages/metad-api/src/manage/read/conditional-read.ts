import { type Version, version as versionOf } from '@metad/kv-store';
import { type Answer, notModifiedAnswer } from '../../http/answer.ts';
import type { ApiRequest } from '../../http/api-request.ts';
import { etagOf } from '../../http/etag.ts';
import { CACHE_HEADERS } from '../../http/headers.ts';
import type { Format } from '../../http/negotiate.ts';
import { readConsistency } from '../../http/query-options.ts';
import { heldVersion } from '../../read/conditional.ts';
import type { CatchUp } from '../../wait/catch-up.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { NamedChange } from '../../wait/change-window.ts';
import type { ManageParts } from '../base/common.ts';

// `If-None-Match` and `wait=true` for the reads of the manage API. An ETag contains the version of its answer.

/** A read that found content. */
interface Read {
  readonly version: Version;
  readonly format: Format;
  /** Whether a change may affect the answer to this read. */
  readonly concerns: (change: NamedChange) => boolean;
}

/**
 * Returns 304 if the client already has the current answer, as its `If-None-Match` says. Returns null if it has not, or if
 * the changes since then are no longer known.
 */
export function findUnchanged(http: ApiRequest, feed: ChangeFeed, read: Read): Answer | null {
  const { version, format } = read;
  const held = heldVersion(http, format);
  if (held === null) return null;
  const isUnchanged = held === 'any' || isUnchangedSince(held, feed, read);
  return isUnchanged
    ? notModifiedAnswer({ etag: etagOf(version, format), version, headers: CACHE_HEADERS })
    : null;
}

function isUnchangedSince(since: Version, feed: ChangeFeed, { version, concerns }: Read): boolean {
  if (since === version) return true;
  // The state may be ahead of the changes that the feed has published. The answer then counts as changed.
  if (since > version || version > feed.publishedVersion || !feed.covers(since)) return false;
  return !feed.someChangeAfter(since, concerns);
}

/**
 * Waits, for a bounded time, until this node has the version that the client has seen elsewhere. A linearizable read needs
 * no wait, as it includes every acknowledged version.
 */
export async function catchUpWithTags(
  http: ApiRequest,
  options: { readonly query: URLSearchParams | null; readonly format: Format },
  catchUp: CatchUp,
): Promise<void> {
  const consistency = readConsistency(options.query, 'linearizable');
  const held = heldVersion(http, options.format);
  if (consistency.type === 'problem' || consistency.value === 'linearizable') return;
  if (held === null || held === 'any') return;
  await catchUp.reaches(held, http);
}

/**
 * The long poll of `wait=true`: waits, for a bounded time, until a change concerns the answer that `If-None-Match`
 * names. Returns at once without that header. Few clients wait on the manage port, so each new version wakes all of
 * them.
 */
export async function waitForChange(
  http: ApiRequest,
  { format, concerns }: Omit<Read, 'version'>,
  { feed, catchUp, clock, settings }: ManageParts,
): Promise<void> {
  const held = heldVersion(http, format);
  if (held === null || held === 'any') return;
  const endsAt = clock.now() + settings.catchUpTimeoutMs;
  for (;;) {
    const { version } = feed;
    const leftMs = endsAt - clock.now();
    if (leftMs <= 0 || !isUnchangedSince(held, feed, { version, format, concerns })) return;
    const outcome = await catchUp.reaches(versionOf(version + 1), http, leftMs);
    if (outcome !== 'reached') return;
  }
}
