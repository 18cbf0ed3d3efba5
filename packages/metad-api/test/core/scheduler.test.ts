import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, test, vi } from 'vitest';
import { type QueueName, scheduler } from '../../src/core/scheduler.ts';

const QUEUES: readonly QueueName[] = [
  'boots',
  'handshakes',
  'requests',
  'attempts',
  'wakes',
  'sends',
  'steps',
];

// Time passes only through work.
let now = 0;

beforeEach(async () => {
  await nextTurn();
  const clock = vi.spyOn(scheduler.clock, 'now').mockImplementation(() => now);
  return () => clock.mockRestore();
});

/** Keeps the queues full for 1,000 turns, each with `otherMs` of other work. Returns each queue's part of the time. */
async function sharesOf(queues: readonly QueueName[], otherMs: number, onTurn = (): void => undefined) {
  const start = now;
  let isOver = false;
  const spentMs = queues.map(async (queue) => {
    let ms = 0;
    for (await scheduler.wait(queue); !isOver; await scheduler.wait(queue)) {
      ms += 0.5;
      now += 0.5;
    }
    return ms;
  });
  for (let turn = 0; turn < 1000; turn += 1) {
    now += otherMs;
    onTurn();
    await nextTurn();
  }
  isOver = true;
  return (await Promise.all(spentMs)).map((ms) => ms / (now - start));
}

test.each([0, 1, 30])('no queue starves when each turn has %i ms of other work', async (otherMs) => {
  expect(Math.min(...(await sharesOf(QUEUES, otherMs)))).toBeGreaterThan(0.08);
});

test('while connections arrive, a full queue gets a seventh of the time, and otherwise almost all', async () => {
  expect((await sharesOf(['wakes'], 0.1, () => scheduler.noteConnection()))[0]).toBeCloseTo(1 / 7, 2);
  expect((await sharesOf(['wakes'], 0.1))[0]).toBeGreaterThan(0.9);
});

test('a task is charged for the promises that it resolves', async () => {
  let finished = 0;
  const all = Array.from({ length: 10 }, async () => {
    await scheduler.wait('wakes');
    for (let i = 0; i < 20; i += 1) await null;
    now += 1;
    finished += 1;
  });
  await nextTurn();
  expect(finished).toBe(2);
  await Promise.all(all);
});

test.each([
  [1 / 128, 32],
  [1 / 8, 8],
  [3, 1],
])('wakes whose promises take %f ms run in groups of %i, beginning with one', async (ms, size) => {
  for (const _ of ['a change', 'the next change']) {
    const groups: number[] = [];
    let unsent = 0;
    const wake = async () => {
      unsent += 1;
      await null;
      now += ms;
      if (unsent > 0) groups.push(unsent);
      unsent = 0;
    };
    await Promise.all(
      Array.from({ length: 200 }, () => new Promise((done) => scheduler.add('wakes', () => done(wake())))),
    );
    await nextTurn();
    expect([groups[0], Math.max(...groups)]).toEqual([1, size]);
  }
});

test('new requests are served at once until the turn is long, and never ahead of queued ones', async () => {
  expect(scheduler.hasTimeFor('requests')).toBe(true);
  now += 5;
  expect(scheduler.hasTimeFor('requests')).toBe(false);
  await nextTurn();
  const queued = scheduler.wait('requests').then(() => scheduler.hasTimeFor('boots'));
  expect([scheduler.hasTimeFor('requests'), scheduler.hasTimeFor('boots')]).toEqual([false, true]);
  now += 5;
  expect(await queued, 'a task has its time already').toBe(true);
});

test('a task does not run in the scope of the request that began the turn', async () => {
  const scope = new AsyncLocalStorage<string>();
  const own = scope.run('first', () => scheduler.wait('sends').then(() => scope.getStore()));
  const other = new Promise((resolve) => scheduler.add('wakes', () => resolve(scope.getStore())));
  expect([await own, await other]).toEqual(['first', undefined]);
});
