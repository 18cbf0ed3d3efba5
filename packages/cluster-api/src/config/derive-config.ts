import { isIP } from 'node:net';
import {
  formatAddress,
  hostNameIn,
  isLoopback,
  isWildcard,
  type ListenAddress,
  localAddress,
} from '../user-input/address.ts';
import { formatMs, formatSize } from '../user-input/values.ts';
import { defaultCacheBytes } from './cache-sizes.ts';
import {
  type ConnectionLimits,
  connectionLimits,
  readOpenFilesLimit,
  waitersWithin,
} from './connection-limits.ts';
import { findExposures, GUARDED_PORTS, type GuardedPort } from './exposures.ts';
import { chooseInvitedStart } from './invited-start.ts';
import type { NodeConfig, Start } from './node-config.ts';
import { findDirectoryModeWarning, isStrongToken, readTokens, TOKEN_FILES } from './secrets.ts';
import type { Settings } from './settings.ts';
import type { SettingsCheck } from './settings-check.ts';
import { readTls, TLS_FILES, type TlsConfig } from './tls.ts';

export interface CheckedConfig {
  /** Valid only if `errors` is empty. */
  readonly config: NodeConfig;
  readonly errors: readonly string[];
  /** Warnings for the log. They do not keep the node from starting. */
  readonly warnings: readonly string[];
}

/** The tokens and authorities that a node accepts. Empty or null: not set, or the file can't be used. */
export type TrustSettings = Pick<NodeConfig, 'clusterTokens' | 'manageTokens' | 'neutronSecrets'> &
  Pick<TlsConfig, 'ca'>;

/**
 * Checks the settings that depend on each other, reads the files that they name, and derives the configuration of the
 * node. The schemas in settings.ts have already checked each single value.
 */
export function checkTogether(settings: Settings, originOf: (name: keyof Settings) => string): CheckedConfig {
  const errors: string[] = [];
  const warnings: string[] = [];
  const check: SettingsCheck = {
    settings,
    originOf,
    withOrigin: (name) => `${name} (${originOf(name)})`,
    fail: (message) => errors.push(message),
    warn: (message) => warnings.push(message),
  };
  checkTiming(check);
  checkSizes(check);
  checkSnapshots(check);
  checkProxies(check);
  // Null unless this node is an invited learner.
  const invitedStart = chooseInvitedStart(check);
  checkPorts(check, invitedStart === null);
  checkDirectory(check);
  const connections = deriveConnectionLimits(check);
  const clusterTokens = readTokens(check, 'cluster_token');
  const manageTokens = readTokens(check, 'manage_token');
  const neutronSecrets = readTokens(check, 'neutron_secret');
  const tls = readTls(check, clusterTokens.length > 0);
  const start = invitedStart ?? chooseStart(check);
  const advertiseCluster = invitedStart === null ? chooseAdvertised(check, start) : null;
  const restore = invitedStart === null ? chooseRestore(check, advertiseCluster) : null;
  const derived = {
    connections,
    start,
    restore,
    advertiseCluster,
    clusterTokens,
    manageTokens,
    neutronSecrets,
    tls,
  };
  const config = nodeConfig(settings, derived);
  // An invited learner has no cluster port, and only probes and metrics on its manage port.
  if (invitedStart === null) for (const port of GUARDED_PORTS) checkExposure(check, port, config);
  return { errors, warnings, config };
}

const MIN_HEARTBEATS_PER_ELECTION = 5;

function checkTiming({ settings, withOrigin, fail }: SettingsCheck): void {
  const minTimeoutMs = MIN_HEARTBEATS_PER_ELECTION * settings.heartbeat_interval;
  if (settings.election_timeout < minTimeoutMs) {
    fail(
      `${withOrigin('election_timeout')}: expected at least ${MIN_HEARTBEATS_PER_ELECTION} times heartbeat_interval, ` +
        `so at least ${formatMs(minTimeoutMs)}, not ${formatMs(settings.election_timeout)}`,
    );
  }
  if (settings.wait_timeout > settings.max_wait_timeout) {
    fail(
      `${withOrigin('wait_timeout')}: expected at most max_wait_timeout, which is ` +
        `${formatMs(settings.max_wait_timeout)}, not ${formatMs(settings.wait_timeout)}`,
    );
  }
  if (settings.header_timeout > settings.request_timeout) {
    fail(
      `${withOrigin('header_timeout')}: expected at most ${withOrigin('request_timeout')}, which is ` +
        `${formatMs(settings.request_timeout)}, not ${formatMs(settings.header_timeout)}`,
    );
  }
}

