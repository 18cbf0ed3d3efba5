import type { NodeIdentity } from '@metad/kv-store';
import type { MetadSettings } from '@metad/metad-api';
import { DEFAULT_METAD_SETTINGS } from '@metad/metad-api/internal';
import { DEFAULT_RAFT_LIMITS, type NodeId, type RaftConfig } from '@metad/raft-core';
import type { Invitation } from '../invitations/invitation-text.ts';
import { SYSTEM_RUNTIME } from '../process/runtime.ts';
import type { ListenAddress, NetworkListener } from '../user-input/address.ts';
import { cacheSizes, parsedWriteBytes, unsentResponseBytes } from './cache-sizes.ts';
import type { ConnectionLimits } from './connection-limits.ts';
import type { Settings } from './settings.ts';
import type { TlsConfig } from './tls.ts';

/** How a node starts with an empty data directory. Otherwise it continues with its data. */
export type Start =
  /** Bootstraps a cluster of one node. */
  | { readonly type: 'single' }
  /** Waits until a leader adds it. */
  | { readonly type: 'standby' }
  /** Asks these members (`HOST:PORT`) to add it as a learner. */
  | { readonly type: 'join'; readonly members: readonly string[] }
  | InvitedStart
  /** Bootstraps a cluster with these members. This node is one of them. */
  | { readonly type: 'initialCluster'; readonly members: ReadonlyMap<NodeId, string> };

/** The id of an invited learner is derived from its key; see `withLearnerId`. */
export interface InvitedStart {
  readonly type: 'invited';
  /** Null if no invitation was given. The learner can then only continue as a member, or return after an absence. */
  readonly invitation: Invitation | null;
  /** Additional `HOST:PORT` addresses at which the learner looks for voters, besides those in its voter list. */
  readonly addresses: readonly string[];
  readonly leavesOnStop: boolean;
}

export type LogLevel = Settings['log_level'];

/** The configuration of a node. See settings.ts for the meaning of each setting. */
export interface NodeConfig {
  readonly id: NodeId;
  /** Absolute path. */
  readonly dataDir: string;
  readonly logLevel: LogLevel;
  /** Null: the highest level that this release supports. */
  readonly maxFeatureLevel: number | null;
  /** Absolute path. */
  readonly pidFile: string | null;

  readonly listen: ListenAddress;
  readonly networkListen?: readonly NetworkListener[];
  readonly listenManage: ListenAddress;
  readonly listenCluster: ListenAddress;
  /** `HOST:PORT` for the membership. Null when `listenCluster` has port 0: the port is known once it is open. */
  readonly advertiseCluster: string | null;
  /** Null or absent: see `gatewayAddressOf`. */
  readonly advertiseManage?: string | null;

  readonly start: Start;
  /**
   * Whether a node with an empty data directory may bootstrap a cluster before an operator runs `metadctl member
   * bootstrap`.
   */
  readonly mayFound: boolean;
  /** The backup to restore, and the `HOST:PORT` of the only member of the new cluster. */
  readonly restore: { readonly file: string; readonly addr: string } | null;
  /** Whether this node confirms a restore by itself. An invited learner ignores this. */
  readonly trustBackup?: boolean;

  /** Whether the client's address is read from the `X-Forwarded-For` header. */
  readonly xff: boolean;
  /**
   * The addresses and ranges of the proxies whose `X-Forwarded-For` header is trusted. Empty: proxies on this machine.
   */
  readonly trustedProxies: readonly string[];
  /**
   * The cluster tokens. The node authenticates with the first token, and accepts any of them. Empty: no token is
   * needed.
   */
  readonly clusterTokens: readonly string[];
  /** The tokens that the manage port accepts. Empty: no token is needed. */
  readonly manageTokens: readonly string[];
  /**
   * The secrets with which OpenStack's metadata proxy may sign instance ids. Empty or absent: no signed instance id is
   * accepted.
   */
  readonly neutronSecrets?: readonly string[] | undefined;
  readonly tls: TlsConfig;
  /** The files with tokens, certificates and keys. When one changes, the configuration must be read again. */
  readonly secretFiles: readonly string[];
  readonly insecure: boolean;
  /**
   * Host names that requests to the manage and the cluster port may use, in lower case. Includes the node's own names.
   */
  readonly allowedHosts: readonly string[];
  readonly allowedOrigins: readonly string[];
  /**
   * The setting `aws_versions`: whether `/` lists EC2's versions for requests with EC2's token header. Default: false.
   */
  readonly listsEc2Versions?: boolean;
  /** The setting `share_boot_barriers`. Default: false. */
  readonly sharesBootBarriers?: boolean;
  /** Whether the manage port serves the web console. Default: it does. */
  readonly console?: boolean;
  /** Maximum time between consistency checks; 0 = only on request. Default: six hours. */
  readonly compareIntervalMs?: number;
  /** Whether this node automatically replaces a damaged state. Default: true. */
  readonly autoRepair?: boolean;
  /** Whether this node avoids leading while it is slow. Default: yes. */
  readonly avoidSlowLeader?: boolean;
  /** Default: 0. */
  readonly leaderPriority?: number;
  /** Whether each request to the metadata port is logged. Default: no. */
  readonly accessLog?: boolean;

