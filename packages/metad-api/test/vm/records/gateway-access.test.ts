import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Assignments } from '../../../src/vm/records/assignments.ts';
import { accessOf } from '../../../src/vm/records/gateway-access.ts';

const NONE = new Assignments({ setting: () => undefined, settings: () => [] });
const KEY = { fingerprint: '', name: 'hv', networks: [], createdAt: 0, expiresAt: null };
const textOf = (letters: string) =>
  fc.string({ unit: fc.constantFrom(...letters), minLength: 1, maxLength: 6 });

test('a pattern matches like a regular expression', async () => {
  const agrees = (pattern: string, bridge: string) =>
    accessOf({ ...KEY, managedBridges: [pattern] }, NONE).manages(bridge) ===
    new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(bridge);
  await fc.assert(fc.property(textOf('ab*'), textOf('ab'), agrees), { numRuns: 3000, seed: 1 });
});

test('patterns with many stars are cheap', () => {
  const managedBridges = [...'bcdefghijklmnopq'].map((last) => `*a*a*a*a*a*a*${last}*`);
  const { manages } = accessOf({ ...KEY, managedBridges }, NONE);
  const start = performance.now();
  expect(Array(10_000).fill('a'.repeat(15)).some(manages)).toBe(false);
  expect(performance.now() - start).toBeLessThan(2000);
});
