import { expect, test } from 'vitest';
import { translateNetwork } from '../../../../src/vm/boot-files/network/translation.ts';

const [MAC, OTHER_MAC] = ['52:54:00:00:00:0a', '52:54:00:00:00:0b'];

function translate(text: string) {
  const { networkData = 'null', faults, gaps } = translateNetwork(Buffer.from(text));
  return { document: JSON.parse(networkData), warnings: [...faults, ...gaps] };
}

const lan = (keys: string, more = '') =>
  `version: 2\nethernets: {lan: {match: {macaddress: "${MAC}"}, ${keys}}}\n${more}`;
const entries = (more: string, subnet = 'type: static, address: 10.0.0.5/24') =>
  `{version: 1, config: [{type: physical, name: lan, mac_address: "${MAC}", subnets: [{${subnet}}]}, ${more}]}`;
const STATIC = 'addresses: [10.0.0.5/24]';

test.for([
  `network:
    version: 2
    renderer: networkd
    ethernets:
      a: {match: {macaddress: "${MAC}"}, set-name: a, optional: false}
      b: {match: {macaddress: "${OTHER_MAC}"}, set-name: b}
    vlans:
      bond0.7:
        id: 7
        link: bond0
        addresses: [10.0.0.5/24]
        gateway4: 10.0.0.1
        routes: [{to: 10.9.0.0/16, via: 10.0.0.9, metric: 50}]
        nameservers: {addresses: [10.0.0.2], search: [shop.internal]}
    bonds:
      bond0:
        interfaces: [a, b]
        mtu: 9000
        parameters: {mode: 802.3ad, mii-monitor-interval: 100}
        dhcp4: y
        dhcp4-overrides: {route-metric: 200}`,
  `
  version: 1
  config:
  - {type: physical, name: a, mac_address: "${MAC}"}
  - {type: physical, name: b, mac_address: "${OTHER_MAC}"}
  - type: bond
    name: bond0
    bond_interfaces: [a, b]
    mtu: 9000
    params: {bond-mode: 4, bond_miimon: 100}
    subnets: [{type: dhcp, metric: 200, control: auto}]
  - type: vlan
    name: bond0.7
    vlan_link: bond0
    vlan_id: 7
    subnets:
    - type: static
      address: 10.0.0.5
      netmask: 255.255.255.0
      gateway: 10.0.0.1
      routes: [{network: 10.9.0.0, prefix: 16, gateway: 10.0.0.9, metric: 50}]
      dns_nameservers: 10.0.0.2
      dns_search: [shop.internal]`,
])('a VLAN on a bond, with routes and DNS (%#)', (text) => {
  const services = [{ type: 'dns', address: '10.0.0.2' }];
  const on = (link: string) => ({ id: `${link}-0`, network_id: `${link}-0`, link });
  expect(translate(text)).toEqual({
    warnings: [],
    document: {
      links: [
        { id: 'a', type: 'phy', name: 'a', ethernet_mac_address: MAC },
        { id: 'b', type: 'phy', name: 'b', ethernet_mac_address: OTHER_MAC },
        {
          id: 'bond0',
          type: 'bond',
          name: 'bond0',
          ethernet_mac_address: MAC,
          mtu: 9000,
          bond_links: ['a', 'b'],
          bond_mode: '802.3ad',
          bond_miimon: 100,
        },
        { id: 'bond0.7', type: 'vlan', vlan_link: 'bond0', vlan_id: 7, vlan_mac_address: MAC },
      ],
      networks: [
        { ...on('bond0'), type: 'ipv4_dhcp', metric: 200, routes: [] },
        {
          ...on('bond0.7'),
          type: 'ipv4',
          ip_address: '10.0.0.5',
          netmask: '255.255.255.0',
          routes: [
            { network: '0.0.0.0', netmask: '0.0.0.0', gateway: '10.0.0.1' },
            { network: '10.9.0.0', netmask: '255.255.0.0', gateway: '10.0.0.9', metric: 50 },
          ],
          services,
          dns_nameservers: ['10.0.0.2'],
          dns_search: ['shop.internal'],
        },
      ],
      services,
    },
  });
});

