import type { WriteResult } from '@metad/metad-api/client';
import { Command } from 'commander';
import { printable } from '../../operator/text.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import {
  type ManageSession,
  manageCommand,
  type ProgramOptions,
  withClient,
} from '../command/manage-command.ts';
import { statusOf } from '../command/write.ts';
import { expectLevel } from '../grants/level.ts';
import { parseAddress } from '../grants/names.ts';
import { addCommand } from './host-add.ts';
import { editCommand } from './host-edit.ts';
import { TAKE_OVER } from './host-flags.ts';
import { listCommand } from './host-list.ts';
import { removeCommand } from './host-remove.ts';
import { REPORT_COMMANDS } from './host-reports.ts';
import { showCommand } from './host-show.ts';

/** `host`: the machines that read metadata. */
export function hostCommand(options: ProgramOptions): Command {
  const host = new Command('host').description('Manage the hosts that read metadata.').helpCommand(false);
  for (const make of [
    addCommand,
    listCommand,
    showCommand,
    editCommand,
    removeCommand,
    bindCommand,
    releaseCommand,
    ...REPORT_COMMANDS,
  ])
    host.addCommand(make(options));
  return host;
}

// `bind` and `release` send one write and read nothing, because the scope `addresses` allows no more.

function addressCommand(name: string, description: string): Command {
  return manageCommand(name, description)
    .argument('<host>', 'Name of the host')
    .argument('<address>', 'ADDRESS or ADDRESS@NETWORK', parseAddress);
}

function bindCommand(options: ProgramOptions): Command {
  return addressCommand(
    'bind',
    'Give a host an address, as a DHCP hook does. The scope "addresses" is enough.',
  )
    .option(...TAKE_OVER)
    .action(
      (name: string, address: string, { take_over: takeOver }: { take_over?: true }, command: Command) =>
        withClient(command, options, (session) => {
          const binding = session.client.hosts.bind(name, address, { takeOver, signal: session.signal });
          return report('host bind', binding, `${printable(name)} has ${address}.`, session);
        }),
    );
}

function releaseCommand(options: ProgramOptions): Command {
  return addressCommand('release', 'Take an address from a host, if it still has it. The host stays.').action(
    (name: string, address: string, _flags: unknown, command: Command) =>
      withClient(command, options, (session) => {
        const release = session.client.hosts.release(name, address, { signal: session.signal });
        return report('host release', release, `${printable(name)} does not have ${address} now.`, session);
      }),
  );
}

async function report(
  command: string,
  writing: Promise<WriteResult>,
  text: string,
  session: ManageSession,
): Promise<void> {
  const { version, warnings = [] } = await writing.catch(async (error: unknown) => {
    const status = statusOf(error);
    if (!(error instanceof Error) || (status !== 404 && status !== 409)) throw error;
    // Below feature level 3 the statuses are the same.
    await expectLevel(command, session).catch((other: unknown) => {
      if (statusOf(other) !== 403) throw other;
    });
    const message = printable(error.message).replace(/\("takeOver".*\)/, '(--take-over)');
    throw new CommandError(message, status === 404 ? EXIT.notFound : EXIT.conflict);
  });
  warnings.forEach(session.warn);
  session.show({ version }, { table: () => text, value: () => String(version) });
}
