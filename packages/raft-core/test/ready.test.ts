import { describe, expect, test } from 'vitest';
import { logIndex, nodeId } from '../src/ids.ts';
import { onDiskBefore } from '../src/ready.ts';
import { membershipOf } from './support/cluster.ts';
import { append, Solo } from './support/solo.ts';

/*
 * The contract between the core and its driver.
 */

describe('the driver', () => {
  test('advance accepts only the last Ready', () => {
    const solo = new Solo();
    solo.act((raft) => raft.campaign());
    const first = solo.act((raft) => raft.ready());
    expect(solo.raft.hasReady()).toBe(false);
    expect(() => solo.raft.ready()).toThrow('ready was called before advance');
    solo.finish(first);
    expect(() => solo.raft.advance(first)).toThrow('advance must get the last Ready');
  });

  test('entries that were truncated while they were written are written again', () => {
    const solo = new Solo();
    solo.act((raft) => raft.step(append(solo, { from: 2, term: 2, previous: [1, 1], terms: [2, 2, 2] })));
    const first = solo.act((raft) => raft.ready());
    solo.act((raft) => raft.step(append(solo, { from: 3, term: 3, previous: [2, 2], terms: [3] })));
    solo.finish(first);
    expect(solo.status).toMatchObject({ persisted: 2, lastLog: { term: 3, index: 3 } });
    solo.run();
    expect(solo.logTerms).toEqual([1, 2, 3]);
    expect(solo.status.persisted).toBe(3);
  });

  test('a candidate does not take its synced vote of an earlier term for that of its new term', () => {
    const solo = new Solo({ voters: [1] });
    solo.act((raft) => raft.campaign());
    const first = solo.act((raft) => raft.ready());
    solo.act((raft) => raft.campaign());
    solo.finish(first);
    expect(first.hardState).toMatchObject({ term: 2, votedFor: 1 });
    expect(solo.status).toMatchObject({ role: 'candidate', term: 3 });
    solo.run();
    expect(solo.status).toMatchObject({ role: 'leader', term: 3 });
  });

  test('a commit index alone needs no sync', () => {
    const solo = new Solo({ terms: [1, 1] });
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 3] }));
    solo.act((raft) => raft.step(append(solo, { from: 2, term: 2, previous: [1, 3], committed: 2 })));
    const ready = solo.act((raft) => raft.ready());
    expect(ready).toMatchObject({ mustSync: false, hardState: { committed: 2 } });
  });

  test('committed entries are handed out in portions of limited size', () => {
    const solo = new Solo({ terms: [1, 1, 1, 1, 1], committed: 6, config: { maxCommittedBytes: 150 } });
    const portions: number[] = [];
    while (solo.raft.hasReady()) {
      const ready = solo.act((raft) => raft.ready());
      portions.push(ready.committed.length);
      solo.finish(ready);
    }
    expect(portions).toEqual([2, 2, 1]);
    expect(solo.status.applied).toBe(6);
  });

  test('while an entry is being applied, the node continues, but gets no more entries to apply', () => {
    const solo = new Solo({ terms: [1, 1, 1, 1], committed: 5 });
    const first = solo.act((raft) => raft.ready());
    expect(first.committed.map(({ index }) => index)).toEqual([2, 3, 4, 5]);
    solo.act((raft) => raft.advance(first, logIndex(2)));
    for (const from of [6, 7]) {
      const next = append(solo, { from: 2, term: 2, previous: [1, from - 1], terms: [1], committed: from });
      const answers = solo.receive(next);
      expect(answers).toMatchObject([{ type: 'appendEntriesResponse', result: { type: 'accepted' } }]);
    }
    expect(solo.status).toMatchObject({ applied: 2, committed: 7 });
    expect(solo.applied).toEqual([]);
    solo.act((raft) => raft.finishApplying(logIndex(3)));
    solo.run();
    expect(solo.applied.map(({ index }) => index)).toEqual([4, 5, 6, 7]);
    expect(solo.status.applied).toBe(7);
  });

  test('entries of an earlier Ready may be applied during the sync', () => {
    const solo = new Solo();
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1], terms: [2, 2] }));
    const next = append(solo, { from: 2, term: 2, previous: [2, 3], terms: [2, 2], committed: 4 });
    solo.act((raft) => raft.step(next));
    const ready = solo.act((raft) => raft.ready());
    expect(ready.entries.map(({ index }) => index)).toEqual([4, 5]);
    expect(ready.committed.map(({ index }) => index)).toEqual([2, 3, 4]);
    expect(onDiskBefore(ready).map(({ index }) => index)).toEqual([2, 3]);
    expect(onDiskBefore({ ...ready, entries: [] })).toEqual(ready.committed);
    const snapshot = {
      last: next.previous,
      membership: membershipOf([nodeId(1)]),
      membershipLogId: next.previous,
    };
    expect(onDiskBefore({ ...ready, snapshot })).toEqual([]);
  });

  test.each([0, 1, 2, 3])(
    'only the %i entries that were on disk may be applied during the sync',
    (onDisk) => {
      const solo = new Solo();
      solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1], terms: Array(onDisk).fill(1) }));
      const next = append(solo, {
        from: 2,
        term: 2,
        previous: [1, 1 + onDisk],
        terms: [2, 2],
        committed: 3 + onDisk,
      });
      solo.act((raft) => raft.step(next));
      const ready = solo.act((raft) => raft.ready());
      expect(ready.committed).toHaveLength(onDisk + 2);
      expect(onDiskBefore(ready)).toEqual(ready.committed.slice(0, onDisk));
    },
  );

  test('an idle node has nothing to do', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    expect(solo.raft.hasReady()).toBe(false);
    expect(solo.run()).toEqual([]);
  });
});

describe('settings', () => {
  test.each(['electionTimeoutTicks', 'maxAppendBytes', 'maxInflightMessages', 'maxTailBytes'] as const)(
    '%s must be a positive integer',
    (name) => {
      for (const value of [0, -1, 1.5, Number.NaN]) {
        expect(() => new Solo({ config: { [name]: value } })).toThrow(`${name} must be a positive integer`);
      }
    },
  );

  test('the election timeout must exceed the heartbeat interval', () => {
    expect(() => new Solo({ config: { electionTimeoutTicks: 3, heartbeatTicks: 3 } })).toThrow('must exceed');
  });
});
