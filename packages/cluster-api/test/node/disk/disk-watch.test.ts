import { nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type DiskSpace, evaluateSpace, type MeasuredSpace } from '../../../src/node/disk/disk-reserve.ts';
import { DiskWatch, MemberDisks } from '../../../src/node/disk/disk-watch.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const MIB = 1024 ** 2;
const [one, two, three] = [nodeId(1), nodeId(2), nodeId(3)];

let space: DiskSpace;
let disks: MemberDisks;
let sent: number[];
let successors: number[];
let needsSnapshot: number | null;
let lines: string[];
let watch: DiskWatch;
let tasks: TaskGroup;

/** A disk with `mebibytes` MiB free and a reserve of 64 MiB. */
function free(mebibytes: number, more: Partial<Record<'log' | 'state', Partial<MeasuredSpace['log']>>> = {}) {
  const none = { reusableBytes: 0, owedBytes: 0 };
  const [log, state] = [
    { ...none, ...more.log },
    { ...none, ...more.state },
  ];
  return evaluateSpace({ freeBytes: mebibytes * MIB, reserveBytes: 64 * MIB, log, state });
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  space = free(1000);
  sent = [];
  successors = [];
  needsSnapshot = null;
  lines = [];
  disks = new MemberDisks({
    self: one,
    membership: () => ({ configs: [[one, two, three]], nodes: new Map() }),
    isLinked: () => true,
  });
  watch = new DiskWatch({
    self: one,
    reserve: {
      get space() {
        return space;
      },
      expect: () => true,
      maintain: () => space,
      spendOn: (action) => action(),
      spendOnLater: (action) => action(),
    },
    disks,
    send: (writableBytes) => sent.push(writableBytes),
    mayTakeOver: (peer) => peer !== needsSnapshot,
    handOver: async (to) => successors.push(to),
    onFault: (error) => {
      throw error;
    },
    logger: pino({}, { write: (line) => lines.push(JSON.parse(line).msg) }),
  });
  tasks = new TaskGroup(FAKEABLE_RUNTIME);
  watch.start(tasks);
});

afterEach(() => {
  tasks.stop();
  vi.useRealTimers();
});

test('the free space is reported at the start, regularly, and with each write that finds little free space', () => {
  expect(sent).toEqual([226 * MIB]);
  expect(watch.admits(100)).toBe(true);
  expect(sent).toHaveLength(1);
  space = free(70);
  expect(watch.admits(100)).toBe(true);
  expect(sent).toEqual([226 * MIB, 0]);
  space = free(1000);
  vi.advanceTimersByTime(10_000);
  expect(sent.length).toBeGreaterThan(5);
});

test('a node whose reserve is used up takes no entries while the cluster can do without it', () => {
  space = free(10);
  expect(watch.admits(100)).toBe(false);
  disks.note(two, 0);
  expect(watch.admits(100), 'the leader sends only deletions now').toBe(true);
});

test('a leader with a full disk transfers the leadership to the voter with the most free space', async () => {
  disks.note(two, 40 * MIB);
  disks.note(three, 50 * MIB);
  await vi.advanceTimersByTimeAsync(1000);
  expect(successors).toEqual([]);
  space = free(70);
  await vi.advanceTimersByTimeAsync(250);
  expect(successors).toEqual([3]);
  disks.note(two, 0);
  await vi.advanceTimersByTimeAsync(1000);
  expect(successors, 'with two full disks of three there is no better leader').toEqual([3]);
});

test('with equal disks the leadership stays', async () => {
  space = free(104);
  expect(space.isShort).toBe(true);
  for (const node of [two, three]) disks.note(node, space.writableBytes + 1);
  await vi.advanceTimersByTimeAsync(1000);
  expect(successors).toEqual([]);
});

test('a full disk is logged once, and again when it has free space', () => {
  for (const mebibytes of [70, 100, 70, 100, 500, 500]) {
    space = free(mebibytes);
    vi.advanceTimersByTime(250);
  }
  expect(lines).toEqual([
    'the disk of this node is nearly full: free up space on it, or the node will be unable to store writes',
    'the disk of this node has enough free space again',
  ]);
});

test('a write needs free space in both files and both write-ahead logs, besides the reserve', () => {
  expect(free(96).writableBytes).toBe(0);
  expect(free(100).writableBytes).toBe(MIB);
  expect(free(60).writableBytes).toBe(0);
});

test('space that deletions have freed inside the files counts, and so does data that will be checkpointed into them', () => {
  const reusable = { reusableBytes: 100 * MIB };
  expect(free(82, { log: reusable, state: reusable }).writableBytes).toBe(MIB);
  expect(free(82, { log: reusable }).writableBytes).toBe(0);
  expect(free(64, { log: reusable, state: reusable }).writableBytes).toBe(0);
  expect(free(110, { state: { owedBytes: 10 * MIB } }).writableBytes).toBe(free(100).writableBytes);
});

test('a nearly full leader passes over the emptiest voter if that needs a snapshot', async () => {
  disks.note(two, 900 * MIB);
  disks.note(three, 500 * MIB);
  needsSnapshot = two;
  space = free(64);
  await vi.advanceTimersToNextTimerAsync();
  expect(successors).toEqual([three]);
});
