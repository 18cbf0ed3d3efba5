import { expect, test } from 'vitest';
import { SendWindow } from '../../../../src/server/node/snapshots/transfer.ts';

const LIMITS = { chunkBytes: 10, maxWindowBytes: 50, confirmMs: 20 };

/** Sends chunks one after the other, and confirms each after `tookMs`. */
function run(window: SendWindow, chunks: number, tookMs: number): void {
  for (let chunk = 1; chunk <= chunks; chunk += 1) {
    now += 1;
    window.sent(chunk * 10, now);
    now += tookMs;
    window.confirmed(chunk * 10, now);
  }
}

let now = 0;

test('grows up to its limit while confirmations are fast', () => {
  const window = new SendWindow(LIMITS);
  expect(window.bytes).toBe(10);
  run(window, 2, 1);
  expect(window.bytes).toBe(30);
  run(window, 20, 1);
  expect(window.bytes).toBe(50);
});

test('shrinks when confirmations are slow, down to one chunk', () => {
  const window = new SendWindow(LIMITS);
  run(window, 20, 1);
  run(window, 1, 21);
  expect(window.bytes).toBe(25);
  run(window, 20, 500);
  expect(window.bytes).toBe(10);
});

test('keeps its size in between, and ignores a partly confirmed chunk', () => {
  const window = new SendWindow(LIMITS);
  run(window, 2, 15);
  expect(window.bytes).toBe(10);
  window.sent(40, 0);
  window.confirmed(39, 1);
  expect(window.bytes).toBe(10);
});

test('is halved only once for chunks that were sent together', () => {
  const window = new SendWindow(LIMITS);
  run(window, 20, 1);
  for (let chunk = 1; chunk <= 5; chunk += 1) window.sent(chunk * 10, now);
  for (let chunk = 1; chunk <= 5; chunk += 1) window.confirmed(chunk * 10, now + 20 + chunk);
  expect(window.bytes).toBe(25);
});
