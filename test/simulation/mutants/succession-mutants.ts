import type { Mutant } from './mutant.ts';

/** Bugs of the election that follows the loss of a leader. */
export const SUCCESSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'alarm-clears-vote',
    harms: 'safety',
    story: 'A node that forgets its leader forgets its vote too, and votes twice in a term.',
    breaks: 'paper §5.2: at most one vote per term',
    seen: 'not known from others, but easy to write',
    noticedBy: 'one vote per term',
    file: 'succession.ts',
    scenario: 'false-alarm',
    edits: [
      {
        from: `becomeFollower(state, { term: state.term, leader: null });`,
        to: `becomeFollower(state, { term: state.term, leader: null }); state.votedFor = null;`,
      },
    ],
  },
  {
    name: 'alarm-forces-election',
    harms: 'liveness',
    story:
      'An alarm starts an election as if the leader had requested it. One broken link deposes a healthy leader.',
    breaks: 'thesis §4.2.3: disruptive servers',
    seen: 'not known from others, but easy to write',
    noticedBy: 'an election needs a pre-vote',
    file: 'candidate.ts',
    scenario: 'false-alarm',
    edits: [
      {
        from: `resetElectionTimer(state);\n  if (lostLeader !== null) {`,
        to: `if (lostLeader !== null) return campaign(state, { transfer: true }); resetElectionTimer(state); if (lostLeader !== null) {`,
      },
    ],
  },
  {
    name: 'alarm-ignored',
    harms: 'liveness',
    story: 'Followers wait for their election timeout although they know that the leader has crashed.',
    breaks: 'succession.ts: all voters start at once',
    seen: 'etcd: a closed connection starts no election',
    noticedBy: 'a successor must lead in time',
    file: 'raft.ts',
    scenario: 'successor-after-crash',
    edits: [{ from: `loseLeader(this.#state, peer);`, to: `` }],
  },
  {
    name: 'successors-without-rank',
    harms: 'liveness',
    story: 'All voters start at once and grant each other their pre-votes. They split the vote.',
    breaks: 'succession.ts: a fixed rank avoids the split',
    seen: 'not known from others, but easy to write',
    noticedBy: 'a successor must lead in the next term',
    file: 'vote.ts',
    scenario: 'successor-after-crash',
    edits: [{ from: `!maybeOutrank(state, request) &&`, to: `` }],
  },
  {
    name: 'successor-content-with-quorum',
    harms: 'liveness',
    story: 'A successor starts the election with the first quorum, before a higher rank has refused.',
    breaks: 'succession.ts: all voters must agree',
    seen: 'not known from others, but easy to write',
    noticedBy: 'the highest rank must lead in the next term',
    file: 'candidate.ts',
    scenario: 'successor-without-all-voters',
    edits: [{ from: `if (lostLeader === null) return false;`, to: `return false;` }],
  },
  {
    name: 'successor-waits-at-random',
    harms: 'liveness',
    story: 'Followers of a silent leader wait for a random timeout.',
    breaks: 'succession.ts: all voters start at once',
    seen: 'most implementations, as in the paper',
    noticedBy: 'a successor must lead in time',
    file: 'follower.ts',
    scenario: 'successor-after-silence',
    edits: [
      {
        from: `&& !hearsLeader(state) &&`,
        to: `&& state.electionElapsedTicks >= state.electionTimeoutTicks &&`,
      },
    ],
  },
];
