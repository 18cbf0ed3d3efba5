import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { TaskGroup } from '../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../support/fakeable-runtime.ts';

let tasks: TaskGroup;
let runs: string[];

beforeEach(() => {
  vi.useFakeTimers();
  tasks = new TaskGroup(FAKEABLE_RUNTIME);
  runs = [];
});
afterEach(() => void vi.useRealTimers());

test('a stop cancels the timers of its own group, and aborts the signal', () => {
  const other = new TaskGroup(FAKEABLE_RUNTIME);
  tasks.every(10, () => runs.push('every'));
  tasks.after(15, () => runs.push('early'));
  tasks.after(25, () => runs.push('late'));
  other.after(30, () => runs.push('other'));
  vi.advanceTimersByTime(20);
  tasks.stop();
  vi.advanceTimersByTime(100);
  expect(runs).toEqual(['every', 'early', 'every', 'other']);
  expect([tasks.signal.aborted, other.signal.aborted]).toEqual([true, false]);
});

test('a timer can be canceled alone', () => {
  tasks.every(10, () => runs.push('canceled')).cancel();
  tasks.after(10, () => runs.push('canceled')).cancel();
  tasks.every(10, () => runs.push('kept'));
  vi.advanceTimersByTime(10);
  expect(runs).toEqual(['kept']);
});

test('a stopped group starts no timers, and can be stopped again', () => {
  tasks.stop();
  tasks.every(10, () => runs.push('every'));
  tasks.after(10, () => runs.push('after'));
  expect(vi.getTimerCount()).toBe(0);
  tasks.stop();
});

test('a task can stop its own group', () => {
  tasks.every(10, () => tasks.stop());
  tasks.every(10, () => runs.push('second'));
  vi.advanceTimersByTime(10);
  expect(runs).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});

test('an error of a task is not caught, so that it reaches the handler of the process', () => {
  tasks.every(10, () => {
    throw new Error('broken');
  });
  expect(() => vi.advanceTimersByTime(10)).toThrow('broken');
});
