import type { Mutant } from './mutant.ts';

/** Bugs of votes, terms and election timers. */
export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'vote-before-persist',
    harms: 'safety',
    story: 'A vote is sent before it is on disk. After a crash the node votes again in the same term.',
    breaks: 'thesis §3.8: persist before responding',
    seen: 'rikbw/raft-ts: granting emits only the reply',
    noticedBy: 'early messages must promise nothing about the disk; election safety',
    file: 'state.ts',
    scenario: 'vote-leaves-after-persist',
    edits: [
      {
        from: `state.outbox.messages.push(message);`,
        to: `(message.type === 'requestVoteResponse' ? state.outbox.early : state.outbox.messages).push(message);`,
      },
    ],
  },
  {
    name: 'campaign-before-persist',
    harms: 'safety',
    story:
      'A candidate requests votes and counts its own vote before that is on disk. After a crash it votes for another candidate.',
    breaks: 'thesis §3.8: persist before sending a RequestVote',
    seen: 'rikbw/raft-ts: the own vote is dropped when persisting',
    noticedBy: 'early messages must promise nothing about the disk; election safety',
    file: 'candidate.ts',
    scenario: 'own-vote-counts-after-persist',
    edits: [
      {
        from: `sendPersisted(state, { ...envelope(state, to), type: 'requestVote', lastLog: state.log.last, transfer });`,
        to: `state.outbox.early.push({ ...envelope(state, to), type: 'requestVote', lastLog: state.log.last, transfer });`,
      },
      {
        from: `{ type: 'candidate', votes: new Map() }`,
        to: `{ type: 'candidate', votes: new Map([[state.config.id, true]]) }`,
      },
      {
        from: `role.type !== 'candidate' || role.votes.has(config.id)`,
        to: `role.type !== 'candidate'`,
      },
    ],
  },
  {
    name: 'vote-saved-with-term-only',
    harms: 'safety',
    story: 'The hard state is written only when the term changes. A vote granted later in that term is lost.',
    breaks: 'paper figure 2: votedFor is persistent',
    seen: 'liferaft: term and vote only in memory',
    noticedBy: 'a sent vote must be on disk; election safety',
    file: 'raft.ts',
    scenario: 'vote-in-a-known-term',
    seed: 10,
    edits: [
      {
        from: `term !== this.#handedOut.term || votedFor !== this.#handedOut.votedFor`,
        to: `term !== this.#handedOut.term`,
      },
    ],
  },
  {
    name: 'vote-not-synced',
    harms: 'safety',
    story: 'Only writes of entries are synced. A power failure destroys a vote.',
    breaks: 'thesis §3.8: on stable storage',
    seen: 'NATS JetStream 2.12 (Jepsen): fsync every two minutes',
    noticedBy: 'a Ready with a term or a vote must be synced; election safety',
    file: 'raft.ts',
    scenario: 'vote-in-a-known-term',
    edits: [
      {
        from: `snapshot !== null || entries.length > 0 || this.#voteChanged()`,
        to: `snapshot !== null || entries.length > 0`,
      },
    ],
  },
  {
    name: 'append-clears-vote',
    harms: 'safety',
    story: 'Every append clears the vote, so the node votes twice in a term.',
    breaks: 'paper §5.2: at most one vote per term',
    seen: 'MrWolfZ/node-raft behaviors/follower.ts',
    noticedBy: 'one vote per term',
    file: 'follower.ts',
    scenario: 'election-with-pre-vote',
    edits: [
      {
        from: `state.electionElapsedTicks = 0;`,
        to: `state.electionElapsedTicks = 0; state.votedFor = null;`,
      },
    ],
  },
  {
    name: 'lost-election-clears-vote',
    harms: 'safety',
    story: 'A candidate that becomes a follower forgets its vote.',
    breaks: 'paper §5.2: at most one vote per term',
    seen: 'small implementations whose becomeFollower() resets everything except the log',
    noticedBy: 'one vote per term',
    file: 'role.ts',
    scenario: 'divided-vote',
    edits: [
      {
        from: `if (role.type === 'leader')`,
        to: `if (role.type === 'candidate') state.votedFor = null; if (role.type === 'leader')`,
      },
    ],
  },
  {
    name: 'up-to-date-by-index-only',
    harms: 'safety',
    story:
      'A voter compares only the lengths of the logs. A long log of an old term wins over committed entries.',
    breaks: 'paper §5.4.1: the later last term, then the longer log',
    seen: 'liferaft index.js, skiff states/base.js: indexes and terms compared separately',
    noticedBy: 'leader completeness',
    file: 'vote.ts',
    scenario: 'log-repair-figure-7',
    edits: [{ from: `compareLogId(lastLog, log.last) >= 0`, to: `lastLog.index >= log.last.index` }],
  },
  {
    name: 'up-to-date-by-term-only',
    harms: 'safety',
    story:
      'A voter compares only the last terms. A shorter log of the same term wins over committed entries.',
    breaks: 'paper §5.4.1: the later last term, then the longer log',
    seen: 'MrWolfZ/node-raft, liferaft index.js: indexes and terms compared separately',
    noticedBy: 'leader completeness',
    file: 'vote.ts',
    scenario: 'election-timer',
    edits: [{ from: `compareLogId(lastLog, log.last) >= 0`, to: `lastLog.term >= log.last.term` }],
  },
  {
    name: 'transfer-skips-log-check',
    harms: 'safety',
    story: 'If the leader requested the election, voters do not check the candidate’s log.',
    breaks: 'thesis §3.10: a transfer overrides the timer, not the vote',
    seen: 'not known from others, but easy to write',
    noticedBy: 'a vote may be granted only to a log that is up to date; leader completeness',
    file: 'vote.ts',
    scenario: 'transfer-arrives-late',
    edits: [
      {
        from: `(free || state.votedFor === request.from) && isUpToDate(state, request)`,
        to: `(free || state.votedFor === request.from) && (request.transfer || isUpToDate(state, request))`,
      },
    ],
  },
  {
    name: 'no-pre-vote',
    harms: 'liveness',
    story:
      'Nodes start elections without a pre-vote. A node that was disconnected returns with a high term and deposes the leader.',
    breaks: 'thesis §9.6: pre-vote',
    seen: 'hashicorp/raft before 1.7, etcd before pre-vote was the default',
    noticedBy: 'a tick must not increase the term',
    file: 'candidate.ts',
    scenario: 'rejoining-node-raises-no-term',
    edits: [{ from: `conclude(state, preCandidate);`, to: `campaign(state, { transfer: false });` }],
  },
  {
    name: 'pre-vote-raises-terms',
    harms: 'liveness',
    story: 'A pre-vote is handled like any message of a later term, and increases the term of every node.',
    breaks: 'thesis §9.6: a pre-vote changes nothing',
    seen: 'pre-votes implemented as ordinary vote requests',
    noticedBy: 'a pre-vote changes nothing',
    file: 'step.ts',
    scenario: 'rejoining-node-raises-no-term',
    edits: [
      {
        from: `// No election has started in that term yet.`,
        to: `becomeFollower(state, { term, leader: null });`,
      },
    ],
  },
  {
    name: 'disruptive-vote-heard',
    harms: 'liveness',
    story: 'Nodes vote although they hear a leader. A removed node deposes one leader after another.',
    breaks: 'thesis §4.2.3: disruptive servers',
    seen: 'etcd before CheckQuorum; zombie members after etcd 3.6 upgrades (#20967)',
    noticedBy: 'only an election that the leader requested may depose it',
    file: 'step.ts',
    scenario: 'late-candidate',
    edits: [
      {
        from: `message.term > state.term && !message.transfer && hearsLeader(state)`,
        to: `message.term > state.term && message.transfer && hearsLeader(state)`,
      },
    ],
  },
  {
    name: 'refused-vote-resets-timer',
    harms: 'liveness',
    story: 'Every vote request resets the election timer. Candidates that cannot win delay those that can.',
    breaks: 'paper §5.2: reset when granting a vote',
    seen: 'rikbw/raft-ts state.ts',
    noticedBy: 'only a leader or a granted vote may postpone an election',
    file: 'vote.ts',
    scenario: 'divided-vote',
    edits: [
      {
        from: `const granted = request.term > state.term &&`,
        to: `resetElectionTimer(state); const granted = request.term > state.term &&`,
      },
    ],
  },
  {
    name: 'stale-leader-resets-timer',
    harms: 'liveness',
    story: 'A leader of an old term resets its former followers’ election timers.',
    breaks: 'paper figure 2: from the current leader',
    seen: 'rikbw/raft-ts state.ts',
    noticedBy: 'only a leader or a granted vote may postpone an election',
    file: 'step.ts',
    scenario: 'election-timer',
    edits: [
      {
        from: `sendPersisted(state, { ...envelope(state, from), type: 'heartbeatResponse', round: 0 });`,
        to: `state.electionElapsedTicks = 0; sendPersisted(state, { ...envelope(state, from), type: 'heartbeatResponse', round: 0 });`,
      },
    ],
  },
  {
    name: 'no-check-quorum',
    harms: 'liveness',
    story: 'A leader without answers continues, and accepts writes that it can never commit.',
    breaks: 'thesis §6.2: step down without a quorum',
    seen: 'etcd before CheckQuorum was the default',
    noticedBy: 'a leader without a quorum must step down within two election timeouts',
    file: 'leader.ts',
    scenario: 'check-quorum',
    edits: [
      {
        from: `answersLeader(state, leader, node)) === 'won'`,
        to: `answersLeader(state, leader, node)) !== 'pending'`,
      },
    ],
  },
];
