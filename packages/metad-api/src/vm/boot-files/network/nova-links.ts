import type { Link } from './link.ts';
import type { Findings } from './section.ts';

/** Linux takes no longer name of an interface. */
const MAX_NAME_CHARACTERS = 15;

export interface NovaLink {
  /** The link, with the MAC address that a bond inherits from its members. */
  readonly link: Link;
  /** An item of `links` in `network_data.json`. */
  readonly item: object;
}

/** Translates the links that Nova's format can express: NICs, bonds of NICs, and VLANs on both. */
export function novaLinks(links: readonly Link[], findings: Findings): NovaLink[] {
  const translated = new Map<string, NovaLink>();
  const translatedLink = (id: string, type: Link['type']): Link | undefined => {
    const link = translated.get(id)?.link;
    return link?.type === type ? link : undefined;
  };
  let bonds = 0;
  for (const type of ['physical', 'bond', 'vlan']) {
    for (const link of links.filter((one) => one.type === type)) {
      let next: NovaLink | undefined;
      if (translated.has(link.id)) findings.fault(link.key, 'another link has the same name');
      else if (link.type === 'physical') next = nic(link, findings);
      else if (link.type === 'vlan')
        next = vlan(
          link,
          translatedLink(link.parent, 'physical') ?? translatedLink(link.parent, 'bond'),
          findings,
        );
      else next = bond(link, { number: bonds, nicOf: (id) => translatedLink(id, 'physical') }, findings);
      if (next === undefined) continue;
      translated.set(link.id, next);
      if (link.type === 'bond') bonds += 1;
    }
  }
  return [...translated.values()];
}

function nic(link: Link, findings: Findings): NovaLink {
  const { id, key, name, mac, mtu } = link;
  // An invented address would satisfy the schema, but match no NIC.
  if (mac === undefined)
    findings.gap(
      key,
      "has no MAC address; with the OpenStack data source, cloud-init finds the NIC by name, but Windows, Talos and Nova's schema need a MAC address",
    );
  return { link, item: { id, type: 'phy', name, ethernet_mac_address: mac, mtu } };
}

function bond(
  link: Extract<Link, { type: 'bond' }>,
  { number, nicOf }: { readonly number: number; readonly nicOf: (id: string) => Link | undefined },
  findings: Findings,
): NovaLink | undefined {
  const { id, key, name, mtu } = link;
  const members = link.members.flatMap(
    (member) =>
      nicOf(member.id) ??
      findings.gap(
        member.key,
        'this bond member is omitted from the OpenStack network data, because it is not listed there as a physical interface',
      ) ??
      [],
  );
  if (members.length === 0)
    return findings.drop(
      key,
      'this bond is omitted from the OpenStack network data, because it has no usable members',
    );
  if (name !== `bond${number}`)
    findings.gap(
      key,
      `with the OpenStack data source, most versions of cloud-init rename this bond to bond${number}`,
    );
  const mac = link.mac ?? members.find((member) => member.mac !== undefined)?.mac;
  const options = new Map(link.options);
  if (options.has('primary')) {
    const primary = members.find((member) => member.id === options.get('primary'))?.name;
    if (primary !== undefined) options.set('primary', primary);
    else {
      options.delete('primary');
      findings.gap(
        key,
        '"primary" is omitted from the OpenStack network data, because it does not refer to a bond member with a fixed interface name',
      );
    }
  }
  const item = {
    id,
    type: 'bond',
    name,
    ethernet_mac_address: mac,
    mtu,
    bond_links: members.map((member) => member.id),
  };
  const prefixed = [...options].map(([option, value]) => [`bond_${option}`, value]);
  return { link: { ...link, mac }, item: { ...item, ...Object.fromEntries(prefixed) } };
}

function vlan(
  link: Extract<Link, { type: 'vlan' }>,
  parent: Link | undefined,
  findings: Findings,
): NovaLink | undefined {
  const { id, key, mtu, vlanId } = link;
  if (parent === undefined)
    return findings.drop(
      key,
      'this VLAN is omitted from the OpenStack network data, because its parent link is not listed there as a NIC or a bond',
    );
  const name = `${parent.name ?? 'NIC'}.${vlanId}`;
  if (name.length > MAX_NAME_CHARACTERS)
    findings.gap(
      key,
      'with the OpenStack data source, cloud-init names this VLAN after its parent link and its VLAN id, and that name is too long for Linux; shorten the name of its parent link',
    );
  else if (parent.name === undefined || name !== link.name)
    findings.gap(
      key,
      'with the OpenStack data source, cloud-init names this VLAN after its parent link and its VLAN id, as in eth0.7',
    );
  // cloud-init fails without the field `vlan_mac_address`, but takes null.
  const mac = link.mac ?? parent.mac ?? null;
  return {
    link,
    item: { id, type: 'vlan', vlan_link: parent.id, vlan_id: vlanId, vlan_mac_address: mac, mtu },
  };
}
