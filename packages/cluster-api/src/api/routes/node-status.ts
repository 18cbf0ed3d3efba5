import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeIdentity, StateDatabase, Store } from '@metad/kv-store';
import { servingOf, storedCredentials, unconfirmedRestoreIn } from '@metad/metad-api/internal';
import type { LogId, LogIndex, Membership, RaftStatus, Role } from '@metad/raft-core';
import { findExposures } from '../../config/exposures.ts';
import { manageAddressOf } from '../../config/manage-address.ts';
import { type NodeConfig, SERVE_STALE_FILE, staleAfterMs } from '../../config/node-config.ts';
import type { InvitedLearners } from '../../invited-learners/invited-learners.ts';
import { linksOf, trustedNodes, wallClockNanos } from '../../node/consensus/members.ts';
import type { Node } from '../../node/consensus/node.ts';
import type { DiskReserve } from '../../node/disk/disk-reserve.ts';
import type { MemberDisks } from '../../node/disk/disk-watch.ts';
import type { SyncProbe } from '../../node/disk/sync-probe.ts';
import type { DataChecks } from '../../node/integrity/data-checks.ts';
import type { TransferPolicy } from '../../node/leadership/transfer-policy.ts';
import type { VoterConditions } from '../../node/leadership/voter-conditions.ts';
import { findOldData } from '../../node/membership/data-directory.ts';
import type { DelayMeter } from '../../node/slowness/delay-meter.ts';
import type { SlownessWatch } from '../../node/slowness/slowness-watch.ts';
import type { Snapshots } from '../../node/snapshots/snapshots.ts';
import type { OtherClusterNodes } from '../../peers/other-cluster-nodes.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import type { LoadMeter } from '../../process/load.ts';
import { PACKAGE_VERSION } from '../../process/program.ts';
import { configOnDisk, droppedLogLines, overloadedKinds, stuckThreads } from '../../process/vitals.ts';
import { dueExpiries, type ExpirySources, readExpiries, type TrackedExpiry } from './expiries.ts';
import { readBackupRecords } from './last-backup.ts';
import { logIdJson, membershipJson, nodesJson } from './openraft-json.ts';
import type { NodeStatus } from './status-schema.ts';

export interface StatusParts extends Pick<ExpirySources, 'otherCredentials'> {
  readonly node: Node;
  readonly store: Store;
  readonly state: StateDatabase;
  readonly identity: () => NodeIdentity & { readonly run: string };
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly snapshots: Pick<Snapshots, 'rewrites'>;
  readonly dataChecks: Pick<DataChecks, 'status' | 'comparisons' | 'survives'>;
  readonly learners: Pick<InvitedLearners, 'describe' | 'links'>;
  /** The settings in effect, after reloads. */
  readonly currentConfig: () => NodeConfig;
  readonly maxFeatureLevel: number;
  readonly disk: Pick<DiskReserve, 'space'>;
  readonly memberDisks: Pick<MemberDisks, 'writableBytes'>;
  readonly syncProbe: Pick<SyncProbe, 'fault'>;
  readonly loadMeter: Pick<LoadMeter, 'load'>;
  readonly delayMeter: Pick<DelayMeter, 'delays'>;
  readonly slownessWatch: Pick<SlownessWatch, 'slowness' | 'roundTripsMs'>;
  readonly conditions: Pick<VoterConditions, 'faultTolerance' | 'obstacles'>;
  readonly transferPolicy: Pick<TransferPolicy, 'passedOver'>;
  /** Nodes of other clusters that recently tried to connect because they list this node as a member. */
  readonly strays: Pick<OtherClusterNodes, 'list'>;
  /** The cluster's time; null if it is not known yet. */
  readonly now: () => number | null;
}

const STATE_OF: Readonly<Record<Role, NodeStatus['state']>> = {
  leader: 'Leader',
  follower: 'Follower',
  learner: 'Learner',
  preCandidate: 'Candidate',
  candidate: 'Candidate',
};

