import type { Key } from '../files/places.ts';
import { isYamlMap, jsonOf, textOf } from '../files/value.ts';
import { bitsOf, defaultDestination, parseAddress, parsePrefix } from './addresses.ts';
import { readBondOptions, readMembers } from './bond-options.ts';
import {
  type Addressing,
  type Dynamic,
  type Link,
  type LinkBase,
  type Network,
  NO_DNS,
  type Route,
} from './link.ts';
import { Field, type Findings, readAll, type Section } from './section.ts';

const READERS = new Map([
  ['ethernets', readEthernet],
  ['bonds', readBond],
  ['vlans', readVlan],
]);

/** Keys without a translation, and the values at which leaving them out changes nothing. */
const DEFAULTS = { renderer: 'networkd', optional: 'false', wakeonlan: 'false', critical: 'false' };

/** The top-level keys that netplan knows, but that have no translation. */
const UNTRANSLATED_KINDS = new Set([
  ...['bridges', 'tunnels', 'vrfs', 'wifis', 'modems'],
  ...['dummy-devices', 'virtual-ethernets', 'nm-devices', 'openvswitch'],
]);

/** The keys of a device that netplan knows, but that have no translation. */
const UNTRANSLATED_KEYS = new Set([
  ...Object.keys(DEFAULTS),
  ...['activation-mode', 'ignore-carrier', 'optional-addresses', 'macaddress', 'auth', 'emit-lldp'],
  ...['dhcp-identifier', 'ra-overrides', 'routing-policy', 'networkmanager', 'openvswitch'],
  ...['ipv6-address-generation', 'ipv6-address-token', 'ipv6-mtu', 'ipv6-privacy'],
  ...['hairpin', 'neigh-suppress', 'port-mac-learning', 'infiniband-mode', 'wakeonwlan'],
  ...['link', 'virtual-function-count', 'embedded-switch-mode', 'delay-virtual-functions-rebind'],
]);

/** Reads version 2 of `network-config`: the format of netplan. */
export function readVersion2(root: Section): Network {
  const links: Link[] = [];
  for (const [kind, read] of READERS) {
    const devices = root.get(kind).section();
    readRenderer(devices);
    for (const [name, field] of devices.rest()) {
      const id = new Field(field.key, name, root.findings).text();
      const link = id === undefined ? undefined : read(id, field.section());
      if (link !== undefined) links.push(link);
    }
  }
  readRenderer(root);
  for (const [name, { key, value }] of root.rest()) {
    if (!UNTRANSLATED_KINDS.has(name)) warnOfUnknown(key, root.findings);
    else if (!isYamlMap(value) || value.size > 0) root.findings.drop(key);
  }
  return { links, dns: NO_DNS };
}

function readRenderer(section: Section): void {
  const field = section.get('renderer');
  if ((field.text() ?? DEFAULTS.renderer) !== DEFAULTS.renderer) section.findings.gap(field.key);
}

