import { nodeId } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Renewal, type RenewalOptions } from '../../../src/node/integrity/renewal.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const [VOTER, INVITED] = [nodeId(2), nodeId(3)];
const MINUTE = 60_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Node 1, which follows `leader`. Passing the `store` of an earlier node simulates a restart. */
function createNode({ leader = 1, store = { owesRenewal: false } } = {}) {
  const propose = vi.fn(async () => ({ type: 'done' }));
  const nodes = new Map([[INVITED, { invitation: 'abc' }]]);
  const node = {
    id: 1,
    state: { leader },
    status: () => ({ membership: { membership: { nodes } } }),
    propose,
    until: () => new Promise((resolve) => setTimeout(resolve, 1000, false)),
  };
  const transport = { sendComparison: vi.fn(), linkedPeer: () => ({}) };
  const setOwesRenewal = (owesRenewal: boolean) => Object.assign(store, { owesRenewal });
  Object.assign(store, { setOwesRenewal });
  const tasks = new TaskGroup(FAKEABLE_RUNTIME);
  const options = { tasks, node, store, transport };
  return { renewal: new Renewal(options as unknown as RenewalOptions), tasks, propose, store, transport };
}

test('claims of invited learners are put off, but not lost, and delay no voter', async () => {
  const { renewal, propose } = createNode();
  for (let claim = 0; claim < 5; claim += 1) renewal.noteDamaged(INVITED);
  await vi.advanceTimersByTimeAsync(9 * MINUTE);
  expect(propose).toHaveBeenCalledTimes(1);
  renewal.noteDamaged(VOTER);
  expect(propose).toHaveBeenCalledTimes(2);
  await vi.advanceTimersByTimeAsync(60 * MINUTE);
  expect(propose).toHaveBeenCalledTimes(3);
});

test('a postponed renewal survives a restart, and happens once', async () => {
  const { renewal, tasks, store } = createNode();
  for (const _ of ['renewed', 'postponed']) renewal.noteDamaged(INVITED);
  await vi.advanceTimersByTimeAsync(MINUTE);
  tasks.stop();
  for (const renewals of [1, 0]) {
    const restarted = createNode({ store });
    restarted.renewal.resume();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(restarted.propose).toHaveBeenCalledTimes(renewals);
  }
});

test('a follower tells the leader only of a renewal that the leader may not know of', async () => {
  const { renewal, store, transport } = createNode({ leader: 4, store: { owesRenewal: true } });
  renewal.resume();
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(store.owesRenewal).toBe(false);
  renewal.noteDamaged(VOTER);
  expect(store.owesRenewal).toBe(true);
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(transport.sendComparison.mock.calls).toEqual([[4, { type: 'renew' }]]);
});

test('a restarted follower does not request a second renewal for damage that the leader knows of', async () => {
  const { renewal, store, transport } = createNode({ leader: 4, store: { owesRenewal: true } });
  renewal.resume();
  renewal.noteDamaged(VOTER);
  await vi.advanceTimersByTimeAsync(MINUTE);
  expect(transport.sendComparison).toHaveBeenCalledTimes(1);
  expect(store.owesRenewal).toBe(false);
});

test('a claim that arrives during the shutdown is saved, and leaves no timer behind', () => {
  const { renewal, tasks, store } = createNode();
  tasks.stop();
  renewal.noteDamaged(INVITED);
  expect(store.owesRenewal).toBe(true);
  expect(vi.getTimerCount()).toBe(0);
});
