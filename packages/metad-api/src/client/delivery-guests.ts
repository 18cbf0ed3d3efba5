import type { SilentNode } from './delivery.ts';
import { isList, isRecord } from './documents.ts';

/**
 * The causes for which the metadata port refuses a guest.
 * - `tokenMissing`, `tokenInvalid`: a session token is required, and the request has none, or an invalid one.
 * - `proxy`, `neutron`: the proxy (or OpenStack's) through which the guest was served is no longer accepted.
 * - `noAccess`: the guest's mapping and rules allow nothing that it reads.
 * - `unregistered`: the guest has lost its mapping and rules, and has no host.
 * - `unavailable`: status 503, as from a node that has had no leader for longer than the network's `maxLag`.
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
] as const;
export type RefusalCause = (typeof REFUSAL_CAUSES)[number];

/**
 * Counts the served and the refused addresses of one network. An address counts if it has a host, a mapping or rules
 * (or has just lost them), and has asked in the last 10 minutes or has an open request. Each counts once, whichever
 * nodes it asks.
 */
export interface NetworkGuests {
  readonly network: string;
  readonly served: number;
  /** The number of addresses that were served earlier, and are refused now. */
  readonly refused: number;
  /** The refused addresses by cause, the commonest first. */
  readonly causes: readonly { readonly cause: RefusalCause; readonly count: number }[];
  /** Whether so many are refused that `metadctl check health` warns. */
  readonly lockedOut: boolean;
}

export interface GuestCounts {
  /**
   * The locked-out networks come first. The rest of the order is by the number of refused guests, and then of served
   * ones.
   */
  readonly networks: readonly NetworkGuests[];
  /** Whether there are more than 1000 networks. */
  readonly truncated: boolean;
  /** The members that have not answered. Their guests are missing from the counts. */
  readonly silent: readonly SilentNode[];
}

export function isGuestCounts(found: unknown): found is GuestCounts {
  return isRecord(found) && isList(found.networks, isRecord) && isList(found.silent, isRecord);
}
