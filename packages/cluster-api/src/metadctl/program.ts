import { Command } from 'commander';
import { PACKAGE_VERSION } from '../base/process/program.ts';
import { addDeprecatedCommands } from '../deprecated.ts';
import { backupCommands } from './backups/backup-commands.ts';
import { eraseCommand } from './cluster/erase.ts';
import { foundCommand } from './cluster/found.ts';
import { checkCommand } from './cluster/health.ts';
import { memberCommand } from './cluster/member.ts';
import { statusCommand } from './cluster/status.ts';
import { transferLeaderCommand } from './cluster/transfer-leader.ts';
import type { ProgramOptions } from './command/manage-command.ts';
import { withoutControls } from './command/output.ts';
import { dataCommands } from './data/data.ts';
import { diffCommand } from './data/diff.ts';
import { historyCommand, undoCommand } from './data/history.ts';
import { applyCommand, exportCommand } from './fleet/fleet-commands.ts';
import { explainCommand } from './hosts/explain.ts';
import { hostCommand } from './hosts/host.ts';
import { identityCommand } from './identity/identity.ts';
import { importCommand } from './imports/import-command.ts';
import { networkCommand } from './networks/network.ts';
import { rangeCommand } from './networks/range.ts';
import { certCommand } from './setup/cert.ts';
import { completionCommands } from './setup/completion.ts';
import { contextCommand } from './setup/context.ts';
import { tokenCommand } from './setup/token.ts';

/** All commands with their flags and help texts. */
export function buildProgram(options: ProgramOptions): Command {
  const program = new Command('metadctl')
    .description('Manage a metad cluster.')
    .version(`metadctl ${PACKAGE_VERSION}`, '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show this help')
    .helpCommand(false)
    .addHelpText('after', '\nFor the options of a command, run metadctl COMMAND --help.')
    .configureOutput({
      outputError: (text, write) => write(withoutControls(text).replace(/^error: /, 'metadctl: ')),
    })
    .exitOverride();

  const [completion, complete] = completionCommands(options);
  const groups: Readonly<Record<string, readonly Command[]>> = {
    'Data:': dataCommands(options),
    'History:': [historyCommand(options), undoCommand(options), diffCommand(options), eraseCommand(options)],
    'Hosts:': [hostCommand(options), explainCommand(options)],
    'Networks:': [rangeCommand(options), networkCommand(options)],
    'Files:': [exportCommand(options), applyCommand(options), importCommand(options)],
    'Cluster:': [
      statusCommand(options),
      transferLeaderCommand(options),
      memberCommand(options),
      checkCommand(options),
      foundCommand(options),
    ],
    'Backups:': backupCommands(options),
    'Setup:': [contextCommand(options), tokenCommand(options), completion, certCommand(options)],
    'Identity:': [identityCommand(options)],
  };
  for (const [heading, commands] of Object.entries(groups))
    for (const command of commands) program.addCommand(command.helpGroup(heading));
  program.addCommand(complete, { hidden: true });
  addDeprecatedCommands(program, options);
  inheritSettings(program);
  return program;
}

/** A command that was made by itself has its own exit code and error format. Gives it those of the program. */
function inheritSettings(parent: Command): void {
  for (const command of parent.commands) {
    command.copyInheritedSettings(parent).helpCommand(false);
    inheritSettings(command);
  }
}
