import { type HostRecord, ROOT } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { isSourcePath } from '../../../core/view/cloud-init.ts';
import { guestAccessOf } from '../../../core/view/guest-access.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { latestClaimsOf, owesClaim } from '../peer-queries/claimed-paths.ts';
import type { SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { ENTITLEMENT_LOAD_COST } from '../scan/scans.ts';
import type { AppliedResult } from './applied-check.ts';
import type { Past } from './past.ts';
import { at, findEnd } from './timeline.ts';

/** An agent sends another request within this time after a long poll, even if its service manager restarts it. */
const RETURN_MS = 10_000;
/** The same for an agent that is applying a response. By default, its check may take a minute. */
const BUSY_MS = 90_000;
/** The same after a node has gone down or has restarted. An agent leaves a hung node within 28 s. */
export const FAIL_OVER_MS = 30_000;

/** A host that a version has removed, or has left without an address. */
export interface Release {
  readonly name: string;
  /** The record before the version. */
  readonly host: HostRecord;
  /** Its addresses that got no other host, mapping or rules. The guest at any other one follows its new grant. */
  readonly addresses: readonly string[];
  readonly isRemoved: boolean;
}

/** Finds the releases of the version. */
export function* findReleases(past: Past): Steps<Release[]> {
  const { timeline, entitlements, scan } = past;
  const releases: Release[] = [];
  for (const [name, changes] of timeline.rows('host')) {
    if (scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    if (!timeline.isChangedByVersion(changes)) continue;
    const [host, after] = [-1, 0].map((step) => entitlements.hostAt(name, at(timeline.version + step)));
    const isRemoved = after?.id !== host?.id;
    if (!host?.isRegistered || (!isRemoved && after?.addresses.length !== 0)) continue;
    const addresses = host.addresses.filter((client) => lacksGrant(past, client, timeline.version));
    if (addresses.length > 0) releases.push({ name, host, addresses, isRemoved });
    if (scan.meter.shouldYieldAfter(host.addresses.length * ENTITLEMENT_LOAD_COST)) yield;
  }
  return releases;
}

/**
 * Checks whether a release has locked out a running guest: one that makes claims or waits for changes. The usual reason
 * for a release is that the machine was shut down, and that must pass.
 *
 * The moment of the release can't tell the two apart. An agent may be between two long polls, and the long poll of a
 * machine that has lost power stays open. So only a later request proves the lock-out. The result is `unknown` while
 * such a request may still come, and `none` after that.
 */
export function checkRelease(
  past: Past,
  { name, host, addresses, isRemoved }: Release,
  seen: ReadonlyMap<string, SeenClient>,
): AppliedResult {
  const { timeline, scan } = past;
  const { version } = timeline;
  const ownerOf = (client: string) => scan.view.registry().binding(client)?.host;
  const isBack = (client: string) =>
    ownerOf(client) === name && scan.view.registry().host(name)?.id === host.id;
  // If another host has got an address since, the requests from it are that host's.
  const clients = addresses.filter((client) => isBack(client) || lacksGrant(past, client, scan.version));
  // A guest reads its boot files once, and has nothing to keep up to date.
  const reads = [machineOf(name, host), ...clients]
    .flatMap((key) => seen.get(key)?.requests ?? [])
    .filter(
      ({ client, method, path }) => method === 'GET' && clients.includes(client) && !isSourcePath(path),
    );
  const followed = reads.filter(({ claims, kind }) => claims !== null || kind !== 'read');
  const read = reads.find((one) => one.version >= version && followed.some(({ path }) => path === one.path));
  if (read === undefined) {
    const recent = followed.find((one) => !isBack(one.client) && mayAskAgain(one, reads));
    if (recent === undefined) return { type: 'none' };
    return {
      type: 'unknown',
      read: recent,
      reason: 'its guest sent a request recently, and may still be running',
    };
  }
  if (isBack(read.client)) {
    const isLockedOutAt = (one: number): boolean => lacksGrant(past, read.client, one);
    return { type: 'superseded', read, findLater: () => findEnd(version, scan.version, isLockedOutAt) };
  }
  const cause = isRemoved ? 'its host was removed' : `it has lost the address ${read.client}`;
  return { type: 'lockedOut', read, cause };
}

function mayAskAgain({ path, open, time, queriedAt }: SeenRequest, reads: readonly SeenRequest[]): boolean {
  const sameReads = reads.filter((one) => one.path === path);
  const claims = latestClaimsOf(sameReads);
  // After a failure, an agent retries its commands, so it may be busy at any time.
  const mayBeBusy = claims !== null && ('failed' in claims.latest || owesClaim(sameReads, claims));
  return open > 0 || queriedAt - time < (mayBeBusy ? BUSY_MS : RETURN_MS);
}

/** Whether an address had no host, mapping or rules at a version. A range may have served it. */
function lacksGrant({ entitlements }: Past, client: string, version: number): boolean {
  const address = { name: null, host: null, clients: new Map([[client, undefined]]) };
  const access = guestAccessOf(entitlements.entitlementAt(address, client, at(version)), ROOT);
  return access === 'none' || access === 'range';
}
