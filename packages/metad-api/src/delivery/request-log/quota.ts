import { addressOf } from '../../http/client-name.ts';
import { networkOf } from '../../http/ip-address.ts';
import { type Place, UNIDENTIFIED } from './client-record.ts';

export interface RequestLimits {
  /** Maximum number of addresses in each place. */
  readonly maxClients: Readonly<Record<Place['type'], number>>;
  /** Each address can keep this many paths. */
  readonly ownPaths: number;
  /** A registered address keeps up to this many, while the shared ones last. */
  readonly maxPaths: number;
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

/** One machine can use any address of its IPv6 subnet. */
const MAX_STRANGERS_PER_SUBNET = 256;

/**
 * Counts the addresses in the request log. A new address never replaces another one, so a scan pushes nothing out. As with
 * a `Budget`, a range or a network gets no more once it has as much as is left.
 */
export class Room {
  readonly #limits: RequestLimits;
  readonly #used = { registered: 0, range: 0, nobody: 0 };
  /** By range, network and subnet. Their names never collide. */
  readonly #shares = new Map<string, number>();

  constructor(limits: RequestLimits) {
    this.#limits = limits;
  }

  /** Returns whether there was room. */
  maybeTake(client: string, place: Place): boolean {
    const left = this.#limits.maxClients[place.type] - this.#used[place.type];
    const [group = 0, subnet = 0] = sharesOf(client, place).map((name) => this.#shares.get(name));
    if (group >= left || subnet >= MAX_STRANGERS_PER_SUBNET) return false;
    this.#count(client, place, 1);
    return true;
  }

  giveBack(client: string, place: Place): void {
    this.#count(client, place, -1);
  }

  #count(client: string, place: Place, step: number): void {
    this.#used[place.type] += step;
    for (const name of sharesOf(client, place)) {
      const used = (this.#shares.get(name) ?? 0) + step;
      if (used === 0) this.#shares.delete(name);
      else this.#shares.set(name, used);
    }
  }
}

function sharesOf(client: string, { type, group }: Place): string[] {
  if (type === 'registered') return [];
  const isInSubnet = type === 'nobody' && client.includes(':');
  return isInSubnet ? [group, `${networkOf(addressOf(client.replace(UNIDENTIFIED, '')))} ${group}`] : [group];
}
