import type { ClaimStep } from './claim.ts';
import type { SilentNode } from './delivery.ts';
import type { RefusalCause } from './delivery-guests.ts';
import type { ManagedHost } from './managed-hosts.ts';
import type { PageOptions } from './managed-records.ts';

/**
 * - `served`: its last read, in the last 10 minutes or still open, was answered.
 * - `refused`: the last read of one of its addresses was refused.
 * - `silent`: neither.
 */
export const HOST_STATES = ['served', 'refused', 'silent'] as const;
export type HostState = (typeof HOST_STATES)[number];

/** A host that has `failed` to apply a change also has one of the states. */
export const STATE_FILTERS = [...HOST_STATES, 'failed'] as const;
export type StateFilter = (typeof STATE_FILTERS)[number];

export const ROSTER_SORTS = ['name', 'state', 'asked', 'address', 'tenant'] as const;
export type RosterSort = (typeof ROSTER_SORTS)[number];

/** How the guest of one host fares, on all nodes. */
export interface HostStanding {
  readonly state: HostState;
  /** Why it is refused. */
  readonly cause: RefusalCause | null;
  /** ISO 8601: when it was last served or refused. */
  readonly asked: string | null;
  /** What it says that it could not apply. */
  readonly failure: { readonly version: number; readonly step: ClaimStep; readonly path: string } | null;
}

export interface RosterHost extends ManagedHost {
  /** Null while the node is still asking the members. */
  readonly standing: HostStanding | null;
}

export interface RosterOptions extends PageOptions {
  /** Any part of the name, of an address or of the instance id, in any case. */
  readonly search?: string | undefined;
  /** Then only the addresses in this network decide the standing. */
  readonly network?: string | undefined;
  readonly tenant?: string | undefined;
  readonly state?: StateFilter | undefined;
  /** Default: `name`. */
  readonly sort?: RosterSort | undefined;
  readonly descending?: boolean | undefined;
}

export interface RosterPage {
  readonly hosts: readonly RosterHost[];
  readonly cursor: string | null;
  /** ISO 8601: when the members were asked. Null with the standings. */
  readonly surveyed: string | null;
  /** The guests of these members may look silent. */
  readonly silent: readonly SilentNode[];
}

export interface StateCounts extends Readonly<Record<StateFilter, number>> {
  readonly hosts: number;
  /** Of the refused hosts, the commonest first. */
  readonly causes: readonly { readonly cause: RefusalCause; readonly count: number }[];
}

export interface FleetStates {
  /** Each host counts once. */
  readonly total: StateCounts;
  /** By name. A host counts in each of its networks, by its addresses there. */
  readonly networks: readonly (StateCounts & { readonly name: string })[];
  /** The addresses without a host that were served and are now refused, the most first. Guests of ranges are not counted. */
  readonly withoutHost: readonly { readonly network: string; readonly refused: number }[];
  /** Up to 1000. */
  readonly tenants: readonly string[];
  /** Whether there are more than 10,000 networks. */
  readonly truncated: boolean;
  /** ISO 8601: when the members were asked. */
  readonly surveyed: string;
  readonly silent: readonly SilentNode[];
}