function readEthernet(id: string, device: Section): Link | undefined {
  const { findings } = device;
  const match = device.get('match').section();
  const mac = match.get('macaddress').mac(device.has('set-name'));
  const matched = device.has('match') ? match.get('name').text() : id;
  const newName = device.get('set-name');
  // With a MAC address, further conditions select the same NIC.
  if (mac !== undefined)
    return { type: 'physical', ...readCommon(device, { id, name: newName.text(), mac }) };
  if (matched === undefined || /[*?[]/.test(matched) || match.has('macaddress'))
    return findings.drop(
      match.key,
      'this NIC is omitted from the OpenStack network data, which can select a NIC only by its MAC address or exact name',
    );
  match.finish();
  if ((newName.text() ?? matched) !== matched)
    findings.gap(newName.key, 'with the OpenStack data source, the NIC is not renamed; add match.macaddress');
  return { type: 'physical', ...readCommon(device, { id, name: matched, mac }) };
}

function readBond(id: string, device: Section): Link {
  return {
    type: 'bond',
    members: readMembers(device.get('interfaces')),
    options: readBondOptions(device.get('parameters').section(), 2),
    ...readCommon(device, { id, name: id, mac: device.get('macaddress').mac() }),
  };
}

function readVlan(id: string, device: Section): Link | undefined {
  const [parent, vlanId] = [
    device.get('link').required().text(),
    device.get('id').required().number(0, 4094),
  ];
  if (parent === undefined || vlanId === undefined)
    return device.findings.drop(
      device.key,
      'this VLAN is omitted from the OpenStack network data, because its link or id is missing or invalid',
    );
  const mac = device.get('macaddress').mac();
  return { type: 'vlan', parent, vlanId, ...readCommon(device, { id, name: id, mac }) };
}

function readCommon(device: Section, names: Pick<LinkBase, 'id' | 'name' | 'mac'>): LinkBase {
  const dns = device.get('nameservers').section();
  const common: LinkBase = {
    key: device.key,
    ...names,
    mtu: device.get('mtu').number(1, 65_535),
    acceptsRa: device.get('accept-ra').flag(),
    addresses: readAll(device.get('addresses').items(), readAddress),
    dynamic: [readDhcp(device, 4), readDhcp(device, 6)].filter((one) => one !== undefined),
    routes: [
      ...[readGateway(device, 4), readGateway(device, 6)].filter((one) => one !== undefined),
      ...readAll(device.get('routes').items(), (route) => readRoute(route.section())),
    ],
    dns: {
      key: dns.key,
      servers: readAll(dns.get('addresses').items(), (server) => server.address()),
      search: readAll(dns.get('search').items(), (domain) => domain.text()),
    },
  };
  dns.finish();
  finishDevice(device);
  return common;
}

/** Warns of the keys that have no translation. */
function finishDevice(device: Section): void {
  const { findings } = device;
  // Unlike other empty lists, this one is not the default: it turns the IPv6 link-local address off.
  const linkLocal = device.get('link-local');
  if (linkLocal.value !== undefined && jsonOf(linkLocal.value) !== '["ipv6"]') findings.gap(linkLocal.key);
  for (const name of device.unread()) {
    const isKnown = UNTRANSLATED_KEYS.has(name) || name.endsWith('-offload');
    if (!isKnown) warnOfUnknown(device.get(name).key, findings);
  }
  device.finish(DEFAULTS);
}

function warnOfUnknown(key: Key, findings: Findings): void {
  findings.fault(key, 'netplan 1.1 refuses a file with this key; check its spelling');
  // The unknown key may have been meant to give an address.
  findings.isIncomplete = true;
}

function readAddress(field: Field): Addressing['addresses'][number] | undefined {
  const { key, value, findings } = field;
  // An address with a label or a lifetime is the only key of a map.
  const [withOptions] = isYamlMap(value) ? field.section().rest() : [];
  withOptions?.[1].section().finish({ lifetime: 'forever' });
  const written = withOptions === undefined ? field : new Field(key, withOptions[0], findings);
  const prefix = written.parse('an address such as 10.0.0.5/24', parsePrefix);
  if (prefix === undefined) findings.isIncomplete = true;
  else if (!/\/\d+$/.test(textOf(written.value) ?? ''))
    findings.fault(key, 'netplan does not accept a netmask; write a prefix length such as /24');
  return prefix && { ...prefix, key };
}

function readDhcp(device: Section, family: 4 | 6): Dynamic | undefined {
  const overrides = device.get(`dhcp${family}-overrides`).section();
  if (!device.get(`dhcp${family}`).flag()) return undefined;
  const metric = overrides.get('route-metric').number();
  overrides.finish({ 'use-dns': 'true', 'use-routes': 'true', 'use-ntp': 'true', 'use-mtu': 'true' });
  return { type: `ipv${family}_dhcp`, metric };
}

function readGateway(device: Section, family: 4 | 6): Route | undefined {
  const field = device.get(`gateway${family}`);
  const via = field.parse(`an IPv${family} address`, (text) => {
    const address = parseAddress(text);
    return address?.kind() === `ipv${family}` ? address : undefined;
  });
  return via && { key: field.key, to: defaultDestination(via), via, metric: undefined, isOnLink: false };
}

function readRoute(route: Section): Route | undefined {
  const { key, findings } = route;
  // OpenStack's format does not have these keys, and without them the route would mean something else.
  for (const [name, usual] of Object.entries({ table: '254', type: 'unicast' })) {
    const field = route.get(name);
    if ((field.text() ?? usual) !== usual)
      return findings.gap(
        field.key,
        "OpenStack's format can't express this setting, so the whole route is omitted from the OpenStack network data",
      );
  }
  const gateway = route.get('via');
  const via = gateway.address();
  const to = route
    .get('to')
    .required()
    .parse('a destination such as 10.9.0.0/16, or "default" with a gateway', (text) =>
      text === 'default' ? via && defaultDestination(via) : parsePrefix(text, bitsOf),
    );
  const [metric, isOnLink = false] = [route.get('metric').number(), route.get('on-link').flag()];
  route.finish({ scope: via === undefined ? 'link' : 'global' });
  const isValid = to !== undefined && (via !== undefined || gateway.value === undefined);
  return isValid ? { key, to, via, metric, isOnLink } : undefined;
}
