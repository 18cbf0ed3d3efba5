import { canonicalPath } from '@metad/kv-store/internal';
import type { Reader } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { type ListEntry, Listing, parseLimit } from '../framework/listing.ts';
import { manageCommand } from '../framework/manage-command.ts';

const MAX_PAGE_READERS = 1000;

/** `client.audience` is the API's name for such queries, and has nothing to do with JWTs. */
export function readersCommand(): Command {
  return manageCommand(
    'readers',
    'List the hosts, addresses and IP ranges that can read any value at or below a path.',
  )
    .argument('<path>', 'Path in the metadata, such as /nodes/web-1', canonicalPath)
    .option('--limit <number>', 'Maximum number of rows to list. Default: no limit', parseLimit)
    .sessionAction(async (session, path: string, flags: { readonly limit?: number }) => {
      const { client, signal, warn } = session;
      const listing = new Listing(session, ['HOST', 'ADDRESS', 'KEY', 'RULE', 'SEES']);
      let left = flags.limit ?? Number.POSITIVE_INFINITY;
      let cursor: string | null = null;
      do {
        const pageSize = Math.min(left, MAX_PAGE_READERS);
        const page = await client.audience.readersPage(path, { pageSize, cursor, signal });
        listing.add(page.items.map(entryOf));
        left -= page.items.length;
        cursor = page.cursor as string | null;
      } while (cursor !== null && left > 0 && !session.isOutputClosed());
      listing.end(`Nobody can see a value at or below ${printable(path)}.`);
      if (cursor !== null && left === 0) warn('the list was truncated at --limit; there may be more readers');
    });
}

function entryOf(reader: Reader): ListEntry {
  const { host, address, range, keys, rule, value, bootFiles } = reader;
  const files = bootFiles.length === 0 ? [] : [`boot files: ${bootFiles.join(' ')}`];
  const cells = [
    host ?? '-',
    address ?? range ?? '-',
    keys.map((key) => key.slice(1)).join(',') || '-',
    rule !== null ? `allow ${rule}` : value === null ? '-' : '(its mapping)',
    [...(value === null ? [] : [value]), ...files].join(', '),
  ];
  return { document: reader, cells: cells.map(printable), value: address ?? range ?? host };
}
