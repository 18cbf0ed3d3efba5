import type { Mutant } from './mutant.ts';

/** Bugs of linearizable reads. */
export const READ_MUTANTS: readonly Mutant[] = [
  {
    name: 'read-before-first-commit',
    harms: 'safety',
    story: 'A new leader serves reads before it knows all committed entries.',
    breaks: 'thesis §6.4, step 1: an entry of its own term first',
    seen: 'd-engine #381; etcd/raft checks committedEntryInCurrentTerm for this reason',
    noticedBy: 'linearizability: a read misses an earlier write',
    file: 'read-index.ts',
    scenario: 'read-before-first-commit',
    edits: [
      {
        from: `confirming.length === 0 && state.log.committed >= leader.firstIndex`,
        to: `confirming.length === 0`,
      },
      {
        from: `reads.waiting.length === 0 || state.log.committed < leader.firstIndex`,
        to: `reads.waiting.length === 0`,
      },
    ],
  },
  {
    name: 'read-confirmed-by-earlier-round',
    harms: 'safety',
    story: 'Any recent response confirms a read, even one to a heartbeat from before the read.',
    breaks: 'thesis §6.4, step 3: a round that starts after the read',
    seen: 'rikbw/raft-ts raft/index.ts; etcd #20418 with its lease',
    noticedBy: 'linearizability: a read misses an earlier write',
    file: 'read-index.ts',
    scenario: 'read-of-deposed-leader',
    seed: 40,
    edits: [
      {
        from: `leader.peers.get(node)?.answeredRound ?? 0`,
        to: `(leader.peers.get(node)?.silentTicks ?? Infinity) < state.config.electionTimeoutTicks ? leader.round : 0`,
      },
    ],
  },
  {
    name: 'read-unconfirmed',
    harms: 'safety',
    story: 'A leader answers reads without confirmation, although it may have been deposed long ago.',
    breaks: 'thesis §6.4, step 3: confirm leadership by a quorum',
    seen: 'etcd #741; #20418 after a process pause',
    noticedBy: 'linearizability: a read misses an earlier write',
    file: 'read-index.ts',
    scenario: 'read-of-deposed-leader',
    seed: 34,
    edits: [
      {
        from: `confirming[0] !== undefined && confirming[0].round <= confirmed`,
        to: `confirming[0] !== undefined && confirming[0].round >= confirmed`,
      },
    ],
  },
  {
    name: 'read-confirmed-by-new-voters',
    harms: 'safety',
    story:
      'During a change of voters, the new ones alone confirm a read. The old ones may have another leader.',
    breaks: 'paper §6: agreement needs separate majorities of the old and the new voters',
    seen: 'etcd/raft counts read acknowledgements with its joint config',
    noticedBy: 'linearizability: a read misses an earlier write',
    file: 'read-index.ts',
    scenario: 'read-needs-the-old-voters-too',
    escapesSeeds: true,
    edits: [
      { from: `effectiveMembership(state).configs`, to: `effectiveMembership(state).configs.slice(-1)` },
    ],
  },
  {
    name: 'follower-reads-alone',
    harms: 'safety',
    story: 'A follower answers a linearizable read with its own commit index.',
    breaks: 'thesis §6.4: followers ask the leader',
    seen: 'etcd before 3.0: quorum=false by default; square/p2 #905',
    noticedBy: 'linearizability: a read misses an earlier write',
    file: 'read-index.ts',
    scenario: 'read-forwarded-by-learner',
    edits: [
      {
        from: `forwarding.unsentReads.push(id);`,
        to: `outbox.reads.push({ id, index: state.log.committed });`,
      },
    ],
  },
  {
    name: 'reads-forgotten',
    harms: 'liveness',
    story:
      'Reads that wait during a change of leader are neither answered nor dropped. Their clients wait forever.',
    breaks: 'thesis §6.4: a read is answered or repeated',
    seen: 'openraft: an error, not a hang, on dropped responders (2026)',
    noticedBy: 'every read must be answered or dropped exactly once',
    file: 'role.ts',
    scenario: 'read-of-deposed-leader',
    edits: [{ from: `state.outbox.droppedReads.push(id);`, to: `void id;` }],
  },
];
