import { type Membership, type NodeId, nodeId } from '@metad/raft-core';
import { beforeEach, expect, test } from 'vitest';
import { MemberDisks } from '../../../src/node/disk/disk-watch.ts';

const [one, two, three, learner] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const SHORT = 0;

let configs: Membership['configs'];
let away: Set<NodeId>;
let disks: MemberDisks;

beforeEach(() => {
  configs = [[one, two, three]];
  away = new Set();
  disks = new MemberDisks({
    self: one,
    membership: () => ({ configs, nodes: new Map() }),
    isLinked: (node) => !away.has(node),
  });
});

test('a cluster of three can do without one disk, but not without two', () => {
  expect(disks.neededVotersShortOfSpace()).toEqual([]);
  disks.note(three, SHORT);
  expect(disks.neededVotersShortOfSpace()).toEqual([]);
  disks.note(one, SHORT);
  expect(disks.neededVotersShortOfSpace()).toEqual([1, 3]);
  disks.note(three, 1);
  expect(disks.neededVotersShortOfSpace()).toEqual([]);
});

test('the size of a write counts', () => {
  disks.note(two, 1000);
  disks.note(three, 1000);
  expect(disks.neededVotersShortOfSpace(999)).toEqual([]);
  expect(disks.neededVotersShortOfSpace(1000)).toEqual([2, 3]);
});

test('while another voter is down, the voter with the full disk is needed', () => {
  disks.note(three, SHORT);
  away.add(two);
  expect(disks.neededVotersShortOfSpace()).toEqual([3]);
});

test('voters that are down do not count as full disks', () => {
  away = new Set([two, three]);
  expect(disks.neededVotersShortOfSpace()).toEqual([]);
});

test('each config of a membership change needs its own majority', () => {
  configs = [[one, two, three], [one]];
  disks.note(one, SHORT);
  expect(disks.neededVotersShortOfSpace()).toEqual([1]);
});

test('a learner is never needed', () => {
  disks.note(learner, SHORT);
  away = new Set([two, three]);
  expect(disks.neededVotersShortOfSpace()).toEqual([]);
});

test('the leadership goes to the connected voter with the most free space', () => {
  disks.note(one, SHORT);
  expect(disks.voterWithMostSpace(0), 'no other node has reported').toBeNull();
  disks.note(two, 10);
  disks.note(three, 20);
  disks.note(learner, 30);
  expect(disks.voterWithMostSpace(0)).toBe(3);
  away.add(three);
  expect(disks.voterWithMostSpace(0)).toBe(2);
  expect(disks.voterWithMostSpace(10)).toBeNull();
});
