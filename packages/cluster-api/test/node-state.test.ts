import { EMPTY_MEMBERSHIP, type LogId, logIndex, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { Removal } from '../src/node/consensus/node-state.ts';

const at = (index: number): LogId => ({ term: term(1), leader: nodeId(1), index: logIndex(index) });
const place = (committed: LogId, leader: number | null = null) => ({
  leader: leader === null ? null : nodeId(leader),
  committedMembership: { logId: committed, membership: EMPTY_MEMBERSHIP },
});

test('a node without any connection, as behind a partition, was not removed', () => {
  expect(new Removal().isIn(place(at(5)))).toBe(false);
  expect(new Removal().isIn(place(ZERO_LOG_ID))).toBe(false);
});

test('a node was removed if a member refuses it by a membership that is not older than its own', () => {
  for (const without of [at(5), at(6)]) {
    const removal = new Removal();
    removal.learn(without);
    expect(removal.isIn(place(at(5)))).toBe(true);
  }
});

test('a refusal by an older membership proves nothing, even if it is the last one', () => {
  const removal = new Removal();
  removal.learn(at(4));
  expect(removal.isIn(place(at(5)))).toBe(false);
  removal.learn(at(6));
  removal.learn(at(4));
  expect(removal.isIn(place(at(5)))).toBe(true);
});

test('a node that was added again is a member', () => {
  const removal = new Removal();
  removal.learn(at(6));
  expect(removal.isIn(place(at(5), 2)), 'it has a leader').toBe(false);
  expect(removal.isIn(place(at(7))), 'it knows a later membership').toBe(false);
});
