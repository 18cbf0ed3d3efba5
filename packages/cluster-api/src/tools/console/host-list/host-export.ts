import type { MetadManageClient, RosterHost } from '@metad/metad-api/client';
import { orderOf, placeOf } from '@metad/metad-api/internal/host-order';
import { csvLine } from '../../shared/formulas.ts';
import { explainStanding } from '../delivery/states.ts';
import type { HostFilter } from '../state/route.ts';
import { pause } from '../state/session.ts';
import { rosterOptions } from './host-search.ts';

const PAGE_HOSTS = 500;
const RETRY_MS = 500;
/** A browser needs the address until the download has begun. */
const DOWNLOAD_MS = 60_000;

const COLUMNS: Readonly<Record<string, (host: RosterHost) => string>> = {
  name: ({ name }) => name,
  state: ({ standing }) => standing?.state ?? '',
  failed: ({ standing }) => (standing?.failure ? 'yes' : 'no'),
  reason: ({ standing }) => (standing ? explainStanding(standing) : ''),
  last_read: ({ standing }) => standing?.asked ?? '',
  addresses: ({ addresses }) => addresses.join(' '),
  networks: ({ networks }) => networks.join(' '),
  tenant: ({ tenant = '' }) => tenant,
  instance_id: ({ instanceId }) => instanceId,
  boot_files: ({ files }) => files.join(' '),
};

/** All pages of the list, in its order. They are read by name, because each page in another order takes a scan of all hosts. */
export async function exportHosts(
  client: MetadManageClient,
  filter: HostFilter,
  { signal, onProgress }: { readonly signal: AbortSignal; readonly onProgress: (hosts: number) => void },
): Promise<string> {
  const { sort, descending, ...options } = rosterOptions(filter);
  const rows = [];
  for (let cursor: string | null = null; ; ) {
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
        place: placeOf(host, sort),
        line: csvLine(Object.values(COLUMNS).map((cellOf) => cellOf(host))),
      });
    onProgress(rows.length);
    if (page.cursor === null) break;
    cursor = page.cursor;
  }
  const order = orderOf({ sort, descending });
  rows.sort((a, b) => order(a.place, b.place));
  return csvLine(Object.keys(COLUMNS)) + rows.map(({ line }) => line).join('');
}

export function download(name: string, csv: string): void {
  // Without the byte order mark, Excel does not read UTF-8.
  const href = URL.createObjectURL(new Blob(['\ufeff', csv], { type: 'text/csv' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}