test.for<[string, object[]]>([
  [
    `${STATIC}, routes: [{to: 10.9.0.7, via: 10.0.0.9}]`,
    [{ routes: [{ network: '10.9.0.7', netmask: '255.255.255.255' }] }],
  ],
  [`${STATIC}, routes: [{to: default, via: 10.0.0.1, table: 7}]`, [{ routes: [] }]],
  [`${STATIC}, routes: [{to: default, via: 10.7.0.1, on-link: true}]`, [{ gateway: '10.7.0.1', routes: [] }]],
  [
    'addresses: [10.0.0.5/24, 10.1.0.5/24], gateway4: 10.1.0.1',
    [{ routes: [] }, { routes: [{ gateway: '10.1.0.1' }] }],
  ],
  [
    'addresses: ["FD00:0::5/64"], dhcp6: true, gateway6: "fe80::1"',
    [
      { ip_address: 'fd00::5', netmask: 'ffff:ffff:ffff:ffff::', routes: [{ network: '::', netmask: '::' }] },
      { type: 'ipv6_dhcp' },
    ],
  ],
  ['addresses: ["fd00::5/64"], dhcp6: true, accept-ra: no', [{ type: 'ipv6_dhcp' }, { type: 'ipv6' }]],
])('%s', ([keys, networks]) => {
  expect(translate(lan(keys)).document.networks).toMatchObject(networks);
});

test('name servers are shared only if no other link would inherit them', () => {
  const own = `${STATIC}, nameservers: {addresses: [10.0.0.2]}`;
  expect(
    translate(lan(own, 'vlans: {v: {id: 1, link: lan, addresses: [10.1.0.5/24]}}')).document.services,
  ).toEqual([]);
  expect(
    translate(entries('{type: nameserver, address: [10.0.0.2], search: shop}')).document.services,
  ).toEqual([{ type: 'dns', address: '10.0.0.2', search: ['shop'] }]);
});

