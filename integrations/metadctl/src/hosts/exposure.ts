import { EVERY_TENANT } from '@metad/kv-store/internal/vm/host-model';
import type { ExposedPaths } from '@metad/metad-api/client';
import { Command } from 'commander';
import { recordDifferences } from '../../../operator-shared/src/differences.ts';
import { describeExposed, planExposure } from '../../../operator-shared/src/exposures.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseWrittenPath } from '../framework/argument-parsers.ts';
import { notFound, usageError } from '../framework/command-error.ts';
import { Listing } from '../framework/listing.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { selectExistingHost } from './find-host.ts';

const READER = ['<reader>', 'Name of a host, an address without a host, or an IP range'] as const;
const PATH_HELP = 'Path of an allow rule, a mapping target or a profile, exactly as the reader has it';

export function exposureCommand(): Command {
  const add = writeCommand('add', 'Let a machine see data of other tenants at a path that it already has.')
    .argument(...READER)
    .argument('<path>', PATH_HELP, parseWrittenPath)
    .argument(
      '<tenants...>',
      'Tenants whose data it may see there, or "*" for all present and future tenants',
    )
    .sessionAction(async (session, reader: string, path: string, tenants: string[], flags: WriteFlags) => {
      for (const tenant of tenants) await expectTenant(tenant, session);
      await change(
        reader,
        (paths) => ({ ...paths, [path]: [...(paths[path] ?? []), ...tenants] }),
        flags,
        session,
      );
    });
  const confirm = writeCommand(
    'confirm',
    'Keep an exposure that the upgrade has stored, and end its health warning.',
  )
    .argument(...READER)
    .sessionAction((session, reader: string, flags: WriteFlags) =>
      change(reader, (paths) => expectSome(reader, paths), flags, session),
    );
  const remove = writeCommand(
    'remove',
    'Hide the data of other tenants from a machine again. Its grant stays.',
  )
    .argument(...READER)
    .argument('[path]', `${PATH_HELP}. Default: all paths`, parseWrittenPath)
    .sessionAction((session, reader: string, path: string | undefined, flags: WriteFlags) => {
      const without = (paths: ExposedPaths): ExposedPaths => {
        const kept = Object.entries(expectSome(reader, paths, path)).filter(([one]) => one !== (path ?? one));
        return Object.fromEntries(kept);
      };
      return change(reader, without, flags, session);
    });
  return new Command('exposure')
    .description('Manage which machines may see data of other tenants.')
    .addCommand(listCommand())
    .addCommand(add)
    .addCommand(confirm)
    .addCommand(remove);
}

function expectSome(reader: string, paths: ExposedPaths, path?: string): ExposedPaths {
  if (Object.keys(paths).some((one) => one === (path ?? one))) return paths;
  throw notFound(
    printable(
      `${path ?? 'nothing'} is ${path ? 'not ' : ''}exposed to ${reader}; see metadctl exposure list`,
    ),
  );
}

/** Refuses a tenant that nothing has, because it is probably misspelled. */
async function expectTenant(tenant: string, { client, signal }: ManageSession): Promise<void> {
  if (tenant === '') throw usageError('a tenant must not be empty; data without a tenant needs no exposure');
  if (tenant === EVERY_TENANT || (await client.hosts.page({ tenant, pageSize: 1, signal })).items.length > 0)
    return;
  for (const owners of [client.networks, client.profiles, client.leftovers])
    for await (const owner of owners.list({ signal })) if (owner.tenant === tenant) return;
  throw notFound(printable(`no host, profile or network has the tenant "${tenant}"; check its spelling`));
}

function change(
  name: string,
  edit: (paths: ExposedPaths) => ExposedPaths,
  flags: WriteFlags,
  session: ManageSession,
): Promise<void> {
  const makePlan = async () => {
    const { items, version } = await session.client.exposures.page({ reader: name, signal: session.signal });
    const [present] = items;
    if (present === undefined && !name.includes('/')) await selectExistingHost(name, session);
    const { reader = name, paths = {}, confirmed = true } = present ?? {};
    const plan = planExposure(reader, { present, version }, edit(paths));
    const confirmation = recordDifferences(`exposure ${reader}`, { unconfirmed: !confirmed }, {});
    return { ...plan, differences: [...plan.differences, ...confirmation] };
  };
  return writeRetrying(makePlan, flags, session);
}

function listCommand(): Command {
  return manageCommand('list', 'List the machines that may see data of other tenants.').sessionAction(
    async (session) => {
      const listing = new Listing(session, ['READER', 'CONFIRMED', 'MAY SEE']);
      let cursor: string | null | undefined;
      while (cursor !== null && !session.isOutputClosed()) {
        const page = await session.client.exposures.page({ cursor, signal: session.signal });
        listing.add(
          page.items.map((item) => ({
            document: item,
            cells: [
              printable(item.reader),
              item.confirmed ? 'yes' : 'no',
              describeExposed(item.paths).join('; '),
            ],
            value: item.reader,
          })),
        );
        cursor = page.cursor;
      }
      listing.end('No machine may see data of other tenants.');
    },
  );
}
