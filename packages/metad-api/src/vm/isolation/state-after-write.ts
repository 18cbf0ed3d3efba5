import {
  DEFAULT_NETWORK,
  type Grant,
  isMacClient,
  networkNameOf,
  type StateView,
} from '@metad/kv-store/internal';
import type { AccessChange, HostAccess } from '@metad/kv-store/internal/vm';
import { hostShownBy } from '@metad/kv-store/internal/vm/host-model';
import ipaddr from 'ipaddr.js';
import { addressOf, inNetwork } from '../../core/http/client-name.ts';
import { findRange } from '../ranges/find-range.ts';
import type { Owner } from './warning-texts.ts';

/**
 * Answers questions about hosts and ranges as they are after a write, by laying its changes over a view of the state.
 * So the view may be from before the write, as it is for a preview.
 */
export class StateAfterWrite {
  /** The changed hosts after the write, by name. Null for a removed host. */
  readonly #hosts = new Map<string, Owner | null>();
  /** The new grants of the changed ranges. Null for a removed range. */
  readonly #grants = new Map<string, Grant | null>();
  /** The changed hosts as they were before the write, by each of their addresses. */
  readonly #formerOwners = new Map<string, HostAccess>();
  /** The hosts that the key `node` of a changed mapping creates, if they do not exist. No change lists them. */
  readonly #mapped = new Set<string | null>();
  readonly #changesRanges: boolean;
  #hasRanges: boolean | undefined;

  constructor(changes: readonly AccessChange[]) {
    this.#changesRanges = changes.some(({ type }) => type === 'range');
    for (const change of changes) {
      if (change.type === 'range') this.#grants.set(change.name, change.after);
      if (change.type === 'client' && !change.name.includes('@')) this.#mapped.add(hostShownBy(change.after));
      if (change.type !== 'host') continue;
      const { name, before, after } = change;
      this.#hosts.set(name, after);
      if (before !== null) for (const [address] of before.addresses) this.#formerOwners.set(address, before);
    }
  }

  host(view: StateView, name: string): Owner | null {
    const host = this.#hosts.has(name) ? this.#hosts.get(name) : view.registry().host(name);
    return host ?? (this.#mapped.has(name) ? { networks: [DEFAULT_NETWORK], tenant: '' } : null);
  }

  /** The registered host that had an address before, if the write has changed that host. */
  formerOwner(address: string): HostAccess | undefined {
    return this.#formerOwners.get(address);
  }

  /** Returns the range with the longest prefix that contains this address or range, other than the range itself. */
  rangeAround(view: StateView, name: string): { readonly name: string; readonly grant: Grant } | null {
    if (isMacClient(name)) return null;
    if (!this.#changesRanges) {
      this.#hasRanges ??= view.registry().has('range');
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