function checkSizes({ settings, withOrigin, fail }: SettingsCheck): void {
  if (settings.max_uncommitted_size >= settings.max_body_size) return;
  fail(
    `${withOrigin('max_uncommitted_size')}: expected at least max_body_size, which is ` +
      `${formatSize(settings.max_body_size)}, not ${formatSize(settings.max_uncommitted_size)}`,
  );
}

function checkSnapshots({ settings, withOrigin, fail }: SettingsCheck): void {
  const rate = settings.snapshot_rate_limit;
  if (rate > 0 && rate < 64 * 1024)
    fail(
      `${withOrigin('snapshot_rate_limit')}: expected 0 for no limit, or at least 64KiB, not ${rate} bytes`,
    );
  const maxKeptEntries = Math.floor(settings.snapshot_log_entries / 2);
  if (settings.snapshot_keep_entries <= maxKeptEntries) return;
  fail(
    `${withOrigin('snapshot_keep_entries')}: expected at most half of snapshot_log_entries, so at most ${maxKeptEntries}, ` +
      `not ${settings.snapshot_keep_entries}`,
  );
}

function checkPorts({ settings, withOrigin, fail }: SettingsCheck, hasClusterPort: boolean): void {
  const ports = [
    ...(['listen', 'listen_manage', 'listen_cluster'] as const)
      .filter((name) => hasClusterPort || name !== 'listen_cluster')
      .map((name) => ({ name, address: settings[name] })),
    ...(settings.network_listen ?? []).map(({ address }) => ({ name: 'network_listen' as const, address })),
  ];
  for (const [i, { name, address }] of ports.entries()) {
    const conflictingSetting = ports.slice(0, i).find((other) => overlaps(address, other.address))?.name;
    if (conflictingSetting) {
      fail(
        `${withOrigin(name)}: ${formatAddress(address)} is the same port as ${withOrigin(conflictingSetting)}; choose another port`,
      );
    }
  }
}

function overlaps(one: ListenAddress, other: ListenAddress): boolean {
  if (one.port !== other.port || one.port === 0) return false;
  return one.host === other.host || isWildcard(one) || isWildcard(other);
}

function checkProxies({ settings, withOrigin, fail }: SettingsCheck): void {
  const { trusted_proxies: proxies, xff } = settings;
  if (proxies !== null && !xff) {
    fail(
      `${withOrigin('trusted_proxies')}: has no effect without xff, but ${withOrigin('xff')} is false; set xff to true`,
    );
    return;
  }
  const catchAllRange = proxies?.find((range) => range.endsWith('/0'));
  if (catchAllRange !== undefined) {
    fail(
      `${withOrigin('trusted_proxies')}: ${catchAllRange} trusts every address, so guests could forge X-Forwarded-For; ` +
        'list only the proxies',
    );
  }
}

function checkDirectory({ settings, withOrigin, warn }: SettingsCheck): void {
  const modeWarning = findDirectoryModeWarning(settings.data_dir);
  if (modeWarning !== null) warn(`${withOrigin('data_dir')}: ${modeWarning}`);
}

/**
 * Returns the connection limits of the ports. Warns when `ulimit -n` allows fewer long polls than half of
 * `max_waiters`.
 */
function deriveConnectionLimits({ settings, withOrigin, warn }: SettingsCheck): ConnectionLimits {
  const openFiles = readOpenFilesLimit();
  const connections = connectionLimits(
    openFiles - (settings.network_listen?.length ?? 0),
    settings.max_waiters,
  );
  const waiters = waitersWithin(connections, settings);
  if (waiters < settings.max_waiters / 2) {
    warn(
      `${withOrigin('max_waiters')}: this node accepts only ${waiters} long polls and streams on direct connections, not ${settings.max_waiters}, because it can open ` +
        `only ${openFiles} files; raise the limit with ulimit -n`,
    );
  }
  return connections;
}

/**
 * Fails if other machines can reach the port, and it is missing a token or TLS. With `insecure` this is only a warning.
 * A port that passes may still get the milder warnings of exposures.ts.
 */
