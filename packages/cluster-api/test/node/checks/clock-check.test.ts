import { nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ClockCheck } from '../../../src/node/checks/clock-check.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const BEGIN = 1_700_000_000_000;
const HOUR_MS = 3_600_000;

let lines: string[];
let skewSeconds: number;
let lastStamp: number;
let check: ClockCheck;
let tasks: TaskGroup;
/** Errors of the clocks of nodes 2 and 3. This is node 1. */
let errors: Map<number, number>;

beforeEach(() => {
  vi.useFakeTimers({ now: BEGIN });
  lines = [];
  skewSeconds = 0;
  lastStamp = 0;
  errors = new Map([
    [2, 0],
    [3, 0],
  ]);
  const stream = { write: (line: string) => void lines.push((JSON.parse(line) as { msg: string }).msg) };
  check = new ClockCheck({
    self: nodeId(1),
    voters: () => [1, 2, 3].map(nodeId),
    lastStamp: () => lastStamp,
    onSkew: (seconds) => {
      skewSeconds = seconds;
    },
    logger: pino({}, stream),
  });
  tasks = new TaskGroup(FAKEABLE_RUNTIME);
  check.start(tasks);
});

afterEach(() => {
  tasks.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

/** The answers of the peers in that time. The last one arrives at `truth`. */
function elapse(seconds: number, truth: () => number = Date.now): void {
  for (let second = 0; second < seconds; second += 1) {
    vi.advanceTimersByTime(1000);
    const now = performance.now();
    for (const [node, error] of errors)
      check.receive({ time: truth() + error, askedAt: now, answeredAt: now }, nodeId(node));
  }
}

test('a wrong clock is logged once, and again when it agrees', () => {
  elapse(10);
  expect(lines).toEqual([]);
  errors.set(3, 72 * HOUR_MS);
  elapse(60);
  errors.set(3, 0);
  elapse(60);
  errors.set(3, -5000);
  elapse(10);
  expect(lines).toEqual([
    `the clock of node 3 is 259200.0 seconds ahead of the cluster's time: check NTP there`,
    `the clock of node 3 agrees with the cluster's time again`,
    `the clock of node 3 is 5.0 seconds behind the cluster's time: check NTP there`,
  ]);
  expect(skewSeconds).toBeCloseTo(0);
});

test('a wrong clock of this node is logged and shown in the metric', () => {
  elapse(10);
  vi.setSystemTime(Date.now() + HOUR_MS);
  elapse(30, () => Date.now() - HOUR_MS);
  expect(lines).toEqual([
    `the clock of node 1 is 3600.0 seconds ahead of the cluster's time: check NTP there`,
  ]);
  expect(skewSeconds).toBeCloseTo(3600);
  expect(check.now()).toBe(Date.now() - HOUR_MS);
});

test('a state time ahead of all clocks is logged once, and no clock is blamed', () => {
  lastStamp = BEGIN + HOUR_MS;
  elapse(60);
  expect(lines).toEqual([expect.stringMatching(/^the cluster's time went back by 359\d seconds/)]);
  expect(skewSeconds).toBeCloseTo(0);
  expect(check.now()).toBe(Date.now());
});

test('each jump of the time is logged', () => {
  elapse(10);
  for (const error of [HOUR_MS, 0]) {
    errors.set(2, error).set(3, error);
    elapse(20);
  }
  expect(lines.filter((line) => line.startsWith("the cluster's time"))).toEqual([
    expect.stringContaining('went forward by 3600 seconds'),
    expect.stringContaining('went back by 3600 seconds'),
  ]);
});
