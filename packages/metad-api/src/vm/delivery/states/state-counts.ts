import { networkNameOf } from '@metad/kv-store/internal';
import type { ClaimStep } from '../../../client/claim.ts';
import type { RefusalCause, StateTally } from '../../../client/vm/delivery-guests.ts';
import { NETWORK_NAME } from '../../../core/http/client-name.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { MAX_NETWORKS } from '../../networks/networks.ts';
import type { GuestStates, HostStatus } from './guest-states.ts';
import { addressesIn, readStep } from './host-scan.ts';

export const MAX_TENANTS = 1000;

/** Counts guests by their state, the refused ones by cause, and the failed ones by step. */
export class Tally {
  readonly counts = { served: 0, refused: 0, silent: 0, failed: 0 } satisfies StateTally;
  readonly causes = new Map<RefusalCause, number>();
  readonly steps = new Map<ClaimStep, number>();

  add({ state, cause, failure }: HostStatus): void {
    this.counts[state] += 1;
    if (cause !== null) this.causes.set(cause, (this.causes.get(cause) ?? 0) + 1);
    if (failure === null) return;
    this.counts.failed += 1;
    this.steps.set(failure.step, (this.steps.get(failure.step) ?? 0) + 1);
  }
}

/** Adds up counts by name. The commonest name comes first. */
export function commonestFirst<Name extends string>(...all: ReadonlyMap<Name, number>[]): [Name, number][] {
  const sums = new Map<Name, number>();
  for (const [name, count] of all.flatMap((one) => [...one])) sums.set(name, (sums.get(name) ?? 0) + count);
  return [...sums].sort(([a, ofA], [b, ofB]) => ofB - ofA || compareUtf8(a, b));
}

/** One count of all guests. Every report of numbers is derived from it. */
export interface Census extends Pick<GuestStates, 'queriedAt' | 'unresponsive'> {
  /** Each host counts once. */
  readonly total: Tally;
  /** By network. A host counts in each of its networks, with the state of its addresses there. */
  readonly hosts: ReadonlyMap<string, Tally>;
  readonly withoutHost: ReadonlyMap<string, Tally>;
  readonly tenants: ReadonlySet<string>;
  /** Whether the hosts have more than `MAX_NETWORKS` networks. */
  readonly truncated: boolean;
}

/** Counts all guests. Each step reads the present state of the node, so a long count keeps no read transaction open. */
export function* countStates(feed: Pick<ChangeFeed, 'read'>, states: GuestStates): Steps<Census> {
  const [total, hosts] = [new Tally(), new Map<string, Tally>()];
  const tenants = new Set<string>();
  // The scan removes each host's addresses. A set of the scanned addresses would keep a second copy of every string.
  const [meter, unmatched] = [new StepMeter(), new Set<string>()];
  for (const address of states.addresses()) {
    unmatched.add(address);
    if (meter.shouldYieldAfter(0.25)) yield;
  }
  let truncated = false;
  for (let after = ''; ; yield) {
    const step = feed.read((view) => readStep(view, after));
    if (step === null) break;
    after = step.last;
    for (const [, host] of step.hosts) {
      total.add(states.statusOf(host.addresses));
      for (const address of host.addresses) unmatched.delete(address);
      if (host.tenant !== '' && tenants.size < MAX_TENANTS) tenants.add(host.tenant);
      for (const name of host.networks) {
        tallyOf(hosts, name)?.add(states.statusOf(addressesIn(host, name)));
        truncated ||= !hosts.has(name);
      }
    }
  }
  const withoutHost = yield* countWithoutHost(feed, states, unmatched);
  const { queriedAt, unresponsive } = states;
  return { total, hosts, withoutHost, tenants, truncated, queriedAt, unresponsive };
}

/** Counts the addresses that have no host. A silent one, or one of a range, is included only if it has failed. */
function* countWithoutHost(
  feed: Pick<ChangeFeed, 'read'>,
  states: GuestStates,
  addresses: ReadonlySet<string>,
): Steps<Map<string, Tally>> {
  const [meter, networks] = [new StepMeter(), new Map<string, Tally>()];
  for (const address of addresses) {
    if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    // A host may have got the address while the hosts were counted.
    if (feed.read((view) => view.registry().binding(address)) !== undefined) continue;
    const [network, status] = [networkNameOf(address), states.statusOf([address])];
    // The address may come from an invited learner, so check the name of its network.
    if (NETWORK_NAME.test(network) && (status.state !== 'silent' || status.failure !== null))
      tallyOf(networks, network)?.add(status);
  }
  return networks;
}

/** Returns the tally of a network, unless there are too many networks. */
function tallyOf(networks: Map<string, Tally>, name: string): Tally | undefined {
  if (!networks.has(name) && networks.size < MAX_NETWORKS) networks.set(name, new Tally());
  return networks.get(name);
}
