import { describe, expect, test } from 'vitest';
import { logIndex, nodeId } from '../src/ids.ts';
import { Cluster } from './support/cluster.ts';
import { append, bytes, one, only, Solo } from './support/solo.ts';

const read = (solo: Solo, id: number) => solo.act((raft) => raft.readIndex(id));

describe('a leader', () => {
  test('answers no reads before an entry of its own term is committed', () => {
    const solo = new Solo({ terms: [1, 1], committed: 2 });
    solo.lead();
    read(solo, 1);
    solo.run();
    const [heartbeat] = only(solo.tick(1), 'heartbeat');
    solo.contact(2, heartbeat?.round ?? 0);
    expect(solo.reads).toEqual([]);
    solo.accept(2, 4);
    const rounds = only(solo.tick(1), 'heartbeat');
    solo.contact(2, rounds[0]?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 4 }]);
  });

  test('ignores responses to rounds that started before the read', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const [before] = only(solo.tick(1), 'heartbeat');
    read(solo, 1);
    const [after] = only(solo.run(), 'heartbeat');
    solo.contact(2, before?.round ?? 0);
    solo.accept(3, 2, before?.round ?? 0);
    expect(solo.reads).toEqual([]);
    solo.contact(3, after?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('counts the response to an append of the same round', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    read(solo, 1);
    solo.act((raft) => raft.propose(bytes('x')));
    const [sent] = only(solo.run(), 'appendEntries');
    solo.accept(2, 3, sent?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('uses one round for all waiting reads, started after the last of them', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    read(solo, 1);
    read(solo, 2);
    const first = only(solo.run(), 'heartbeat');
    expect(first.map((message) => message.to)).toEqual([2, 3]);
    read(solo, 3);
    read(solo, 4);
    expect(only(solo.run(), 'heartbeat'), 'the second round waits for the first').toEqual([]);
    const second = only(solo.contact(2, first[0]?.round ?? 0), 'heartbeat');
    expect(solo.reads.map(({ id }) => id)).toEqual([1, 2]);
    solo.contact(2, second[0]?.round ?? 0);
    expect(solo.reads.map(({ id }) => id)).toEqual([1, 2, 3, 4]);
  });

  test('repeats a round that was lost with the next heartbeat', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    read(solo, 1);
    solo.run();
    const [next] = only(solo.tick(1), 'heartbeat');
    solo.contact(3, next?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('does not count learners for the quorum', () => {
    const solo = new Solo({ voters: [1, 2, 3], learners: [4, 5] });
    solo.leadAndCommit();
    read(solo, 1);
    const sent = only(solo.run(), 'heartbeat');
    expect(sent.map((message) => message.to)).toEqual([2, 3]);
    for (const learner of [4, 5]) solo.contact(learner, sent[0]?.round ?? 0);
    expect(solo.reads).toEqual([]);
  });

  test.each([
    ['old', [2, 3], 5],
    ['new', [4, 5], 3],
  ])('needs both majorities while the membership is joint, not only the %s voters', (_, some, other) => {
    const solo = new Solo({ voters: [1, 2, 3], learners: [4, 5] });
    solo.leadAndCommit();
    for (const learner of [4, 5]) solo.accept(learner, 2);
    solo.act((raft) => raft.proposeMembership({ type: 'setVoters', voters: [1, 4, 5].map(nodeId) }));
    read(solo, 1);
    const [sent] = only(solo.run(), 'heartbeat');
    for (const node of some) solo.contact(node, sent?.round ?? 0);
    expect(solo.reads).toEqual([]);
    solo.contact(other, sent?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('without other voters answers at once', () => {
    const solo = new Solo({ voters: [1] });
    solo.tick(1);
    solo.run();
    read(solo, 1);
    expect(solo.act((raft) => raft.ready()).reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('drops its reads when it steps down', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    read(solo, 1);
    solo.run();
    read(solo, 2);
    solo.receive({ type: 'heartbeatResponse', ...solo.envelope(2, 9), round: 0 });
    expect(solo.reads).toEqual([]);
    expect(solo.droppedReads).toEqual([1, 2]);
  });

  test('that was paused during an election serves no stale read (etcd 20418)', () => {
    const cluster = new Cluster({ seed: 11, voters: 3 });
    cluster.until(() => cluster.leader() !== undefined, 60);
    cluster.settle();
    const stalled = cluster.leader();
    if (stalled === undefined) throw new Error('there must be a leader');
    const others = cluster.nodes.filter((node) => node !== stalled);
    cluster.partition(
      [stalled.id],
      others.map((node) => node.id),
    );
    // The old leader gets no ticks, so it still believes that it leads.
    for (let i = 0; i < 100; i += 1) {
      for (const node of others) cluster.tick(node);
      cluster.settle();
    }
    const next = others.find((node) => node.raft?.status().role === 'leader');
    if (next === undefined) throw new Error('the others must have elected a leader');
    cluster.propose(next, 'newer');
    cluster.settle();
    expect(stalled.raft?.status().role).toBe('leader');
    // The invariants of `Cluster` refuse an answer before the current commit index.
    cluster.read(stalled);
    cluster.settle();
    cluster.blocked.clear();
    cluster.until(() => cluster.pendingReads === 0, 100);
    expect(cluster.pendingReads).toBe(0);
  });

  test('ignores a response to a round of its earlier term', () => {
    const other = new Solo({ id: 2, term: 3, votedFor: 1 });
    const solo = new Solo({ term: 2 });
    const [stale] = other.receive({
      type: 'heartbeat',
      ...other.envelope(1, 2),
      committed: logIndex(0),
      round: 50,
    });
    if (stale === undefined) throw new Error('a stale leader must be told of the later term');
    solo.leadAndCommit();
    expect(solo.status.term).toBe(3);
    read(solo, 1);
    solo.run();
    solo.receive(stale);
    expect(solo.reads).toEqual([]);
  });

  test('still answers reads during a transfer', () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.act((raft) => raft.propose(bytes('x')));
    solo.act((raft) => raft.transferLeadership(nodeId(2)));
    read(solo, 1);
    const [sent] = only(solo.run(), 'heartbeat');
    expect(solo.reads).toEqual([]);
    solo.contact(3, sent?.round ?? 0);
    expect(solo.reads).toEqual([{ id: 1, index: 2 }]);
  });

  test('accepts at most maxPendingReads reads', () => {
    const solo = new Solo({ config: { maxPendingReads: 2 } });
    solo.leadAndCommit();
    for (const id of [1, 2, 3]) read(solo, id);
    solo.run();
    expect(solo.droppedReads).toEqual([3]);
    const asked = { type: 'readIndexRequest' as const, ...solo.envelope(2), reads: [70, 71] };
    expect(one(solo.receive(asked), 'readIndexResponse')).toMatchObject({ reads: [70, 71], index: null });
  });
});

describe('a follower or learner', () => {
  function following(id = 1): Solo {
    const solo = new Solo({ id, voters: [1, 2, 3], learners: [4] });
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
    return solo;
  }

  test.each([1, 4])('forwards all reads since the last Ready in one message (node %d)', (id) => {
    const solo = following(id);
    read(solo, 10);
    read(solo, 11);
    const request = one(solo.run(), 'readIndexRequest');
    expect(request).toMatchObject({ to: 2, term: 2 });
    expect(request.reads).toHaveLength(2);
    solo.receive({
      type: 'readIndexResponse',
      ...solo.envelope(2),
      reads: request.reads,
      index: logIndex(1),
    });
    expect(solo.reads).toEqual([
      { id: 10, index: 1 },
      { id: 11, index: 1 },
    ]);
  });

  test('drops reads that the leader refuses', () => {
    const solo = following();
    read(solo, 10);
    const request = one(solo.run(), 'readIndexRequest');
    solo.receive({ type: 'readIndexResponse', ...solo.envelope(2), reads: request.reads, index: null });
    expect(solo.droppedReads).toEqual([10]);
  });

  test('drops a read at once if there is no leader', () => {
    const solo = new Solo();
    read(solo, 10);
    solo.run();
    expect(solo.droppedReads).toEqual([10]);
  });

  test('drops its reads when the leader changes', () => {
    const solo = following();
    read(solo, 10);
    const request = one(solo.run(), 'readIndexRequest');
    read(solo, 11);
    solo.receive(append(solo, { from: 3, term: 3, previous: [1, 1] }));
    expect(solo.droppedReads.toSorted()).toEqual([10, 11]);
    solo.receive({
      type: 'readIndexResponse',
      ...solo.envelope(2, 3),
      reads: request.reads,
      index: logIndex(1),
    });
    expect(solo.reads, 'a late response is ignored').toEqual([]);
  });

  test('with several attempts repeats a read, takes a late response once, and drops the read after the last', () => {
    const solo = new Solo({ config: { readAttempts: 3 } });
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
    const electionTimeout = () =>
      Array.from({ length: 10 }, (_, round) => {
        solo.receive({ type: 'heartbeat', ...solo.envelope(2), committed: logIndex(1), round });
        return solo.tick(1);
      }).flat();
    read(solo, 10);
    read(solo, 11);
    const { reads } = one(solo.run(), 'readIndexRequest');
    expect(one(electionTimeout(), 'readIndexRequest').reads).toEqual(reads);
    for (const _ of [1, 2])
      solo.receive({
        type: 'readIndexResponse',
        ...solo.envelope(2),
        reads: reads.slice(0, 1),
        index: logIndex(1),
      });
    expect(one(electionTimeout(), 'readIndexRequest').reads).toEqual(reads.slice(1));
    expect([solo.reads, solo.droppedReads]).toEqual([[{ id: 10, index: 1 }], []]);
    expect([electionTimeout(), solo.droppedReads]).toEqual([[], [11]]);
  });

  test.each([1, 4])(
    'with several attempts keeps asking a silent leader until the term ends (node %d)',
    (id) => {
      const solo = new Solo({ id, learners: [4], config: { readAttempts: 5 } });
      solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
      read(solo, 10);
      const { reads } = one(solo.run(), 'readIndexRequest');
      solo.tick(25);
      expect(solo.raft.status().leader).toBeNull();
      read(solo, 11);
      expect(one(solo.run(), 'readIndexRequest')).toMatchObject({ to: 2, term: 2 });
      solo.receive({ type: 'heartbeat', ...solo.envelope(2), committed: logIndex(1), round: 1 });
      solo.receive({ type: 'readIndexResponse', ...solo.envelope(2), reads, index: logIndex(1) });
      expect([solo.reads, solo.droppedReads]).toEqual([[{ id: 10, index: 1 }], []]);
      solo.receive(append(solo, { from: 3, term: 3, previous: [1, 1] }));
      expect(solo.droppedReads).toEqual([11]);
    },
  );

  test('drops its reads after an election timeout without an answer', () => {
    const solo = following();
    read(solo, 10);
    solo.run();
    for (let tick = 0; tick < 10; tick += 1) {
      expect(solo.droppedReads).toEqual([]);
      solo.receive({ type: 'heartbeat', ...solo.envelope(2), committed: logIndex(1), round: tick });
      solo.tick(1);
    }
    expect(solo.droppedReads).toEqual([10]);
  });

  test.each([
    ['an election timeout', (solo: Solo) => solo.tick(10)],
    ['a broken connection', (solo: Solo) => solo.act((raft) => raft.reportUnreachable(nodeId(2)))],
  ])('that has dropped a read after %s does not use its late response for the next read', (_, drop) => {
    const solo = following();
    read(solo, 10);
    const { reads } = one(solo.run(), 'readIndexRequest');
    drop(solo);
    solo.run();
    expect(solo.droppedReads).toEqual([10]);
    read(solo, 10);
    solo.run();
    solo.receive({ type: 'readIndexResponse', ...solo.envelope(2), reads, index: logIndex(1) });
    expect(solo.reads).toEqual([]);
  });

  test('uses new read ids after a restart, so that late responses match no read', () => {
    const travelling = [0.1, 0.7].map((random) => {
      const solo = new Solo({ config: { random: () => random } });
      solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
      read(solo, 1);
      return one(solo.run(), 'readIndexRequest').reads[0];
    });
    expect(travelling[0]).not.toBe(travelling[1]);
  });

  test('refuses reads that are forwarded to it', () => {
    const solo = following();
    const sent = solo.receive({ type: 'readIndexRequest', ...solo.envelope(3), reads: [5] });
    expect(one(sent, 'readIndexResponse')).toMatchObject({ to: 3, reads: [5], index: null });
  });
});

test('every node of a cluster can serve linearizable reads', () => {
  const cluster = new Cluster({ seed: 12, voters: 3, standbys: 1 });
  cluster.until(() => cluster.leader() !== undefined, 60);
  cluster.settle();
  const leader = cluster.leader();
  if (leader === undefined) throw new Error('there must be a leader');
  cluster.input(leader, (raft) =>
    raft.proposeMembership({ type: 'addLearner', node: nodeId(4), record: { addr: 'd:1' } }),
  );
  cluster.until(() => cluster.node(4).store.state.applied.index > 1, 20);
  cluster.propose(leader, 'x');
  cluster.settle();
  for (const node of cluster.nodes) cluster.read(node);
  cluster.settle();
  expect(cluster.readsAnswered).toBe(4);
});
