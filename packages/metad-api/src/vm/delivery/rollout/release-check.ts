import { ROOT } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { isSourcePath } from '../../../core/view/cloud-init.ts';
import { guestAccessOf } from '../../../core/view/guest-access.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { latestClaimsOf, owesClaim } from '../peer-queries/claimed-paths.ts';
import type { SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { ENTITLEMENT_LOAD_COST } from '../scan/scans.ts';
import type { Goal } from './goal.ts';
import { addressMachine } from './machine.ts';
import { type CheckResult, NONE } from './machine-check.ts';
import type { Side } from './timeline.ts';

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
export function* findReleases(goal: Goal): Steps<Release[]> {
  const { timeline, access, scan } = goal;
  const releases: Release[] = [];
  for (const name of timeline.changedBy('host')) {
    if (scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    const [host, after] = [access.hostAt(name, 'before'), access.hostAt(name, 'after')];
    const isRemoved = after?.id !== host?.id;
    if (!host?.isRegistered || (!isRemoved && after?.addresses.length !== 0)) continue;
    const addresses = host.addresses.filter((client) => lacksGrant(goal, client, 'after'));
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
  goal: Goal,
  { name, host, addresses, isRemoved }: Release,
  seen: ReadonlyMap<string, SeenClient>,
): CheckResult {
  const { timeline, scan } = goal;
  const { version } = timeline;
  const ownerOf = (client: string) => scan.view.registry().binding(client)?.host;
  const isBack = (client: string) =>
    ownerOf(client) === name && scan.view.registry().host(name)?.id === host.id;
  // If another host has got an address since, the requests from it are that host's.
  const clients = addresses.filter((client) => isBack(client) || lacksGrant(goal, client, 'now'));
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
    if (recent === undefined) return NONE;
    return {
      type: 'unknown',
      read: recent,
      reason: 'its guest sent a request recently, and may still be running',
    };
  }
  if (isBack(read.client))
    return { type: 'superseded', read, laterVersion: timeline.rows('host').get(name)?.next ?? scan.version };
  const reason = isRemoved ? 'its host was removed' : `it has lost the address ${read.client}`;
  return { type: 'lockedOut', read, reason };
}

function mayAskAgain({ path, open, time, queriedAt }: SeenRequest, reads: readonly SeenRequest[]): boolean {
  const sameReads = reads.filter((one) => one.path === path);
  const claims = latestClaimsOf(sameReads);
  // After a failure, an agent retries its commands, so it may be busy at any time.
  const mayBeBusy = claims !== null && ('failed' in claims.latest || owesClaim(sameReads, claims));
  return open > 0 || queriedAt - time < (mayBeBusy ? BUSY_MS : RETURN_MS);
}

/** Whether an address had no host, mapping or rules. A range may have served it. */
function lacksGrant(goal: Goal, client: string, side: Side): boolean {
  const access = guestAccessOf(goal.access.entitlementAt(addressMachine(client), client, side), ROOT);
  return access === 'none' || access === 'range';
}
