import { addressOf } from '../../core/http/client-name.ts';
import { subnetOf } from '../../core/http/ip-address.ts';
import { type ClientCategory, UNIDENTIFIED } from './client-record.ts';

export interface RequestLimits {
  /**
   * Maximum number of addresses in each category:
   * - `registered`: the address has a host, a mapping or rules of its own.
   * - `range`: it has none of these, but is served by a range.
   * - `nobody`: an *unknown client*. It is neither registered nor in a range, or its request identifies no client.
   */
  readonly maxClients: Readonly<Record<ClientCategory['type'], number>>;
  /** The log keeps this many paths for each address in any case. */
  readonly ownPaths: number;
  /** A registered address keeps up to this many paths, while the quota of `sharedPaths` lasts. */
  readonly maxPaths: number;
  /** The size of the pool from which all registered addresses take the paths beyond their `ownPaths`. */
  readonly sharedPaths: number;
  /**
   * Maximum number of `FormerRecords`. When a host loses an address, such a record keeps the reads that it has made
   * from there.
   */
  readonly maxFormer: number;
}

export const REQUEST_LIMITS: RequestLimits = {
  maxClients: { registered: 250_000, range: 50_000, nobody: 10_000 },
  ownPaths: 4,
  maxPaths: 64,
  sharedPaths: 200_000,
  maxFormer: 50_000,
};

/** Maximum number of unknown clients in one IPv6 subnet, because a single machine can use any address of its subnet. */
const MAX_UNKNOWN_PER_SUBNET = 256;

/**
 * Limits the number of addresses in the request log. Each address takes one slot, and never replaces another address.
 * So a sender that uses many addresses can't push the records of others out.
 *
 * Nor can one group of addresses take all slots of its category. A group is a range, or the unknown clients of one
 * network. It gets a slot only while it holds fewer than are still free. So of 50,000 slots, the first range gets at
 * most 25,000, and the next at most 12,500.
 */
export class Quota {
  readonly #limits: RequestLimits;
  readonly #slotsByCategory = { registered: 0, range: 0, nobody: 0 };
  /** The number of slots that each range, network and subnet holds. Their names never collide. */
  readonly #slotsByGroup = new Map<string, number>();

  constructor(limits: RequestLimits) {
    this.#limits = limits;
  }

  /** Takes a slot for a client. Returns false if the quota does not allow it. */
  maybeTake(client: string, category: ClientCategory): boolean {
    const freeSlots = this.#limits.maxClients[category.type] - this.#slotsByCategory[category.type];
    const [groupSlots = 0, subnetSlots = 0] = groupsOf(client, category).map((name) =>
      this.#slotsByGroup.get(name),
    );
    if (groupSlots >= freeSlots || subnetSlots >= MAX_UNKNOWN_PER_SUBNET) return false;
    this.#count(client, category, 1);
    return true;
  }

  giveBack(client: string, category: ClientCategory): void {
    this.#count(client, category, -1);
  }

  #count(client: string, category: ClientCategory, step: number): void {
    this.#slotsByCategory[category.type] += step;
    for (const name of groupsOf(client, category)) {
      const used = (this.#slotsByGroup.get(name) ?? 0) + step;
      if (used === 0) this.#slotsByGroup.delete(name);
      else this.#slotsByGroup.set(name, used);
    }
  }
}

/**
 * Returns the names under which a client's slot is counted: its range or network, and for an unknown IPv6 client also
 * its /64 subnet.
 */
function groupsOf(client: string, { type, group }: ClientCategory): string[] {
  if (type === 'registered') return [];
  const isUnknownIpv6 = type === 'nobody' && client.includes(':');
  if (!isUnknownIpv6) return [group];
  // A request that identifies no client is logged as `UNIDENTIFIED` plus the sender's address.
  const subnet = subnetOf(addressOf(client.replace(UNIDENTIFIED, '')));
  return [group, `${subnet} ${group}`];
}
