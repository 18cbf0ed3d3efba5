import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MetadSettings } from '@metad/metad-api';
import { nodeId, type RaftConfig } from '@metad/raft-core';
import { afterAll, describe, expect, test } from 'vitest';
import { issueAuthority, issueNode } from '../../../../integrations/metadctl/src/certificates/issue.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import { metadSettings, type NodeConfig, raftConfig } from '../../src/config/node-config.ts';
import type { SettingName } from '../../src/config/settings.ts';
import { formatInvitation } from '../../src/invitations/invitation-text.ts';
import { newSecret } from '../../src/invitations/key-pair.ts';

// Checks that each setting reaches the configuration of the part that uses it. The effect on a running node is tested in
// test/e2e/operation/settings*.test.ts.

const directory = mkdtempSync(join(tmpdir(), 'metad-settings-'));
const tokenFile = join(directory, 'token');
writeFileSync(tokenFile, 'a-token-from-a-file\n');
const authority = await issueAuthority({ name: 'test', days: 1 });
const own = await issueNode(authority, { id: nodeId(1), addresses: [], days: 1 });
const certFile = join(directory, 'node.crt');
const keyFile = join(directory, 'node.key');
writeFileSync(certFile, own.certificate.toString());
writeFileSync(keyFile, own.key.export({ type: 'pkcs8', format: 'pem' }));
const invitationFile = join(directory, 'invitation');
const voterList = { cluster: 'c', serial: 1, voters: [{ id: nodeId(1), addr: 'one:1', key: newSecret() }] };
writeFileSync(invitationFile, formatInvitation({ secret: newSecret(), roster: voterList }));
afterAll(() => rmSync(directory, { recursive: true }));

interface Example {
  /** Sets a value other than the default, with other flags that it needs. */
  readonly words: readonly string[];
  /** The changes in the settings of the metadata and the manage API. */
  readonly metad?: Partial<MetadSettings>;
  /** The changes in the settings of the Raft core. */
  readonly raft?: Partial<RaftConfig>;
}

