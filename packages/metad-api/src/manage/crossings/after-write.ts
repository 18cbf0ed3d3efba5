import type { StateView } from '@metad/kv-store';
import { type AccessChange, type Grant, networkNameOf } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/host-model';
import ipaddr from 'ipaddr.js';
import { addressOf, inNetwork } from '../../http/client-name.ts';
import type { Owner } from './reach.ts';
import { grantOf } from './wide-readers.ts';

/** The state after a write: its changes over a view. So the view may be from before the write, as for a preview. */
export class AfterWrite {
  readonly #hosts = new Map<string, Owner | null>();
  /** Of addresses and ranges. */
  readonly #grants = new Map<string, Grant | null>();
  readonly #networks = new Set<string>();

  constructor(changes: readonly AccessChange[]) {
    for (const change of changes) {
      if (change.type === 'client' || change.type === 'range') this.#grants.set(change.name, change.after);
      if (change.type !== 'host') continue;
      this.#hosts.set(change.name, change.after);
      for (const [address, grant] of change.after?.addresses ?? []) this.#grants.set(address, grant);
      for (const network of change.after?.networks ?? []) this.#networks.add(network);
    }
  }

  /** Null if there is no such host, or if only its mappings make it one. */
  host(view: StateView, name: string): Owner | null {
    const changed = this.#hosts.get(name);
    if (changed !== undefined) return changed;
    const host = view.registry().host(name);
    return host?.isRegistered ? host : null;
  }

  grant(view: StateView, name: string): Grant {
    return this.#grants.has(name) ? (this.#grants.get(name) ?? NO_GRANT) : grantOf(view, name);
  }

  hasHostsOutside(view: StateView, network: string): boolean {
    const own = `${network}/`;
    const firstAfter = (after?: string) => view.registry().names('member', { after, limit: 1 })[0];
    const isOther = (row: string | undefined) => row !== undefined && !row.startsWith(own);
    const isAdded = this.#networks.size > Number(this.#networks.has(network));
    return isAdded || isOther(firstAfter()) || isOther(firstAfter(`${own}\u{10ffff}`));
  }

  /** The longest other range around an address or a range. */
  rangeAround(view: StateView, name: string): { readonly name: string; readonly grant: Grant } | null {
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
