import { networkNameOf } from '@metad/kv-store/internal';
import type { RefusalCause } from '../../client/delivery-guests.ts';
import type { FleetStates, StateCounts } from '../../client/delivery-states.ts';
import { MAX_NETWORKS } from '../../hosts/networks.ts';
import { NETWORK_NAME } from '../../http/client-name.ts';
import { compareUtf8, sorted } from '../../sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { GuestStates, HostStatus } from './guest-states.ts';
import { addressesIn, readStep } from './host-scan.ts';

export const MAX_TENANTS = 1000;

/** Counts hosts by their state, and the refused ones by cause. */
class Tally {
  readonly #counts = { hosts: 0, served: 0, refused: 0, silent: 0, failed: 0 };
  readonly #causes = new Map<RefusalCause, number>();

  add({ state, cause, failure }: HostStatus): void {
    this.#counts.hosts += 1;
    this.#counts[state] += 1;
    if (failure !== null) this.#counts.failed += 1;
    if (cause !== null) this.#causes.set(cause, (this.#causes.get(cause) ?? 0) + 1);
  }

  get counts(): StateCounts {
    const causes = [...this.#causes].map(([cause, count]) => ({ cause, count }));
    return {
      ...this.#counts,
      causes: causes.sort((a, b) => b.count - a.count || compareUtf8(a.cause, b.cause)),
    };
  }
}

/**
 * Counts the hosts by state, in all and by network, for `/v1/states`. Each step reads the present state of the node, so
 * a long count keeps no read transaction open.
 */
export function* countStates(feed: Pick<ChangeFeed, 'read'>, states: GuestStates): Steps<FleetStates> {
  const [total, networks, tenants] = [new Tally(), new Map<string, Tally>(), new Set<string>()];
  let truncated = false;
  for (let after = ''; ; yield) {
    const step = feed.read((view) => readStep(view, after));
    if (step === null) break;
    after = step.last;
    for (const [, host] of step.hosts) {
      total.add(states.statusOf(host.addresses));
      if (host.tenant !== '' && tenants.size < MAX_TENANTS) tenants.add(host.tenant);
      for (const name of host.networks) {
        if (!networks.has(name) && networks.size < MAX_NETWORKS) networks.set(name, new Tally());
        networks.get(name)?.add(states.statusOf(addressesIn(host, name)));
        truncated ||= !networks.has(name);
      }
    }
  }
  const byName = yield* sorted([...networks], ([a], [b]) => compareUtf8(a, b));
  return {
    total: total.counts,
    networks: byName.map(([name, { counts }]) => ({ name, ...counts })),
    withoutHost: yield* countWithoutHost(feed, states),
    tenants: [...tenants].sort(compareUtf8),
    truncated,
    surveyed: states.queriedAt,
    silent: states.unresponsive,
  };
}

/** Counts the refused addresses without a host, by network. Guests that have only a mapping can be locked out too. */
function* countWithoutHost(
  feed: Pick<ChangeFeed, 'read'>,
  states: GuestStates,
): Steps<FleetStates['withoutHost']> {
  const [meter, counts] = [new StepMeter(), new Map<string, number>()];
  for (const address of states.lockedOutAddresses()) {
    if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    if (feed.read((view) => view.registry().binding(address)) !== undefined) continue;
    // The address may come from an invited learner (an untrusted read replica), so check the name of its network.
    const network = networkNameOf(address);
    if (counts.has(network) || (counts.size < MAX_NETWORKS && NETWORK_NAME.test(network)))
      counts.set(network, (counts.get(network) ?? 0) + 1);
  }
  const listed = [...counts].map(([network, refused]) => ({ network, refused }));
  return yield* sorted(listed, (a, b) => b.refused - a.refused || compareUtf8(a.network, b.network));
}
