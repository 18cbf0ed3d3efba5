import { addressOf } from '../../http/client-name.ts';
import { networkOf } from '../../http/ip-address.ts';
import { type ClientCategory, UNIDENTIFIED } from './client-record.ts';

export interface RequestLimits {
  /** Maximum number of addresses in each category. */
  readonly maxClients: Readonly<Record<ClientCategory['type'], number>>;
  /** Each address can keep this many paths. */
  readonly ownPaths: number;
  /** A registered address keeps up to this many paths, while the quota of `sharedPaths` lasts. */
  readonly maxPaths: number;
  /** Maximum number of paths that all addresses together keep beyond their `ownPaths`. */
  readonly sharedPaths: number;
  /** Maximum number of lost addresses whose reads are kept for their machines. */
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
 * Limits the number of addresses in the request log. A new address never replaces another one, so a sweep over many
 * addresses pushes nothing out. As with a `Budget`, a range or a network gets no more slots once it has as many as are
 * still free.
 */
export class Quota {
  readonly #limits: RequestLimits;
  readonly #used = { registered: 0, range: 0, nobody: 0 };
  /** The slots in use by each range, network and subnet. Their names never collide. */
  readonly #shares = new Map<string, number>();

  constructor(limits: RequestLimits) {
    this.#limits = limits;
  }

  /** Takes a slot for a client. Returns false if the quota does not allow it. */
  maybeTake(client: string, category: ClientCategory): boolean {
    const left = this.#limits.maxClients[category.type] - this.#used[category.type];
    const [group = 0, subnet = 0] = sharesOf(client, category).map((name) => this.#shares.get(name));
    if (group >= left || subnet >= MAX_UNKNOWN_PER_SUBNET) return false;
    this.#count(client, category, 1);
    return true;
  }

  giveBack(client: string, category: ClientCategory): void {
    this.#count(client, category, -1);
  }

  #count(client: string, category: ClientCategory, step: number): void {
    this.#used[category.type] += step;
    for (const name of sharesOf(client, category)) {
      const used = (this.#shares.get(name) ?? 0) + step;
      if (used === 0) this.#shares.delete(name);
      else this.#shares.set(name, used);
    }
  }
}

function sharesOf(client: string, { type, group }: ClientCategory): string[] {
  if (type === 'registered') return [];
  const isInSubnet = type === 'nobody' && client.includes(':');
  return isInSubnet ? [group, `${networkOf(addressOf(client.replace(UNIDENTIFIED, '')))} ${group}`] : [group];
}
