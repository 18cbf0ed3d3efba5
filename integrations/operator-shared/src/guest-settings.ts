import type { ClusterStatus } from '@metad/metad-api/client';
import { type ClusterView, listNodes } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';
import { printable } from './text.ts';

type GuestSettings = NonNullable<ClusterStatus['guest_settings']>;

/** Describes each setting. Equal texts mean equal behavior. */
const SETTINGS: readonly ((settings: GuestSettings) => string)[] = [
  ({ xff, trusted_proxies: proxies }) =>
    xff
      ? `xff is on with ${proxies.length > 0 ? `trusted_proxies ${[...new Set(proxies)].sort()}` : 'no trusted_proxies'}`
      : 'xff is off',
  ({ neutron_secret }) => `neutron_secret is ${neutron_secret ? 'set' : 'not set'}`,
];

/** Returns a fault for each setting by which the members identify guests differently. */
export function findGuestSettingFaults({ members, invited }: ClusterView): Fault[] {
  const reporting = [...members, ...invited].flatMap(({ id, status }) =>
    status?.guest_settings ? { id, settings: status.guest_settings } : [],
  );
  return SETTINGS.flatMap((describe) => {
    const groups = [...Map.groupBy(reporting, ({ settings }) => describe(settings))];
    if (groups.length < 2) return [];
    const list = groups.map(([text, nodes]) => `${printable(text)} on ${listNodes(nodes)}`).join('; ');
    return {
      fault: `the members identify guests differently, so some members may refuse the guests behind a proxy: ${list}`,
      remedy: 'give all members the same setting, and restart those that you change',
    };
  });
}

/** The file is easy to forget after an outage. */
export function findServeStaleFaults({ members, invited }: ClusterView): Fault[] {
  const nodes = [...members, ...invited].filter(({ status }) => status?.guest_settings?.serve_stale);
  const fault = `the file serve-stale exists on ${listNodes(nodes)}, so during an outage the new owner of an address can get the previous owner's data`;
  const remedy = 'delete the file from the data directory, unless your site never reuses addresses';
  return nodes.length === 0 ? [] : [{ fault, remedy }];
}
