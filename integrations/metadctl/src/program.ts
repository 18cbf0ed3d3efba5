import { PACKAGE_VERSION, withoutSecrets } from '@metad/cluster-api/internal';
import type { Command } from 'commander';
import { certCommand } from './access/cert.ts';
import { contextCommand } from './access/context.ts';
import { tokenCommand } from './access/token.ts';
import { eraseCommand } from './admin/erase.ts';
import { checkCommand } from './admin/health.ts';
import { invitationCommand } from './admin/invitations.ts';
import { memberCommand } from './admin/member.ts';
import { statusCommand } from './admin/status.ts';
import { transferLeaderCommand } from './admin/transfer-leader.ts';
import { applyCommand, exportCommand } from './apply/apply-commands.ts';
import { BACKUP_COMMANDS } from './backups/backup-commands.ts';
import { clusterCommand, updatingKeys, warningOfRestore } from './cluster/commands.ts';
import { completeCommand, completionCommand } from './completion/completion.ts';
import { DATA_COMMANDS } from './data/data-commands.ts';
import { diffCommand } from './data/diff.ts';
import { historyCommand, undoCommand } from './data/history.ts';
import { debugCommand } from './debug/debug.ts';
import { readersCommand } from './delivery/readers.ts';
import { requestsCommand } from './delivery/requests.ts';
import { rolloutCommand } from './delivery/rollout.ts';
import { Program, type ProgramOptions } from './framework/manage-command.ts';
import { withHyphens } from './framework/option-spelling.ts';
import { withoutControls } from './framework/output.ts';
import { gatewayCommand } from './gateways/gateway.ts';
import { HELP } from './help.ts';
import { explainCommand } from './hosts/explain.ts';
import { exposureCommand } from './hosts/exposure.ts';
import { groupCommand } from './hosts/group.ts';
import { hostCommand } from './hosts/host-command.ts';
import { identityCommand } from './identity/identity.ts';
import { importCommand } from './imports/import-command.ts';
import { networkCommand } from './networks/network.ts';
import { rangeCommand } from './networks/range.ts';
import { profileCommand } from './profiles/profile-command.ts';
import { initCommand, setupCommand } from './setup/commands.ts';

/** The commands by their heading in the help, and by their name. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, (options: ProgramOptions) => Command>>>> = {
  'Data:': DATA_COMMANDS,
  'History:': { history: historyCommand, undo: undoCommand, diff: diffCommand, erase: eraseCommand },
  'Hosts:': {
    host: hostCommand,
    profile: profileCommand,
    group: groupCommand,
    exposure: exposureCommand,
    explain: explainCommand,
  },
  'Delivery:': { readers: readersCommand, requests: requestsCommand, rollout: rolloutCommand },
  'Networks:': { range: rangeCommand, network: networkCommand, gateway: gatewayCommand },
  'Files:': { export: exportCommand, apply: applyCommand, import: importCommand },
  'Cluster:': {
    status: statusCommand,
    'transfer-leader': transferLeaderCommand,
    member: (options) => updatingKeys(memberCommand(), options),
    invitation: invitationCommand,
    cluster: clusterCommand,
    check: () => warningOfRestore(checkCommand()),
    debug: debugCommand,
  },
  'Backups:': BACKUP_COMMANDS,
  'Setup:': {
    init: initCommand,
    setup: setupCommand,
    context: contextCommand,
    token: tokenCommand,
    completion: completionCommand,
    cert: certCommand,
  },
  'Identity:': { identity: identityCommand },
};

/**
 * Builds the commander program with all commands. If `wanted` is the name of a command, the others are left out, which
 * saves time.
 */
export function buildProgram(options: ProgramOptions, wanted = ''): Command {
  const program = new Program(options)
    .description('Manage a metad cluster.')
    .version(`metadctl ${PACKAGE_VERSION}`, '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show this help')
    .helpCommand(false)
    .addHelpText('after', '\nFor the options of a command, run metadctl COMMAND --help.')
    .configureHelp(HELP)
    .configureOutput({ outputError: (text, write) => write(formatUsageError(text)) })
    .exitOverride();

  const isKnown = Object.values(GROUPS).some((group) => Object.hasOwn(group, wanted));
  for (const [heading, group] of Object.entries(GROUPS))
    for (const [name, make] of Object.entries(group))
      if (!isKnown || name === wanted) program.addCommand(make(options).helpGroup(heading));
  program.addCommand(completeCommand(options), { hidden: true });
  inheritSettings(program);
  return program;
}

/** Rewords an error of commander, which would suggest an option as it is declared: with underscores. */
function formatUsageError(text: string): string {
  return withoutControls(withoutSecrets(text))
    .replace(/^error: unknown command '.*'/, '$&; --help lists the commands')
    .replace(/\(Did you mean .*/, withHyphens)
    .replace(/^error: /, 'metadctl: ');
}

/**
 * Gives all subcommands the program's exit handling and error format. Commander's `addCommand` does not pass them on.
 * Also spells their options with hyphens. Commander uses `flags` only for the help and for errors.
 */
function inheritSettings(parent: Command): void {
  for (const command of parent.commands) {
    command.copyInheritedSettings(parent).helpCommand(false);
    for (const option of command.options) option.flags = withHyphens(option.flags);
    inheritSettings(command);
  }
}
