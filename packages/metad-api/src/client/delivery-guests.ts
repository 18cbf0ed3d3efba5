import type { SilentNode } from './delivery.ts';
import { isList, isRecord } from './documents.ts';

/**
 * - `tokenMissing`, `tokenInvalid`: a session token is required.
 * - `proxy`, `neutron`: the proxy through which the guest was served is no longer accepted.
 * - `noAccess`: its mapping and rules allow nothing that it reads. `unregistered`: it has lost both, and has no host.
 * - `unavailable`: 503, as from a node that exceeds `maxLag`. `overloaded`: 429.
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

/** The registered addresses of one network that have asked lately. Each counts once, whichever nodes it asks. */
export interface NetworkGuests {
  readonly network: string;
  readonly served: number;
  /** Those that were served earlier, and are refused now. */
  readonly refused: number;
  /** The commonest first. */
  readonly causes: readonly { readonly cause: RefusalCause; readonly count: number }[];
  /** Whether so many are refused that `metadctl check health` warns. */
  readonly lockedOut: boolean;
}

export interface GuestCounts {
  /** Those that are locked out first, then by the number of refused and of served guests. */
  readonly networks: readonly NetworkGuests[];
  /** Whether there are more than 1000 networks. */
  readonly truncated: boolean;
  /** The guests of these members are missing. */
  readonly silent: readonly SilentNode[];
}

export function isGuestCounts(found: unknown): found is GuestCounts {
  return isRecord(found) && isList(found.networks, isRecord) && isList(found.silent, isRecord);
}