  readonly heartbeatIntervalMs: number;
  /** At least five times `heartbeatIntervalMs`. */
  readonly electionTimeoutMs: number;
  readonly snapshots: SnapshotSettings;
  readonly limits: NodeLimits;
}

export interface SnapshotSettings {
  readonly logBytes: number;
  readonly logEntries: number;
  /** At most half of `logEntries`. */
  readonly keepEntries: number;
  /** The limit for all snapshots that this node sends. Default: 0, which means no limit. */
  readonly bytesPerSecond?: number;
}

export interface NodeLimits {
  readonly connections: ConnectionLimits;
  readonly leaderWaitMs: number;
  readonly proposeTimeoutMs: number;
  readonly catchUpWaitMs: number;
  /** How long a restarted node without a leader waits before it serves the state on its disk. 0: it never does. */
  readonly lastStateAfterMs: number;
  readonly drainMs: number;
  /** The default duration of a long poll. "Wait" and "waiter" in the names below also mean long polls. */
  readonly waitTimeoutMs: number;
  readonly maxWaitTimeoutMs: number;
  readonly waitJitterMs: number;
  readonly headerTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly maxBodyBytes: number;
  readonly maxValueBytes: number;
  readonly maxLeaves: number;
  readonly maxPathBytes: number;
  readonly maxPathDepth: number;
  readonly maxInflightProposals: number;
  readonly maxUncommittedBytes: number;
  /** 0: no limit. */
  readonly maxStateBytes: number;
  readonly maxUndoBytes: number;
  /** Disk space to keep free. 0: no reserve. */
  readonly diskReserveBytes: number;
  /** Memory for all caches. Default: see `defaultCacheBytes`. */
  readonly cacheBytes?: number;
  readonly maxWaiters: number;
  /** How many of the `maxWaiters` may have a connection of their own, instead of sharing a gateway's. */
  readonly maxWaitingConnections?: number;
  readonly maxWaitersPerAddress: number;
}

export function metadSettings({
  xff,
  trustedProxies,
  manageTokens,
  neutronSecrets = [],
  allowedHosts,
  allowedOrigins,
  listsEc2Versions = false,
  sharesBootBarriers = false,
  limits,
}: NodeConfig): MetadSettings {
  const caches = cacheSizes(limits.cacheBytes);
  return {
    ...DEFAULT_METAD_SETTINGS,
    xff,
    trustedProxies,
    manageTokens,
    neutronSecrets,
    allowedHosts,
    allowedOrigins,
    listsEc2Versions,
    sharesBootBarriers,
    maxBodyBytes: limits.maxBodyBytes,
    maxBodiesBytes: limits.maxUncommittedBytes,
    maxParsedBytes: parsedWriteBytes(),
    maxSentBytes: unsentResponseBytes(),
    maxValueBytes: limits.maxValueBytes,
    maxLeaves: limits.maxLeaves,
    maxPathDepth: limits.maxPathDepth,
    maxPathBytes: limits.maxPathBytes,
    maxWaiters: limits.maxWaiters,
    maxWaitingConnections: limits.maxWaitingConnections,
    maxWaitersPerAddress: limits.maxWaitersPerAddress,
    waitTimeoutSeconds: limits.waitTimeoutMs / 1000,
    maxWaitTimeoutSeconds: limits.maxWaitTimeoutMs / 1000,
    waitJitterSeconds: limits.waitJitterMs / 1000,
    catchUpTimeoutMs: limits.catchUpWaitMs,
    maxAnswerCacheBytes: caches.answerBytes,
    maxCachedClients: caches.clients,
  };
}

/** The settings of the Raft core. One tick is one heartbeat interval. */
export function raftConfig(
  config: NodeConfig,
  { instance }: NodeIdentity,
  prefersSnapshot: Required<RaftConfig>['prefersSnapshot'],
): RaftConfig {
  return {
    ...DEFAULT_RAFT_LIMITS,
    id: config.id,
    instance,
    ranksSuccessors: true,
    prefersSnapshot,
    readAttempts: Math.ceil(config.limits.proposeTimeoutMs / config.electionTimeoutMs),
    heartbeatTicks: 1,
    electionTimeoutTicks: Math.round(config.electionTimeoutMs / config.heartbeatIntervalMs),
    maxUncommittedBytes: config.limits.maxUncommittedBytes,
    random: SYSTEM_RUNTIME.random,
  };
}

/**
 * An election takes up to two timeouts, and the node's last read barrier before the election may be one timeout old.
 */
const STALE_AFTER_ELECTION_TIMEOUTS = 5;

/**
 * Lower bound for `staleAfterMs`. Shorter pauses are normal on a busy machine, however short the election timeout is.
 */
const MIN_STALE_AFTER_MS = 2000;

/** Returns how long after its last successful read barrier a node is considered stale. */
export function staleAfterMs({ electionTimeoutMs }: NodeConfig): number {
  return Math.max(STALE_AFTER_ELECTION_TIMEOUTS * electionTimeoutMs, MIN_STALE_AFTER_MS);
}

/** In the data directory. See `serveStaleSwitch`. */
export const SERVE_STALE_FILE = 'serve-stale';
