import { textOf } from '../files/value.ts';
import { type Address, contains, defaultDestination, type Prefix, parsePrefix } from './addresses.ts';
import { readBondOptions, readMembers } from './bond-options.ts';
import {
  type Addressing,
  type Dns,
  type Dynamic,
  joinDns,
  type Link,
  type LinkBase,
  type Network,
  type Route,
} from './link.ts';
import { type Field, readAll, type Section } from './section.ts';

const DYNAMIC = new Map<string, Dynamic['type']>([
  ['dhcp', 'ipv4_dhcp'],
  ['dhcp4', 'ipv4_dhcp'],
  ['dhcp6', 'ipv6_dhcp'],
  ['ipv6_dhcpv6-stateful', 'ipv6_dhcp'],
  ['ipv6_dhcpv6-stateless', 'ipv6_slaac'],
  ['ipv6_slaac', 'ipv6_slaac'],
]);

const SUBNETS = ['static', 'static6', ...DYNAMIC.keys(), 'manual', 'loopback'];
const ENTRIES = ['physical', 'bond', 'vlan', 'nameserver', 'route', 'bridge', 'infiniband', 'loopback'];

const IGNORED = 'with the NoCloud data source, cloud-init with netplan ignores this entry';

/**
 * Reads version 1 of `network-config`: cloud-init's own format, a list of entries. Entries of the types `route` and
 * `nameserver` stand outside of the links, so they are collected first. A route then goes to the link whose subnet has its
 * gateway. A name server goes to the link that it specifies, or to the whole network.
 */
export function readVersion1(root: Section): Network {
  const { findings } = root;
  const links: Link[] = [];
  const servers: { readonly dns: Dns; readonly link: string | undefined }[] = [];
  const routes: Route[] = [];
  for (const item of root.get('config').required().items()) {
    const entry = item.section();
    const type = entry.get('type').required().oneOf(ENTRIES);
    if (type === undefined) findings.isIncomplete = true;
    if (type === 'nameserver') {
      servers.push({
        dns: readDns(entry.get('address'), entry.get('search')),
        link: entry.get('interface').text(),
      });
      entry.finish();
    } else if (type === 'route') routes.push(...readAll([item], () => readRoute(entry, undefined)));
    else if (type !== undefined) links.push(...readAll([item], () => readLink(type, entry)));
  }
  root.finish();
  const linkOf = ({ via }: Route) =>
    links.find(({ addresses }) => via && addresses.some((one) => contains(one, via)));
  for (const route of routes) {
    findings.fault(route.key, `${IGNORED}; move it to the routes of a subnet`);
    if (linkOf(route) === undefined)
      findings.gap(
        route.key,
        "this route is omitted from the OpenStack network data, because no link has an address in its gateway's subnet",
      );
  }
  for (const { dns, link } of servers) {
    if (link === undefined) continue;
    const isKnown = links.some(({ id }) => id === link);
    if (isKnown) findings.fault(dns.key, `${IGNORED}; move it to the dns_nameservers of a subnet`);
    else
      findings.gap(
        dns.key,
        'this name server is omitted from the OpenStack network data, because its interface is not listed there',
      );
  }
  const dnsOf = (id: string | undefined) => servers.filter(({ link }) => link === id).map(({ dns }) => dns);
  const routesOf = Map.groupBy(routes, linkOf);
  return {
    links: links.map((link) => ({
      ...link,
      routes: [...link.routes, ...(routesOf.get(link) ?? [])],
      dns: joinDns([link.dns, ...dnsOf(link.id)]),
    })),
    dns: joinDns(dnsOf(undefined)),
  };
}

function readLink(type: string, entry: Section): Link | undefined {
  const { key, findings } = entry;
  const id = entry.get('name').required().text();
  if (id === undefined)
    return findings.drop(
      key,
      'this link is omitted from the OpenStack network data, because it has no valid name',
    );
  if (type === 'physical') return { type, ...readCommon(id, entry) };
  if (type === 'bond') {
    const members = readMembers(entry.get('bond_interfaces').required());
    const options = readBondOptions(entry.get('params').required().section(), 1);
    return { type, members, options, ...readCommon(id, entry) };
  }
  if (type !== 'vlan')
    return findings.drop(
      key,
      "OpenStack's format has no links of this type, so only guests that use NoCloud get this link",
    );
  const parent = entry.get('vlan_link').required().text();
  const vlanId = entry.get('vlan_id').required().number(0, 4094);
  if (parent === undefined || vlanId === undefined)
    return findings.drop(
      key,
      'this VLAN is omitted from the OpenStack network data, because vlan_link or vlan_id is missing or invalid',
    );
  return { type, parent, vlanId, ...readCommon(id, entry) };
}

