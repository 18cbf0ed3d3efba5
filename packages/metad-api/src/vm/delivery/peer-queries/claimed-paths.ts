import { claimedVersion } from '../../../client/claim.ts';
import type { Claims, FirstFailure } from '../../request-log/client-record.ts';
import type { SeenRequest } from './cluster-requests.ts';

// Each node knows only the claims that it got. This file combines them for one guest, by path.

/** A guest's requests for its paths come back within this time of each other: after a change, and after a fail-over. */
export const PAUSE_MS = 5000;
/** The longer pause for a path whose last response has no claim yet. The guest may still be applying that response. */
const APPLY_MS = 30_000;
/** A guest that drops a path may begin its next long poll this much before it closes the old one. */
const OVERLAP_MS = 1000;

interface ClaimedPath {
  readonly path: string;
  /** The requests for the path: at all nodes, and from all addresses of the guest. */
  readonly requests: readonly SeenRequest[];
  /** The claims at the node that got the last one. */
  readonly claims: Claims;
}

/**
 * Returns the paths that a guest has *given up*, as after the move of a template. Such a path has claims and no open
 * request, and the guest has gone on with claims for another path. `requests` are those of one guest, at all nodes.
 *
 * Time alone gives up nothing. A guest that has died makes no claim for any path, so it keeps all of them.
 */
export function findGivenUpPaths(requests: readonly SeenRequest[]): ReadonlySet<string> {
  const paths = requests.length > 1 ? claimedPathsOf(requests) : [];
  return new Set(
    paths.flatMap((one) => (paths.some((other) => other !== one && hasOutlived(other, one)) ? one.path : [])),
  );
}

/** Whether the guest has gone on with the path `survivor` for long enough after its last request for the other path. */
function hasOutlived(survivor: ClaimedPath, { requests, claims }: ClaimedPath): boolean {
  if (requests.some(({ open }) => open > 0)) return false;
  const endedAt = Math.max(...requests.map(({ time }) => time));
  const { time: claimedAt, firstFailure } = survivor.claims;
  const aliveAt = survivor.requests.find(({ waitsWithClaim }) => waitsWithClaim)?.queriedAt ?? claimedAt;
  if (!owesClaim(requests, claims)) return claimedAt + OVERLAP_MS >= endedAt && aliveAt - endedAt >= PAUSE_MS;
  // The guest still owes a claim for this path. A new failure at the other path may be about the same change, and the
  // claim for this path may be about to follow.
  const isNewFailure = firstFailure !== null && aliveAt - firstFailure.time < PAUSE_MS;
  return !isNewFailure && claimedAt > endedAt && aliveAt - endedAt >= APPLY_MS;
}

/** Takes the requests for one path. Tells whether the guest was sent a new response after its last claim. */
export function owesClaim(requests: readonly SeenRequest[], { latest }: Claims): boolean {
  return requests.some(({ sameSince }) => sameSince > claimedVersion(latest));
}

/**
 * Returns the version since which a guest has been failing without a break, or null if it is not failing. If several
 * paths fail, the newest start is used: an agent reports a failure at all its paths, some of them with an older version.
 */
export function findFailingSince(requests: readonly SeenRequest[]): number | null {
  const starts = claimedPathsOf(requests).flatMap(({ requests, claims: { latest } }) => {
    if ('applied' in latest) return [];
    const all = requests.flatMap(({ claims }) => claims ?? []);
    const unbroken = all.flatMap(({ firstFailure: first }) =>
      first === null || all.some((other) => mayHaveRecovered(other, first)) ? [] : first.version,
    );
    return Math.min(latest.failed, ...unbroken);
  });
  return starts.length === 0 ? null : Math.max(...starts);
}

/** Whether the claims at some node may have said "applied" after a failure, which another node has seen. */
function mayHaveRecovered(claims: Claims, failure: FirstFailure): boolean {
  if (claims.sentVersion !== failure.version) return claims.sentVersion > failure.version;
  return (claims.firstFailure?.appliedAt ?? claims.time) >= failure.time;
}

function claimedPathsOf(all: readonly SeenRequest[]): ClaimedPath[] {
  const gets = all.filter(({ method }) => method === 'GET');
  return [...Map.groupBy(gets, ({ path }) => path)].flatMap(([path, requests]) => {
    const claims = latestClaimsOf(requests);
    return claims === null ? [] : { path, requests, claims };
  });
}

/** Takes the requests for one path, and returns the claims at the node that got the last claim. */
export function latestClaimsOf(requests: readonly SeenRequest[]): Claims | null {
  const [claims = null] = requests
    .flatMap((one) => one.claims ?? [])
    .sort((a, b) => b.time - a.time || claimedVersion(b.latest) - claimedVersion(a.latest));
  return claims;
}
