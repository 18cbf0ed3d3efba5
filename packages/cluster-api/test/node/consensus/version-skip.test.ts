import { term } from '@metad/raft-core';
import { expect, test, vi } from 'vitest';
import { VersionSkip, type VersionSkipOptions } from '../../../src/node/consensus/version-skip.ts';

function start({ proofAgeMs = Infinity, index = 9, version = 5, featureLevel = 10 } = {}) {
  const propose = vi.fn(async () => ({ type: 'done' }));
  const status = { transferTo: null as number | null };
  const node = { proofAgeMs, propose, status: () => status };
  const store = { state: { version, featureLevel }, log: { lastLog: { index } } };
  const skip = new VersionSkip({ node, store, now: () => 1 } as unknown as VersionSkipOptions);
  /** Runs two turns, and returns the number of proposals so far. */
  const lead = async (inTerm: number) => {
    for (const _ of [1, 2]) {
      skip.check({ role: 'leader', term: term(inTerm) });
      await Promise.resolve();
    }
    return propose.mock.calls.length;
  };
  return { node, store, status, lead };
}

test.for([
  ['has just started', {}, 1],
  ['has restarted before the first write', { version: 0 }, 1],
  ['was cut off for a minute', { proofAgeMs: 60_000 }, 1],
  ['has followed the last leader', { proofAgeMs: 3_000 }, 0],
  ['has bootstrapped the cluster', { index: 0, version: 0 }, 0],
] as const)('a leader that %s', async ([, facts, skips]) => {
  expect(await start(facts).lead(2)).toBe(skips);
});

test('the skip waits for the feature level and for the end of a transfer', async () => {
  const { node, store, status, lead } = start({ featureLevel: 9 });
  expect(await lead(2)).toBe(0);
  [node.proofAgeMs, store.state.featureLevel, status.transferTo] = [0, 10, 2];
  expect(await lead(2)).toBe(0);
  status.transferTo = null;
  expect([await lead(2), await lead(3)]).toEqual([1, 1]);
});

test.for([
  ['refused', [2, 2]],
  ['unknown', [1, 2]],
] as const)('a skip with the outcome %s is proposed again', async ([type, counts]) => {
  const { node, lead } = start();
  node.propose.mockResolvedValueOnce({ type });
  const first = await lead(2);
  node.proofAgeMs = 0;
  expect([first, await lead(3)]).toEqual(counts);
});