test.for<[string, string]>([
  [
    lan('dhcp4: true, nameservers: {addresses: [10.0.0.2]}'),
    'lan.nameservers: .* unless the link has a static address',
  ],
  [
    lan('dhcp4: true, gateway4: 10.0.0.1'),
    'lan.gateway4: .* unless the link has a static address of the same IP family as the route',
  ],
  [lan(`${STATIC}, routes: [{to: "::/0", via: "fe80::1"}]`), 'routes.0.: .* no IPv6 address'],
  [lan(`${STATIC}, routes: [{to: 10.9.0.0/16, via: 10.7.0.1, on-link: true}]`), 'routes.0.: .* no on-link'],
  [lan(`${STATIC}, routes: [{to: default, via: 10.0.0.1, mtu: 1400}]`), 'routes.0..mtu: '],
  [lan('addresses: ["fd00::5/64"]'), 'lan: .* router advertisements off'],
  [lan('accept-ra: false'), 'lan.accept-ra: '],
  [lan('dhcp4: true, addresses: [10.0.0.300/24]'), 'addresses.0.: expected an address such as'],
  [lan('dhcp4: true, addresses: [10.0.0.5]'), 'addresses.0.: expected'],
  [lan(`${STATIC}, link-local: []`), 'lan.link-local: .* only guests that use NoCloud'],
  [
    lan(`${STATIC}, link-local: [ipv6], ipv6-privacy: true`),
    'lan.ipv6-privacy: .* only guests that use NoCloud',
  ],
  [lan(`${STATIC}, gateway: 10.0.0.1`), 'lan.gateway: netplan .* refuses'],
  [lan(`${STATIC}, gateway4: "fe80::1"`), 'lan.gateway4: expected an IPv4 address'],
  [lan('dhcp4: maybe'), 'lan.dhcp4: expected true or false'],
  [lan('dhcp4: true, dhcp4-overrides: {use-dns: false}'), 'dhcp4-overrides.use-dns: '],
  [lan(`${STATIC}, "a\\nb": 1`), 'lan..key.: '],
  [lan(STATIC, 'bonds:\n bond0:\n  interfaces:\n  - lan\n  - wan'), '^line 7: bonds.bond0.interfaces.1.: '],
  [lan('<<: [\n{mtu: big},\n{mtu: 1}]'), '^line 3: ethernets.lan.mtu: expected a number'],
  [lan('mtu: 1, mtu: 2'), 'lan.mtu: occurs twice'],
  [lan('mtu:\t1500'), 'has a tab'],
  [lan(STATIC, 'bridges: {br0: {}}'), '^line 3: bridges: '],
  [lan(STATIC, 'vlans: {v: {id: 1, link: wan}}'), 'vlans.v: .* not listed there as a NIC or a bond'],
  [lan('set-name: lan', 'vlans: {v: {id: 1, link: lan}}'), 'vlans.v: .* after its parent link'],
  [lan(STATIC, 'bonds: {up: {interfaces: [lan]}}'), 'bonds.up: .* bond0'],
  [lan(STATIC, 'bonds: {bond0: {interfaces: [lan], parameters: {up-delay: 1s}}}'), 'parameters.up-delay: '],
  [lan(STATIC).replace(`"${MAC}"`, '52:54:00:12:34:56'), 'macaddress: .* add quotes'],
  [lan(STATIC).replace('version: 2', ''), '^version: is missing'],
  ['version: 2\nethernets: {eth0: {dhcp4: true}}', 'eth0: has no MAC address'],
  [entries(`{type: nameserver, address: "${':: '.repeat(1000)}"}`), 'address: .* more than 1000 items'],
  [lan(STATIC, `bonds: {${'x'.repeat(256)}: {}}`), 'up to 255 characters'],
  [entries('{type: Physical}'), 'type: expected one of physical'],
  [entries('{type: bridge, name: br0}'), 'config.1.: .* no links of this type'],
  [
    entries('{type: route, destination: 10.9.0.0/16, gateway: 10.0.0.9}'),
    'config.1.: with the NoCloud data source',
  ],
  [
    entries('{type: nameserver, address: 10.0.0.2, interface: lan}'),
    'config.1..address: with the NoCloud data source',
  ],
  [entries('', 'type: static, address: 10.0.0.5'), 'address: .* assumes /24'],
])('warns: %j', ([text, warning]) => {
  const { document, warnings } = translate(text);
  expect(warnings).toEqual([expect.stringMatching(warning)]);
  expect(document.links).not.toEqual([]);
});

test.for<[string, string]>([
  ['version: 2\nethernets: {all: {match: {name: "en*"}, dhcp4: true}}', 'no address can be translated'],
  [lan('adresses: [10.0.0.5/24]'), 'lan.adresses: netplan'],
  ['version: 2\nethernet: {eth0: {dhcp4: true}}', 'ethernet: netplan'],
  ['version: 3', 'version: expected a number from 1 to 2'],
  ['auto eth0', 'must be YAML'],
  ['a: [', 'line 1'],
  ['- a\n'.repeat(4000), 'more than 8000 YAML tokens'],
])('a file without a translation leaves the guest to DHCP (%#)', ([text, warning]) => {
  expect(translate(text)).toEqual({
    document: null,
    warnings: expect.arrayContaining([expect.stringContaining(warning)]),
  });
});

test('a disabled network stays without links, and a comment is no configuration', () => {
  expect(translate('network: {config: disabled}')).toEqual({
    document: { links: [], networks: [], services: [] },
    warnings: [],
  });
  expect(translate('# later\n')).toEqual({ document: null, warnings: [] });
});
