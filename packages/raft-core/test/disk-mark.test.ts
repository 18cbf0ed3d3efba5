import { describe, expect, test } from 'vitest';
import {
  type DiskMark,
  hasForgotten,
  markCommitted,
  markDisk,
  markMessage,
  NO_MARK,
} from '../src/disk-mark.ts';
import { logIndex, nodeId, term } from '../src/ids.ts';
import type { Message } from '../src/message.ts';
import { logIdAt } from './support/solo.ts';

function mark(inTerm: number, matched: number, committed: number): DiskMark {
  return { term: term(inTerm), matched: logIndex(matched), committed: logIndex(committed) };
}

const envelope = (inTerm: number) => ({ from: nodeId(2), to: nodeId(1), term: term(inTerm) });

function acknowledged(inTerm: number, matched: number): Message {
  const result = { type: 'accepted', matched: logIndex(matched) } as const;
  return { ...envelope(inTerm), type: 'appendEntriesResponse', result, round: 1 };
}

function heartbeat(inTerm: number, committed: number): Message {
  return { ...envelope(inTerm), type: 'heartbeat', committed: logIndex(committed), round: 1 };
}

const rejection: Message = {
  ...envelope(3),
  type: 'appendEntriesResponse',
  result: { type: 'rejected', rejected: logIndex(9), hint: logIdAt(3, 7) },
  round: 1,
};
const vote: Message = { ...envelope(4), type: 'requestVoteResponse', granted: true };
const preVote: Message = { ...envelope(9), type: 'requestPreVote', lastLog: logIdAt(8, 99) };

test.each([
  ['an acknowledgement', [acknowledged(3, 7)], mark(3, 7, 0)],
  [
    'an acknowledgement, but not late older ones',
    [acknowledged(3, 7), acknowledged(3, 5), acknowledged(2, 9)],
    mark(3, 7, 0),
  ],
  [
    'the acknowledgement of a later term, whose leader may have truncated the log',
    [acknowledged(3, 7), acknowledged(4, 5)],
    mark(4, 5, 0),
  ],
  ['an acknowledgement, despite a later rejection', [acknowledged(3, 7), rejection], mark(3, 7, 0)],
  ['a vote', [acknowledged(3, 7), vote], mark(4, 0, 0)],
  ['nothing of a pre-vote', [preVote], NO_MARK],
  ['the commit index of a leader, permanently', [heartbeat(3, 6), vote], mark(4, 0, 6)],
])('%s is remembered', (_, messages, expected) => {
  expect(messages.reduce(markMessage, NO_MARK)).toEqual(expected);
});

test('a message without news does not change the mark', () => {
  const known = mark(3, 7, 6);
  expect(markMessage(known, acknowledged(3, 7))).toBe(known);
  expect(markMessage(known, heartbeat(3, 6))).toBe(known);
  expect(markCommitted(known, logIndex(6))).toBe(known);
  expect(markCommitted(known, logIndex(8))).toEqual(mark(3, 7, 8));
});

describe('at its start, a node', () => {
  const known = mark(3, 7, 5);
  const disk = (inTerm: number, index: number) =>
    markDisk({
      hardState: { term: term(inTerm), votedFor: null, committed: logIndex(0) },
      lastLog: logIdAt(inTerm, index),
    });

  test.each([
    ['unchanged', disk(3, 7)],
    ['with more entries', disk(4, 12)],
    ['truncated by the leader of a later term', disk(4, 5)],
  ])('with a disk %s has forgotten nothing', (_, own) => {
    expect(hasForgotten(own, known)).toBe(false);
  });

  test.each([
    ['in an earlier term', disk(2, 12)],
    ['with less in the same term', disk(3, 6)],
    ['with less than was committed, whatever its term', disk(9, 4)],
  ])('%s has forgotten something', (_, own) => {
    expect(hasForgotten(own, known)).toBe(true);
  });

  test('still has forgotten something after it hears of the current term', () => {
    const own = markMessage(disk(2, 12), { ...envelope(3), type: 'heartbeatResponse', round: 1 });
    expect(hasForgotten(own, known)).toBe(true);
    expect(hasForgotten(markMessage(own, acknowledged(3, 7)), known)).toBe(false);
  });
});
