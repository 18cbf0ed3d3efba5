import type { StateView } from '@metad/kv-store/internal';
import type { HostStanding } from '../../../client/vm/delivery-states.ts';
import { stepwise } from '../../../core/scheduler.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { findGivenUpPaths, latestClaimsOf } from '../peer-queries/claimed-paths.ts';
import type { ClusterRequests, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';

export type Failure = NonNullable<HostStanding['failure']>;

/** The requests of this many guests are in memory at a time. A larger page would also take longer to parse. */
const GUESTS_PER_QUERY = 250;
/** The work of checking the claims of one guest, in the unit of `StepMeter`. */
const GUEST_COST = 8;

/**
 * Queries all members for the claims of the guests with these addresses. Returns the failures that still apply, each by the
 * address that has claimed it. All addresses of a host are one guest: it may fail over IPv4 and recover over IPv6.
 */
export async function queryFailures(
  addresses: readonly string[],
  feed: Pick<ChangeFeed, 'read'>,
  clusterRequests: ClusterRequests,
): Promise<Map<string, Failure>> {
  const failures = new Map<string, Failure>();
  for (let at = 0; at < addresses.length; at += GUESTS_PER_QUERY) {
    const guests = await stepwise(findGuests(addresses.slice(at, at + GUESTS_PER_QUERY), feed));
    const seen = await clusterRequests.ofClients([...new Set(guests.flat())]);
    await stepwise(addFailures(guests, seen, failures));
  }
  return failures;
}

/** Returns for each address all addresses of its guest. */
function* findGuests(
  addresses: readonly string[],
  feed: Pick<ChangeFeed, 'read'>,
): Steps<(readonly string[])[]> {
  const [meter, guests] = [new StepMeter(), [] as (readonly string[])[]];
  for (const address of addresses) {
    guests.push(feed.read((view) => addressesOfHost(view, address)) ?? [address]);
    if (meter.shouldYieldAfter(4 * QUERY_COST)) yield;
  }
  return guests;
}

function addressesOfHost(view: StateView, address: string): readonly string[] | undefined {
  const registry = view.registry();
  const name = registry.binding(address)?.host;
  return name === undefined ? undefined : registry.host(name)?.addresses;
}

function* addFailures(
  guests: readonly (readonly string[])[],
  seen: ReadonlyMap<string, SeenClient>,
  failures: Map<string, Failure>,
): Steps<void> {
  const meter = new StepMeter();
  for (const addresses of guests) {
    const found = findFailure(addresses.flatMap((address) => seen.get(address)?.requests ?? []));
    if (found !== null) failures.set(found.client, found.failure);
    if (meter.shouldYieldAfter(GUEST_COST)) yield;
  }
}

/**
 * Finds the newest failure that still counts among the claims of one guest. A failure ends with a later claim for its
 * path, at any node, or when the guest gives up the path.
 */
function findFailure(requests: readonly SeenRequest[]): { client: string; failure: Failure } | null {
  const givenUp = findGivenUpPaths(requests);
  const failing = requests.filter(({ path, claims }) => {
    if (claims === null || 'applied' in claims.latest || givenUp.has(path)) return false;
    return claims === latestClaimsOf(requests.filter((one) => one.path === path));
  });
  const newest = latestClaimsOf(failing);
  const request = failing.find(({ claims }) => claims === newest);
  if (request === undefined || newest === null || 'applied' in newest.latest) return null;
  const { failed: version, step } = newest.latest;
  return { client: request.client, failure: { version, step, path: request.path } };
}
