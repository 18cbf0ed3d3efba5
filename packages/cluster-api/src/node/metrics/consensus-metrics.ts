import { collectDefaultMetrics } from 'prom-client';
import { MetricRegistry } from './metric-registry.ts';
import { WriteTrace } from './write-trace.ts';

/** The metrics that events on the consensus thread update. `takeSample` reads the others at each scrape. */
export class ConsensusMetrics extends MetricRegistry {
  readonly writeTrace = new WriteTrace(this);
  readonly logSyncSeconds = this.histogram(
    'metad_log_sync_seconds',
    'Time to write and sync one batch of the log.',
  );
  readonly applySeconds = this.histogram(
    'metad_apply_seconds',
    'Time to apply one batch to the state machine.',
  );
  readonly commitSeconds = this.histogram(
    'metad_commit_seconds',
    'Time from a proposal on the leader until it is applied.',
  );
  readonly batchEntries = this.histogram(
    'metad_log_batch_entries',
    'Entries in one synced batch of the log.',
    { buckets: [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024] },
  );
  readonly calls = this.counter(
    'metad_calls_total',
    'Writes, membership changes and leadership transfers that this node executed or forwarded, by outcome.',
    ['type', 'outcome'],
  );
  readonly leaderChanges = this.counter(
    'metad_raft_leader_changes_total',
    'Number of leader changes that this node has seen.',
  );
  readonly slow = this.gauge(
    'metad_slow',
    '1 while this node is much slower than the fastest voter, by the main cause: disk, network, process.',
    ['cause'],
  );
  readonly delaySeconds = this.gauge(
    'metad_delay_seconds',
    'Recent delays of this node: an fsync (disk), the round trip to a quorum (network), and pauses (process).',
    ['cause'],
  );
  readonly slowLeaderTransfers = this.counter(
    'metad_slow_leader_transfers_total',
    'Number of leadership transfers that this node has started because the node was slow.',
  );
  readonly peerLinks = this.counter(
    'metad_peer_link_events_total',
    'Peer connections opened, closed and refused.',
    ['event'],
  );
  readonly snapshots = this.counter(
    'metad_snapshots_total',
    'Snapshots, by event: taken, failed, sent, notSent, installed, refused.',
    ['event'],
  );
  readonly digestMismatches = this.counter(
    'metad_digest_mismatch_total',
    'How often a peer has reported a hash of its applied entries that differs from the hash of this node at the same log index.',
    ['peer'],
  );
  readonly comparisons = this.counter(
    'metad_comparisons_total',
    'Consistency checks of the data of all nodes, by result: equal, alone (only one copy was checked), outvoted (a node has incorrect data), disputed (the correct copy is unknown) or incomplete.',
    ['result'],
  );
  readonly comparisonSeconds = this.gauge(
    'metad_comparison_duration_seconds',
    'Time that this node needed to check and hash its data in the last consistency check.',
  );
  readonly snapshotSeconds = this.histogram('metad_snapshot_seconds', 'Time to take one snapshot.', {
    buckets: [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300],
  });
  readonly snapshotBytes = this.gauge(
    'metad_snapshot_bytes',
    'Size of the last snapshot taken since the start.',
  );
  readonly snapshotSentBytes = this.counter(
    'metad_snapshot_sent_bytes_total',
    'Bytes of snapshots sent, before compression.',
  );
  readonly snapshotReceivedBytes = this.counter(
    'metad_snapshot_received_bytes_total',
    'Bytes of snapshots received.',
  );
  readonly clockSkewSeconds = this.gauge(
    'metad_clock_skew_seconds',
    "How far this node's clock is ahead of the cluster's time; negative if it is behind.",
  );

  constructor(release: string) {
    super();
    const help = 'Always 1; the label is the release of this node.';
    this.gauge('metad_build_info', help, ['version']).set({ version: release }, 1);
    collectDefaultMetrics({ register: this });
    // These gauges have the names of counters, which `promtool check metrics` rejects.
    for (const kind of ['handles', 'requests', 'resources'])
      this.removeSingleMetric(`nodejs_active_${kind}_total`);
  }
}
