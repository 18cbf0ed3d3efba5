import { type AppendEntries, logIndex, type Message, nodeId, term } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { HeldAppends } from '../../../src/node/consensus/held-appends.ts';

const ENVELOPE = { from: nodeId(1), to: nodeId(2), term: term(1), committed: logIndex(0), round: 1 };
const idOf = (index: number) => ({ term: term(1), leader: nodeId(1), index: logIndex(index) });

function append(after: number, count: number): AppendEntries {
  const payload = { type: 'command', data: Uint8Array.of(1) } as const;
  const entries = Array.from({ length: count }, (_, i) => ({ ...idOf(after + 1 + i), payload }));
  return { ...ENVELOPE, type: 'appendEntries', previous: idOf(after), entries };
}

function soleVoter() {
  const node = { holds: true, applied: 0, sent: [] as Message[] };
  const appends = new HeldAppends({
    holds: () => node.holds,
    applied: () => logIndex(node.applied),
    isInLog: () => true,
    send: (messages) => node.sent.push(...messages),
  });
  return { node, appends };
}

test('an append waits until its entries are applied, and a heartbeat does not wait', () => {
  const { node, appends } = soleVoter();
  appends.send([append(0, 2), append(2, 0), append(2, 1), { ...ENVELOPE, type: 'heartbeat' }]);
  expect(node.sent.splice(0)).toMatchObject([{ type: 'heartbeat' }]);
  node.applied = 1;
  appends.send([]);
  expect(node.sent).toEqual([]);
  node.applied = 2;
  appends.send([]);
  expect(node.sent).toEqual([append(0, 2), append(2, 0)].map((one) => ({ ...one, committed: 2 })));
  expect([2, 3].map((index) => appends.hasSent(logIndex(index)))).toEqual([true, false]);
});

test('the held appends leave first when the node stops holding', () => {
  const { node, appends } = soleVoter();
  appends.send([append(0, 1)]);
  node.holds = false;
  appends.send([append(1, 1)]);
  expect(node.sent).toEqual([append(0, 1), append(1, 1)]);
});

test('a replaced entry is blank in a held append and in every later append', () => {
  const { node, appends } = soleVoter();
  appends.send([append(0, 3)]);
  for (const index of [1, 3]) appends.blank(logIndex(index));
  node.applied = 3;
  appends.send([append(0, 3)]);
  const types = ['blank', 'command', 'blank'];
  const expected = { entries: types.map((type) => ({ payload: { type } })) };
  expect(node.sent).toMatchObject([expected, expected]);
});
