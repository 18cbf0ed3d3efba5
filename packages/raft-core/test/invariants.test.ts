import { describe, expect, test } from 'vitest';
import { logIndex, nodeId, term } from '../src/ids.ts';
import { checkInvariants, checkTransition } from '../src/invariants.ts';
import type { PeerStatus, RaftStatus, Timers } from '../src/status.ts';
import { membershipOf } from './support/cluster.ts';
import { bytes, logIdAt, Solo } from './support/solo.ts';

/*
 * Tests of the checks: each test changes one value, which only one check refuses.
 */

const follower = new Solo({ terms: [2, 2], term: 3, committed: 2 }).status;
const leading = new Solo({ terms: [2, 2], term: 3 });
leading.leadAndCommit();
const leader = leading.status;
leading.act((raft) => raft.propose(bytes('x')));
leading.run();
const withOneMore = leading.status;
const peer = { matched: logIndex(4), next: logIndex(5), state: 'replicate', recentlyActive: true } as const;
const timers = (change: Partial<Timers>): Timers => ({ ...leader.timers, ...change });
const stored = (at: number, index: number, ...voters: number[]) => ({
  logId: logIdAt(at, index),
  membership: membershipOf(voters.map(nodeId)),
});
/** The leader's peers with this change. */
const peers = (change: Partial<PeerStatus>) =>
  new Map(
    [...leader.peers].map(([node, known]) => [node, node === leader.id ? known : { ...known, ...change }]),
  );

describe('checkInvariants', () => {
  test('accepts valid states', () => {
    for (const status of [follower, leader, withOneMore]) checkInvariants(status);
  });

  test.each<[string, RaftStatus]>([
    ['compacted <= applied', { ...follower, compacted: logIdAt(2, 2) }],
    ['applied <= committed', { ...follower, applied: logIndex(3) }],
    ['committed <= last', { ...follower, committed: logIndex(4) }],
    ['applied <= persisted', { ...follower, persisted: logIndex(0) }],
    ['persisted <= last', { ...follower, persisted: logIndex(9) }],
    ['no entry may be of a later term', { ...follower, term: term(1) }],
    ['a learner must not be a voter', { ...follower, role: 'learner' }],
    ['a follower must be a voter', { ...follower, id: nodeId(9) }],
    ['a follower must follow another node', { ...follower, leader: follower.id }],
    ['a pre-candidate must be a voter', { ...follower, id: nodeId(9), role: 'preCandidate' }],
    ['a pre-candidate must not know a leader', { ...follower, role: 'preCandidate', leader: nodeId(2) }],
    ['a candidate must be a voter', { ...follower, id: nodeId(9), role: 'candidate' }],
    ['a candidate must vote for itself', { ...follower, role: 'candidate', votedFor: nodeId(2) }],
    ['a leader must know itself as the leader', { ...leader, leader: nodeId(2) }],
    ['must have voted for itself', { ...leader, votedFor: nodeId(2) }],
    ['must start its term with an entry', { ...leader, firstIndex: null }],
    ['must start its term with an entry', { ...leader, firstIndex: logIndex(9) }],
    ['must end with an entry of its own', { ...leader, term: term(5) }],
    ['the effective membership must be in the log', { ...follower, membership: stored(3, 9, 1, 2, 3) }],
    ['the committed membership must be committed', { ...follower, committedMembership: stored(2, 3, 1) }],
    ['it must be the committed one', { ...follower, membership: stored(2, 2, 1, 2, 3) }],
    ['a config must have voters', { ...follower, membership: stored(2, 3) }],
    ['must list each voter once', { ...follower, membership: stored(2, 3, 1, 2, 2) }],
    [
      'voter 2 must have a record',
      {
        ...follower,
        membership: {
          logId: logIdAt(2, 3),
          membership: { configs: [[1, 2].map(nodeId)], nodes: new Map([[nodeId(1), { addr: 'a:1' }]]) },
        },
      },
    ],
    ['matched must be less than next', { ...leader, peers: peers({ ...peer, next: logIndex(4) }) }],
    ['next must not exceed the end of the log', { ...leader, peers: peers({ ...peer, next: logIndex(9) }) }],
    ['member 2 must be a peer of the leader', { ...leader, peers: new Map() }],
    ['must equal persisted', { ...leader, persisted: logIndex(3), applied: logIndex(3) }],
    ['must be transferred to another node', { ...leader, transferTo: leader.id }],
    ['must check its quorum in time', { ...leader, timers: timers({ quorumCheckElapsedTicks: 10 }) }],
    ['a transfer must end in time', { ...leader, timers: timers({ transferElapsedTicks: 10 }) }],
    ['only a leader may have peers', { ...follower, peers: leader.peers }],
    ['a first index or a transfer', { ...follower, transferTo: nodeId(2) }],
  ])('%s', (message, broken) => {
    expect(() => checkInvariants(broken)).toThrow(message);
  });
});

describe('checkTransition', () => {
  test('accepts an unchanged state, a new entry and its commit', () => {
    for (const status of [follower, leader]) checkTransition(status, status);
    checkTransition(leader, withOneMore);
    leading.accept(2, 5);
    checkTransition(withOneMore, leading.status);
  });

  test.each<[string, RaftStatus, Partial<RaftStatus>]>([
    ['the id of a node must not change', follower, { id: nodeId(9) }],
    ['the term must never decrease', follower, { term: term(2) }],
    ['the commit index must never decrease', follower, { committed: logIndex(1) }],
    ['the applied index must never decrease', follower, { applied: logIndex(0) }],
    [
      'the compacted index must never decrease',
      { ...follower, compacted: logIdAt(1, 1) },
      { compacted: logIdAt(0, 0) },
    ],
    ['must not be rolled back', follower, { committedMembership: stored(0, 0, 1) }],
    ['a new term must start without a leader', leader, { term: term(5) }],
    ['one vote per term', leader, { votedFor: null, role: 'follower' }],
    ['one leader per term', leader, { leader: nodeId(2), role: 'follower' }],
    ['only a candidate may become the leader', follower, { role: 'leader', leader: follower.id }],
    ['the first index of a term must not change', leader, { firstIndex: logIndex(2) }],
    ['a leader must only append to its log', leader, { lastLog: logIdAt(3, 3) }],
    ['the persisted index of a leader must never decrease', leader, { persisted: logIndex(3) }],
    ['must not decrease within a term', leader, { peers: peers({ matched: logIndex(1) }) }],
    ['on the disks of a quorum', leader, { committed: logIndex(5) }],
    [
      'only by entries of its own term',
      { ...leader, committed: logIndex(2) },
      { committed: logIndex(3), peers: peers({ matched: logIndex(4) }) },
    ],
    [
      'only one membership change at a time',
      { ...leader, membership: stored(4, 5, 1, 2, 3) },
      { membership: stored(4, 6, 1, 2) },
    ],
    [
      'no membership change before the first commit of the term',
      { ...leader, committed: logIndex(3) },
      { committed: logIndex(3), membership: stored(4, 5, 1, 2) },
    ],
    [
      'may continue only if a quorum has answered',
      { ...leader, timers: timers({ quorumCheckElapsedTicks: 9 }), peers: peers({ recentlyActive: false }) },
      { timers: timers({ quorumCheckElapsedTicks: 0 }) },
    ],
    ['may step down only without a quorum', leader, { role: 'follower', leader: null }],
  ])('%s', (message, before, change) => {
    expect(() => checkTransition(before, { ...before, ...change })).toThrow(message);
  });
});
