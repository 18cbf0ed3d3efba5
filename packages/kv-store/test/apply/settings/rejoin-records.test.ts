import { type NodeRecord, nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import {
  MAX_FORMER_RECORDS,
  REJOIN_SETTING,
  readInvitationUses,
  readRejoinRecord,
} from '../../../src/apply/settings/rejoin-records.ts';
import { decodeMembership, encodeMembership } from '../../../src/log/entry-codec.ts';
import { entry, membershipOf, openBoth } from '../../support/fixtures.ts';

function open() {
  const { state, reader } = openBoth();
  const { configs, nodes: voters } = membershipOf(1);
  const nodes = new Map(voters);
  const step = (change: () => unknown) => {
    change();
    const membership = { configs, nodes: new Map(nodes) };
    return state.apply([entry(state.applied.index + 1, { type: 'membership', membership })]);
  };
  const join = (id: number, invitation = 'first', instance = `key-${id}`) =>
    step(() => nodes.set(nodeId(id), { addr: 'name', instance, invitation }));
  const leave = (id: number) => step(() => nodes.delete(nodeId(id)));
  const uses = (invitation: string) => reader.read((view) => readInvitationUses(view, invitation));
  const rejoinRecord = (id: number) => reader.read((view) => readRejoinRecord(view, id));
  return { state, reader, step, join, leave, uses, rejoinRecord };
}

test('a join counts one use and stores a rejoin record, without a version', () => {
  const { state, step, join, uses, rejoinRecord } = open();
  expect(join(7).batch.changes).toEqual([]);
  join(8);
  step(() => undefined);
  expect([uses('first'), uses('other'), state.version]).toEqual([2, 0, 0]);
  expect(rejoinRecord(7)).toMatchObject({ key: 'key-7', invitation: 'first' });
});

test('a return uses nothing up, unless it has another key or invitation', () => {
  const { join, leave, uses, rejoinRecord } = open();
  for (const [invitation, key] of [['first'], ['first'], ['first', 'new'], ['second', 'new']]) {
    join(7, invitation, key);
    leave(7);
  }
  expect([uses('first'), uses('second')]).toEqual([2, 1]);
  expect(rejoinRecord(7)).toMatchObject({ key: 'new', invitation: 'second' });
});

test('of the former members, those that left first lose their rejoin records', () => {
  const { reader, join, leave, rejoinRecord } = open();
  const [stays, leavesLast, leavesFirst] = [2, 3, 4];
  for (const id of [stays, leavesLast]) join(id);
  for (let id = leavesFirst; id < leavesFirst + MAX_FORMER_RECORDS; id += 1) {
    join(id);
    leave(id);
  }
  expect(rejoinRecord(leavesFirst)).not.toBeNull();
  leave(leavesLast);
  expect([stays, leavesLast, leavesFirst].map((id) => rejoinRecord(id) !== null)).toEqual([
    true,
    true,
    false,
  ]);
  expect(reader.read((view) => view.settings(REJOIN_SETTING))).toHaveLength(1 + MAX_FORMER_RECORDS);
});

test('a stored membership keeps the invitation of a record', () => {
  const record: NodeRecord = { addr: 'name', instance: 'key', invitation: 'first' };
  const membership = { configs: [], nodes: new Map([[nodeId(7), record]]) };
  const text = JSON.stringify(encodeMembership(membership));
  expect(text).toBe('{"configs":[],"nodes":{"7":{"addr":"name","instance":"key","invitation":"first"}}}');
  expect(decodeMembership(JSON.parse(text))).toEqual(membership);
});
