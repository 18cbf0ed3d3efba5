import { describe, expect, test } from 'vitest';
import { nodeId } from '../src/ids.ts';
import { append, bytes, logIdAt, one, only, Solo } from './support/solo.ts';

/** Takes the next Ready, and lets its sync last for some ticks. Returns what the node has sent meanwhile. */
function syncFor(solo: Solo, ticks: number, meanwhile = () => undefined as unknown) {
  const ready = solo.raft.ready();
  meanwhile();
  const sent = Array.from({ length: ticks }).flatMap(() => {
    solo.tick(1);
    return solo.raft.takeMessagesDuringSync();
  });
  solo.finish(ready);
  return sent;
}

function writeFor(solo: Solo, ticks: number, meanwhile?: () => unknown) {
  solo.run();
  solo.contact(2, 0);
  solo.raft.propose(bytes('a'));
  return syncFor(solo, ticks, meanwhile);
}

function leader() {
  const solo = new Solo();
  solo.leadAndCommit();
  return solo;
}

describe('an election with slow disks', () => {
  test.for([
    [2, 'leader'],
    [3, 'candidate'],
  ] as const)('a late vote of term 2 makes a node in term %i a %s', ([term, role]) => {
    const solo = new Solo();
    solo.raft.campaign();
    solo.receive({ type: 'requestPreVoteResponse', ...solo.envelope(2, 2), granted: true });
    solo.tick(100);
    expect(solo.status.role).toBe('preCandidate');
    solo.receive({ type: 'requestPreVoteResponse', ...solo.envelope(3, term), granted: true });
    solo.receive({ type: 'requestVoteResponse', ...solo.envelope(2, 2), granted: true });
    expect(solo.status).toMatchObject({ role, term });
  });

  test.for([
    [0, 15],
    [20, 75],
  ] as const)('after syncs of %i and 20 ticks, a candidate waits %i ticks for votes', ([earlier, ticks]) => {
    const solo = new Solo();
    solo.raft.step(append(solo, { from: 2, term: 2, previous: [1, 1], terms: [2] }));
    syncFor(solo, earlier);
    solo.raft.campaign();
    solo.raft.step({ type: 'requestPreVoteResponse', ...solo.envelope(3, 3), granted: true });
    syncFor(solo, 20);
    solo.tick(ticks - 1);
    expect(solo.status.role).toBe('candidate');
    solo.tick(1);
    expect(solo.status.role).toBe('preCandidate');
  });

  test.for([
    [2, 165],
    [3, 315],
  ] as const)(
    'after two long stalls, the pause of a candidate from term %i is limited to %i ticks',
    ([term, ticks]) => {
      const solo = new Solo();
      solo.raft.step(append(solo, { from: 2, term, previous: [1, 1], terms: [2] }));
      syncFor(solo, 300);
      solo.raft.campaign();
      solo.raft.step({ type: 'requestPreVoteResponse', ...solo.envelope(3, term + 1), granted: true });
      syncFor(solo, 300);
      solo.tick(ticks - 1);
      expect(solo.status.role).toBe('candidate');
      solo.tick(1);
      expect(solo.status.role).toBe('preCandidate');
    },
  );

  test('a sole voter waits for its own vote', () => {
    const solo = new Solo({ voters: [1] });
    solo.raft.campaign();
    syncFor(solo, 100);
    expect(solo.status).toMatchObject({ role: 'leader', term: 2 });
  });

  test('a voter takes no part in pre-votes while it syncs its vote', () => {
    const solo = new Solo();
    const lastLog = logIdAt(1, 1);
    solo.raft.step({ type: 'requestVote', ...solo.envelope(2, 2), lastLog, transfer: false });
    const request = { type: 'requestPreVote', ...solo.envelope(3, 3), lastLog } as const;
    syncFor(solo, 100, () => solo.raft.step(request));
    expect(solo.run()).toEqual([]);
    expect(one(solo.receive(request), 'requestPreVoteResponse').granted).toBe(true);
  });
});

describe('during a sync', () => {
  test('a leader is silent at a sudden stall, and sends heartbeats for twice the time of its recent syncs', () => {
    const solo = leader();
    expect(writeFor(solo, 3)).toEqual([]);
    expect(writeFor(solo, 9).filter(({ to }) => to === 2)).toHaveLength(6);
    for (let sync = 0; sync < 2; sync += 1) writeFor(solo, 0);
    expect(writeFor(solo, 3)).toEqual([]);
  });

  test('a heartbeat announces no commit beyond the disk of the leader', () => {
    const solo = leader();
    writeFor(solo, 3);
    const sent = writeFor(solo, 1, () => [solo.accept(2, 4), solo.accept(3, 4)]);
    expect(solo.status.committed).toBe(4);
    expect(only(sent, 'heartbeat').map(({ committed }) => committed)).toEqual([3, 3]);
  });

  test.for([
    [2, ['heartbeatResponse']],
    [3, []],
  ] as const)('a follower that has synced term 2 responds to term %i with %j', ([term, types]) => {
    const solo = new Solo();
    solo.raft.step(append(solo, { from: 2, term: 2, previous: [1, 1], terms: [2] }));
    syncFor(solo, 3);
    solo.raft.step(append(solo, { from: 2, term: 2, previous: [2, 2], terms: [2] }));
    const sent = syncFor(solo, 1, () => {
      solo.raft.step(append(solo, { from: 2, term, previous: [2, 3], terms: [term] }));
      solo.raft.step({ type: 'heartbeat', ...solo.envelope(2), committed: solo.status.committed, round: 1 });
    });
    expect(sent.map(({ type }) => type)).toEqual(types);
  });
});

describe('a node that is reported as slow', () => {
  test('supports a lower rank, and campaigns one election timeout late', () => {
    const solo = new Solo({ config: { ranksSuccessors: true } });
    solo.raft.reportSlowNodes(new Set([nodeId(1)]));
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
    solo.raft.forgetLeader(nodeId(2));
    const sent = solo.receive({ type: 'requestPreVote', ...solo.envelope(3, 3), lastLog: logIdAt(1, 1) });
    expect(sent).toMatchObject([{ type: 'requestPreVoteResponse', granted: true }]);
    expect(solo.tick(24)).toEqual([]);
    expect(only(solo.tick(1), 'requestPreVote')).toHaveLength(2);
  });

  test.for([
    [[2], 3],
    [[2, 3], 2],
  ] as const)('is the last choice as a successor: with %j, node %i', ([slow, to]) => {
    const { raft } = leader();
    raft.reportSlowNodes(new Set(slow.map(nodeId)));
    expect(raft.transferLeadership(null)).toEqual({ type: 'started', to });
  });
});

test('a transfer lasts for its extra ticks and an election timeout', () => {
  const solo = leader();
  solo.raft.transferLeadership(nodeId(2), 5);
  solo.tick(14);
  expect(solo.status.transferTo).toBe(2);
  solo.tick(1);
  expect(solo.status).toMatchObject({ role: 'leader', transferTo: null });
});
