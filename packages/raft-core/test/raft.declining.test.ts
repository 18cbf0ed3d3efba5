import { expect, test } from 'vitest';
import { nodeId } from '../src/ids.ts';
import { bytes, logIdAt, only, Solo } from './support/solo.ts';

const LONG_TICKS = 100;

test('a leader that declines hands over, and steps down even if nobody takes over', () => {
  const solo = new Solo();
  solo.leadAndCommit();
  solo.act((raft) => raft.declineLeadership(true));
  expect(only(solo.run(), 'timeoutNow').map(({ to }) => to)).toEqual([2]);
  expect(solo.status).toMatchObject({ role: 'follower', leader: null });
  expect(solo.raft.propose(bytes('a')).type).toBe('notLeader');
});

test('a node that declines starts no election until it is allowed again, but votes', () => {
  const solo = new Solo({ terms: [1] });
  solo.act((raft) => raft.declineLeadership(true));
  expect(solo.tick(LONG_TICKS)).toEqual([]);
  expect(solo.receive({ ...solo.envelope(2), type: 'timeoutNow' })).toEqual([]);
  const request = { ...solo.envelope(3, solo.status.term + 1), type: 'requestVote', transfer: true } as const;
  solo.receive({ ...request, lastLog: solo.status.lastLog });
  expect(solo.status).toMatchObject({ role: 'follower', votedFor: nodeId(3) });
  solo.act((raft) => raft.declineLeadership(false));
  expect(only(solo.tick(LONG_TICKS), 'requestPreVote')).not.toEqual([]);
});

test('a candidate that declines gives up', () => {
  const solo = new Solo({ terms: [1] });
  solo.receive({ ...solo.envelope(2), type: 'timeoutNow' });
  expect(solo.status.role).toBe('candidate');
  solo.act((raft) => raft.declineLeadership(true));
  solo.receive({ ...solo.envelope(2), type: 'requestVoteResponse', granted: true });
  expect(solo.status.role).toBe('follower');
});

/** A declining node with two entries of term 1, which has refused the pre-vote of node 3. */
function askedBy3(lastIndex: number): Solo {
  const solo = new Solo({ terms: [1, 1] });
  solo.act((raft) => raft.declineLeadership(true));
  const envelope = solo.envelope(3, solo.status.term + 1);
  solo.receive({ ...envelope, type: 'requestPreVote', lastLog: logIdAt(1, lastIndex) });
  return solo;
}

test('a node that declines leads once, to hand its entries to the voter that lacks them', () => {
  const solo = askedBy3(1);
  solo.lead();
  const last = solo.status.lastLog.index;
  expect(solo.raft.propose(bytes('a')).type).toBe('transferring');
  expect(only(solo.accept(2, last), 'timeoutNow')).toEqual([]);
  expect(only(solo.accept(3, last), 'timeoutNow').map(({ to }) => to)).toEqual([3]);
  expect(solo.status.role).toBe('follower');
  expect(solo.tick(LONG_TICKS)).toEqual([]);
});

test('it starts no election for a voter that can win by itself, or after it has heard a leader', () => {
  expect(askedBy3(3).tick(LONG_TICKS)).toEqual([]);
  const solo = askedBy3(1);
  solo.receive({ ...solo.envelope(2), type: 'heartbeat', committed: solo.status.committed, round: 0 });
  expect(solo.tick(LONG_TICKS)).toEqual([]);
});
