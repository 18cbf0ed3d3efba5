import type { Mutant } from './mutant.ts';

/** Bugs of replication, transfers and limits. Most of them stop the progress of a cluster. */
export const FLOW_MUTANTS: readonly Mutant[] = [
  {
    name: 'lost-window-never-resent',
    harms: 'liveness',
    story: 'If all appends in the window are lost, the window stays full forever and nothing more is sent.',
    breaks: 'paper §5.3: the leader retries indefinitely',
    seen: 'etcd/raft: a full inflight window blocked a restarted follower (MsgHeartbeatResp frees one since)',
    noticedBy: 'without faults, every member must catch up',
    file: 'replication.ts',
    scenario: 'lost-append-found-by-nudge',
    seed: 18,
    edits: [{ from: `flow.nudge = true;`, to: `flow.nudge = false;` }],
  },
  {
    name: 'lost-probe-never-resent',
    harms: 'liveness',
    story: 'A lost probe is never sent again.',
    breaks: 'paper §5.3: the leader retries indefinitely',
    seen: 'Promise.race loops in MrWolfZ/node-raft runFollower',
    noticedBy: 'without faults, every member must catch up',
    file: 'replication.ts',
    scenario: 'connection-broken',
    edits: [{ from: `flow.paused = false;`, to: `flow.paused = true;` }],
  },
  {
    name: 'failed-snapshot-never-resent',
    harms: 'liveness',
    story: 'A lost snapshot is never sent again.',
    breaks: 'paper §7: the leader sends it again',
    seen: 'etcd/raft: ReportSnapshot must be called on failure; openraft #1828',
    noticedBy: 'without faults, every member must catch up',
    file: 'raft.ts',
    scenario: 'snapshot-failed',
    seed: 26,
    edits: [
      {
        from: `progress?.flow.type !== 'snapshot'`,
        to: `progress?.flow.type !== 'snapshot' || result === 'failed'`,
      },
    ],
  },
  {
    name: 'sent-snapshot-matches',
    harms: 'safety',
    story: 'A snapshot counts as stored once it is sent. The peer may lose it before it is installed.',
    breaks: 'paper §5.3: matchIndex is what a peer has acknowledged',
    seen: 'a review of reportSnapshot',
    noticedBy: 'matched is acknowledged',
    file: 'raft.ts',
    edits: [
      {
        from: '    // The probe starts paused.',
        to: '    progress.maybeMatch(next);\n    // The probe starts paused.',
      },
    ],
  },
  {
    name: 'purged-log-never-sent',
    harms: 'liveness',
    story:
      'A peer that needs compacted entries is probed at the first remaining one, which it can never accept.',
    breaks: 'paper §7: a follower that lags gets a snapshot',
    seen: 'openraft #1828: a learner behind a fully purged log never caught up',
    noticedBy: 'without faults, every member must catch up',
    file: 'replication.ts',
    scenario: 'snapshot',
    edits: [
      {
        from: `minIndex(rejected, nextIndex(lastThatMayAgree(log, matched, hint)))`,
        to: `maxIndex(nextIndex(log.compacted.index), minIndex(rejected, nextIndex(lastThatMayAgree(log, matched, hint))))`,
      },
    ],
  },
  {
    name: 'transfer-without-timeout',
    harms: 'liveness',
    story: 'A transfer never times out. The leader refuses proposals forever.',
    breaks: 'thesis §3.10: abort after an election timeout',
    seen: 'transfers without a timeout; etcd/raft aborts them after an election timeout',
    noticedBy: 'a transfer must end within an election timeout',
    file: 'transfer.ts',
    scenario: 'transfer-times-out',
    edits: [
      {
        from: `transfer.elapsedTicks < state.config.electionTimeoutTicks`,
        to: `transfer.elapsedTicks < Number.POSITIVE_INFINITY`,
      },
    ],
  },
  {
    name: 'overload-never-ends',
    harms: 'liveness',
    story: 'Committed entries still count as uncommitted. An overloaded leader stays overloaded.',
    breaks: 'the limit applies to uncommitted entries only',
    seen: 'counters that are increased and decreased, such as uncommittedSize in etcd/raft',
    noticedBy: 'without faults, proposals must be committed',
    file: 'leader.ts',
    scenario: 'overload',
    edits: [{ from: `maxIndex(log.committed, previousIndex(firstIndex))`, to: `previousIndex(firstIndex)` }],
  },
  {
    name: 'leader-without-blank',
    harms: 'liveness',
    story:
      'A new leader appends no entry. Earlier entries stay uncommitted, and reads wait for the next write.',
    breaks: 'paper §8: a blank no-op entry at the start of its term',
    seen: 'example implementations; the paper mentions the entry only for reads',
    noticedBy: 'a leader’s log must end with an entry of its own',
    file: 'leader.ts',
    scenario: 'election-with-pre-vote',
    edits: [{ from: `appendEntry(state, leader, { type: 'blank' });`, to: `` }],
  },
];