/**
 * Returns the status of this node: the fields of RaftMetrics in openraft (a Raft library for Rust), then metad's own.
 * It has only facts; metadctl and the console derive the health of the cluster from them.
 */
export function statusOf(parts: StatusParts): NodeStatus {
  const { node, store, disk } = parts;
  const { log, state } = store;
  const status = node.status();
  const { membership } = status.membership;
  const links = linksOf(status, parts.transport);
  const { cluster, instance, run } = parts.identity();
  const { heartbeat, replication, ...raft } = raftMetricsOf(status, parts);
  return {
    ...raft,
    cluster,
    instance,
    run,
    instances: nodesJson(membership.nodes, (record) => record.instance ?? null),
    links: Object.fromEntries(links),
    fault_tolerance: parts.conditions.faultTolerance(status),
    write_obstacles: parts.conditions.obstacles(status),
    passed_over: parts.transferPolicy.passedOver(status),
    removed: node.state.isRemoved,
    waits_for: node.state.waitsFor,
    feature_level: state.featureLevel,
    max_feature_level: parts.maxFeatureLevel,
    disk_free_bytes: disk.space.freeBytes,
    disk_short: disk.space.isShort,
    writable_bytes: Object.fromEntries(parts.memberDisks.writableBytes),
    version: node.version,
    erased_version: state.erasedVersion,
    cleared_version: log.clearedVersion,
    unconfirmed_restore: parts.state.read(unconfirmedRestoreIn),
    old_data: findOldData(parts.currentConfig().dataDir),
    rewrite: parts.snapshots.rewrites.progress,
    snapshots_to: [...status.peers].flatMap(([id, peer]) => (peer.state === 'snapshot' ? [id] : [])),
    release: PACKAGE_VERSION,
    console_url: consoleUrlOf(parts.currentConfig()),
    ...healthOf(membership, parts),
    ...parts.dataChecks.status(),
    heartbeat,
    replication,
  };
}

function consoleUrlOf(config: NodeConfig): string | null {
  const { console: isServed = true, listenManage, tls } = config;
  const address = manageAddressOf(config, listenManage.port);
  if (!isServed || address === '' || listenManage.port === 0) return null;
  return `${tls.ports.manage.mode === 'off' ? 'http' : 'https'}://${address}/console/`;
}

/**
 * Returns the fields of openraft's RaftMetrics. Only the leader knows the heartbeats and the replication. A quarantined
 * node has no role, whatever `status` says.
 */
function raftMetricsOf(status: RaftStatus, { node, store: { log, state, snapshots } }: StatusParts) {
  const { id, term, leader, votedFor } = status;
  const { logId, membership } = status.membership;
  const isQuarantined = node.state.quarantine !== null;
  const leads = status.role === 'leader' && !isQuarantined;
  const acked = leads ? node.contact.lastQuorumAcked(id, membership) : null;
  const entryAt = (index: LogIndex) => {
    const found = index === log.compacted.index ? log.compacted : log.logId(index);
    return found === undefined ? null : logIdJson(found);
  };
  return {
    running_state: { Ok: null },
    id,
    current_term: term,
    vote: { leader_id: { term, node_id: leader ?? votedFor }, committed: leader !== null },
    last_log_index: status.lastLog.index,
    last_log_term: status.lastLog.term,
    last_applied: optionalLogIdJson(state.applied),
    snapshot: optionalLogIdJson(snapshots.newest?.last),
    purged: optionalLogIdJson(status.compacted),
    state: isQuarantined ? 'Shutdown' : STATE_OF[status.role],
    current_leader: isQuarantined ? null : leader,
    millis_since_quorum_ack: acked === null ? null : Number((wallClockNanos() - acked) / 1_000_000n),
    last_quorum_acked: acked,
    membership_config: { log_id: optionalLogIdJson(logId), membership: membershipJson(membership) },
    heartbeat: leads ? Object.fromEntries(node.contact.heartbeats(id, membership)) : null,
    replication: leads ? nodesJson(status.peers, ({ matched }) => entryAt(matched)) : null,
  } satisfies Partial<NodeStatus>;
}

