import type { Key } from '../files/places.ts';
import { type Address, contains, defaultDestination, netmaskOf, type Prefix } from './addresses.ts';
import { type Dns, hasDns, type Link, type Route } from './link.ts';
import type { Findings } from './section.ts';

/** An item of `networks` in `network_data.json`. Nova's schema does not have `gateway`, `metric` and `dns_*`, but allows them. */
interface NovaNetwork {
  type: string;
  ip_address?: string;
  netmask?: string;
  gateway?: string;
  metric?: number | undefined;
  routes: object[];
  services?: object[];
  /** Older versions of cloud-init read no `services` here. */
  dns_nameservers?: string[];
  dns_search?: readonly string[];
}

/** One address of a link, and the item of `networks` that is generated for it. */
interface LinkAddress {
  /** Undefined for a dynamic address. */
  readonly prefix: Prefix | undefined;
  readonly network: NovaNetwork;
}

const NEEDS_STATIC =
  'with the OpenStack data source, cloud-init (with netplan) and cloudbase-init ignore this setting unless the link has a static address';

/** Translates the addresses of a link, with its routes and name servers. */
export function novaNetworks(link: Link, findings: Findings): object[] {
  const fixed = link.addresses.map((prefix): LinkAddress => {
    const { address, key } = prefix;
    const netmask = checkedNetmask(prefix, key, findings);
    return { prefix, network: { type: address.kind(), ip_address: String(address), netmask, routes: [] } };
  });
  const dynamic = link.dynamic.map(
    (one): LinkAddress => ({ prefix: undefined, network: { ...one, routes: [] } }),
  );
  const linkAddresses = [...fixed, ...dynamic];
  for (const route of link.routes) addRoute(route, linkAddresses, findings);
  addDns(link.dns, linkAddresses, findings);
  // In cloud-init, the last IPv6 network decides about router advertisements.
  const ordered = link.acceptsRa === false ? [...dynamic, ...fixed] : linkAddresses;
  checkAdvertisements(link, ordered, findings);
  return ordered.map(({ network }, i) => {
    const id = `${link.id}-${i}`;
    return { id, network_id: id, link: link.id, ...network };
  });
}

function checkedNetmask(prefix: Prefix, key: Key, findings: Findings): string {
  const netmask = netmaskOf(prefix);
  if (netmask === '255.255.255.255')
    findings.gap(
      key,
      "the OpenStack network data will have the netmask 255.255.255.255, although Nova's schema does not allow it",
    );
  return netmask;
}

/**
 * Adds a route to one address of the link, because Nova's format has routes only within networks. It prefers the
 * address whose subnet has the gateway, and otherwise takes the first one of the route's family.
 */
function addRoute(
  { key, to, via, metric, isOnLink }: Route,
  linkAddresses: readonly LinkAddress[],
  findings: Findings,
): undefined {
  const family = to.address.kind();
  if (via !== undefined && via.kind() !== family)
    return findings.gap(
      key,
      'this route is omitted from the OpenStack network data, because its gateway is in another address family',
    );
  const inGatewaySubnet = linkAddresses.find(({ prefix }) => prefix && via && contains(prefix, via));
  const chosen = inGatewaySubnet ?? linkAddresses.find(({ network }) => network.type.startsWith(family));
  if (chosen === undefined)
    return findings.gap(
      key,
      `this route is omitted from the OpenStack network data, because the link has no ${family.replace('ip', 'IP')} address`,
    );
  const { prefix, network } = chosen;
  if (prefix === undefined) findings.gap(key, `${NEEDS_STATIC} of the same IP family as the route`);
  else if (isOnLink && via !== undefined && inGatewaySubnet === undefined && !isLinkLocal(via)) {
    // cloud-init treats a network's `gateway` as on-link, but never the gateway of a route.
    if (to.length === 0 && metric === undefined && network.gateway === undefined) {
      network.gateway = String(via);
      return findings.gap(
        key,
        'with the OpenStack data source, cloudbase-init does not get this on-link gateway, because it is outside of the subnet',
      );
    }
    findings.gap(key, "OpenStack's format has no on-link flag, so the guest may refuse this route");
  }
  network.routes.push({
    network: String(to.address),
    netmask: checkedNetmask(to, key, findings),
    gateway: String(via ?? defaultDestination(to.address).address),
    metric,
  });
}

function isLinkLocal(address: Address): boolean {
  return address.kind() === 'ipv6' && address.range() === 'linkLocal';
}

function addDns(dns: Dns, [first]: readonly LinkAddress[], findings: Findings): undefined {
  if (!hasDns(dns)) return;
  if (first === undefined)
    return findings.gap(
      dns.key,
      'these DNS settings are omitted from the OpenStack network data, because the link has no address',
    );
  if (first.prefix === undefined) findings.gap(dns.key, NEEDS_STATIC);
  const { network } = first;
  network.services = servicesOf(dns);
  if (dns.servers.length > 0) network.dns_nameservers = dns.servers.map(String);
  if (dns.search.length > 0) network.dns_search = dns.search;
}

export function servicesOf({ servers }: Dns): object[] {
  return servers.map((server) => ({ type: 'dns', address: String(server) }));
}

/**
 * Warns if the translation changes whether the link accepts router advertisements. Nova's format has no such setting:
 * cloud-init turns them off if the last IPv6 network is static, and on if it uses DHCP.
 */
function checkAdvertisements(
  { key, acceptsRa }: Link,
  linkAddresses: readonly LinkAddress[],
  findings: Findings,
): void {
  const last = linkAddresses.findLast(({ network }) => ['ipv6', 'ipv6_dhcp'].includes(network.type));
  const acceptsUnderOpenStack = last && last.prefix === undefined;
  if (acceptsUnderOpenStack === false && acceptsRa !== false)
    findings.gap(
      key,
      'with the OpenStack data source, this link\'s static IPv6 address turns router advertisements off; if that is intended, add "accept-ra: false" to silence this warning',
    );
  else if (acceptsRa !== undefined && acceptsUnderOpenStack !== acceptsRa)
    findings.gap([...key, 'accept-ra']);
}
