import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { logIndex, nodeId, term } from '../src/ids.ts';
import type { Membership } from '../src/membership.ts';
import { changeMembership, type MembershipChange } from '../src/membership-change.ts';
import type { Message } from '../src/message.ts';
import { membershipOf } from './support/cluster.ts';
import { bytes, logIdAt, only, Solo } from './support/solo.ts';

const INVITED = nodeId(7);
const RECORD = { addr: 'web@10.0.0.7', instance: 'key', invitation: 'first' };
const JOIN = { type: 'addLearner', node: INVITED, record: RECORD } as const;

function changed(present: Membership, change: MembershipChange): Membership {
  const result = changeMembership(present, change);
  if (result.type !== 'changed') throw new Error(result.type);
  return result.membership;
}

const present = changed(membershipOf([1, 2, 3].map(nodeId)), JOIN);

test.for<[string, MembershipChange]>([
  ['promote it', { type: 'setVoters', voters: [nodeId(1), INVITED] }],
  ['move it', { type: 'moveNodes', addresses: new Map([[INVITED, 'a:1']]) }],
  ['make it a trusted learner', { ...JOIN, record: { addr: 'a:1', instance: 'key' } }],
  ['make a voter an invited learner', { ...JOIN, node: nodeId(2) }],
  [
    'make a voter an invited learner at its own address',
    { ...JOIN, node: nodeId(2), record: { ...RECORD, addr: '10.0.0.2:21001' } },
  ],
])('no change can %s', ([, change]) => {
  expect(changeMembership(present, change).type).toBe('conflict');
});

test('invited learners may have the same name, and do not keep others from moving', () => {
  const two = changed(present, { ...JOIN, node: nodeId(8) });
  const moved = changed(two, { type: 'moveNodes', addresses: new Map([[nodeId(1), 'a:1']]) });
  expect(moved.nodes.get(nodeId(8))).toEqual(RECORD);
});

/** A leader whose last entries no voter has acknowledged. */
function leader(): Solo {
  const solo = new Solo({ terms: [1, 2, 2], committed: 2, learners: [4] });
  solo.leadAndCommit();
  solo.act((raft) => raft.proposeMembership(JOIN));
  solo.act((raft) => raft.propose(bytes('a')));
  solo.run();
  return solo;
}

test('a new connection resets the progress of an invited learner, and of no other node', () => {
  const solo = leader();
  const { term: now, lastLog } = solo.status;
  const result = { type: 'accepted', matched: lastLog.index } as const;
  const peers = [nodeId(2), nodeId(4), INVITED];
  for (const from of peers)
    solo.receive({ type: 'appendEntriesResponse', from, to: nodeId(1), term: now, round: 0, result });
  for (const peer of peers) solo.act((raft) => raft.reportReconnected(peer));
  expect(peers.map((peer) => solo.status.peers.get(peer)?.matched)).toEqual([
    lastLog.index,
    lastLog.index,
    0,
  ]);
  expect(only(solo.run(), 'appendEntries').map(({ to }) => to)).toEqual([INVITED]);
});

const index = fc.oneof({ weight: 4, arbitrary: fc.nat(9) }, { weight: 1, arbitrary: fc.constant(2 ** 52) });
const round = fc.constantFrom(0, 1, 2, 1e9);
const answer = fc.oneof(
  fc.record({
    type: fc.constant('appendEntriesResponse'),
    round,
    result: fc.oneof(
      fc.record({ type: fc.constant('accepted'), matched: index.map(logIndex) }),
      fc.record({
        type: fc.constant('rejected'),
        rejected: index.map(logIndex),
        hint: fc.tuple(fc.integer({ min: 1, max: 9 }), index).map(([at, position]) => logIdAt(at, position)),
      }),
    ),
  }),
  fc.record({ type: fc.constant('heartbeatResponse'), round }),
  fc.record({ type: fc.constant('readIndexRequest'), reads: fc.array(fc.nat(5), { maxLength: 2 }) }),
);
const input = fc.oneof(fc.tuple(answer, fc.nat(1)), fc.constant('reconnect' as const));

test('the answers of an invited learner change nothing but its own progress', async () => {
  await fc.assert(
    fc.property(fc.array(input, { maxLength: 12 }), (inputs) => {
      const solo = leader();
      const others = () => ({
        ...solo.status,
        peers: [...solo.status.peers].filter(([id]) => id !== INVITED),
      });
      const before = others();
      solo.act((raft) => raft.readIndex(1));
      for (const one of inputs) {
        if (one === 'reconnect') {
          solo.act((raft) => raft.reportReconnected(INVITED));
          continue;
        }
        const sent = { ...one[0], from: INVITED, to: nodeId(1), term: term(before.term - one[1]) } as Message;
        if (solo.raft.findImpossible(sent) === null) solo.receive(sent);
      }
      expect(others()).toEqual(before);
      expect(solo.reads).toEqual([]);
    }),
    { numRuns: 1000 },
  );
});
