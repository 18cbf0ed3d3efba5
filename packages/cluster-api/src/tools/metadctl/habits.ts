import type { Command } from 'commander';
import { CommandError, EXIT } from './framework/command-error.ts';
import { confirm, hasTerminal } from './framework/confirm.ts';
import type { ProgramOptions } from './framework/manage-command.ts';
import { withHyphens } from './framework/option-spelling.ts';

// What users of etcdctl, kubectl, consul and git type from habit. A command that means the same here is an alias. One that
// differs, in its arguments or in what it destroys, gets a hint instead. The help shows neither, so each thing has one name.

const ALIASES: Readonly<Record<string, string>> = {
  version: '--version',
  health: 'check health',
  'endpoint health': 'check health',
  'cluster health': 'check health',
  'endpoint status': 'status',
  'cluster status': 'status',
  'cluster list': 'status',
  'cluster-info': 'status',
  'member list': 'status',
  'member ls': 'status',
  members: 'status',
  hosts: 'host',
  profiles: 'profile',
  networks: 'network',
  ranges: 'range',
  tokens: 'token',
  contexts: 'context',
  gateways: 'gateway',
  invitations: 'invitation',
};

const NEW_CLUSTER = 'to create a cluster, run metadctl init ADDRESS...';
const CREDENTIALS = 'to give a person or a program access, run metadctl token create NAME --scope SCOPE';
const SHRINK = 'to give free space back to the disk, run metadctl member shrink';
const SET_NETWORK =
  'a network exists as soon as you use its name; to give it settings, run metadctl network set NAME';
const SET_PROFILE = 'to create a profile or to change one, run metadctl profile set NAME';
const SET_RANGE = 'to create a range or to replace one, run metadctl range replace RANGE';
const INVITE = 'to create an invitation, run metadctl member invite';
const LIST_BACKUPS = 'to list the backups in a folder or a bucket, run metadctl backups PLACE';
const TAKE_BACKUP = 'to save a backup, run metadctl backup FILE';
const CHECK_BACKUP = 'to check a backup, run metadctl verify FILE';
const RESTORE_BACKUP = 'to restore a backup, run metadctl cluster restore FILE';
const ADD_MACHINE = 'to add a machine to a cluster, run metadctl init --add ADDRESS';
const ADD_LEARNER = 'to add a running node as a learner, run metadctl member add ID ADDRESS --learner';
const NODES =
  'to see the nodes and their leader, run metadctl status; to change them, see metadctl member --help';
const GRANTS =
  "to see a client's /self mapping and access rules, run metadctl host show ADDRESS; to change them, run metadctl host edit NAME with --path, --allow or --forbid";
const REMOVE_NODE = 'to take a node out of its cluster, run metadctl member remove ID';

/** Words that look like subcommands of `backup`. It has none, and takes such a word for the name of a file. */
const BACKUP_HINTS: ReadonlyMap<string, string> = new Map([
  ...['list', 'ls'].map((verb) => [verb, LIST_BACKUPS] as const),
  ...['create', 'save', 'now'].map((verb) => [verb, TAKE_BACKUP] as const),
  ...['verify', 'check', 'show'].map((verb) => [verb, CHECK_BACKUP] as const),
  ['restore', RESTORE_BACKUP],
  ['status', 'to see the last backup in each backup location, run metadctl backup-place list'],
  ['schedule', 'to take backups on a schedule, run metadctl cluster schedule-backups PLACE'],
  ['prune', 'to keep only the newest backups, run metadctl backup PLACE --keep COUNT'],
  ['help', 'to see the help, run metadctl backup --help'],
]);

