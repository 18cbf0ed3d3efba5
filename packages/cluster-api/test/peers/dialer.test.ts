import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type DialResult, PeerDialer } from '../../src/peers/dialer.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const LIMITS = { redialMinMs: 100, redialMaxMs: 1000 };

/** A dialer whose attempts end when the test says so. */
function dialling(random = 0): {
  dialer: PeerDialer;
  dials: () => number;
  settle: (result: DialResult) => void;
} {
  let dials = 0;
  let settle: (result: DialResult) => void = () => expect.unreachable('nothing was dialled');
  const dialer = new PeerDialer({
    limits: LIMITS,
    random: () => random,
    open: (settleThis) => {
      dials += 1;
      settle = settleThis;
      return () => {
        settle = () => undefined;
      };
    },
  });
  return { dialer, dials: () => dials, settle: (result) => settle(result) };
}

/** Time until the dialer dials again. */
function nextWaitMs(dials: () => number): number {
  const before = dials();
  let waitedMs = 0;
  while (dials() === before) {
    vi.advanceTimersByTime(1);
    waitedMs += 1;
  }
  return waitedMs;
}

test('pauses double from the minimum to the maximum', () => {
  const { dialer, dials, settle } = dialling();
  dialer.start();
  const waits = [1, 2, 3, 4, 5, 6].map(() => {
    settle('failed');
    return nextWaitMs(dials);
  });
  expect(waits).toEqual([100, 200, 400, 500, 500, 500]);
});

test('the random part is at most half of a pause', () => {
  const { dialer, dials, settle } = dialling(0.5);
  dialer.start();
  settle('failed');
  expect(nextWaitMs(dials)).toBe(150);
});

test('after a refusal the pause is the maximum at once', () => {
  const { dialer, dials, settle } = dialling();
  dialer.start();
  settle('refused');
  expect(nextWaitMs(dials)).toBe(500);
});

test('a lost link is dialled again soon, unless links are closed at once again and again', () => {
  const { dialer, dials, settle } = dialling();
  dialer.start();
  for (const _ of [1, 2, 3]) {
    settle('failed');
    nextWaitMs(dials);
  }
  const waits = [1, 2, 3, 4].map(() => {
    settle('linked');
    dialer.linkLost(false);
    return nextWaitMs(dials);
  });
  expect(waits).toEqual([100, 200, 400, 500]);
  settle('linked');
  dialer.linkLost(true);
  expect(nextWaitMs(dials)).toBe(50);
});

test('an incoming connection ends the pause, and starts no second dial', () => {
  const { dialer, dials, settle } = dialling();
  dialer.start();
  dialer.wake();
  expect(dials()).toBe(1);
  settle('refused');
  dialer.wake();
  expect(dials()).toBe(2);
  settle('linked');
  dialer.wake();
  expect(dials()).toBe(2);
});

test('stopping leaves no timer, in any state', () => {
  for (const results of [[], ['failed'], ['linked']] as const) {
    const { dialer, settle } = dialling();
    dialer.start();
    for (const result of results) settle(result);
    dialer.stop();
    dialer.wake();
    dialer.linkLost(true);
    expect(vi.getTimerCount()).toBe(0);
  }
});
