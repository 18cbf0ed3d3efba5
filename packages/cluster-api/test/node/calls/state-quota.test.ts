import { encodeCommand } from '@metad/kv-store';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { StateQuota } from '../../../src/node/calls/state-quota.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const PUT = encodeCommand({ type: 'merge', tree: 'data', leaves: [['/a', 'x'.repeat(100)]] });
const GIB = 1024 ** 3;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
});

afterEach(() => {
  vi.useRealTimers();
});

function quotaOf(maxBytes: number) {
  const used = { bytes: 0, looks: 0 };
  const look = () => {
    used.looks += 1;
    return used.bytes;
  };
  return { used, quota: new StateQuota({ runtime: FAKEABLE_RUNTIME, maxBytes, usedBytes: look }) };
}

test('far below the limit the size is hardly ever read', () => {
  const { used, quota } = quotaOf(GIB);
  for (let i = 0; i < 2000; i++) expect(quota.admits(PUT)).toBe(true);
  expect(used.looks).toBe(1);
});

test('near the limit the size is read each time', () => {
  const { used, quota } = quotaOf(GIB);
  used.bytes = GIB - 4096;
  for (let i = 0; i < 10; i++) expect(quota.admits(PUT)).toBe(true);
  expect(used.looks).toBe(10);
  used.bytes = GIB;
  expect(quota.admits(PUT)).toBe(false);
});

test('commands accepted between two checks can at most fill the state', () => {
  const { used, quota } = quotaOf(GIB);
  let admitted = 0;
  while (used.looks < 3 && quota.admits(PUT)) {
    admitted += 1;
    used.bytes += 4 * 4096;
  }
  expect(admitted).toBeGreaterThan(5000);
  expect(used.bytes).toBeLessThan(GIB);
});

test('the size is read again after a moment, as another leader may have filled the state', () => {
  const { used, quota } = quotaOf(GIB);
  expect(quota.admits(PUT)).toBe(true);
  used.bytes = GIB;
  vi.advanceTimersByTime(1000);
  expect(quota.admits(PUT)).toBe(false);
  used.bytes = 0;
  expect(quota.admits(PUT)).toBe(true);
});
