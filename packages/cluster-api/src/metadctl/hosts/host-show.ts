import type { Command } from 'commander';
import { printable } from '../command/changes.ts';
import { manageCommand, type ProgramOptions, withClient } from '../command/manage-command.ts';
import { formatTable } from '../command/output.ts';
import { formatGrant, shownGrant } from '../grants/grant.ts';
import { type Client, differs, firstGrant, HOST_ARGUMENT, type Host, readExisting } from './host-record.ts';

/** `host show`: everything about one host. */
export function showCommand(options: ProgramOptions): Command {
  return manageCommand('show', 'Show the addresses, the mapping, the rules and the ids of a host.')
    .argument(...HOST_ARGUMENT)
    .action((text: string, _flags: unknown, command: Command) =>
      withClient(command, options, async (session) => {
        const { host, clients } = await readExisting(text, session);
        session.show(documentsOf(host, clients), {
          table: () => formatHost(host),
          value: () => clients.map(({ address }) => address).join('\n'),
        });
      }),
    );
}

/** One document for each of these clients, or one without an address if there is none. */
export function documentsOf(host: Host, clients: readonly Client[]): object[] {
  const { name, record } = host;
  const shared = record && {
    id: record.id,
    instanceId: record.instanceId,
    tenant: record.tenant ?? null,
    session: record.session ?? null,
    addresses: record.addresses,
    networks: record.networks,
    files: record.files,
    differs: Object.keys(record.differs),
  };
  if (clients.length === 0) return [{ name, address: null, ...shownGrant(firstGrant(host)), ...shared }];
  return clients.map((client) => ({ name, address: client.address, ...shownGrant(client), ...shared }));
}

function formatHost(host: Host): string {
  const { clients } = host;
  const name = printable(host.name ?? '-');
  const title = `${name}  ${clients.map(({ address }) => address).join(' ') || '(no address)'}`;
  if (!differs(clients)) return [title, ...formatGrant(firstGrant(host)), ...formatRecord(host)].join('\n');
  return [
    title,
    ...formatRecord(host),
    ...clients.flatMap((client) => ['', client.address, ...formatGrant(client)]),
    '',
    `The addresses differ. To make them equal, run metadctl host edit ${name} --like ADDRESS.`,
  ].join('\n');
}

function formatRecord({ record }: Host): string[] {
  if (record === null) return [];
  const { id, instanceId, tenant = '', session = '', networks, files } = record;
  const rows = Object.entries({
    id,
    'instance-id': instanceId,
    tenant,
    'session tokens': session,
    networks: networks.join() === 'default' ? '' : networks.join(' '),
    'boot files': files.join(' '),
  }).filter(([, value]) => value !== '');
  return [formatTable(rows.map(([label, value]) => [`  ${label}:`, printable(value)]))];
}
