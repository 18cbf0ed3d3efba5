import { describe, expect, test } from 'vitest';
import { logIndex, nodeId, term } from '../src/ids.ts';
import type { Message } from '../src/message.ts';
import type { Ready } from '../src/ready.ts';
import { checkReady } from '../src/ready-invariants.ts';
import { append, commandAt, logIdAt, Solo } from './support/solo.ts';

/*
 * Tests of the checks for a Ready. `Solo` and `Cluster` run these checks on the real core.
 */

const solo = new Solo({ terms: [2, 2], term: 3, committed: 3 });
solo.act((raft) =>
  raft.step(append(solo, { from: 2, term: 3, previous: [2, 3], terms: [3, 3], committed: 4 })),
);
const ready = solo.act((raft) => raft.ready());
const { status } = solo;
const to = (node: number, at = 3) => ({ from: nodeId(1), to: nodeId(node), term: term(at) });
const granted: Message = { type: 'requestVoteResponse', ...to(2), granted: true };
const accepted = (matched: number): Message => ({
  type: 'appendEntriesResponse',
  ...to(2),
  result: { type: 'accepted', matched: logIndex(matched) },
  round: 0,
});

test('a Ready of the core is valid', () => {
  expect(ready.entries).toHaveLength(2);
  expect(ready.committed.map((entry) => entry.index)).toEqual([2, 3]);
  checkReady(status, ready);
});

test('messages of an earlier term are valid', () => {
  const late: Message = { ...to(3, 2), type: 'requestVoteResponse', granted: true };
  checkReady(status, { ...ready, messages: [late] });
});

describe('checkReady refuses:', () => {
  test.each<[string, Partial<Ready>]>([
    ['entries and snapshots must be synced', { mustSync: false }],
    ['the current term and vote', { hardState: { term: term(2), votedFor: null, committed: logIndex(4) } }],
    ['the current commit index', { hardState: { term: term(3), votedFor: null, committed: logIndex(3) } }],
    ['written without a gap', { entries: [commandAt(3, 4), commandAt(3, 6)] }],
    ['of a later term', { entries: [commandAt(3, 4), commandAt(9, 5)] }],
    ['the whole log must be written', { entries: [commandAt(3, 4)] }],
    [
      'a snapshot must count as applied',
      {
        snapshot: {
          last: logIdAt(3, 9),
          membership: status.membership.membership,
          membershipLogId: status.membership.logId,
        },
      },
    ],
    ['must follow the applied ones', { committed: [commandAt(2, 3)] }],
    ['must follow the applied ones', { committed: [commandAt(2, 2), commandAt(3, 4)] }],
    [
      'only committed entries may be applied',
      { committed: [commandAt(2, 2), commandAt(2, 3), commandAt(3, 4), commandAt(3, 5)] },
    ],
    ['requestVoteResponse must wait for the disk', { early: [granted] }],
    ['appendEntriesResponse must wait for the disk', { early: [accepted(4)] }],
    ['from this node to another one', { messages: [{ ...granted, from: nodeId(2), to: nodeId(3) }] }],
    ['of a later term than the node', { messages: [{ ...granted, term: term(4) }] }],
    ['a granted vote must be on disk', { messages: [granted] }],
    [
      'must have voted for itself',
      { messages: [{ type: 'requestVote', ...to(2), lastLog: logIdAt(3, 5), transfer: false }] },
    ],
    ['acknowledged entries must be on disk', { messages: [accepted(6)] }],
  ])('%s', (message, change) => {
    expect(() => checkReady(status, { ...ready, ...change })).toThrow(message);
  });
});
