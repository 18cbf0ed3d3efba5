import type { Key } from '../files/places.ts';
import type { Address, Prefix } from './addresses.ts';

// The model of a guest's network, into which both versions of `network-config` are read. A link is a NIC, a bond or a
// VLAN. Each `key` is the place of an item in the file, for warnings.

export interface Network {
  readonly links: readonly Link[];
  /** The name servers for all links that have none of their own. */
  readonly dns: Dns;
}

export type Link = LinkBase &
  (
    | { readonly type: 'physical' }
    | {
        readonly type: 'bond';
        readonly members: readonly Member[];
        /** By the names of the Linux bonding driver, with underscores. */
        readonly options: BondOptions;
      }
    | { readonly type: 'vlan'; readonly parent: string; readonly vlanId: number }
  );

/** A NIC in a bond. */
export interface Member {
  readonly key: Key;
  readonly id: string;
}

export type BondOptions = ReadonlyMap<string, string | number | boolean>;

export interface LinkBase extends Addressing {
  readonly key: Key;
  /** Other links refer to this. */
  readonly id: string;
  /** Undefined: the NIC keeps the name that it has. */
  readonly name: string | undefined;
  readonly mac: string | undefined;
  readonly mtu: number | undefined;
  /** Whether it accepts IPv6 router advertisements. Undefined: the file does not say. */
  readonly acceptsRa: boolean | undefined;
}

export interface Addressing {
  readonly addresses: readonly (Prefix & { readonly key: Key })[];
  readonly dynamic: readonly Dynamic[];
  readonly routes: readonly Route[];
  readonly dns: Dns;
}

/** A way in which a link gets an address automatically. */
export interface Dynamic {
  readonly type: 'ipv4_dhcp' | 'ipv6_dhcp' | 'ipv6_slaac';
  readonly metric: number | undefined;
}

export interface Route {
  readonly key: Key;
  readonly to: Prefix;
  /** Undefined: the destination is on the link. */
  readonly via: Address | undefined;
  readonly metric: number | undefined;
  /** Whether the gateway is on the link even if it is in none of its subnets. */
  readonly isOnLink: boolean;
}

export interface Dns {
  readonly key: Key;
  readonly servers: readonly Address[];
  readonly search: readonly string[];
}

export const NO_DNS: Dns = { key: [], servers: [], search: [] };

export function hasDns({ servers, search }: Dns): boolean {
  return servers.length + search.length > 0;
}

export function joinDns(parts: readonly Dns[]): Dns {
  const servers = new Map(parts.flatMap((dns) => dns.servers).map((server) => [String(server), server]));
  return {
    key: parts.find(hasDns)?.key ?? [],
    servers: [...servers.values()],
    search: [...new Set(parts.flatMap((dns) => dns.search))],
  };
}