const HINTS: Readonly<Record<string, string>> = {
  bootstrap: `${NEW_CLUSTER}; if its nodes are already running and waiting for bootstrap, run metadctl member bootstrap`,
  'cluster init': NEW_CLUSTER,
  'cluster create': NEW_CLUSTER,
  install: 'to make this machine a node, run metadctl setup',
  join: ADD_MACHINE,
  'cluster add': ADD_MACHINE,
  'member add-learner': ADD_LEARNER,
  'add-learner': ADD_LEARNER,
  learner: ADD_LEARNER,
  'change-membership': 'to change the voters, run metadctl member promote ID or metadctl member demote ID',
  node: NODES,
  nodes: NODES,
  leader: NODES,
  mapping: GRANTS,
  rule: GRANTS,
  upgrade: 'to upgrade the nodes, run metadctl cluster upgrade --package FILE',
  'token delete': 'to revoke all tokens of a credential, run metadctl token revoke NAME',
  'invitation add': INVITE,
  'invitation create': INVITE,
  'network add': SET_NETWORK,
  'network create': SET_NETWORK,
  'profile add': SET_PROFILE,
  'profile create': SET_PROFILE,
  'range add': SET_RANGE,
  'range create': SET_RANGE,
  'cluster backup': TAKE_BACKUP,
  'snapshot save': TAKE_BACKUP,
  'snapshot restore': RESTORE_BACKUP,
  'snapshot status': CHECK_BACKUP,
  'snapshot inspect': CHECK_BACKUP,
  'move-leader': 'to choose another leader, run metadctl transfer-leader ID',
  'member update': 'to give a node another address, run metadctl member move ID=HOST:PORT',
  defrag: SHRINK,
  compact: SHRINK,
  alarm: 'to look for problems, run metadctl check health',
  del: 'to delete a path with all that is below it, run metadctl delete PATH',
  user: CREDENTIALS,
  role: CREDENTIALS,
  auth: CREDENTIALS,
  login: 'to save a connection, run metadctl context add NAME',
  lease: 'values do not expire; to remove one, run metadctl delete PATH',
  txn: 'to make several changes at once, run metadctl apply FILE',
  describe: 'to see a host, run metadctl host show NAME',
  logs: "to see the requests of guests, run metadctl requests; for a node's log, run journalctl --unit metad on that node",
  reset: REMOVE_NODE,
  'cluster remove': REMOVE_NODE,
  'config use-context': 'to choose a saved connection, run metadctl context use NAME',
  config: 'to see the saved connections, run metadctl context list',
};

const WHOLE_BRANCH = 'in get, delete and watch, a path always includes all that is below it';
const OUTPUT = 'to choose the form of the output, pass -o json, yaml or value';

const OPTION_HINTS: ReadonlyMap<string, string> = new Map([
  ['--prefix', WHOLE_BRANCH],
  ['--recursive', WHOLE_BRANCH],
  ['--keys-only', 'to see only the names, run metadctl list PATH'],
  ['--rev', 'to see earlier values, run metadctl history PATH'],
  ['--print-value-only', OUTPUT],
  ['--write-out', OUTPUT],
  ['-w', OUTPUT],
  ['--cacert', 'to specify the CA certificate, pass --ca FILE'],
  ['-f', 'pass the file as an argument, as in metadctl apply FILE'],
]);

/** The common options, which etcdctl and kubectl also take before the command. */
const COMMON_OPTION = /^(?:--insecure|(-o|--(?:context|endpoints|token[_-]file|ca|cert|key|output))(=.*)?)$/s;

/** Verbs of a group such as `host`, with those that they stand for. */
const VERBS: ReadonlyMap<string, string> = new Map([
  ['ls', 'list'],
  ['rm', 'remove'],
  ['del', 'remove'],
  ['delete', 'remove'],
  ['create', 'add'],
  ['add', 'create'],
  ['set', 'edit'],
  ['edit', 'set'],
  ['get', 'show'],
  ['describe', 'show'],
  ['inspect', 'show'],
]);

/** Returns the arguments in two parts: the common options before the command, and the rest. */
export function splitLeadingOptions(args: readonly string[]): [readonly string[], readonly string[]] {
  let end = 0;
  for (;;) {
    const [word, name, value] = COMMON_OPTION.exec(args[end] ?? '') ?? [];
    if (word === undefined) return [args.slice(0, end), args.slice(end)];
    end += name !== undefined && value === undefined ? 2 : 1;
  }
}

/** Returns the command that the first words select, and the number of those words. */
export function findCommand(
  parent: Command,
  args: readonly string[],
  depth = 0,
): { command: Command; depth: number } {
  const word = args[depth] ?? '';
  const child = parent.commands.find((one) => one.name() === word || one.aliases().includes(word));
  return child === undefined ? { command: parent, depth } : findCommand(child, args, depth + 1);
}

