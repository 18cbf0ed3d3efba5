import type { MetadataValue } from '@metad/metad-api/client';
import { z } from 'zod';

// cloud-init reads the network configuration of OpenStack in another format than that of its own documents.

const TEXTS = z.array(z.string()).default([]);
const NUMBER = z.string().regex(/^\d+$/, 'expected a number').transform(Number).optional();
const CARD = z.strictObject({
  match: z.strictObject({ macaddress: z.string() }).optional(),
  'set-name': z.string().optional(),
  mtu: NUMBER,
  dhcp4: z.string().optional(),
  dhcp6: z.string().optional(),
  addresses: TEXTS,
  gateway4: z.string().optional(),
  gateway6: z.string().optional(),
  routes: z.array(z.strictObject({ to: z.string(), via: z.string(), metric: NUMBER })).default([]),
  nameservers: z.strictObject({ addresses: TEXTS, search: TEXTS }).optional(),
});
type Card = z.output<typeof CARD>;

/** Version 2, as far as OpenStack's format can express it. All values are texts. */
const NETWORK_CONFIG = z.strictObject({ version: z.literal('2'), ethernets: z.record(z.string(), CARD) });

/** Returns the content of OpenStack's `network_data.json`, or the part of the configuration that it can't express. */
export function networkDataOf(networkConfig: MetadataValue): string | { readonly problem: string } {
  const inner = typeof networkConfig === 'object' ? networkConfig.network : undefined;
  const parsed = NETWORK_CONFIG.safeParse(inner ?? networkConfig);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(({ path, message }) => [...path, message].join(': '));
    return { problem: problems.join('; ') };
  }
  const cards = Object.entries(parsed.data.ethernets);
  return JSON.stringify({
    links: cards.map(([id, card]) => linkOf(id, card)),
    networks: cards.flatMap(([id, card]) => networksOf(id, card)),
  });
}

function linkOf(id: string, { match, mtu, 'set-name': name }: Card): object {
  return {
    id,
    type: 'phy',
    name: name ?? (match === undefined ? id : undefined),
    ethernet_mac_address: match?.macaddress,
    mtu,
  };
}

function networksOf(link: string, card: Card): object[] {
  const { addresses, dhcp4, dhcp6, nameservers } = card;
  const dns = { dns_nameservers: nameservers?.addresses, dns_search: nameservers?.search };
  const isOn = (flag: string | undefined): boolean => /^(?:true|yes|on)$/i.test(flag ?? '');
  const networks = [
    ...addresses.map((address) => ({ type: familyOf(address), ip_address: address })),
    ...(isOn(dhcp4) ? [{ type: 'ipv4_dhcp' }] : []),
    ...(isOn(dhcp6) ? [{ type: 'ipv6_dhcp' }] : []),
  ];
  return networks.map((network, i) => {
    const family = network.type.replace('_dhcp', '');
    const isFirstOfFamily = networks.findIndex(({ type }) => type.startsWith(family)) === i;
    return {
      id: `${link}-${i}`,
      link,
      ...network,
      ...(isFirstOfFamily && waysOut(card, family)),
      ...(i === 0 && dns),
    };
  });
}

/** The gateway and the routes of one address family. */
function waysOut({ gateway4, gateway6, routes }: Card, type: string): object {
  const own = routes.filter(({ via }) => familyOf(via) === type);
  const everywhere = type === 'ipv4' ? '0.0.0.0/0' : '::/0';
  return {
    gateway: type === 'ipv4' ? gateway4 : gateway6,
    routes: own.map(({ to, via, metric }) => ({
      network: to === 'default' ? everywhere : to,
      gateway: via,
      metric,
    })),
  };
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return address.includes(':') ? 'ipv6' : 'ipv4';
}
