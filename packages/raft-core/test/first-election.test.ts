import { expect, test } from 'vitest';
import { FirstElection } from '../src/first-election.ts';
import { logIndex, NO_NODE, type NodeId, nodeId, term } from '../src/ids.ts';
import type { StoredMembership } from '../src/log-reader.ts';
import type { RaftPlace } from '../src/status.ts';

const ids = [3, 5, 9].map(nodeId);
const nodes = new Map(ids.map((id) => [id, { addr: `${id}:1` }]));
const membership: StoredMembership = {
  logId: { term: term(1), leader: NO_NODE, index: logIndex(1) },
  membership: { configs: [ids], nodes },
};

function place(leader: NodeId | null, role: RaftPlace['role'] = 'follower'): RaftPlace {
  return { role, leader, term: term(1), membership, committedMembership: membership };
}

/** Returns the ticks at which each voter starts an election, if `at(tick)` is its view of the cluster. */
function turns(at: (tick: number) => RaftPlace): number[][] {
  return ids.map((id) => {
    const first = new FirstElection(id, 10);
    return Array.from({ length: 20 }, (_, i) => i + 1).filter((tick) => first.isDue(at(tick)));
  });
}

test('the voters take turns until the election timeout', () => {
  expect(turns(() => place(null))).toEqual([
    [3, 6, 9],
    [1, 4, 7, 10],
    [2, 5, 8],
  ]);
});

test('there are no more elections once a leader is known, and none by candidates', () => {
  expect(turns((tick) => place(tick === 3 ? nodeId(5) : null))).toEqual([[], [1], [2]]);
  expect(turns(() => place(null, 'candidate'))).toEqual([[], [], []]);
});

test('after a new term, its candidate gets a whole round to win', () => {
  expect(turns((tick) => ({ ...place(null), term: term(tick < 2 ? 1 : 2) }))).toEqual([
    [6, 9],
    [1, 7, 10],
    [5, 8],
  ]);
});

test('a learner never starts an election', () => {
  const first = new FirstElection(nodeId(4), 10);
  expect(ids.some(() => first.isDue(place(null, 'learner')))).toBe(false);
});
