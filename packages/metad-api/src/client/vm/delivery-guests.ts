import type { ClaimStep } from '../claim.ts';
import { isRecords, shapeOf } from '../guards.ts';
import type { UnresponsiveNode } from './delivery.ts';

/**
 * The causes for which the metadata port refuses a guest.
 * - `tokenMissing`, `tokenInvalid`: a session token is required, and the request has none, or an invalid one.
 * - `proxy`, `neutron`: the proxy (or OpenStack's) through which the guest was served is no longer accepted.
 * - `gateway`: the key of the gateway through which the guest connects is revoked, or has expired.
 * - `noAccess`: the guest's mapping and rules allow nothing that it reads.
 * - `noBootFiles`: the guest requests boot files, its host has none, and it is served nothing else.
 * - `unregistered`: the guest has lost its mapping and rules, and has no host.
 * - `unavailable`: status 503, as from a node that is stale, or further behind than the network's `maxLag`.
 * - `overloaded`: status 429.
 */
export const REFUSAL_CAUSES = [
  'tokenMissing',
  'tokenInvalid',
  'proxy',
  'neutron',
  'noAccess',
  'unregistered',
  'unavailable',
  'overloaded',
  'noBootFiles',
  'gateway',
] as const;
export type RefusalCause = (typeof REFUSAL_CAUSES)[number];

/** The number of guests in each state: see `HostState`. A failed guest also has one of the other states. */
export interface StateTally {
  readonly served: number;
  readonly refused: number;
  readonly silent: number;
  readonly failed: number;
}

/**
 * Counts the guests of one network. A guest is a host, whatever its addresses, or an address without a host that has a
 * mapping or rules (or has just lost them). Each counts once, whichever nodes it queries.
 */
export interface NetworkGuests {
  readonly network: string;
  readonly served: number;
  readonly refused: number;
  /** The refused guests by cause, the commonest first. */
  readonly causes: readonly { readonly cause: RefusalCause; readonly count: number }[];
  /** Whether so many are refused that `metadctl check health` shows a warning. */
  readonly lockedOut: boolean;
  /** The number of guests that say that they could not apply a change. */
  readonly failed: number;
  /** The failed guests by step, the commonest first. */
  readonly steps: readonly { readonly step: ClaimStep; readonly count: number }[];
  /** The guests that are hosts. `/v1/states` has the same numbers. */
  readonly hosts: StateTally;
  /** The other guests. A silent one is counted only if it has failed. */
  readonly addressesWithoutHost: StateTally;
}

export interface GuestCounts {
  /**
   * The locked-out networks come first. The rest of the order is by the number of refused guests, then of failed ones,
   * and then of served ones.
   */
  readonly networks: readonly NetworkGuests[];
  /** Whether there are more than 1000 networks. */
  readonly truncated: boolean;
  /** The members that have not responded. Their guests are missing from the counts. */
  readonly silent: readonly UnresponsiveNode[];
  /** Describes up to 10 stored rules that a write would refuse as misspelled, if the caller may read rules. */
  readonly misspelledRules?: readonly string[];
}

export const isGuestCounts = shapeOf<GuestCounts>({ networks: isRecords, silent: isRecords });
