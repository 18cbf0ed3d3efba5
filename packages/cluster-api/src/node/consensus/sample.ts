import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Store } from '@metad/kv-store';
import { servingOf } from '@metad/metad-api/internal';
import type { RaftStatus } from '@metad/raft-core';
import type { NodeConfig } from '../../config/node-config.ts';
import { supportedLevels } from '../../peers/handshake/peer-identity.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import { configOnDisk, droppedLogLines } from '../../process/vitals.ts';
import type { DiskSpace } from '../disk/disk-reserve.ts';
import { MetricRegistry } from '../metrics/metric-registry.ts';
import { invitedNodes, linksOf } from './members.ts';
import type { Node } from './node.ts';

export interface SampleSources {
  readonly node: Node;
  readonly store: Store;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly conditions: { faultTolerance(status: RaftStatus): number };
  readonly config: NodeConfig;
  readonly disk: DiskSpace;
}

/** Reads the gauges of a node, at each scrape. The metrics that events update are in `ConsensusMetrics`. */
export function takeSample(sources: SampleSources): MetricRegistry {
  const sample = new MetricRegistry();
  for (const [name, help, value] of [...nodeGauges(sources), ...storageGauges(sources)])
    sample.gauge(name, help).set(Number(value));
  samplePeers(sample, sources);
  const help = 'Log lines that were dropped because standard output did not accept them.';
  sample.counter('metad_log_lines_dropped_total', help).inc(droppedLogLines());
  const invalid =
    '1 while the settings, keys or tokens on disk are invalid and would prevent this node from restarting, else 0.';
  sample.gauge('metad_config_invalid', invalid).set(Number(configOnDisk.isInvalid));
  return sample;
}

type Reading = readonly [name: string, help: string, value: number | boolean];

function nodeGauges({ node, store, conditions, config }: SampleSources): Reading[] {
  const status = node.status();
  const { configs, nodes } = status.membership.membership;
  const voters = new Set(configs.flat()).size;
  return [
    ['metad_raft_term', 'Current term.', status.term],
    ['metad_raft_is_leader', '1 on the leader, else 0.', status.role === 'leader'],
    ['metad_raft_has_leader', '1 while this node knows a leader, else 0.', status.leader !== null],
    ['metad_raft_last_log_index', 'Index of the last entry in the log.', status.lastLog.index],
    ['metad_raft_commit_index', 'Index of the last entry known to be committed.', status.committed],
    ['metad_raft_applied_index', 'Index of the last applied entry.', status.applied],
    ['metad_version', 'Version of the replicated state.', node.version],
    [
      'metad_feature_level',
      'Feature level of the cluster, as applied on this node.',
      store.state.featureLevel,
    ],
    [
      'metad_max_feature_level',
      'Highest feature level that this node allows: the highest level that its release supports, or the max_feature_level setting if that is lower.',
      supportedLevels(config.maxFeatureLevel).allowed,
    ],
    [
      'metad_proposals_in_flight',
      'Writes and membership changes that are waiting for their log entry to be applied.',
      node.inFlight,
    ],
    [
      'metad_quarantined',
      '1 on a quarantined node, which takes no part in the cluster any more, else 0.',
      node.state.quarantine !== null,
    ],
    ['metad_removed', '1 on a node that was removed from its cluster, else 0.', node.state.isRemoved],
    [
      'metad_caught_up',
      '1 once this node has caught up with the cluster after starting, else 0.',
      servingOf(node.state).state === 'caughtUp',
    ],
    [
      'metad_shows_last_state',
      '1 on a node that has been unable to catch up since its start and serves its local, possibly stale data, else 0.',
      servingOf(node.state).state === 'lastKnown',
    ],
    ['metad_raft_voters', 'Members that vote.', voters],
    ['metad_raft_learners', 'Members that receive the log and do not vote.', nodes.size - voters],
    [
      'metad_fault_tolerance',
      'How many more voters can fail without a loss of quorum. Also 0 if the quorum is already lost.',
      conditions.faultTolerance(status),
    ],
    [
      'metad_raft_compacted_index',
      'Index of the last entry that compaction has removed from the log.',
      status.compacted.index,
    ],
  ];
}

function storageGauges({ store, config, disk }: SampleSources): Reading[] {
  const { entries, bytes } = store.log.size();
  return [
    ['metad_raft_log_entries', 'Entries in the log.', entries],
    ['metad_raft_log_bytes', 'Size of the log entries in log.db.', bytes],
    [
      'metad_log_db_bytes',
      'Size of log.db with its write-ahead log.',
      databaseBytes(join(config.dataDir, 'log.db')),
    ],
    ['metad_state_db_bytes', 'Size of state.db with its write-ahead log.', databaseBytes(store.stateFile)],
    ['metad_state_bytes', 'Size of the state in state.db, which max_state_size limits.', store.state.bytes],
    ['metad_state_limit_bytes', 'The setting max_state_size; 0 = no limit.', config.limits.maxStateBytes],
    [
      'metad_disk_free_bytes',
      'Free space on the disk of the data directory, including the space that metad has reserved.',
      disk.freeBytes,
    ],
    [
      'metad_disk_reserve_bytes',
      'Disk space that metad keeps in reserve for deletions and restarts.',
      disk.reserveBytes,
    ],
    [
      'metad_disk_writable_bytes',
      'Bytes of writes that still fit on the disk without using the reserved space.',
      disk.writableBytes,
    ],
    [
      'metad_disk_short',
      '1 on a node whose disk is too full for large writes, or for any write, else 0.',
      disk.isShort,
    ],
  ];
}

function samplePeers(sample: MetricRegistry, { node, transport }: SampleSources): void {
  const status = node.status();
  const gauge = (name: string, help: string) => sample.gauge(name, help, ['peer']);
  const link = gauge(
    'metad_peer_link',
    '1 while this node is connected to the member in the peer label, else 0.',
  );
  const index = gauge(
    'metad_peer_matched_index',
    'On the leader: index of the last entry that is known to be on the disk of each peer.',
  );
  const lag = gauge('metad_peer_lag_entries', 'On the leader: how many entries each peer is behind.');
  // Invited learners (read replicas that join by themselves) come and go, so they have no series of their own.
  const invited = invitedNodes(status.membership.membership);
  const links = [...linksOf(status, transport)];
  for (const [peer, isLinked] of links) if (!invited.has(peer)) link.set({ peer }, Number(isLinked));
  sample.gauge('metad_invited_learners', 'Learners that joined by an invitation.').set(invited.size);
  sample
    .gauge(
      'metad_invited_learners_absent',
      'On a voter: the number of invited learners (non-voting nodes that joined with an invitation) that are not connected to this voter.',
    )
    .set(links.filter(([peer, isLinked]) => invited.has(peer) && !isLinked).length);
  for (const [peer, { matched }] of status.peers) {
    if (peer === status.id || invited.has(peer)) continue;
    index.set({ peer }, matched);
    lag.set({ peer }, status.lastLog.index - matched);
  }
}

/** Size of a database file and its write-ahead log. */
function databaseBytes(file: string): number {
  const size = (name: string) => statSync(name, { throwIfNoEntry: false })?.size ?? 0;
  return size(file) + size(`${file}-wal`);
}