/** Puts options directly behind the command. At the end of the line, they could become the value of another option. */
export function withOptions(
  program: Command,
  args: readonly string[],
  options: readonly string[],
): readonly string[] {
  const { depth } = findCommand(program, args);
  // Without a command nothing runs, and the error should be about that.
  return depth === 0 ? args : args.toSpliced(depth, 0, ...options);
}

/** Replaces commander's guess for an unknown option with the hint, if there is one, or spells the guess with hyphens. */
export function withOptionHint(error: string): string {
  const [start, name = ''] = /^error: unknown option '([^'=]+)[^']*'/.exec(error) ?? [];
  const hint = OPTION_HINTS.get(withHyphens(name));
  return hint === undefined ? error.replace(/\(Did you mean .*/, withHyphens) : `${start}; ${hint}\n`;
}

/** Replaces an alias at the start of a command line. Throws a CommandError with the hint for a command that has one. */
export function withOwnNames(args: readonly string[]): readonly string[] {
  if (args[0] === 'help') return [...withOwnNames(helpTopic(args.slice(1))), '--help'];
  const [verb = '', noun = '', name = '-'] = args;
  // These commands take one path. So with a name behind it, `host` is not that path.
  if (noun === 'host' && !name.startsWith('-') && ['get', 'edit', 'delete'].includes(verb))
    throw new CommandError(`the noun comes first: metadctl host ${VERBS.get(verb) ?? verb} NAME`, EXIT.usage);
  // These take one target, so a second word has always been an error.
  if (['backup', 'backups'].includes(verb) && BACKUP_HINTS.has(noun) && !name.startsWith('-'))
    throw new CommandError(`unknown command '${verb} ${noun}'; ${BACKUP_HINTS.get(noun)}`, EXIT.usage);
  for (const length of [2, 1]) {
    const typed = args.slice(0, length).join(' ');
    if (Object.hasOwn(HINTS, typed))
      throw new CommandError(`unknown command '${typed}'; ${HINTS[typed]}`, EXIT.usage);
    const alias = Object.hasOwn(ALIASES, typed) ? ALIASES[typed] : undefined;
    if (alias !== undefined) return withOwnNames([...alias.split(' '), ...args.slice(length)]);
  }
  return args;
}

/** Replaces the verb in `host rm` and its like, unless the group has a command of that name. */
export function withOwnVerb(program: Command, args: readonly string[]): readonly string[] {
  const [name, verb = ''] = args;
  const known = program.commands
    .find((group) => group.name() === name)
    ?.commands.flatMap((one) => [one.name(), ...one.aliases()]);
  if (known === undefined || known.length === 0 || known.includes(verb)) return args;
  if (verb === 'help') return [...helpTopic(args.toSpliced(1, 1)), '--help'];
  const own = VERBS.get(verb);
  return own !== undefined && known.includes(own) ? args.with(1, own) : args;
}

/** Drops all from the first option on. An option could take `--help` as its value, and the command would run. */
function helpTopic(words: readonly string[]): readonly string[] {
  const end = words.findIndex((word) => word.startsWith('-'));
  return end === -1 ? words : words.slice(0, end);
}

/**
 * Lets `backup list` and its like say what they do, and asks on a terminal before such a file is written. Without a
 * terminal they still do it, because a script may use such a name.
 */
export function warnOfBackupVerbs(program: Command, { interruption }: ProgramOptions): void {
  program.hook('preAction', async (_, command) => {
    const [name, [word = '']] = [command.name(), command.args];
    const hint = BACKUP_HINTS.get(word);
    if (hint === undefined || (name !== 'backup' && name !== 'backups')) return;
    const effect = name === 'backup' ? 'writes all data, including secrets, to' : 'reads the folder';
    process.stderr.write(
      `metadctl: warning: ${name} has no subcommand "${word}", so this ${effect} ./${word}; ${hint}\n`,
    );
    if (name === 'backup' && hasTerminal()) await confirm(`Write a backup to ./${word}?`, interruption());
  });
}
