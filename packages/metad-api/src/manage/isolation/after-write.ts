import type { StateView } from '@metad/kv-store';
import { type AccessChange, type Grant, type HostAccess, networkNameOf } from '@metad/kv-store/internal';
import { hostClaimedBy, NO_GRANT } from '@metad/kv-store/internal/host-model';
import ipaddr from 'ipaddr.js';
import { addressOf, inNetwork } from '../../http/client-name.ts';
import { findRange } from '../../view/ranges.ts';
import type { Life } from './ended-hosts.ts';
import { isForeign, type Owner, type Place } from './reach.ts';
import { grantOf } from './wide-readers.ts';

/** Hosts that are searched for another tenant, which has no index. */
const MAX_SAMPLED_HOSTS = 100;

/** The state after a write: its changes over a view. So the view may be from before the write, as for a preview. */
export class AfterWrite {
  readonly #hosts = new Map<string, Owner | null>();
  /** Of addresses and ranges. */
  readonly #grants = new Map<string, Grant | null>();
  /** By name: the first address without a host that gets its data as the key `node`, and a host that the write ends. */
  readonly #claims = new Map<string, Life>();
  readonly #ended = new Map<string, Life>();
  readonly #formerOwners = new Map<string, HostAccess>();
  readonly #hasForeign = new Map<string, boolean>();
  readonly #changesRanges: boolean;
  #hasRanges: boolean | undefined;

  constructor(changes: readonly AccessChange[]) {
    this.#changesRanges = changes.some(({ type }) => type === 'range');
    for (const change of changes.filter((one) => one.type === 'host')) {
      const { name, before, after } = change;
      this.#hosts.set(name, after);
      for (const [address, grant] of after?.addresses ?? []) this.#grants.set(address, grant);
      if (before === null) continue;
      for (const [address] of before.addresses) this.#formerOwners.set(address, before);
      if (before.id !== after?.id) this.#ended.set(name, before);
    }
    for (const change of changes) {
      if (change.type === 'client' || change.type === 'range') this.#grants.set(change.name, change.after);
      if (change.type === 'client') this.#noteClaims(change);
    }
  }

  #noteClaims({ name, before, after }: Extract<AccessChange, { type: 'client' }>): void {
    const [old, next] = [hostClaimedBy(before), hostClaimedBy(after)];
    if (old === next) return;
    if (old !== null && !this.#formerOwners.has(name)) this.#ended.set(old, claimOf(name));
    if (next !== null && !this.#claims.has(next)) this.#claims.set(next, claimOf(name));
  }

  registered(view: StateView, name: string): Owner | null {
    const changed = this.#hosts.get(name);
    if (changed !== undefined) return changed;
    const host = view.registry().host(name);
    return host?.isRegistered ? host : null;
  }

  /** A registered host, or else the addresses that have this name's data as their key `node`. */
  owner(view: StateView, name: string): Owner | null {
    const mapped = this.#hosts.has(name) ? [] : (view.registry().host(name)?.addresses ?? []);
    const stays = mapped.some(
      (address) => !this.#grants.has(address) || hostClaimedBy(this.grant(view, address)) === name,
    );
    return (
      this.registered(view, name) ??
      (stays ? claimOf(mapped[0] ?? '') : null) ??
      this.#claims.get(name) ??
      null
    );
  }

  ended(name: string): Life[] {
    const life = this.#ended.get(name);
    return life === undefined ? [] : [life];
  }

  /** The registered host that had an address before, if the write has changed that host. */
  formerOwner(address: string): HostAccess | undefined {
    return this.#formerOwners.get(address);
  }

  grant(view: StateView, name: string): Grant {
    return this.#grants.has(name) ? (this.#grants.get(name) ?? NO_GRANT) : grantOf(view, name);
  }

  /** Whether there is a host to which a place is foreign. Among many hosts, one with a tenant is taken to meet another. */
  hasForeignHosts(view: StateView, place: Place): boolean {
    const key = `${place.network} ${place.tenant}`;
    const found = this.#hasForeign.get(key) ?? this.#findForeignHosts(view, place);
    this.#hasForeign.set(key, found);
    return found;
  }

  #findForeignHosts(view: StateView, place: Place): boolean {
    const registry = view.registry();
    const own = `${place.network}/`;
    const isOther = (after?: string) =>
      registry.names('member', { after, limit: 1 }).some((row) => !row.startsWith(own));
    if (isOther() || isOther(`${own}\u{10ffff}`)) return true;
    const sample = registry.names('host', { limit: MAX_SAMPLED_HOSTS });
    if (sample.length === MAX_SAMPLED_HOSTS && place.tenant !== '') return true;
    const hosts = [...this.#hosts.values(), ...sample.map((name) => this.registered(view, name))];
    return hosts.some((host) => host !== null && isForeign(place, host));
  }

  /** The longest other range around an address or a range. */
  rangeAround(view: StateView, name: string): { readonly name: string; readonly grant: Grant } | null {
    if (!this.#changesRanges) {
      this.#hasRanges ??= view.registry().names('range', { limit: 1 }).length > 0;
      const found = this.#hasRanges ? findRange(view.registry(), name) : null;
      return found && { name: found.name, grant: JSON.parse(found.grant) };
    }
    const [address = '', bits] = addressOf(name).split('/');
    const [family, all] = address.includes(':') ? [ipaddr.IPv6, 128] : [ipaddr.IPv4, 32];
    for (let length = bits === undefined ? all : Number(bits) - 1; length >= 0; length -= 1) {
      const first = family.networkAddressFromCIDR(`${address}/${length}`).toString();
      const range = inNetwork(`${first}/${length}`, networkNameOf(name));
      const grant = this.#grants.has(range) ? this.#grants.get(range) : view.registry().range(range);
      if (grant) return { name: range, grant };
    }
    return null;
  }
}

/** An address without a host stands for one in its network. */
export function claimOf(client: string): Life {
  return { id: '', networks: [networkNameOf(client)], tenant: '' };
}