function optionalLogIdJson(logId: LogId | undefined): NodeStatus['last_applied'] {
  return logId === undefined || logId.index === 0 ? null : logIdJson(logId);
}

/** `proofAgeMs` is the age of the last successful read barrier. The probe `/current` uses the same barriers and limit. */
export function isStale({ node, currentConfig }: Pick<StatusParts, 'node' | 'currentConfig'>): boolean {
  return servingOf(node.state).state !== 'caughtUp' || node.proofAgeMs > staleAfterMs(currentConfig());
}

/** The fields for `metadctl check health`. */
function healthOf(membership: Membership, parts: StatusParts) {
  const { node, learners } = parts;
  const { slowness } = parts.slownessWatch;
  const config = parts.currentConfig();
  const serving = servingOf(node.state);
  const clusterTime = parts.now();
  const time = clusterTime ?? Date.now();
  const exposures = findExposures(config, {
    // A damaged node runs on an empty state, which has no credentials. But it refuses anonymous clients until its
    // repair, so a missing token is not an exposure.
    hasCredentials: node.state.damage !== null || storedCredentials({ state: parts.state }).hasCredentials(),
    hasPeers: trustedNodes(membership).size > 1,
  });
  return {
    stuck_threads: [...stuckThreads()],
    overloaded: overloadedKinds(),
    load: parts.loadMeter.load,
    dropped_log_lines: droppedLogLines(),
    config_invalid: configOnDisk.isInvalid,
    exposures: exposures.map(({ fault, remedy }) => ({ fault, remedy })),
    stale: isStale(parts),
    serving: membership.nodes.size === 0 ? 'noCluster' : (serving.reason ?? serving.state),
    sync_fault: parts.syncProbe.fault,
    state_locked: node.state.stateLock !== null,
    blocked_wal_bytes: parts.store.state.checkpoints.blockedBytes,
    delays_ms: parts.delayMeter.delays,
    slow: slowness && { cause: slowness.cause, delay_ms: slowness.delayMs, fastest_ms: slowness.fastestMs },
    round_trips_ms: parts.slownessWatch.roundTripsMs(),
    timeouts_ms: {
      election_timeout: config.electionTimeoutMs,
      propose_timeout: config.limits.proposeTimeoutMs,
    },
    guest_settings: {
      xff: config.xff,
      trusted_proxies: [...config.trustedProxies],
      neutron_secret: Boolean(config.neutronSecrets?.length),
      serve_stale: existsSync(join(config.dataDir, SERVE_STALE_FILE)),
    },
    leader_priority: config.leaderPriority ?? 0,
    state_bytes: parts.store.state.bytes,
    max_state_bytes: config.limits.maxStateBytes,
    clock_skew_ms: clusterTime === null ? null : Date.now() - clusterTime,
    left_behind: node.isLeftBehind,
    strays: parts.strays.list(),
    invited: learners.describe(),
    refused_learners: learners.links.refused.list(),
    expiries: dueExpiries(expiriesOf(parts, time), time),
    ...parts.state.read((view) => readBackupRecords(view, time, parts.identity().cluster)),
  } satisfies Partial<NodeStatus>;
}

export function expiriesOf(
  {
    node,
    state,
    currentConfig,
    otherCredentials,
  }: Pick<StatusParts, 'node' | 'state' | 'currentConfig' | 'otherCredentials'>,
  now: number,
): TrackedExpiry[] {
  const { tls, start } = currentConfig();
  const { membership } = node.status().membership;
  return state.read((view) =>
    readExpiries({ tls, stored: start.type === 'invited' ? null : view, otherCredentials, membership, now }),
  );
}