/** The type requires an example for each setting. */
const EXAMPLES: Readonly<Record<SettingName, Example>> = {
  id: { words: ['--id', '2'], raft: { id: 2 as RaftConfig['id'] } },
  data_dir: { words: ['--data_dir', '/elsewhere'] },
  log_level: { words: ['--log_level', 'debug'] },
  max_feature_level: { words: ['--max_feature_level', '10'] },
  pid_file: { words: ['--pid_file', '/run/metad.pid'] },
  listen: { words: ['--listen', ':8080'] },
  listen_manage: { words: ['--listen_manage', '127.0.0.1:1'] },
  listen_cluster: { words: ['--listen_cluster', '127.0.0.1:2'] },
  advertise_cluster: { words: ['--advertise_cluster', 'one:3'], metad: { allowedHosts: ['one'] } },
  advertise_manage: { words: ['--advertise_manage', 'two:3'], metad: { allowedHosts: ['two'] } },
  invitation_file: { words: ['--invitation_file', invitationFile] },
  leave_on_stop: { words: ['--invitation_file', invitationFile, '--leave_on_stop'] },
  standby: { words: ['--standby'] },
  join: { words: ['--join', 'one:4'] },
  initial_cluster: {
    words: ['--initial_cluster', '1=one:5,2=two:5'],
    metad: { allowedHosts: ['one'] },
  },
  found: { words: ['--found', '--insecure', '--listen_cluster', ':1'] },
  restore: { words: ['--restore', '/backup'] },
  trust_backup: { words: ['--trust_backup'] },
  cluster_token: { words: ['--cluster_token', 'secret'] },
  cluster_token_file: { words: ['--cluster_token_file', tokenFile] },
  xff: { words: ['--xff'], metad: { xff: true } },
  trusted_proxies: {
    words: ['--xff', '--trusted_proxies', '10.0.0.0/8'],
    metad: { xff: true, trustedProxies: ['10.0.0.0/8'] },
  },
  share_boot_barriers: { words: ['--share_boot_barriers'], metad: { sharesBootBarriers: true } },
  aws_versions: { words: ['--aws_versions'], metad: { listsEc2Versions: true } },
  manage_token: { words: ['--manage_token', 'secret'], metad: { manageTokens: ['secret'] } },
  manage_token_file: {
    words: ['--manage_token_file', tokenFile],
    metad: { manageTokens: ['a-token-from-a-file'] },
  },
  // Each listener takes a file, which may lower the default number of waits.
  network_listen: {
    words: ['--network_listen', 'red=127.0.0.1:8081', '--max_waiters', '7'],
    metad: { maxWaiters: 7 },
  },
  neutron_secret: {
    words: ['--neutron_secret', 'sixteen-characters'],
    metad: { neutronSecrets: ['sixteen-characters'] },
  },
  neutron_secret_file: {
    words: ['--neutron_secret_file', tokenFile],
    metad: { neutronSecrets: ['a-token-from-a-file'] },
  },
  allowed_hosts: {
    words: ['--allowed_hosts', 'Metad.example.com,two'],
    metad: { allowedHosts: ['metad.example.com', 'two'] },
  },
  allowed_origins: {
    words: ['--allowed_origins', 'https://panel.example.com'],
    metad: { allowedOrigins: ['https://panel.example.com'] },
  },
  access_log: { words: ['--access_log'] },
  console: { words: ['--console=false'] },
  insecure: { words: ['--insecure'] },
  tls_cert: { words: ['--tls_cert', certFile, '--tls_key', keyFile] },
  tls_key: { words: ['--tls_cert', certFile, '--tls_key', keyFile] },
  tls_ca: { words: ['--tls_ca', certFile] },
  tls_cluster: { words: ['--cluster_token', 'secret', '--tls_cluster', 'both'] },
  tls_manage: { words: ['--tls_cert', certFile, '--tls_key', keyFile, '--tls_manage', 'both'] },
  tls_metadata: { words: ['--tls_cert', certFile, '--tls_key', keyFile, '--tls_metadata', 'both'] },
  tls_manage_cert: { words: ['--tls_manage_cert', certFile, '--tls_manage_key', keyFile] },
  tls_manage_key: { words: ['--tls_manage_cert', certFile, '--tls_manage_key', keyFile] },
  tls_metadata_cert: { words: ['--tls_metadata_cert', certFile, '--tls_metadata_key', keyFile] },
  tls_metadata_key: { words: ['--tls_metadata_cert', certFile, '--tls_metadata_key', keyFile] },
  heartbeat_interval: { words: ['--heartbeat_interval', '50ms'], raft: { electionTimeoutTicks: 20 } },
  election_timeout: {
    words: ['--election_timeout', '3s'],
    raft: { electionTimeoutTicks: 30, readAttempts: 2 },
  },
  leader_wait: { words: ['--leader_wait', '7s'] },
  propose_timeout: { words: ['--propose_timeout', '7s'], raft: { readAttempts: 7 } },
  last_state_after: { words: ['--last_state_after', '7s'] },
  compare_interval: { words: ['--compare_interval', '7m'] },
  auto_repair: { words: ['--auto_repair=false'] },
  avoid_slow_leader: { words: ['--avoid_slow_leader=false'] },
  drain_time: { words: ['--drain_time', '7s'] },
  catch_up_wait: { words: ['--catch_up_wait', '7s'], metad: { catchUpTimeoutMs: 7000 } },
  wait_timeout: { words: ['--wait_timeout', '7s'], metad: { waitTimeoutSeconds: 7 } },
  max_wait_timeout: { words: ['--max_wait_timeout', '70s'], metad: { maxWaitTimeoutSeconds: 70 } },
  wait_jitter: { words: ['--wait_jitter', '1500ms'], metad: { waitJitterSeconds: 1.5 } },
  header_timeout: { words: ['--header_timeout', '7s'] },
  request_timeout: { words: ['--request_timeout', '70s'] },
  snapshot_log_bytes: { words: ['--snapshot_log_bytes', '7MiB'] },
  snapshot_log_entries: { words: ['--snapshot_log_entries', '70000'] },
  snapshot_keep_entries: { words: ['--snapshot_keep_entries', '7'] },
  snapshot_rate_limit: { words: ['--snapshot_rate_limit', '7MiB'] },
  leader_priority: { words: ['--leader_priority', '7'] },
  max_body_size: { words: ['--max_body_size', '7KiB'], metad: { maxBodyBytes: 7 * 1024 } },
  max_value_size: { words: ['--max_value_size', '7'], metad: { maxValueBytes: 7 } },
  max_leaves: { words: ['--max_leaves', '7'], metad: { maxLeaves: 7 } },
  max_path_size: { words: ['--max_path_size', '70'], metad: { maxPathBytes: 70 } },
  max_path_depth: { words: ['--max_path_depth', '7'], metad: { maxPathDepth: 7 } },
  max_inflight_proposals: { words: ['--max_inflight_proposals', '7'] },
  max_uncommitted_size: {
    words: ['--max_uncommitted_size', '9MiB'],
    metad: { maxBodiesBytes: 9 * 1024 * 1024 },
    raft: { maxUncommittedBytes: 9 * 1024 * 1024 },
  },
  disk_reserve: { words: ['--disk_reserve', '7'] },
  max_state_size: { words: ['--max_state_size', '7'] },
  max_undo_size: { words: ['--max_undo_size', '7MiB'] },
  cache_size: {
    words: ['--cache_size', '100MiB'],
    metad: { maxAnswerCacheBytes: 65 * 1024 * 1024, maxCachedClients: 10_240 },
  },
  max_waiters: { words: ['--max_waiters', '7'], metad: { maxWaiters: 7 } },
  max_waiters_per_address: { words: ['--max_waiters_per_address', '7'], metad: { maxWaitersPerAddress: 7 } },
};

function configOf(words: readonly string[]): NodeConfig {
  const outcome = loadConfig(words, {});
  if (outcome.type === 'exit') throw new Error(outcome.output);
  return outcome.config;
}

const prefersSnapshot = () => false;
const raftOf = (config: NodeConfig): RaftConfig =>
  raftConfig(config, { node: config.id, instance: 'one', cluster: 'a cluster' }, prefersSnapshot);

const standard = configOf([]);

describe.for(Object.entries(EXAMPLES))('%s', ([, { words, metad = {}, raft = {} }]) => {
  const config = configOf(words);

  test('changes the configuration of a node', () => {
    expect(config).not.toEqual(standard);
  });

  test('changes only the expected settings of the metadata and the manage API', () => {
    // It depends on this machine's limit of open files.
    const maxWaitingConnections = expect.any(Number);
    expect(metadSettings(config)).toEqual({ ...metadSettings(standard), maxWaitingConnections, ...metad });
  });

  test('changes only the expected settings of the Raft core', () => {
    expect(raftOf(config)).toEqual({ ...raftOf(standard), ...raft });
  });
});
