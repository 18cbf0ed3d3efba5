import { dataPathOf, networkNameOf } from '@metad/kv-store/internal';
import type { Command } from 'commander';
import { type Grant, isEmpty } from '../../operator/grant.ts';
import { editGrant } from '../../operator/grant-edit.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import { type ManageSession, type ProgramOptions, withClient } from '../command/manage-command.ts';
import { type PlannedWrite, writeCommand, writeRetrying } from '../command/write.ts';
import { collect, parseAddress, parseHostName } from '../grants/names.ts';
import { type BootFiles, planBoot, readBootFiles, withSeedKey } from './cloud-init.ts';
import { planChange } from './host-changes.ts';
import { addHostOptions, expectUsable, type HostFlags, readOwners, settingsOf } from './host-flags.ts';
import { differs, firstGrant, type Host, readHost } from './host-record.ts';

interface Addition {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly flags: HostFlags;
  readonly files: BootFiles | null;
}

/** `host add`: registers a machine, or gives it further addresses. */
export function addCommand(options: ProgramOptions): Command {
  const add = writeCommand(
    'add',
    'Let a host read its own data, at /nodes/NAME and as /self/node, or give it further addresses.',
  )
    .argument('<name>', 'Name of the host, such as web-3', parseHostName)
    .argument(
      '[addresses...]',
      'Its IP addresses, each as ADDRESS or ADDRESS@NETWORK',
      collect(parseAddress),
    );
  return addHostOptions(add).action(
    (name: string, addresses: readonly string[], flags: HostFlags, command: Command) => {
      if (addresses.length === 0 && flags.network === undefined)
        throw new CommandError('give an address, or --network if a DHCP hook binds one later', EXIT.usage);
      const addition = { name, addresses, flags, files: readBootFiles(flags.cloud_init) };
      return withClient(command, options, (session) =>
        writeRetrying(() => planAddition(addition, session), flags, session),
      );
    },
  );
}

async function planAddition(
  { name, addresses, flags, files }: Addition,
  session: ManageSession,
): Promise<PlannedWrite> {
  const before = await readHost(name, session);
  expectUsable(flags, before);
  const isOwn = (address: string) => before.clients.some((client) => client.address === address);
  const wanted = addresses.filter((address) => !flags.take_over || !isOwn(address));
  const owners = await readOwners(wanted, flags, session);
  const edit = (grant: Grant) => editGrant(withSeedKey(grant, before, files), flags);
  const clients = [
    ...before.clients.map((client) => ({ address: client.address, ...edit(client) })),
    ...wanted.map((address) => ({ address, ...edit(modelFor(address, before)) })),
  ];
  const network = flags.network && [...flags.network, ...(before.record?.networks ?? [])];
  const plan = planChange({
    before,
    clients,
    parked: edit(modelFor('', before)),
    owners,
    settings: settingsOf({ ...flags, ...(network && { network }) }, clients, before),
    boot: await planBoot(before, files, session),
  });
  if (!differs(clients)) return plan;
  const warning = `the addresses of ${name} differ, and a new one is like the first in its network; see metadctl host show ${name}`;
  return { ...plan, warnings: [...(plan.warnings ?? []), warning] };
}

/** A further address gets the rules of the host, or it could read what they forbid. */
function modelFor(address: string, host: Host): Grant {
  const neighbour = host.clients.find((one) => networkNameOf(one.address) === networkNameOf(address));
  const model = neighbour ?? firstGrant(host);
  if (host.clients.length > 0 || !isEmpty(model)) return model;
  const path = dataPathOf(host.name ?? '');
  return { mapping: new Map([['/node', path]]), rules: [{ path, mode: 1 }] };
}
