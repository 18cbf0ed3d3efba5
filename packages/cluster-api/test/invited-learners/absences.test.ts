import { type NodeId, nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { Absences } from '../../src/invited-learners/absences.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** A leader whose learners 1, 2, … have these limits, and no link. */
function watch(...limits: (number | null)[]) {
  const learners = new Map(limits.map((limit, at) => [nodeId(at + 1), limit]));
  const world = { now: 0, term: 1 as number | null, linked: new Set<number>() };
  /** Each removed learner, with the minute of its removal. */
  const removed: [NodeId, number][] = [];
  const absences = new Absences({
    learners: () => learners,
    isLinked: (learner) => world.linked.has(learner),
    ledTerm: () => world.term,
    remove(learner) {
      learners.delete(learner);
      removed.push([learner, world.now / MINUTE]);
    },
    now: () => world.now,
  });
  absences.tick();
  const elapse = (ms: number): void => {
    for (const end = world.now + ms; world.now < end;) {
      world.now += MINUTE / 4;
      absences.tick();
    }
  };
  return { absences, world, removed, elapse };
}

test('absent learners are removed after their time, one in a minute', () => {
  const { removed, elapse } = watch(HOUR, HOUR, null, HOUR, 2 * HOUR);
  elapse(3 * HOUR);
  expect(removed).toEqual([
    [1, 60],
    [2, 61],
    [4, 62],
    [5, 120],
  ]);
});

test('a link begins the time anew', () => {
  const { absences, world, removed, elapse } = watch(HOUR);
  elapse(59 * MINUTE);
  expect(absences.lengthMs(nodeId(1))).toBe(59 * MINUTE);
  world.linked.add(1);
  elapse(2 * HOUR);
  expect(absences.lengthMs(nodeId(1))).toBeNull();
  world.linked.clear();
  elapse(2 * HOUR);
  expect(removed).toEqual([[1, 239]]);
});

test('only a leader removes, and a new one counts afresh', () => {
  const { world, removed, elapse } = watch(HOUR);
  world.term = null;
  elapse(2 * HOUR);
  world.term = 2;
  elapse(2 * HOUR);
  expect(removed).toEqual([[1, 180.25]]);
});

test('a node that is no invited learner is never absent', () => {
  const { absences, elapse } = watch();
  elapse(HOUR);
  expect(absences.lengthMs(nodeId(1))).toBe(0);
});
