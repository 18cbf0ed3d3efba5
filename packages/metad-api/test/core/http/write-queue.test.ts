import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type EndTurn, WriteQueue } from '../../../src/core/http/write-queue.ts';

const CAPACITY = 160;

/** A queue whose timers the test runs, and which records the fate of each write. */
function open() {
  const timers = new Set<() => void>();
  const queue = new WriteQueue({
    capacity: CAPACITY,
    freeCost: 1,
    maxWaitMs: 1,
    after(_, action) {
      timers.add(action);
      return { cancel: () => timers.delete(action) };
    },
  });
  const enter = (cost: number) => {
    const write = { cost, state: 'waiting', end: (): void => undefined, disconnect: (): void => undefined };
    const note = (endTurn: EndTurn | null) => {
      write.state = endTurn === null ? 'refused' : 'running';
      write.end = () => {
        write.state = 'done';
        endTurn?.();
      };
    };
    const turn = queue.enter(cost, (listener) => {
      write.disconnect = listener;
    });
    if (turn instanceof Promise) void turn.then(note);
    else note(turn);
    return write;
  };
  return { enter, timers, expireOldest: () => [...timers][0]?.() };
}

async function statesOf(...writes: readonly { readonly state: string }[]): Promise<string[]> {
  await Promise.resolve();
  return writes.map(({ state }) => state);
}

test('writes begin in order, and one that costs more than the capacity runs alone', async () => {
  const { enter } = open();
  const [first, huge, last] = [enter(100), enter(Infinity), enter(20)];
  expect(await statesOf(first, huge, last)).toEqual(['running', 'waiting', 'waiting']);
  first.end();
  expect(await statesOf(huge, last)).toEqual(['running', 'waiting']);
  huge.end();
  expect(await statesOf(last)).toEqual(['running']);
});

test('small writes pass the large ones, up to a capacity of their own, and free ones always pass', async () => {
  const { enter } = open();
  for (const cost of [Infinity, Infinity]) enter(cost);
  const small = Array.from({ length: 9 }, () => enter(10));
  expect(await statesOf(...small, enter(1))).toEqual([...Array(8).fill('running'), 'waiting', 'running']);
});

test('a write that waits too long, or whose client disconnects, is refused and lets the next one begin', async () => {
  const { enter, expireOldest } = open();
  const [, late, gone, next] = [enter(100), enter(100), enter(100), enter(20)];
  expireOldest();
  gone.disconnect();
  expect(await statesOf(late, gone, next)).toEqual(['refused', 'refused', 'running']);
});

test('no sequence of events exceeds the capacity, or leaks a part of it', async () => {
  const event = fc.tuple(
    fc.constantFrom('enter', 'enter', 'end', 'disconnect', 'expire'),
    fc.integer({ min: 11, max: 200 }),
  );
  const property = fc.property(fc.array(event, { size: 'medium' }), async (events) => {
    const { enter, expireOldest, timers } = open();
    const writes: ReturnType<typeof enter>[] = [];
    const running = () => writes.filter(({ state }) => state === 'running');
    for (const [type, number] of events) {
      if (type === 'enter') writes.push(enter(number));
      else if (type === 'end') running()[number % running().length]?.end();
      else if (type === 'disconnect') writes[number % writes.length]?.disconnect();
      else expireOldest();
      await statesOf();
      expect(running().reduce((sum, { cost }) => sum + Math.min(cost, CAPACITY), 0)).toBeLessThanOrEqual(
        CAPACITY,
      );
    }
    for (; running().length > 0; await statesOf()) running()[0]?.end();
    expect(await statesOf(...writes)).not.toContain('waiting');
    expect([timers.size, enter(CAPACITY).state]).toEqual([0, 'running']);
  });
  await fc.assert(property);
});
