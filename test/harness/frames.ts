// Frames in hexadecimal, from the EtherType on. Bridges and rules check no checksum but that of the IPv4 header.

const hex = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, '0');
const v4 = (address: string): string => Buffer.from(address.split('.').map(Number)).toString('hex');

const METADATA = '169.254.169.254';
/** No machine has these. Otherwise the frames would spoil ARP caches. */
const [GUEST, OTHER] = ['10.0.0.55', '10.0.0.66'];
const LINK_LOCAL = 'fe8000000000000000000000a9fea9fe';
const EC2 = 'fd000ec2000000000000000000000254';
const GUEST_V6 = 'fe800000000000000000000000000005';
/** It shares its multicast group with the link-local metadata address. */
const LOOKALIKE = 'fe800000000000000000000000fea9fe';
const GROUP = 'ff0200000000000000000001fffea9fe';

const tcp = (from: number, to: number): string =>
  `${hex(from, 2)}${hex(to, 2)}00000001000000005002ffff00000000`;
const udp = (from: number, to: number): string => `${hex(from, 2)}${hex(to, 2)}00080000`;

function ipv4(from: string, to: string, protocol: number, payload: string, fragment = 0): string {
  const start = `4500${hex(20 + payload.length / 2, 2)}0000${hex(fragment, 2)}40${hex(protocol, 1)}`;
  const words = (start + v4(from) + v4(to)).match(/..../g) ?? [];
  const sum = words.reduce((total, word) => total + Number.parseInt(word, 16), 0) % 0xffff;
  return `0800${start}${hex(0xffff - sum, 2)}${v4(from)}${v4(to)}${payload}`;
}

const ipv6 = (from: string, to: string, protocol: number, payload: string): string =>
  `86dd60000000${hex(payload.length / 2, 2)}${hex(protocol, 1)}ff${from}${to}${payload}`;
const neighbour = (type: number, target: string): string =>
  ipv6(GUEST_V6, GROUP, 58, `${hex(type, 1)}00000000000000${target}`);
const tagged = (id: number, frame: string, type = '8100'): string => `${type}${hex(id, 2)}${frame}`;

export const arp = (sender: string, target: string): string =>
  `08060001080006040001020000000001${v4(sender)}000000000000${v4(target)}`;

const REQUEST = ipv4(GUEST, METADATA, 6, tcp(40000, 80));
const ANSWER = ipv4(METADATA, GUEST, 6, tcp(80, 40000));

/** Frames for the metadata address that no listener may get. */
export const NOT_HTTP = [
  ipv4(GUEST, METADATA, 6, tcp(40000, 22)),
  ipv4(GUEST, METADATA, 17, udp(40000, 80)),
  ipv4(GUEST, METADATA, 6, tcp(40000, 80), 0x2000),
  ipv6(GUEST_V6, LINK_LOCAL, 58, '8600000040000708'),
];

/** No machine on a bridge of the gateway may get these from another. */
const METADATA_FRAMES: Readonly<Record<string, string>> = {
  'a request': REQUEST,
  'a request to another port': ipv4(GUEST, METADATA, 6, tcp(40000, 443)),
  'a request with a VLAN tag': tagged(5, REQUEST),
  'an answer': ANSWER,
  'an answer with a VLAN tag': tagged(5, ANSWER),
  'an answer with a priority tag': tagged(0, ANSWER),
  'an answer with two priority tags': tagged(0, tagged(0, ANSWER)),
  'an answer with a priority tag behind a VLAN tag': tagged(5, tagged(0, ANSWER, '88a8')),
  'an ARP question': arp(GUEST, METADATA),
  'an ARP claim': arp(METADATA, GUEST),
  'an IPv6 request': ipv6(GUEST_V6, LINK_LOCAL, 6, tcp(40000, 80)),
  'an IPv6 answer': ipv6(LINK_LOCAL, GUEST_V6, 6, tcp(80, 40000)),
  'a neighbour solicitation': neighbour(135, LINK_LOCAL),
  'a neighbour advertisement': neighbour(136, LINK_LOCAL),
  "a request to EC2's IPv6 address": ipv6(GUEST_V6, EC2, 6, tcp(40000, 80)),
  "an answer from EC2's IPv6 address": ipv6(EC2, GUEST_V6, 6, tcp(80, 40000)),
  "a solicitation for EC2's IPv6 address": neighbour(135, EC2),
  "an advertisement of EC2's IPv6 address": neighbour(136, EC2),
};

/** The gateway must leave these alone. */
const OTHER_FRAMES: Readonly<Record<string, string>> = {
  'a DHCP request': ipv4('0.0.0.0', '255.255.255.255', 17, udp(68, 67)),
  'a DHCP reply': ipv4(OTHER, '255.255.255.255', 17, udp(67, 68)),
  HTTP: ipv4(GUEST, OTHER, 6, tcp(40000, 80)),
  "cloud-init's request to instance-data": ipv4(GUEST, OTHER, 6, tcp(40000, 8773)),
  'HTTP to another link-local address': ipv4(GUEST, '169.254.169.253', 6, tcp(40000, 80)),
  'HTTP with a VLAN tag': tagged(5, ipv4(GUEST, OTHER, 6, tcp(40000, 80))),
  'HTTP with two VLAN tags': tagged(5, tagged(6, ipv4(GUEST, OTHER, 6, tcp(40000, 80))), '88a8'),
  'HTTP over IPv6': ipv6(GUEST_V6, LOOKALIKE, 6, tcp(40000, 80)),
  ARP: arp(GUEST, OTHER),
  'a solicitation in the same multicast group': neighbour(135, LOOKALIKE),
  RARP: `8035${'00'.repeat(28)}`,
};

/** Harmless frames come first and last. If they arrive, the path was open for all of the others. */
const FRAMES = Object.entries(OTHER_FRAMES).toSpliced(1, 0, ...Object.entries(METADATA_FRAMES));
export const EVERYTHING = FRAMES.map(([name]) => name);
export const HARMLESS = Object.keys(OTHER_FRAMES);

const sourceOf = (index: number): string => `02:00:00:00:ff:${hex(index, 1)}`;

/** A frame to all machines. The index becomes its source address. */
export const broadcast = (frame: string, index = 0): string =>
  `ffffffffffff${sourceOf(index).replaceAll(':', '')}${frame}`;

/** The arguments of `send` for all of the frames above. */
export const ALL_FRAMES = FRAMES.map(([, frame], index) => broadcast(frame, index)).join(' ');

/** The names of the frames in the output of `heard`. */
export const namesIn = (heard: string): string[] =>
  FRAMES.flatMap(([name], index) => (heard.includes(sourceOf(index)) ? [name] : []));
