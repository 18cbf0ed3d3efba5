import { type Command, Help, type HelpConfiguration } from 'commander';
import { COMMON_OPTIONS } from './framework/manage-command.ts';

/** The line of each command in `metadctl --help`. It must fit into 80 columns, together with the longest name. */
const SUMMARIES: Readonly<Record<string, string>> = {
  get: 'Show a value, or everything below a path',
  put: 'Store a value, or the contents of a file',
  delete: 'Remove a value, or everything below a path',
  edit: 'Change the data at a path in $EDITOR',
  list: 'List the keys directly below a path',
  find: 'Search keys and values for a string',
  watch: 'Print each change, or run a command after each change',
  lock: 'Run a command while holding a lease',
  lease: 'Show and break leases',
  history: 'Show who changed what and when',
  undo: 'Revert a write',
  diff: 'Compare the data with an earlier version, a cluster or a file',
  erase: 'Permanently erase old values, such as a leaked secret',
  host: 'Manage the registered machines that read metadata',
  profile: 'Manage the cloud-init files and data that hosts share',
  group: 'Show which members of a group are present or reloading',
  exposure: 'Manage which machines see data of other tenants',
  explain: 'Show which paths a host can read, and why',
  readers: 'List who can read a path',
  requests: 'Show the latest metadata requests of clients',
  rollout: 'Show which hosts have been sent a change',
  range: 'Manage what unregistered clients in an IP range can read',
  network: 'Manage the settings of networks',
  gateway: 'Manage the metadata proxies on hypervisors',
  export: "Write the cluster's data and configuration to a folder",
  apply: 'Update the cluster to match a folder or a file',
  import: 'Import data from etcd, Consul or the original Metad',
  status: 'Show the members of the cluster and their state',
  'transfer-leader': 'Make another voter the leader',
  member: 'Add, remove and replace nodes through the API',
  invitation: 'List and revoke the invitations of learners',
  cluster: 'Upgrade, repair, move or restore nodes over SSH',
  check: 'Check health, data consistency, or readiness for a new CA',
  debug: 'Write a support bundle',
  backup: 'Take a backup',
  backups: 'List the backups in a folder or a bucket',
  'backup-place': "List or retire the locations of the cluster's backups",
  restore: 'Restore a backup into a local data directory',
  'confirm-restore': 'Let a restored cluster serve guests and gateways',
  verify: 'Check a backup or a data directory for corruption',
  init: 'Create a cluster',
  setup: 'Configure this machine as a node, and start it',
  context: 'Manage saved cluster connections',
  token: 'Manage access tokens for the management API',
  completion: 'Print a shell script for tab completion',
  cert: 'Create TLS certificates',
  identity: 'Manage the signed identity tokens (JWTs) of hosts',
};

const standard = new Help();

export const HELP: HelpConfiguration = {
  // By default, commander does not wrap descriptions that have fewer than 40 columns, as in `host --help`.
  minWidthToWrap: 20,
  subcommandTerm: (command) => (isTopLevel(command) ? command.name() : standard.subcommandTerm(command)),
  subcommandDescription: (command) =>
    (isTopLevel(command) && SUMMARIES[command.name()]) || command.description(),
  // Puts a command's own options before those that most commands share.
  groupItems: (all, visible, headingOf) => {
    const groups = [...standard.groupItems(all, visible, headingOf)];
    return new Map(groups.sort(([a], [b]) => Number(a === COMMON_OPTIONS) - Number(b === COMMON_OPTIONS)));
  },
};

function isTopLevel(command: Command): boolean {
  return command.parent?.parent === null;
}
