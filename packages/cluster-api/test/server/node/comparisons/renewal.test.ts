import { nodeId } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Renewal, type RenewalOptions } from '../../../../src/server/node/comparisons/renewal.ts';
import { SYSTEM_RUNTIME } from '../../../../src/server/process/runtime.ts';

const [VOTER, INVITED] = [nodeId(2), nodeId(3)];
const MINUTE = 60_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function leaderAt(featureLevel: number) {
  const propose = vi.fn(async () => ({ type: 'done' }));
  const nodes = new Map([[INVITED, { invitation: 'abc' }]]);
  const node = {
    id: 1,
    state: { leader: 1 },
    status: () => ({ membership: { membership: { nodes } } }),
    propose,
  };
  const options = { runtime: SYSTEM_RUNTIME, node, store: { state: { featureLevel } } };
  return { renewal: new Renewal(options as unknown as RenewalOptions), propose };
}

test('claims of invited learners are put off, but not lost, and delay no voter', async () => {
  const { renewal, propose } = leaderAt(7);
  for (let claim = 0; claim < 5; claim += 1) renewal.noteDamaged(INVITED);
  await vi.advanceTimersByTimeAsync(9 * MINUTE);
  expect(propose).toHaveBeenCalledTimes(1);
  renewal.noteDamaged(VOTER);
  expect(propose).toHaveBeenCalledTimes(2);
  await vi.advanceTimersByTimeAsync(60 * MINUTE);
  expect(propose).toHaveBeenCalledTimes(3);
});

test('below level 7 nothing is proposed', () => {
  const { renewal, propose } = leaderAt(6);
  renewal.noteDamaged(VOTER);
  expect(propose).not.toHaveBeenCalled();
});
