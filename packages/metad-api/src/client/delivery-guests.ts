import type { SilentNode } from './delivery.ts';
import { isList, isRecord } from './documents.ts';

/**
 * The causes for which the metadata port refuses a guest.
 * - `tokenMissing`, `tokenInvalid`: a session token is required.
 * - `proxy`, `neutron`: the proxy through which the guest was served is no longer accepted.
 * - `noAccess`: the guest's mapping and rules allow nothing that it reads.
 * - `unregistered`: the guest has lost its mapping and rules, and has no host.
 * - `unavailable`: status 503, as from a node that exceeds `maxLag`.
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
 * Counts the addresses of one network that have asked lately, and have a host, a mapping or rules. Each counts once,
 * whichever nodes it asks.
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
