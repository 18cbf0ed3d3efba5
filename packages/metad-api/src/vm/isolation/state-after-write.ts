import { type Grant, isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import type { AccessChange, HostAccess } from '@metad/kv-store/internal/vm';
import { hostShownBy } from '@metad/kv-store/internal/vm/host-model';
import ipaddr from 'ipaddr.js';
import { addressOf, inNetwork } from '../../core/http/client-name.ts';
import { findRange } from '../ranges/find-range.ts';
import type { Life } from './ended-hosts.ts';
import { isForeign, type NetworkAndTenant, type Owner } from './host-visibility.ts';
import { grantOf } from './wide-readers.ts';

/** Tenants have no index, so only this many hosts are searched for one of another tenant. */
const MAX_SAMPLED_HOSTS = 100;

/**
 * Answers questions about hosts and grants as they are after a write, by laying its changes over a view of the state.
 * So the view may be from before the write, as it is for a preview.
 *
 * An implicit host is one that nobody has registered. It exists because an address maps the key `node` to
 * `/nodes/NAME`.
 */
export class StateAfterWrite {
  /** The changed hosts after the write, by name. Null for a removed host. */
  readonly #hosts = new Map<string, Owner | null>();
  /** The new grants of the changed addresses and ranges. Null for a removed range. */
  readonly #grants = new Map<string, Grant | null>();
  /** The implicit hosts that the write gives an address, by name. The first such address decides the network. */
  readonly #implicitHosts = new Map<string, Life>();
  /** The hosts that the write removes or replaces, by name. */
  readonly #ended = new Map<string, Life>();
  /** The changed hosts as they were before the write, by each of their addresses. */
  readonly #formerOwners = new Map<string, HostAccess>();
  /** Caches the results of `hasForeignHosts`. */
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
      if (change.type === 'client') this.#noteImplicitHosts(change);
    }
  }

  #noteImplicitHosts({ name, before, after }: Extract<AccessChange, { type: 'client' }>): void {
    const [hostBefore, hostAfter] = [hostShownBy(before), hostShownBy(after)];
    if (hostBefore === hostAfter) return;
    if (hostBefore !== null && !this.#formerOwners.has(name))
      this.#ended.set(hostBefore, implicitHostOf(name));
    if (hostAfter !== null && !this.#implicitHosts.has(hostAfter))
      this.#implicitHosts.set(hostAfter, implicitHostOf(name));
  }

  registered(view: StateView, name: string): Owner | null {
    const changed = this.#hosts.get(name);
    if (changed !== undefined) return changed;
    const host = view.registry().host(name);
    return host?.isRegistered ? host : null;
  }

  /** Returns the owner of the data at `/nodes/NAME`: the registered host, or else the implicit one. Null for none. */
  owner(view: StateView, name: string): Owner | null {
    const mappingAddresses = this.#hosts.has(name) ? [] : (view.registry().host(name)?.addresses ?? []);
    const staysMapped = mappingAddresses.some(
      (address) => !this.#grants.has(address) || hostShownBy(this.grant(view, address)) === name,
    );
    return (
      this.registered(view, name) ??
      (staysMapped ? implicitHostOf(mappingAddresses[0] ?? '') : null) ??
      this.#implicitHosts.get(name) ??
      null
    );
  }

  /** Returns the host of this name that the write removes or replaces, if any. */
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

  /**
   * Whether a machine in this network and tenant is foreign to any host. If there are too many hosts to compare their
   * tenants, a machine with a tenant is treated as foreign, and one without is compared with a sample.
   */
  hasForeignHosts(view: StateView, machine: NetworkAndTenant): boolean {
    const key = `${machine.network} ${machine.tenant}`;
    return this.#hasForeign.getOrInsertComputed(key, () => this.#findForeignHosts(view, machine));
  }

  #findForeignHosts(view: StateView, machine: NetworkAndTenant): boolean {
    const registry = view.registry();
    // The index `member` has a row `NETWORK/HOST` for each network of each host, in sorted order. Another network has
    // hosts if its row is the first of all, or follows the rows of this network.
    const ownPrefix = `${machine.network}/`;
    const hasOtherNetwork = (after?: string) =>
      registry.names('member', { after, limit: 1 }).some((row) => !row.startsWith(ownPrefix));
    if (hasOtherNetwork() || hasOtherNetwork(`${ownPrefix}\u{10ffff}`)) return true;
    const sample = registry.names('host', { limit: MAX_SAMPLED_HOSTS });
    if (sample.length === MAX_SAMPLED_HOSTS && machine.tenant !== '') return true;
    const hosts = [...this.#hosts.values(), ...sample.map((name) => this.registered(view, name))];
    return hosts.some((host) => host !== null && isForeign(machine, host));
  }

  /** Returns the range with the longest prefix that contains this address or range, other than the range itself. */
  rangeAround(view: StateView, name: string): { readonly name: string; readonly grant: Grant } | null {
    if (isMacClient(name)) return null;
    if (!this.#changesRanges) {
      this.#hasRanges ??= view.registry().names('range', { limit: 1 }).length > 0;
      const found = this.#hasRanges ? findRange(view.registry(), name) : null;
      return found && { name: found.name, grant: JSON.parse(found.grant) };
    }
    // The view may not have the ranges of this write, so try each prefix, from the longest to the shortest.
    const [address = '', ownBits] = addressOf(name).split('/');
    const [family, addressBits] = address.includes(':') ? [ipaddr.IPv6, 128] : [ipaddr.IPv4, 32];
    for (let length = ownBits === undefined ? addressBits : Number(ownBits) - 1; length >= 0; length -= 1) {
      const first = family.networkAddressFromCIDR(`${address}/${length}`).toString();
      const range = inNetwork(`${first}/${length}`, networkNameOf(name));
      const grant = this.#grants.has(range) ? this.#grants.get(range) : view.registry().range(range);
      if (grant) return { name: range, grant };
    }
    return null;
  }
}

/** The implicit host of an address: it is in the network of the address, and has neither an id nor a tenant. */
export function implicitHostOf(client: string): Life {
  return { id: '', networks: [networkNameOf(client)], tenant: '' };
}
