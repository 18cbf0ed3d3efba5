import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LostCommitError } from '../src/follower.ts';
import { logIndex, nodeId } from '../src/ids.ts';
import type { Message, SnapshotMeta } from '../src/message.ts';
import { membershipOf } from './support/cluster.ts';
import { append, commandAt, logIdAt, Solo } from './support/solo.ts';

/*
 * A peer that has proved itself may still be wrong or hostile. This test sends what such a peer could send. The codec of
 * cluster-api has checked the types of all fields, but nothing about their values.
 */

const peer = fc.constantFrom(2, 3, 4).map(nodeId);
const at = fc.oneof(fc.integer({ min: 1, max: 5 }), fc.constantFrom(1_000_000, Number.MAX_SAFE_INTEGER));
const index = fc.oneof(
  { weight: 4, arbitrary: fc.integer({ min: 0, max: 8 }) },
  { weight: 1, arbitrary: fc.constantFrom(2 ** 52, Number.MAX_SAFE_INTEGER) },
);
const round = fc.constantFrom(0, 1, 2, 1e9);
const logId = fc.tuple(at, index).map(([term, position]) => logIdAt(term, position));
const membership = fc
  .tuple(fc.subarray([1, 2, 3, 5]), fc.subarray([4, 6]))
  .map(([voters, learners]) => membershipOf(voters.map(nodeId), learners.map(nodeId)));
const entries = fc
  .tuple(index, fc.array(fc.tuple(at, fc.option(membership)), { maxLength: 4 }))
  .map(([first, items]) =>
    items.map(([term, change], i) => {
      const entry = commandAt(term, Math.min(first + i, Number.MAX_SAFE_INTEGER));
      return change === null
        ? entry
        : { ...entry, payload: { type: 'membership' as const, membership: change } };
    }),
  );
const position = index.map(logIndex);
const reads = fc.array(fc.nat(5), { maxLength: 2 });
const lastLog = logId;
const granted = fc.boolean();

const content = fc.oneof(
  fc.record({ type: fc.constant('requestPreVote'), lastLog }),
  fc.record({ type: fc.constant('requestPreVoteResponse'), granted }),
  fc.record({ type: fc.constant('requestVote'), lastLog, transfer: fc.boolean() }),
  fc.record({ type: fc.constant('requestVoteResponse'), granted }),
  fc.record({ type: fc.constant('appendEntries'), previous: logId, entries, committed: position, round }),
  fc.record({
    type: fc.constant('appendEntriesResponse'),
    result: fc.oneof(
      fc.record({ type: fc.constant('accepted'), matched: position }),
      fc.record({ type: fc.constant('rejected'), rejected: position, hint: logId }),
    ),
    round,
  }),
  fc.record({ type: fc.constant('heartbeat'), committed: position, round }),
  fc.record({ type: fc.constant('heartbeatResponse'), round }),
  fc.record({
    type: fc.constant('installSnapshot'),
    snapshot: fc.record({ last: logId, membership, membershipLogId: logId }),
    round,
  }),
  fc.record({ type: fc.constant('timeoutNow') }),
  fc.record({ type: fc.constant('readIndexRequest'), reads }),
  fc.record({ type: fc.constant('readIndexResponse'), reads, index: fc.option(position) }),
);
const message = fc
  .tuple(peer, at, content)
  .map(([from, term, rest]) => ({ ...rest, from, to: nodeId(1), term }) as Message);

test.for(['follower', 'leader'])('no message of a peer stops a %s', async (role) => {
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 12 }), (messages) => {
      const solo = new Solo({ terms: [1, 2, 2], committed: 2, learners: [4] });
      if (role === 'leader') solo.leadAndCommit();
      try {
        for (const sent of messages) takeIfPossible(solo, sent);
      } catch (error) {
        // The peer sends another log than the one that this node knows to be committed. It must not go on with either.
        if (!(error instanceof LostCommitError)) throw error;
      }
    }),
    { numRuns: 3000 },
  );
});

/** Does what a running node does. `Solo` itself checks more: that the whole cluster keeps the rules of Raft. */
function takeIfPossible({ raft, disk }: Solo, sent: Message): void {
  if (raft.findImpossible(sent) !== null) return;
  raft.step(sent, sent.type === 'installSnapshot' ? sent.snapshot.last : undefined);
  for (let tick = 0; tick < 3; tick += 1) {
    while (raft.hasReady()) {
      const ready = raft.ready();
      disk.persist(ready);
      raft.advance(ready);
    }
    raft.tick();
  }
}

describe('a follower refuses what would break its log or its quorums:', () => {
  function following(): Solo {
    const solo = new Solo();
    solo.receive(append(solo, { from: 2, term: 2, previous: [1, 1] }));
    return solo;
  }

  const { nodes } = membershipOf([1, 2, 3].map(nodeId));
  const withConfigs = (configs: number[][]) => ({ configs: configs.map((one) => one.map(nodeId)), nodes });
  const snapshotOf = (solo: Solo, changed: Partial<SnapshotMeta>): Message => {
    const snapshot = {
      last: logIdAt(2, 5),
      membership: withConfigs([[1, 2, 3]]),
      membershipLogId: logIdAt(1, 1),
    };
    return { type: 'installSnapshot', ...solo.envelope(2), snapshot: { ...snapshot, ...changed }, round: 0 };
  };

  test('a second leader in its term', () => {
    const solo = following();
    const second = append(solo, { from: 3, term: 2, previous: [1, 1] });
    expect(solo.raft.findImpossible(second)).toBe(
      'the sender acts as the leader, but term 2 has another leader',
    );
  });

  test.each([
    ['a gap', [commandAt(2, 3)], 'entry 3 follows entry 1'],
    ['a falling term', [commandAt(2, 2), commandAt(1, 3)], 'earlier term'],
    ['a term that has not started', [commandAt(3, 2)], 'later term'],
  ])('entries with %s', (_, entries, reason) => {
    const solo = following();
    const sent = { ...append(solo, { from: 2, term: 2, previous: [1, 1] }), entries };
    expect(solo.raft.findImpossible(sent)).toContain(reason);
  });

  test.each([
    [
      'of a term that has not started',
      { last: logIdAt(3, 5) },
      'the last entry of the snapshot has index 0, or a later term',
    ],
    [
      'with a membership from after it',
      { membershipLogId: logIdAt(2, 6) },
      'a log entry that the snapshot does not include',
    ],
  ])('a snapshot %s', (_, changed, reason) => {
    const solo = following();
    expect(solo.raft.findImpossible(snapshotOf(solo, changed))).toContain(reason);
  });

  test.each([
    ['no config', []],
    ['an empty config', [[1, 2, 3], []]],
    ['a voter that counts twice', [[1, 2, 2]]],
    ['a voter that is no member', [[1, 2, 9]]],
    ['three configs', [[1], [2], [3]]],
  ])('a membership with %s', (_, configs) => {
    const solo = following();
    const membership = withConfigs(configs);
    const entries = [{ ...logIdAt(2, 2), payload: { type: 'membership', membership } as const }];
    const inLog = { ...append(solo, { from: 2, term: 2, previous: [1, 1] }), entries };
    for (const sent of [inLog, snapshotOf(solo, { membership })])
      expect(solo.raft.findImpossible(sent)).toBe(
        'a membership must have one or two non-empty lists of voters, without duplicate or unknown nodes',
      );
  });
});
