import type { GuestCounts, NetworkGuests } from '../../../client/vm/delivery-guests.ts';
import type { FleetStates, StateCounts } from '../../../client/vm/delivery-states.ts';
import { stepwise } from '../../../core/scheduler.ts';
import { compareUtf8, sorted } from '../../../core/sort.ts';
import { StepMeter, type Steps } from '../../../core/steps.ts';
import { GuestStates, type StateParts } from './guest-states.ts';
import { SharedResult } from './shared-result.ts';
import { type Census, commonestFirst, countStates, Tally } from './state-counts.ts';

/**
 * A network is treated as locked out if at least `LOCKOUT_MIN_GUESTS` of its guests are refused, and these are either
 * `LOCKOUT_SHARE` of the guests that have sent a request, or `LOCKOUT_CERTAIN_GUESTS`.
 */
const LOCKOUT_MIN_GUESTS = 3;
const LOCKOUT_SHARE = 0.1;
const LOCKOUT_CERTAIN_GUESTS = 100;

const MAX_LISTED_NETWORKS = 1000;
/** The work of describing one network, in the unit of `StepMeter`. */
const NETWORK_COST = 4;
const NO_GUESTS = new Tally();

/**
 * Counts the guests by state. It queries all members for their guests (`GuestStates`), counts these (`Census`), and turns
 * the count into a response of the API (`FleetStates` or `GuestCounts`). Concurrent callers share the first two steps.
 */
export class GuestCounter {
  readonly states: SharedResult<GuestStates>;
  readonly #census: SharedResult<Census>;

  constructor(parts: StateParts) {
    const { feed, clock } = parts;
    this.states = new SharedResult(() => GuestStates.query(parts), clock);
    this.#census = new SharedResult(
      async () => stepwise(countStates(feed, await this.states.renewed())),
      clock,
    );
  }

  /** The response of `/v1/states`. The console polls it, so it may be some seconds old. */
  async countHosts(): Promise<FleetStates> {
    return stepwise(reportHosts(await this.#census.any()));
  }

  /**
   * The response of `/v1/guests`, and the source of the metrics. It is counted again, so that `metadctl check health`
   * shows the end of a lock-out at once.
   */
  async countGuests(): Promise<GuestCounts> {
    return stepwise(reportGuests(await this.#census.renewed()));
  }
}

function* reportHosts(census: Census): Steps<FleetStates> {
  const meter = new StepMeter();
  const networks: FleetStates['networks'][number][] = [];
  for (const [name, tally] of census.hosts) {
    networks.push({ name, ...describeHosts(tally) });
    if (meter.shouldYieldAfter(NETWORK_COST)) yield;
  }
  const withoutHost = [...census.withoutHost].flatMap(([network, { counts }]) =>
    counts.refused === 0 ? [] : { network, refused: counts.refused },
  );
  return {
    total: describeHosts(census.total),
    networks: yield* sorted(networks, (a, b) => compareUtf8(a.name, b.name)),
    withoutHost: yield* sorted(
      withoutHost,
      (a, b) => b.refused - a.refused || compareUtf8(a.network, b.network),
    ),
    tenants: [...census.tenants].sort(compareUtf8),
    truncated: census.truncated,
    // Public specifies: `surveyed` is when the members were queried, and `silent` lists the members that did not respond.
    surveyed: census.queriedAt,
    silent: census.unresponsive,
  };
}

function describeHosts({ counts, causes }: Tally): StateCounts {
  return {
    // Here `silent` counts hosts, not members: those that have not sent a request lately.
    hosts: counts.served + counts.refused + counts.silent,
    ...counts,
    causes: commonestFirst(causes).map(([cause, count]) => ({ cause, count })),
  };
}

function* reportGuests({ hosts, withoutHost, unresponsive }: Census): Steps<GuestCounts> {
  const meter = new StepMeter();
  const networks: Required<NetworkGuests>[] = [];
  for (const name of new Set([...hosts.keys(), ...withoutHost.keys()])) {
    networks.push(describeGuests(name, hosts.get(name), withoutHost.get(name)));
    if (meter.shouldYieldAfter(NETWORK_COST)) yield;
  }
  const worstFirst = yield* sorted(
    networks,
    (a, b) =>
      Number(b.lockedOut) - Number(a.lockedOut) ||
      b.refused - a.refused ||
      b.failed - a.failed ||
      b.served - a.served ||
      compareUtf8(a.network, b.network),
  );
  return {
    networks: worstFirst.slice(0, MAX_LISTED_NETWORKS),
    truncated: networks.length > MAX_LISTED_NETWORKS,
    silent: unresponsive,
  };
}

function describeGuests(
  network: string,
  hosts = NO_GUESTS,
  withoutHost = NO_GUESTS,
): Required<NetworkGuests> {
  const served = hosts.counts.served + withoutHost.counts.served;
  const refused = hosts.counts.refused + withoutHost.counts.refused;
  const lockedOut =
    refused >= LOCKOUT_MIN_GUESTS &&
    refused >= Math.min(LOCKOUT_CERTAIN_GUESTS, LOCKOUT_SHARE * (served + refused));
  return {
    network,
    served,
    refused,
    causes: commonestFirst(hosts.causes, withoutHost.causes).map(([cause, count]) => ({ cause, count })),
    lockedOut,
    failed: hosts.counts.failed + withoutHost.counts.failed,
    steps: commonestFirst(hosts.steps, withoutHost.steps).map(([step, count]) => ({ step, count })),
    hosts: hosts.counts,
    addressesWithoutHost: withoutHost.counts,
  };
}
