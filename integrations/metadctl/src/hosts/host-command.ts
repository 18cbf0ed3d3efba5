import type { BatchOperation, WriteResult } from '@metad/metad-api/client';
import { Command } from 'commander';
import { differencesIn } from '../../../operator-shared/src/differences.ts';
import { refusalText } from '../../../operator-shared/src/error-texts.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseAddress } from '../framework/argument-parsers.ts';
import { CommandError, EXIT, statusOf } from '../framework/command-error.ts';
import { formatDifferences, printedChanges } from '../framework/format-differences.ts';
import { type ManageCommand, type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { awaitPreview } from '../framework/preview.ts';
import { formatReachReport, reachReportOf } from '../framework/reach.ts';
import { describeLabel } from './find-host.ts';
import { addCommand } from './host-add.ts';
import { editCommand } from './host-edit.ts';
import { TAKE_OVER } from './host-flags.ts';
import { listCommand } from './host-list.ts';
import { pruneCommand } from './host-prune.ts';
import { enrollCommand, reattachCommand } from './host-remedies.ts';
import { removeCommand } from './host-remove.ts';
import { REPORT_COMMANDS } from './host-reports.ts';
import { showCommand } from './host-show.ts';

export function hostCommand(): Command {
  const host = new Command('host')
    .description('Manage hosts: the registered machines, usually VMs, that read metadata.')
    .helpCommand(false);
  for (const make of [
    addCommand,
    listCommand,
    showCommand,
    editCommand,
    removeCommand,
    pruneCommand,
    enrollCommand,
    reattachCommand,
    bindCommand,
    releaseCommand,
    ...REPORT_COMMANDS,
  ])
    host.addCommand(make());
  return host;
}

// `bind` and `release` send one write and read nothing, because a credential with only the scope `addresses`, such as
// that of a DHCP hook, may do no more.

interface AddressFlags {
  readonly take_over?: true;
  readonly dry_run?: true;
}

function addressCommand(name: string, description: string): ManageCommand {
  return manageCommand(name, description)
    .argument('<host>', 'Name of the host')
    .argument(
      '<address>',
      'IP or MAC address. Write ADDRESS@NETWORK for an address outside the default network',
      parseAddress,
    )
    .option('--dry_run', 'Show the changes without applying them');
}

function bindCommand(): Command {
  return addressCommand(
    'bind',
    'Assign an address to a host, typically from a DHCP server\'s hook script. Requires only the "addresses" scope.',
  )
    .option(...TAKE_OVER)
    .sessionAction((session, name: string, address: string, flags: AddressFlags) => {
      const takeOver = flags.take_over ?? false;
      if (flags.dry_run) return dryRun(name, { put: targetFor(name, address), value: { takeOver } }, session);
      const binding = session.client.hosts.bind(name, address, {
        takeOver: flags.take_over,
        signal: session.signal,
      });
      return report(name, binding, `${printable(name)} has ${address}.`, session);
    });
}

function releaseCommand(): Command {
  return addressCommand(
    'release',
    'Remove an address from a host, if the host still has that address. The host itself is kept.',
  ).sessionAction((session, name: string, address: string, flags: AddressFlags) => {
    if (flags.dry_run) return dryRun(name, { delete: targetFor(name, address) }, session);
    const release = session.client.hosts.release(name, address, { signal: session.signal });
    return report(name, release, `${printable(name)} does not have ${address} now.`, session);
  });
}

function targetFor(name: string, address: string): string {
  return `/v1/hosts/${encodeURIComponent(name.toWellFormed())}/addresses/${encodeURIComponent(address)}`;
}

async function dryRun(name: string, operation: BatchOperation, session: ManageSession): Promise<void> {
  const asking = session.client.dryRun.batch({ do: [operation] }, { signal: session.signal, reach: true });
  const { preview, warnings } = await withAdvice(name, awaitPreview(asking, { dry_run: true }), session);
  const changes = differencesIn(preview?.changes ?? [], preview?.records);
  const reachReport = reachReportOf(preview);
  const listed =
    changes.length === 0 ? '' : `${formatDifferences(changes)}\n${formatReachReport(reachReport)}`.trimEnd();
  warnings.forEach(session.warn);
  session.show(
    {
      version: null,
      changes: printedChanges(changes),
      ...reachReport,
      ...(warnings.length > 0 && { warnings }),
    },
    {
      table: () =>
        listed || (preview === null ? '' : 'Nothing would change in the data that this credential can read.'),
      value: () => '',
    },
  );
}

async function report(
  name: string,
  writing: Promise<WriteResult>,
  text: string,
  session: ManageSession,
): Promise<void> {
  const { version, warnings = [] } = await withAdvice(name, writing, session);
  warnings.forEach(session.warn);
  session.show(
    { version, ...(warnings.length > 0 && { warnings }) },
    { table: () => text, value: () => String(version) },
  );
}

/** Turns a 404 or 409 of `bind` or `release` into a CommandError that says what to do. */
function withAdvice<T>(name: string, asking: Promise<T>, session: ManageSession): Promise<T> {
  return asking.catch(async (error: unknown) => {
    const status = statusOf(error);
    if (!(error instanceof Error) || (status !== 404 && status !== 409)) throw error;
    const message = printable(
      refusalText(error, {
        takeOver: 'release the address first, or reassign it with --take-over',
        exposeTenant: 'to allow that, use metadctl host add with --expose',
      }),
    );
    const label = status === 404 ? await describeLabel(name, session) : null;
    throw new CommandError(
      label ? `${message}; ${label}` : message,
      status === 404 ? EXIT.notFound : EXIT.conflict,
    );
  });
}
