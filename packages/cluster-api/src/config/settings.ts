import { LAST_FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { z } from 'zod';
import {
  addressRanges,
  choice,
  duration,
  flag,
  hostNames,
  identifier,
  inputPath,
  integer,
  listenAddress,
  members,
  networkListeners,
  nodeAddress,
  nodeAddresses,
  origins,
  path,
  size,
  token,
} from '../user-input/values.ts';
import { MIN_CACHE_BYTES } from './cache-sizes.ts';
import { descriptionOf, type SettingDescription, section } from './setting-description.ts';
import { MAX_BODY_BYTES } from './wire-limits.ts';

// Each of these functions declares a setting in one section: `(schema, default, help)`.
const node = section('Node');
const addresses = section('Addresses');
const cluster = section('Forming a cluster');
const clusterSecret = section('Forming a cluster', { secret: true });
const clientSecret = section('Clients and access', { secret: true });
const clients = section('Clients and access');
const tls = section('TLS');
const timing = section('Timing');
const snapshots = section('Log and snapshots');
const checks = section('Consistency checks');
const limits = section('Limits');

const KIB = 1024;
const MIB = 1024 ** 2;
const GIB = 1024 ** 3;
const MINUTE = 60_000;

const LEVEL_TOO_LOW =
  `this release needs feature level ${MIN_FEATURE_LEVEL} or higher; remove the setting from all nodes, ` +
  `and before a rolling upgrade wait until metadctl status shows feature level ${MIN_FEATURE_LEVEL}`;

/**
 * All settings. The flags, the METAD_ variables, the keys of the configuration file, `--help` and docs/configuration.md
 * are generated from this list.
 */
export const SETTINGS = z.object({
  id: node(identifier(), '1', 'Numeric id of this node. Never reuse an id for another node'),
  data_dir: node(
    path(),
    './metad-data',
    'Directory for the Raft log and the state database. It may be a symbolic link, but its files may not',
  ),
  log_level: node(
    choice(['fatal', 'error', 'warn', 'info', 'debug', 'trace'], new Map([['warning', 'warn']])).describe(
      '<level>',
    ),
    'info',
    'Minimum severity of log messages: fatal, error, warn, info, debug or trace',
  ),
  max_feature_level: node(
    integer({ min: 1, max: LAST_FEATURE_LEVEL })
      .refine((level) => level >= MIN_FEATURE_LEVEL, LEVEL_TOO_LOW)
      .describe('<level>'),
    null,
    'Highest feature level (similar to the cluster version of etcd) that the cluster may use, at least 10. Default: the highest that all members support',
  ),
  pid_file: node(path(), null, 'File to write the process id to'),

  listen: addresses(listenAddress(), ':80', 'Address of the metadata port, for virtual machines'),
  network_listen: addresses(
    networkListeners(),
    null,
    'Additional metadata ports, each for the clients of one network: NAME=HOST:PORT,...',
  ),
  listen_manage: addresses(
    listenAddress(),
    '127.0.0.1:9611',
    'Address of the manage port, for operators and monitoring',
  ),
  listen_cluster: addresses(
    listenAddress(),
    '127.0.0.1:21001',
    'Address of the cluster port, for other nodes',
  ),
  advertise_cluster: addresses(
    nodeAddress(),
    null,
    'Address at which other nodes reach this node. Default: its address in initial_cluster, else listen_cluster',
  ),
  advertise_manage: addresses(
    nodeAddress(),
    null,
    'Address at which gateways reach the manage port. Default: listen_manage, with the host of advertise_cluster in place of a wildcard',
  ),

  invitation_file: cluster(
    path(),
    null,
    'Join a cluster as a learner, using the invitation in this file. See metadctl member invite',
  ),
  leave_on_stop: cluster(
    flag(),
    'false',
    'Leave the cluster on shutdown (only for a learner that joined with an invitation)',
  ),
  standby: cluster(flag(), 'false', 'If the data directory is empty, wait to be added to a cluster'),
  join: cluster(
    nodeAddresses(),
    null,
    'If the data directory is empty, ask these members of a cluster to add this node: HOST:PORT,... A learner that joins with an invitation also looks for voters at these addresses',
  ),
  initial_cluster: cluster(
    members(),
    null,
    'All members of a new cluster, the same on every node: 1=HOST:PORT,2=HOST:PORT,...',
  ),
  found: cluster(
    flag(),
    'false',
    'Allow a node with an empty data directory to start a new cluster. Needed if other machines can reach the cluster port',
  ),
  restore: cluster(
    inputPath(),
    null,
    'Start a new cluster of one node from this backup. The data directory must be empty',
  ),
  trust_backup: cluster(
    flag(),
    'false',
    'Confirm every restore in advance, so that the gateway keys and addresses in the backup are valid without metadctl confirm-restore',
  ),
  cluster_token: clusterSecret(
    token(),
    null,
    'Token that authenticates requests to the cluster port. Must be the same on every node',
  ),
  cluster_token_file: cluster(path(), null, 'File with the cluster token'),

  xff: clients(flag(), 'false', 'Read client addresses from the X-Forwarded-For header'),
  trusted_proxies: clients(
    addressRanges(),
    null,
    'Proxies whose X-Forwarded-For header is trusted, such as 10.0.0.2,10.0.9.0/28. Default: loopback addresses',
  ),
  neutron_secret: clientSecret(
    token().describe('<secret>'),
    null,
    "Secret with which OpenStack's metadata proxy signs instance ids",
  ),
  neutron_secret_file: clients(path(), null, 'File with the Neutron secret'),
  aws_versions: clients(
    flag(),
    'false',
    'List the EC2 metadata API versions at / if a request has the EC2 token header. Chef Ohai requires this',
  ),
  share_boot_barriers: clients(
    flag(),
    'false',
    'When a guest behind a gateway requests its boot files, skip the freshness check with the leader if one was done recently. Speeds up boots if this node is far from the leader',
  ),
  manage_token: clientSecret(token(), null, 'Admin token for the manage port'),
  manage_token_file: clients(path(), null, 'File with the manage token'),
  access_log: clients(flag(), 'false', 'Log each request to the metadata port, whatever the log level'),
  console: clients(
    flag(),
    'true',
    'Serve the web console at /console/ on the manage port. It is on unless you give --console=false',
  ),
  allowed_hosts: clients(
    hostNames(),
    null,
    'Additional host names that clients use for the manage and the cluster port, separated by commas',
  ),
  allowed_origins: clients(
    origins(),
    null,
    'Websites that may read the metadata port from a browser, such as https://panel.example.com, or * for all',
  ),
  insecure: clients(
    flag(),
    'false',
    'Let other machines use the manage and the cluster port without a token or TLS',
  ),

  tls_cert: tls(path(), null, 'Certificate of this node, followed by its chain (PEM)'),
  tls_key: tls(path(), null, 'Private key of tls_cert (PEM)'),
  tls_ca: tls(path(), null, 'CA certificates for verifying nodes and clients (PEM)'),
  tls_cluster: tls(
    choice(['off', 'both', 'links', 'only']),
    null,
    'TLS on the cluster port: off, both (optional), links (required between nodes) or only (always required). Default: "only" with tls_cert and tls_ca, else "links" with a cluster token, else "off"',
  ),
  tls_manage: tls(
    choice(['off', 'both', 'only']),
    null,
    'TLS on the manage port: off, both (optional) or only (required). Default: "only" if a certificate is set, else "off"',
  ),
  tls_metadata: tls(
    choice(['off', 'both', 'only']),
    'off',
    'TLS on the metadata port: off, both (optional) or only (required)',
  ),
  tls_manage_cert: tls(path(), null, 'Certificate for the manage port, instead of tls_cert'),
  tls_manage_key: tls(path(), null, 'Private key of tls_manage_cert'),
  tls_metadata_cert: tls(path(), null, 'Certificate for the metadata port, instead of tls_cert'),
  tls_metadata_key: tls(path(), null, 'Private key of tls_metadata_cert'),

  heartbeat_interval: timing(
    duration({ min: 10, max: MINUTE }),
    '100ms',
    'Time between heartbeats of the leader',
  ),
  election_timeout: timing(
    duration({ min: 50, max: 10 * MINUTE }),
    '1s',
    'Time without a heartbeat until a new leader is elected. At least 5 heartbeat intervals, the same on every node',
  ),
  avoid_slow_leader: timing(
    flag(),
    'true',
    'While this node is much slower than another voter, give up the leadership and wait longer before starting an election. With --avoid_slow_leader=false, the node only reports that it is slow',
  ),
  leader_priority: timing(
    integer({ min: 0, max: 100 }).describe('<number>'),
    '0',
    'Preference for this voter as the leader, from 0 to 100. The leadership moves to the healthy voter with the highest priority',
  ),
  leader_wait: timing(
    duration({ min: 0, max: 10 * MINUTE }),
    '3s',
    'Maximum time that a request waits while there is no leader',
  ),
  propose_timeout: timing(
    duration({ min: 100, max: 10 * MINUTE }),
    '5s',
    'Maximum time for the cluster to confirm a write or a linearizable read',
  ),
  last_state_after: timing(
    duration({ min: 0, max: 60 * MINUTE }),
    '30s',
    'Time that a restarted node waits for a leader before it serves its local data as a stale node (0 = never)',
  ),
  drain_time: timing(
    duration({ min: 0, max: 10 * MINUTE }),
    '2s',
    'Time that a stopping node keeps serving, so that clients can move to other nodes',
  ),
  catch_up_wait: timing(
    duration({ min: 0, max: 10 * MINUTE }),
    '5s',
    'Maximum time that a read waits for this node to catch up to the data version that the client requested',
  ),
  wait_timeout: timing(
    duration({ min: 1000, max: 60 * MINUTE }),
    '25s',
    'Default timeout of a long poll. Many clients and proxies give up after 30s',
  ),
  max_wait_timeout: timing(
    duration({ min: 1000, max: 60 * MINUTE }),
    '10m',
    'Maximum timeout of a long poll',
  ),
  wait_jitter: timing(
    duration({ min: 0, max: MINUTE }),
    '0s',
    'Period over which the responses to long polls are spread after a change. A request can override it with the jitter parameter',
  ),
  header_timeout: timing(
    duration({ min: 100, max: 10 * MINUTE }),
    '10s',
    'Maximum time for a client to send the headers of a request. At most request_timeout',
  ),
  request_timeout: timing(
    duration({ min: 100, max: 60 * MINUTE }),
    '60s',
    'Maximum time for a client to send a whole request',
  ),

  snapshot_log_bytes: snapshots(
    size({ min: MIB, max: 1024 * GIB }),
    '64MiB',
    'Raft log size at which old entries are removed',
  ),
  snapshot_log_entries: snapshots(
    integer({ min: 10, max: 1_000_000_000 }),
    '100000',
    'Number of log entries at which old entries are removed',
  ),
  snapshot_keep_entries: snapshots(
    integer({ min: 0, max: 500_000_000 }),
    '10000',
    'Number of entries to keep in the log for nodes that are slightly behind. At most half of snapshot_log_entries',
  ),
  snapshot_rate_limit: snapshots(
    size({ min: 0, max: 1024 * GIB }),
    '0',
    'Maximum bytes per second, after compression, for all snapshots that this node sends (0 = no limit, otherwise at least 64KiB)',
  ),

  compare_interval: checks(
    duration({ min: 0, max: 6 * 60 * MINUTE }),
    '6h',
    'Maximum time between consistency checks, which compare the data of all nodes (0 = only on request, and before backups and snapshots)',
  ),
  auto_repair: checks(
    flag(),
    'true',
    "Replace this node's data with a copy from another node if it is damaged. With --auto_repair=false, the node is quarantined (taken out of service) instead",
  ),

  max_body_size: limits(size({ min: KIB, max: MAX_BODY_BYTES }), '8MiB', 'Maximum size of a request body'),
  max_value_size: limits(size({ min: 1, max: 64 * MIB }), '1MiB', 'Maximum size of a value'),
  max_leaves: limits(integer({ min: 1, max: 1_000_000 }), '100000', 'Maximum number of values in one write'),
  max_path_size: limits(size({ min: 16, max: 64 * KIB }), '2KiB', 'Maximum size of a path'),
  max_path_depth: limits(integer({ min: 1, max: 1024 }), '64', 'Maximum number of levels in a path'),
  max_inflight_proposals: limits(
    integer({ min: 1, max: 1_000_000 }),
    '4096',
    'Maximum number of writes in progress',
  ),
  max_uncommitted_size: limits(
    size({ min: KIB, max: 4 * GIB }),
    '64MiB',
    'Maximum total size of writes in progress, and of request bodies that a port reads at once. At least max_body_size',
  ),
  max_state_size: limits(
    size({ min: 0, max: 64 * 1024 * GIB }),
    '2GiB',
    'Maximum size of the replicated state. A full cluster accepts only deletions (0 = no limit)',
  ),
  max_undo_size: limits(
    size({ min: MIB, max: 64 * 1024 * GIB }),
    '2GiB',
    'Maximum size of deleted data that is kept for undo. The oldest is dropped first',
  ),
  disk_reserve: limits(
    size({ min: 0, max: 1024 * GIB }),
    '64MiB',
    'Disk space to keep free, at most a quarter of the disk. Writes are refused when less space is free (0 = no reserve)',
  ),
  cache_size: limits(
    size({ min: MIN_CACHE_BYTES, max: 2 * GIB }),
    null,
    'Memory for all caches, from 8MiB to 2GiB. Default: a quarter of the memory limit of the container or the machine, at most 160MiB',
  ),
  max_waiters: limits(
    integer({ min: 1, max: 1_000_000 }),
    '20000',
    "Maximum number of long polls and streams. Each one that does not share a gateway's connection also counts toward ulimit -n",
  ),
  max_waiters_per_address: limits(
    integer({ min: 0, max: 1_000_000 }),
    '10000',
    'Maximum number of long polls and streams per client address (0 = no limit)',
  ),
});

export type SettingName = keyof typeof SETTINGS.shape;
/** The parsed values of all settings. See derive-config.ts for checks that need several settings. */
export type Settings = z.output<typeof SETTINGS>;

/** Every setting with its description, in the order of `--help`. */
export const SETTING_TABLE: readonly (SettingDescription & { readonly name: string })[] = Object.entries(
  SETTINGS.shape,
).map(([name, schema]) => ({ name, ...descriptionOf(schema) }));

export const SETTING_NAMES: readonly string[] = SETTING_TABLE.map(({ name }) => name);

export const SECRET_NAMES: readonly string[] = SETTING_TABLE.flatMap(({ name, secret }) =>
  secret === true ? [name] : [],
);

/** `--config` and METAD_CONFIG name a configuration file. */
export const CONFIG_FLAG = 'config';

/** The environment variable of a setting: METAD_DATA_DIR for `data_dir`. */
export function variableOf(name: string): string {
  return `METAD_${name.toUpperCase()}`;
}
