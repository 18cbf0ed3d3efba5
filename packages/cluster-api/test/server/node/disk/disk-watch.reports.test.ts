import { type Membership, type NodeId, nodeId } from '@metad/raft-core';
import { beforeEach, expect, test } from 'vitest';
import { DiskReports } from '../../../../src/server/node/disk/disk-watch.ts';

const [one, two, three, learner] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const SHORT = 0;

let configs: Membership['configs'];
let away: Set<NodeId>;
let reports: DiskReports;

beforeEach(() => {
  configs = [[one, two, three]];
  away = new Set();
  reports = new DiskReports({
    self: one,
    membership: () => ({ configs, nodes: new Map() }),
    isLinked: (node) => !away.has(node),
  });
});

test('a cluster of three can do without one disk, but not without two', () => {
  expect(reports.neededVotersShortOfSpace()).toEqual([]);
  reports.note(three, SHORT);
  expect(reports.neededVotersShortOfSpace()).toEqual([]);
  reports.note(one, SHORT);
  expect(reports.neededVotersShortOfSpace()).toEqual([1, 3]);
  reports.note(three, 1);
  expect(reports.neededVotersShortOfSpace()).toEqual([]);
});

test('the size of a write counts', () => {
  reports.note(two, 1000);
  reports.note(three, 1000);
  expect(reports.neededVotersShortOfSpace(999)).toEqual([]);
  expect(reports.neededVotersShortOfSpace(1000)).toEqual([2, 3]);
});

test('while another voter is down, the voter with the full disk is needed', () => {
  reports.note(three, SHORT);
  away.add(two);
  expect(reports.neededVotersShortOfSpace()).toEqual([3]);
});

test('voters that are down do not count as full disks', () => {
  away = new Set([two, three]);
  expect(reports.neededVotersShortOfSpace()).toEqual([]);
});

test('each config of a membership change needs its own majority', () => {
  configs = [[one, two, three], [one]];
  reports.note(one, SHORT);
  expect(reports.neededVotersShortOfSpace()).toEqual([1]);
});

test('a learner is never needed', () => {
  reports.note(learner, SHORT);
  away = new Set([two, three]);
  expect(reports.neededVotersShortOfSpace()).toEqual([]);
});

test('the leadership goes to the connected voter with the most free space', () => {
  reports.note(one, SHORT);
  expect(reports.voterWithMostSpace(0), 'no other node has reported').toBeNull();
  reports.note(two, 10);
  reports.note(three, 20);
  reports.note(learner, 30);
  expect(reports.voterWithMostSpace(0)).toBe(3);
  away.add(three);
  expect(reports.voterWithMostSpace(0)).toBe(2);
  expect(reports.voterWithMostSpace(10)).toBeNull();
});
