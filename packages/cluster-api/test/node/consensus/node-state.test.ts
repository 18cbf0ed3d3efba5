import {
  EMPTY_MEMBERSHIP,
  type LogId,
  logIndex,
  nodeId,
  type RaftPlace,
  term,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { Removal, StateTracker } from '../../../src/node/consensus/node-state.ts';

const at = (index: number): LogId => ({ term: term(1), leader: nodeId(1), index: logIndex(index) });
const position = (committed: LogId, leader: number | null = null) => ({
  leader: leader === null ? null : nodeId(leader),
  committedMembership: { logId: committed, membership: EMPTY_MEMBERSHIP },
});

test('a node without any connection, as behind a partition, was not removed', () => {
  expect(new Removal().isRemoved(position(at(5)))).toBe(false);
  expect(new Removal().isRemoved(position(ZERO_LOG_ID))).toBe(false);
});

test('a node was removed if a member refuses it by a membership that is not older than its own', () => {
  for (const without of [at(5), at(6)]) {
    const removal = new Removal();
    removal.learn(without);
    expect(removal.isRemoved(position(at(5)))).toBe(true);
  }
});

test('a refusal by an older membership proves nothing, even if it is the last one', () => {
  const removal = new Removal();
  removal.learn(at(4));
  expect(removal.isRemoved(position(at(5)))).toBe(false);
  removal.learn(at(6));
  removal.learn(at(4));
  expect(removal.isRemoved(position(at(5)))).toBe(true);
});

test('a node that was added again is a member', () => {
  const removal = new Removal();
  removal.learn(at(6));
  expect(removal.isRemoved(position(at(5), 2)), 'it has a leader').toBe(false);
  expect(removal.isRemoved(position(at(7))), 'it knows a later membership').toBe(false);
});

test('a joining node ignores a refusal by a membership from before its addition', () => {
  const removal = new Removal();
  removal.learnAdmission(at(8));
  removal.learnAdmission(at(2));
  for (const stale of [at(6), at(8)]) {
    removal.learn(stale);
    expect(removal.isRemoved(position(at(5)))).toBe(false);
  }
  removal.learn(at(10));
  expect(removal.isRemoved(position(at(5))), 'it was removed before it had caught up').toBe(true);
  removal.learnAdmission(at(10));
  expect(removal.isRemoved(position(at(5))), 'it was added again').toBe(false);
});

test.for([
  [null, null, false],
  ['a full disk', null, true],
  [null, 'a lock', true],
] as const)('a follower that is held up by %s or %s serves its last state: %s', ([space, lock, shows]) => {
  const tracker = new StateTracker({
    initial: { role: 'follower', term: term(1), leader: null },
    readBarrier: () => new Promise(() => undefined),
    lastStateTicks: 1,
    hasState: () => true,
    logger: pino({ level: 'silent' }),
  });
  tracker.update({ ...position(at(5), 1), role: 'follower', term: term(1) } as RaftPlace, space, lock);
  tracker.tick();
  expect(tracker.current).toMatchObject({ lackOfSpace: space, stateLock: lock, showsLastState: shows });
});

test('only a read barrier that began after it ends a refusal, not a leader that may be stale', async () => {
  const barriers: (() => void)[] = [];
  const tracker = new StateTracker({
    initial: { role: 'learner', term: term(1), leader: null },
    readBarrier: () => new Promise((resolve) => barriers.push(() => resolve({ type: 'ready' }))),
    lastStateTicks: 1,
    hasState: () => true,
    logger: pino({ level: 'silent' }),
  });
  const follow = (leader: number | null) =>
    tracker.update({ ...position(at(5), leader), role: 'learner', term: term(1) } as RaftPlace, null);
  const passBarrier = async () => barriers.shift()?.();
  tracker.start();
  tracker.tick();
  expect(tracker.current.showsLastState).toBe(true);
  tracker.learnRefusal('removed');
  follow(1);
  await passBarrier();
  tracker.tick();
  follow(null);
  tracker.tick();
  expect(tracker.current).toMatchObject({ refusal: 'removed', caughtUp: false, showsLastState: false });
  follow(1);
  await passBarrier();
  follow(null);
  expect(tracker.current).toMatchObject({ refusal: null, isRemoved: false, caughtUp: true });
});

test('a removal ends the last state, and a read barrier from before the removal does not count', async () => {
  const barriers: (() => void)[] = [];
  const tracker = new StateTracker({
    initial: { role: 'learner', term: term(1), leader: null },
    readBarrier: () => new Promise((resolve) => barriers.push(() => resolve({ type: 'ready' }))),
    lastStateTicks: 1,
    hasState: () => true,
    logger: pino({ level: 'silent' }),
  });
  const follow = (leader: number | null) =>
    tracker.update({ ...position(at(5), leader), role: 'learner', term: term(1) } as RaftPlace, null);
  const passBarrier = async () => barriers.shift()?.();
  tracker.start();
  tracker.tick();
  tracker.learnRemoval(at(6));
  follow(null);
  tracker.tick();
  expect(tracker.current).toMatchObject({ isRemoved: true, showsLastState: false });
  follow(1);
  await passBarrier();
  expect(tracker.current).toMatchObject({ isRemoved: false, caughtUp: false, showsLastState: false });
  await passBarrier();
  expect(tracker.current.caughtUp).toBe(true);
});
