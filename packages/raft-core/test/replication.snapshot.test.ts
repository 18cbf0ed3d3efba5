import { describe, expect, test } from 'vitest';
import { LostCommitError } from '../src/follower.ts';
import { logIndex, nodeId } from '../src/ids.ts';
import { membershipOf } from './support/cluster.ts';
import { logIdAt, one, only, Solo } from './support/solo.ts';

/*
 * Snapshots on leaders and followers. Tests for bugs of other implementations name them.
 */

describe('snapshots', () => {
  function compactedLeader(): Solo {
    const solo = new Solo({ terms: [1, 1, 1], committed: 4 });
    solo.leadAndCommit();
    const to = solo.status.lastLog;
    solo.disk.compact(to);
    solo.act((raft) => raft.compacted(to));
    return solo;
  }

  test('a follower gets a snapshot if the whole log is compacted (openraft 1828)', () => {
    const solo = compactedLeader();
    const added = solo.act((raft) =>
      raft.proposeMembership({ type: 'addLearner', node: nodeId(4), record: { addr: 'd:1' } }),
    );
    expect(added.type).toBe('appended');
    const probe = only(solo.run(), 'appendEntries').find((message) => message.to === 4);
    expect(probe?.previous.index).toBe(6);
    const sent = solo.respond(4, { type: 'rejected', rejected: logIndex(6), hint: logIdAt(0, 0) });
    const { snapshot } = one(sent, 'installSnapshot');
    expect(snapshot).toMatchObject({ last: { index: 5 }, membershipLogId: { index: 1 } });
    expect(solo.status.peers.get(nodeId(4))?.state).toBe('snapshot');
  });

  test.each(['sent', 'failed'] as const)('replication continues after a snapshot that was %s', (result) => {
    const solo = compactedLeader();
    solo.act((raft) =>
      raft.proposeMembership({ type: 'addLearner', node: nodeId(4), record: { addr: 'd:1' } }),
    );
    solo.run();
    solo.respond(4, { type: 'rejected', rejected: logIndex(6), hint: logIdAt(0, 0) });
    solo.act((raft) => raft.reportSnapshot(nodeId(4), result));
    // The peer may still lose the snapshot.
    expect(solo.status.peers.get(nodeId(4))?.matched).toBe(0);
    expect(solo.run()).toEqual([]);
    const sent = solo.contact(4, 0);
    if (result === 'failed') {
      expect(only(sent, 'installSnapshot')).toHaveLength(1);
    } else {
      expect(one(sent, 'appendEntries').previous.index).toBe(5);
      solo.accept(4, 6);
      expect(solo.status.peers.get(nodeId(4))).toMatchObject({ matched: 6, state: 'replicate' });
    }
  });

  test('the membership of an installed snapshot takes effect (openraft)', () => {
    const solo = new Solo({ terms: [2, 2], committed: 1 });
    const membership = membershipOf([4, 5].map(nodeId), [nodeId(1)]);
    const snapshot = { last: logIdAt(3, 9), membership, membershipLogId: logIdAt(2, 6) };
    solo.receive({ type: 'installSnapshot', ...solo.envelope(4, 3), snapshot, round: 0 });
    expect(solo.status).toMatchObject({
      role: 'learner',
      membership: { logId: { index: 6 }, membership },
      committedMembership: { logId: { index: 6 } },
    });
  });

  test('a snapshot of committed entries is acknowledged, but not installed', () => {
    const solo = new Solo({ terms: [2, 2], committed: 3 });
    const { membership } = solo.status.membership;
    const snapshot = { last: logIdAt(2, 2), membership, membershipLogId: logIdAt(1, 1) };
    solo.act((raft) =>
      raft.step({ type: 'installSnapshot', ...solo.envelope(2, 3), snapshot, round: 0 }, snapshot.last),
    );
    const ready = solo.act((raft) => raft.ready());
    expect(ready.snapshot).toBeNull();
    expect(one(ready.messages, 'appendEntriesResponse').result).toEqual({ type: 'accepted', matched: 3 });
  });

  test('a snapshot that contradicts committed entries stops the server (openraft 1892)', () => {
    const solo = new Solo({ terms: [2, 2], committed: 3 });
    const { membership } = solo.status.membership;
    const snapshot = { last: logIdAt(3, 3), membership, membershipLogId: logIdAt(1, 1) };
    expect(() =>
      solo.act((raft) =>
        raft.step({ type: 'installSnapshot', ...solo.envelope(2, 3), snapshot, round: 0 }, snapshot.last),
      ),
    ).toThrow(LostCommitError);
  });
});

describe('a snapshot that is cheaper than the log', () => {
  const LAST = 7;
  const stateOf = (solo: Solo, peer: number) => solo.status.peers.get(nodeId(peer))?.state;

  /** A leader of the voters 1 to 3 and the learner 4, which prefers a snapshot for more than two entries. */
  function leader(): Solo {
    const config = { prefersSnapshot: (last: number) => LAST - last > 2 };
    const solo = new Solo({ terms: [1, 1, 1, 1, 1], committed: 6, learners: [4], config });
    solo.lead();
    return solo;
  }

  /** The peer reports that its log ends at `last`. Returns the leader's next append. */
  function reject(solo: Solo, peer: number, last: number) {
    const result = { type: 'rejected', rejected: logIndex(LAST - 1), hint: logIdAt(1, last) } as const;
    return one(solo.respond(peer, result), 'appendEntries');
  }

  test('follows a probe with one entry, and a late response does not end the wait for it', () => {
    const solo = leader();
    solo.accept(2, LAST);
    expect(reject(solo, 4, 1).entries).toHaveLength(1);
    expect(solo.accept(4, 2)).toMatchObject([
      { type: 'installSnapshot', snapshot: { last: { index: LAST } } },
    ]);
    expect(solo.accept(4, 1)).toEqual([]);
    expect(stateOf(solo, 4)).toBe('snapshot');
    solo.accept(4, LAST);
    expect(stateOf(solo, 4)).toBe('replicate');
  });

  test('is not sent to a peer that is only a little behind', () => {
    const solo = leader();
    solo.accept(4, 5 + reject(solo, 4, 5).entries.length);
    expect(stateOf(solo, 4)).toBe('replicate');
  });

  test('is tried once, and again only after the replication has worked', () => {
    const solo = leader();
    reject(solo, 4, 1);
    solo.accept(4, 2);
    solo.act((raft) => raft.reportSnapshot(nodeId(4), 'failed'));
    expect(one(solo.contact(4, 0), 'appendEntries').entries.length).toBeGreaterThan(1);
    solo.accept(4, 3);
    expect(stateOf(solo, 4)).toBe('replicate');
    solo.act((raft) => raft.reportUnreachable(nodeId(4)));
    solo.contact(4, 0);
    solo.accept(4, 4);
    expect(stateOf(solo, 4)).toBe('snapshot');
  });

  test.for([
    ['snapshot', true],
    ['replicate', false],
  ] as const)('leaves a voter in the state %s if a quorum works without it: %s', ([expected, hasQuorum]) => {
    const solo = leader();
    if (hasQuorum) solo.accept(2, LAST);
    solo.accept(3, 1 + reject(solo, 3, 1).entries.length);
    expect(stateOf(solo, 3)).toBe(expected);
  });
});