function checkExposure(check: SettingsCheck, port: GuardedPort, config: NodeConfig): void {
  const { settings, withOrigin, fail, warn } = check;
  const name = `listen_${port}` as const;
  const needs = (port === 'cluster' ? clusterNeeds : manageNeeds)(check, config[`${port}Tokens`], config.tls);
  if (isLoopback(settings[name]) || needs.length === 0) {
    // A token file that can't be used is already reported as an error.
    if (settings[`${port}_token_file`] !== null && config[`${port}Tokens`].length === 0) return;
    for (const { fault, remedy } of findExposures(config, { ports: [port] })) warn(`${fault}; ${remedy}`);
    return;
  }
  const reached = `${withOrigin(name)}: other machines can reach ${formatAddress(settings[name])}`;
  if (settings.insecure) warn(`${reached} without ${needs.join(' and ')}`);
  else
    fail(
      `${reached}; set ${needs.join(' and ')}, listen on 127.0.0.1, or allow unprotected access with --insecure`,
    );
}

/**
 * Returns the settings that the cluster port still needs before other machines may reach it. A strong token is enough,
 * because a key derived from it also encrypts the connections between nodes.
 */
function clusterNeeds(
  { settings }: SettingsCheck,
  tokens: readonly string[],
  { ports }: TlsConfig,
): string[] {
  // A token file that can't be used is already reported as an error.
  if (tokens.length === 0)
    return settings.cluster_token_file === null ? ['cluster_token or cluster_token_file'] : [];
  const { mode, certificate } = ports.cluster;
  if (mode === 'off') return ['tls_cluster'];
  return certificate === null && !tokens.every(isStrongToken) ? ['a cluster_token of 128 random bits'] : [];
}

/** Returns the settings that the manage port still needs before other machines may reach it. */
function manageNeeds({ settings }: SettingsCheck, tokens: readonly string[], { ports }: TlsConfig): string[] {
  const hasToken = tokens.length > 0 || settings.manage_token_file !== null;
  return [
    ...(hasToken ? [] : ['manage_token or manage_token_file']),
    ...(ports.manage.mode === 'off' ? ['tls_cert'] : []),
  ];
}

function chooseStart({ settings, withOrigin, fail }: SettingsCheck): Start {
  const startSettings = (['standby', 'join', 'initial_cluster', 'restore'] as const).filter((name) =>
    Boolean(settings[name]),
  );
  const { initial_cluster: initial, join, standby, id } = settings;
  if (startSettings.length > 1) {
    const advice =
      standby && initial !== null
        ? '; to add or replace a node of an existing cluster, remove initial_cluster'
        : '';
    fail(`${startSettings.map(withOrigin).join(' and ')}: use only one of these settings${advice}`);
  }
  if (initial !== null) {
    if (!initial.has(id)) {
      fail(
        `${withOrigin('initial_cluster')}: this node, ${id}, is not in the list; add it, or correct ${withOrigin('id')}`,
      );
    }
    return { type: 'initialCluster', members: initial };
  }
  if (join !== null) return { type: 'join', members: join };
  return { type: standby ? 'standby' : 'single' };
}

/** Returns the address at which other nodes reach this node. Null if the system chooses the port. */
function chooseAdvertised({ settings, withOrigin, fail }: SettingsCheck, start: Start): string | null {
  const given = settings.advertise_cluster;
  const listedAddress = start.type === 'initialCluster' ? (start.members.get(settings.id) ?? null) : null;
  if (given !== null && listedAddress !== null && given !== listedAddress) {
    fail(
      `${withOrigin('advertise_cluster')}: expected ${listedAddress}, the address of node ${settings.id} in ` +
        `${withOrigin('initial_cluster')}, not ${given}`,
    );
  }
  const address = given ?? listedAddress;
  if (address !== null) return address;
  const { port } = settings.listen_cluster;
  if (isWildcard(settings.listen_cluster) && start.type !== 'single') {
    fail(
      `advertise_cluster: missing; set it to the HOST:PORT at which other nodes reach this node, because they can't ` +
        `connect to ${formatAddress(settings.listen_cluster)}, the value of ${withOrigin('listen_cluster')}`,
    );
  }
  return port === 0 ? null : localAddress(settings.listen_cluster);
}

