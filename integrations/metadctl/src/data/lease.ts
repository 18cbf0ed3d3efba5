import type { LeaseStatus } from '@metad/metad-api/client';
import { Command } from 'commander';
import { formatSpan, listUpTo, plural, printable } from '../../../operator-shared/src/text.ts';
import { parseWrittenPath } from '../framework/argument-parsers.ts';
import { conflict, notFound, onStatus } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { type ListEntry, Listing } from '../framework/listing.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { type WriteFlags, writeCommand } from '../framework/write.ts';

const HEADINGS = ['NAME', 'HOLDER', 'TOKEN', 'REMAINING', 'WAITERS', 'VALUES'];
/** How many waiters and values a row of the table lists. JSON and YAML have all. */
const MAX_LISTED = 3;
const PAGE_SIZE = 1000;

const RELEASE_NOTES = `
The next waiter gets the lease at once, but the holder learns of the loss only at
its next renewal. Until then both may run, and only fenced writes are refused. If
you can, stop the holder instead. An undo does not restore the deleted values.`;

export function leaseCommand(): Command {
  const list = manageCommand(
    'list',
    'List the leases with their holders, remaining time, waiters and values.',
  )
    .argument('[path]', 'Show only the leases at and below this path', '/')
    .sessionAction(listLeases);
  const release = writeCommand('release', 'End a lease that somebody holds, and delete its values.')
    .argument('<name>', 'Name of the lease, as shown by metadctl lease list', parseWrittenPath)
    .addHelpText('after', RELEASE_NOTES)
    .sessionAction(releaseLease);
  return new Command('lease')
    .description('Show and break leases, such as those of metadctl lock.')
    .addCommand(list)
    .addCommand(release);
}

async function listLeases(session: ManageSession, path: string): Promise<void> {
  const { client, signal, isOutputClosed } = session;
  const listing = new Listing(session, HEADINGS);
  const page: ListEntry[] = [];
  for await (const lease of client.leases.list(path, { signal })) {
    page.push({ document: lease, cells: cellsOf(lease), value: lease.name });
    if (page.length === PAGE_SIZE) listing.add(page.splice(0));
    if (isOutputClosed()) return;
  }
  listing.add(page);
  listing.end(`Nobody holds a lease at or below ${printable(path)}.`);
}

function cellsOf({ name, holder, token, ttl, remaining, waiters = [], values = [] }: LeaseStatus): string[] {
  const time = `${remaining === undefined ? '?' : formatSpan(remaining * 1000)} of ${formatSpan(ttl * 1000)}`;
  const lists = [waiters, values].map((list) => listUpTo(MAX_LISTED, list));
  return [name, holder, String(token), time, ...lists].map((cell) => printable(cell) || '-');
}

async function releaseLease(session: ManageSession, name: string, flags: WriteFlags): Promise<void> {
  const { client, signal, output, print, show } = session;
  const lease = await client.leases.get(name, { signal });
  if (lease === null) throw notFound(`nobody holds the lease ${printable(name)}`);
  if (output === 'table') print(formatTable([HEADINGS, cellsOf(lease)]));
  const value = () => lease.name;
  if (flags.dry_run) return show(lease, { table: () => 'This was a dry run; nothing was changed.', value });
  const deletion = lease.values?.length ? `, and delete its ${plural(lease.values.length, 'value')}` : '';
  if (!flags.yes) await confirm(`Take ${lease.name} from ${printable(lease.holder)}${deletion}?`, signal);
  // The token keeps this from releasing the lease of a later holder.
  const result = await client.leases.release(lease, { signal }).catch(onStatus(412, null));
  if (result === null)
    throw conflict(
      `the lease that ${printable(lease.holder)} held has ended in the meantime, so nothing was released`,
    );
  show(lease, { table: () => 'Released. The holder may keep running until its next renewal.', value });
}
