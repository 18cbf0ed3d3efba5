import { Literal, textOf } from '../files/value.ts';
import type { BondOptions, Member } from './link.ts';
import { type Field, readAll, type Section } from './section.ts';

/** The bonding modes. The index of each is its number in the Linux driver. */
const MODES = [
  'balance-rr',
  'active-backup',
  'balance-xor',
  'broadcast',
  '802.3ad',
  'balance-tlb',
  'balance-alb',
];

/** The options that cloud-init passes on. Maps netplan's name of each to the name in the Linux bonding driver. */
const OPTIONS = new Map(
  Object.entries({
    'ad-select': 'ad_select',
    'all-members-active': 'all_slaves_active',
    'all-slaves-active': 'all_slaves_active',
    'arp-all-targets': 'arp_all_targets',
    'arp-interval': 'arp_interval',
    'arp-validate': 'arp_validate',
    'down-delay': 'downdelay',
    'fail-over-mac-policy': 'fail_over_mac',
    'gratuitious-arp': 'num_grat_arp',
    'gratuitous-arp': 'num_grat_arp',
    'lacp-rate': 'lacp_rate',
    'learn-packet-interval': 'learn_packet_interval',
    'mii-monitor-interval': 'miimon',
    'min-links': 'min_links',
    mode: 'mode',
    'packets-per-member': 'packets_per_slave',
    'packets-per-slave': 'packets_per_slave',
    primary: 'primary',
    'primary-reselect-policy': 'primary_reselect',
    'transmit-hash-policy': 'xmit_hash_policy',
    'up-delay': 'updelay',
  }),
);
const DRIVER_NAMES = new Set(OPTIONS.values());

export function readMembers(list: Field): Member[] {
  return readAll(list.items(), (member) => {
    const id = member.text();
    return id === undefined ? undefined : { key: member.key, id };
  });
}

/** Reads `params` of version 1, or `parameters` of version 2. */
export function readBondOptions(section: Section, version: 1 | 2): BondOptions {
  const options = new Map<string, string | number | boolean>([['mode', 'balance-rr']]);
  for (const [name, field] of section.rest()) {
    const option = version === 2 ? OPTIONS.get(name) : /^bond_(.*)/.exec(name.replaceAll('-', '_'))?.[1];
    const value =
      option !== undefined && DRIVER_NAMES.has(option)
        ? valueOfOption(option, field)
        : section.findings.gap(field.key);
    if (option !== undefined && value !== undefined) options.set(option, value);
  }
  return options;
}

function valueOfOption(option: string, field: Field): string | number | boolean | undefined {
  if (option === 'mode')
    return field.parse(`one of ${MODES.join(', ')}`, (text) =>
      MODES.find((mode, i) => [mode, `${i}`].includes(text)),
    );
  if (option === 'primary' || !(field.value instanceof Literal)) {
    // Only netplan understands a unit.
    return /^\d+m?s$/.test(textOf(field.value) ?? '')
      ? field.findings.gap(
          field.key,
          'this bond option is omitted from the OpenStack network data, because its value has a unit; write a plain number of milliseconds',
        )
      : field.text();
  }
  return /^\d/.test(field.value.json) ? field.number() : field.flag();
}
