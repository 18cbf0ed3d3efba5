import { allNetworksOf } from '@metad/kv-store/internal/vm/host-model';
import type { MetadManageClient, RosterHost } from '@metad/metad-api/client';
import { orderOf, sortKeyOf } from '@metad/metad-api/internal/vm/host-order';
import { vmNameOf } from '../../../operator-shared/src/hosts/conditions.ts';
import { csvLine } from '../../../operator-shared/src/spreadsheet-cells.ts';
import { explainGuestStatus } from '../delivery/states.ts';
import type { HostFilter } from '../state/route.ts';
import { pause } from '../state/session.ts';
import { hostListOptions } from './host-search.ts';

const PAGE_HOSTS = 500;
const RETRY_MS = 500;
/** How long the object URL stays valid. The browser needs it until the download has begun. */
const DOWNLOAD_MS = 60_000;

const COLUMNS: Readonly<Record<string, (host: RosterHost) => string>> = {
  name: ({ name }) => name,
  state: ({ standing: guestStatus }) => guestStatus?.state ?? '',
  failed: ({ standing: guestStatus }) => (guestStatus?.failure ? 'yes' : 'no'),
  reason: ({ standing: guestStatus }) => (guestStatus ? explainGuestStatus(guestStatus) : ''),
  last_read: ({ standing: guestStatus }) => guestStatus?.asked ?? '',
  addresses: ({ addresses }) => addresses.join(' '),
  networks: (host) => allNetworksOf(host).join(' '),
  tenant: ({ tenant = '' }) => tenant,
  instance_id: ({ instanceId }) => instanceId,
  boot_files: ({ files }) => files.join(' '),
  mac_addresses: ({ macs = [] }) => macs.join(' '),
  profiles: ({ profiles = [] }) => profiles.join(' '),
  enrolled_vm: (host) => vmNameOf(host) ?? '',
};

/**
 * Returns all hosts that match the filter as CSV, in the filter's order. It reads them in the stored order and sorts
 * them here, because in any other order each page takes a scan of all hosts. A page comes without the hosts' states
 * (`surveyed` is null) while the node still waits for the other members' responses. Such a page is read again.
 */
export async function exportHosts(
  client: MetadManageClient,
  filter: HostFilter,
  { signal, onProgress }: { readonly signal: AbortSignal; readonly onProgress: (hosts: number) => void },
): Promise<string> {
  const { sort, descending, natural, ...options } = hostListOptions(filter);
  const rows = [];
  for (let cursor: string | null = null; ;) {
    const page = await client.fleet.roster({
      ...options,
      cursor,
      pageSize: PAGE_HOSTS,
      signal,
      consistency: 'local',
    });
    if (page.surveyed === null) {
      await pause(RETRY_MS);
      continue;
    }
    for (const host of page.hosts)
      rows.push({
        sortKey: sortKeyOf(host, sort),
        line: csvLine(Object.values(COLUMNS).map((cellOf) => cellOf(host))),
      });
    onProgress(rows.length);
    if (page.cursor === null) break;
    cursor = page.cursor;
  }
  const order = orderOf({ sort, descending, natural });
  rows.sort((a, b) => order(a.sortKey, b.sortKey));
  return csvLine(Object.keys(COLUMNS)) + rows.map(({ line }) => line).join('');
}

export function download(name: string, csv: string): void {
  // Without the byte order mark, Excel does not read UTF-8.
  const href = URL.createObjectURL(new Blob(['\ufeff', csv], { type: 'text/csv' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}