function readCommon(id: string, entry: Section): LinkBase {
  const subnets = readAll(entry.get('subnets').items(), (subnet) => readSubnet(subnet.section()));
  const common: LinkBase = {
    key: entry.key,
    id,
    name: id,
    mac: entry.get('mac_address').mac(entry.get('type').value === 'physical'),
    mtu: entry.get('mtu').number(1, 65_535),
    acceptsRa: entry.get('accept-ra').flag(),
    addresses: subnets.flatMap(({ addresses }) => addresses),
    dynamic: subnets.flatMap(({ dynamic }) => dynamic),
    routes: subnets.flatMap(({ routes }) => routes),
    dns: joinDns(subnets.map(({ dns }) => dns)),
  };
  // MAAS repeats the name as `id`.
  entry.finish({ id, keep_configuration: 'false' });
  return common;
}

function readSubnet(subnet: Section): Addressing | undefined {
  const { key, findings } = subnet;
  const typeField = subnet.get('type').required();
  const type = typeField.oneOf(SUBNETS);
  if (type === undefined)
    return findings.drop(
      key,
      'this subnet is omitted from the OpenStack network data, because it has no valid type',
    );
  const dynamic = DYNAMIC.get(type);
  const isStatic = type === 'static' || type === 'static6';
  if (dynamic === undefined && !isStatic) return findings.gap(typeField.key);
  if (type === 'ipv6_dhcpv6-stateless')
    findings.gap(
      typeField.key,
      "Nova's schema does not have this type, so the OpenStack network data has ipv6_slaac instead",
    );
  const prefix = isStatic ? readPrefix(subnet, subnet.get('address')) : undefined;
  if (isStatic && prefix === undefined) findings.isIncomplete = true;
  const metric = subnet.get('metric').number();
  const gateway = subnet.get('gateway');
  const via = gateway.address();
  const addressing: Addressing = {
    addresses: prefix === undefined ? [] : [{ ...prefix, key }],
    dynamic: dynamic === undefined ? [] : [{ type: dynamic, metric }],
    routes: [
      ...(via === undefined
        ? []
        : [{ key: gateway.key, to: defaultDestination(via), via, metric, isOnLink: true }]),
      ...readAll(subnet.get('routes').items(), (route) => readRoute(route.section(), metric)),
    ],
    dns: readDns(subnet.get('dns_nameservers'), subnet.get('dns_search')),
  };
  subnet.finish({ control: 'auto', ipv4: 'true', ipv6: 'true' });
  return addressing;
}

/** Reads an address with its prefix length. The length is part of the address, or in the key `prefix` or `netmask`. */
function readPrefix(section: Section, field: Field, via?: Address): Prefix | undefined {
  const [length, netmask] = [section.get('prefix'), section.get('netmask')];
  const mask = textOf(length.value) ?? textOf(netmask.value);
  const assumed = (address: Address): number => {
    const length = address.kind() === 'ipv4' ? 24 : 64;
    section.findings.fault(field.key, `has no prefix length or netmask, so cloud-init assumes /${length}`);
    return length;
  };
  return field.required().parse('an address with a valid prefix length or netmask', (text) => {
    if (text === 'default') return via && defaultDestination(via);
    return parsePrefix(mask === undefined || text.includes('/') ? text : `${text}/${mask}`, assumed);
  });
}

function readRoute(route: Section, subnetMetric: number | undefined): Route | undefined {
  const gateway = route.get('gateway');
  const via = gateway.address();
  const to = readPrefix(
    route,
    route.get(route.has('network') && !route.has('destination') ? 'network' : 'destination'),
    via,
  );
  const metric = route.get('metric').number() ?? subnetMetric;
  route.finish({ type: 'route' });
  if (to === undefined || (via === undefined && gateway.value !== undefined)) return undefined;
  return { key: route.key, to, via, metric, isOnLink: false };
}

function readDns(servers: Field, search: Field): Dns {
  return {
    key: servers.value === undefined && search.value !== undefined ? search.key : servers.key,
    servers: readAll(servers.words(), (server) => server.address()),
    search: readAll(search.words(), (domain) => domain.text()),
  };
}