function chooseRestore({ settings, fail }: SettingsCheck, addr: string | null): NodeConfig['restore'] {
  if (settings.restore === null) return null;
  if (addr !== null) return { file: settings.restore, addr };
  fail(
    'advertise_cluster: missing; set it to the HOST:PORT at which other nodes will reach the restored node',
  );
  return null;
}

/** The host names of this node and of `allowed_hosts`. IP addresses are always allowed. */
function allowedHosts(settings: Settings, advertised: string | null): string[] {
  const listenAddresses = [settings.listen, settings.listen_manage, settings.listen_cluster].map(
    formatAddress,
  );
  const names = [...listenAddresses, advertised ?? '', settings.advertise_manage ?? '']
    .map(hostNameIn)
    .filter((name) => name !== '' && isIP(name) === 0);
  return [...new Set([...names, ...(settings.allowed_hosts ?? [])])];
}

interface Derived
  extends Pick<
    NodeConfig,
    'start' | 'restore' | 'advertiseCluster' | 'clusterTokens' | 'manageTokens' | 'neutronSecrets' | 'tls'
  > {
  readonly connections: ConnectionLimits;
}

function nodeConfig(settings: Settings, derived: Derived): NodeConfig {
  const { connections } = derived;
  return {
    ...derived,
    id: settings.id,
    mayFound: settings.found || isLoopback(settings.listen_cluster),
    dataDir: settings.data_dir,
    logLevel: settings.log_level,
    maxFeatureLevel: settings.max_feature_level,
    pidFile: settings.pid_file,
    listen: settings.listen,
    networkListen: settings.network_listen ?? [],
    listenManage: settings.listen_manage,
    listenCluster: settings.listen_cluster,
    advertiseManage: settings.advertise_manage,
    secretFiles: [...TOKEN_FILES, ...TLS_FILES].flatMap((name) => settings[name] ?? []),
    xff: settings.xff,
    listsEc2Versions: settings.aws_versions,
    sharesBootBarriers: settings.share_boot_barriers,
    trustedProxies: settings.trusted_proxies ?? [],
    insecure: settings.insecure,
    console: settings.console,
    compareIntervalMs: settings.compare_interval,
    trustBackup: settings.trust_backup,
    avoidSlowLeader: settings.avoid_slow_leader,
    leaderPriority: settings.leader_priority,
    autoRepair: settings.auto_repair,
    accessLog: settings.access_log,
    allowedOrigins: settings.allowed_origins ?? [],
    allowedHosts: allowedHosts(settings, derived.advertiseCluster),
    heartbeatIntervalMs: settings.heartbeat_interval,
    electionTimeoutMs: settings.election_timeout,
    snapshots: {
      logBytes: settings.snapshot_log_bytes,
      logEntries: settings.snapshot_log_entries,
      keepEntries: settings.snapshot_keep_entries,
      bytesPerSecond: settings.snapshot_rate_limit,
    },
    limits: {
      connections,
      leaderWaitMs: settings.leader_wait,
      proposeTimeoutMs: settings.propose_timeout,
      catchUpWaitMs: settings.catch_up_wait,
      lastStateAfterMs: settings.last_state_after,
      drainMs: settings.drain_time,
      waitTimeoutMs: settings.wait_timeout,
      maxWaitTimeoutMs: settings.max_wait_timeout,
      waitJitterMs: settings.wait_jitter,
      headerTimeoutMs: settings.header_timeout,
      requestTimeoutMs: settings.request_timeout,
      maxBodyBytes: settings.max_body_size,
      maxValueBytes: settings.max_value_size,
      maxLeaves: settings.max_leaves,
      maxPathBytes: settings.max_path_size,
      maxPathDepth: settings.max_path_depth,
      maxInflightProposals: settings.max_inflight_proposals,
      maxUncommittedBytes: settings.max_uncommitted_size,
      maxStateBytes: settings.max_state_size,
      maxUndoBytes: settings.max_undo_size,
      diskReserveBytes: settings.disk_reserve,
      cacheBytes: settings.cache_size ?? defaultCacheBytes(),
      maxWaiters: settings.max_waiters,
      maxWaitingConnections: waitersWithin(connections, settings),
      maxWaitersPerAddress: settings.max_waiters_per_address,
    },
  };
}
