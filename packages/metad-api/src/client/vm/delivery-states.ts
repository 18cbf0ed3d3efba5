import type { ClaimStep } from '../claim.ts';
import type { PageOptions } from '../managed-records.ts';
import type { UnresponsiveNode } from './delivery.ts';
import type { RefusalCause } from './delivery-guests.ts';
import type { HostVm, RebootState } from './delivery-vms.ts';
import type { ManagedHost } from './managed-hosts.ts';

// The types of the host list (`/v1/roster`) and of the counts by state (`/v1/states`). In the public names, "roster" means
// the host list, "standing" the status of a host, and "surveyed" the time at which all members were queried. "Silent" has
// two meanings: the state of a host that has sent no recent request, and the list of the members that have not responded.

/**
 * The state of a host, by the reads of its guest on all nodes.
 * - `served`: its last read was served, and is still open or less than 10 minutes old.
 * - `refused`: the last read of one of its addresses was refused, or it has only requested missing boot files and
 *   forbidden values.
 * - `silent`: neither; no node knows of a read in the last 10 minutes.
 */
export const HOST_STATES = ['served', 'refused', 'silent'] as const;
export type HostState = (typeof HOST_STATES)[number];

/**
 * The values by which hosts can be filtered and counted. `failed` is not a state of its own: a host whose guest says
 * that it could not apply a change is also served, refused or silent.
 */
export const STATE_FILTERS = [...HOST_STATES, 'failed'] as const;
export type StateFilter = (typeof STATE_FILTERS)[number];

/** The columns by which the host list can be sorted. `asked` is the time of the host's last read. */
export const HOST_LIST_SORTS = ['name', 'state', 'asked', 'address', 'tenant'] as const;
export type RosterSort = (typeof HOST_LIST_SORTS)[number];

/** The status of one host: whether its guest is served or refused, by the request logs of all nodes. */
export interface HostStanding {
  readonly state: HostState;
  /** Why the guest is refused. Null in the other states. */
  readonly cause: RefusalCause | null;
  /** ISO 8601: when the guest was last served or refused. Null if no node remembers a read. */
  readonly asked: string | null;
  /**
   * The version that the guest says it could not apply, with the step that failed and the path that it had read.
   * Otherwise null.
   */
  readonly failure: { readonly version: number; readonly step: ClaimStep; readonly path: string } | null;
}

/** A host in the host list. */
export interface RosterHost extends ManagedHost {
  /** The status of the host. Null while the node is still waiting for the first responses of the members. */
  readonly standing: HostStanding | null;
  /** Absent unless a gateway reports a running VM with one of its MAC addresses. */
  readonly vm?: HostVm;
}

/** The filters and the order of the host list. */
export interface RosterOptions extends PageOptions {
  /** Lists only the host with exactly this name. */
  readonly name?: string | undefined;
  /**
   * Lists only the hosts whose name, addresses or instance id contain this text, ignoring case. For an enrolled
   * (automatically registered) VM, the search also covers the VM's name.
   */
  readonly search?: string | undefined;
  /**
   * Lists only the hosts in this network. The status of each host then reflects only the requests from its addresses in
   * this network.
   */
  readonly network?: string | undefined;
  /** Lists only the hosts of this tenant. */
  readonly tenant?: string | undefined;
  /** Lists only the hosts that use this profile. */
  readonly profile?: string | undefined;
  /**
   * Lists only the hosts in this state: `served` or `refused` (the result of the guest's last read), `silent` (no read
   * for 10 minutes), or `failed` (the guest could not apply a change).
   */
  readonly state?: StateFilter | undefined;
  /**
   * Lists only the hosts with this reboot state, which tells whether the VM can reboot while the cluster is down:
   * `safe`, `at-risk` or `unknown`. A host for which no gateway reports a running VM is `unknown`.
   */
  readonly reboot?: RebootState | undefined;
  /**
   * The column to sort by: `name` (the default), `state`, `asked` (the time of the last read), `address` or `tenant`.
   */
  readonly sort?: RosterSort | undefined;
  /** If true, sorts in descending order. */
  readonly descending?: boolean | undefined;
  /** If true, sorts numbers within names numerically, so that `web-2` comes before `web-10`. */
  readonly natural?: boolean | undefined;
}

/** One page of the host list. */
export interface RosterPage {
  readonly hosts: readonly RosterHost[];
  readonly cursor: string | null;
  /** The number of matching hosts on all pages. Absent in the default order, which does not read all hosts. */
  readonly total?: number;
  /** ISO 8601: when the members were queried. Null if the hosts of this page have no status yet. */
  readonly surveyed: string | null;
  /** The members that have not responded. A host whose guest queries only these members may wrongly have the state `silent`. */
  readonly silent: readonly UnresponsiveNode[];
}

/** The number of hosts in all, and in each state. Here `silent` counts the hosts that have sent no recent request. */
export interface StateCounts extends Readonly<Record<StateFilter, number>> {
  readonly hosts: number;
  /** The refused hosts by cause, the commonest first. */
  readonly causes: readonly { readonly cause: RefusalCause; readonly count: number }[];
}

/** The hosts counted by their state, in all and by network. */
export interface FleetStates {
  /** Each host counts once. */
  readonly total: StateCounts;
  /** Sorted by name. A host counts in each of its networks, with the state of its addresses there. */
  readonly networks: readonly (StateCounts & { readonly name: string })[];
  /**
   * Counts by network the refused addresses without a host, the highest count first.
   * Guests of ranges are not counted.
   */
  readonly withoutHost: readonly { readonly network: string; readonly refused: number }[];
  /** The names of up to 1000 tenants that have hosts. */
  readonly tenants: readonly string[];
  /** Whether there are more than 10,000 networks. */
  readonly truncated: boolean;
  /** ISO 8601: when the members were queried. */
  readonly surveyed: string;
  readonly silent: readonly UnresponsiveNode[];
}
