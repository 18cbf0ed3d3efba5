import { nodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { expect, test, vi } from 'vitest';
import { Admissions } from '../../src/invited-learners/admissions.ts';
import type { PendingChange } from '../../src/node/calls/change-order.ts';
import type { CallOutcome } from '../../src/peers/wire/call.ts';
import { DONE } from '../support/peer-harness.ts';

const LEARNER = nodeId(7);
const REFUSED = { type: 'refused', error: { type: 'outdated' } } as const;

/** Removes an invited learner that has a rejoin record. `begun` is the outcome of the membership change. */
async function remove(findRefusal: PendingChange['findRefusal'], begun: CallOutcome) {
  const nodes = new Map([[LEARNER, { addr: 'a@b', invitation: 'first' }]]);
  const stored = { logId: ZERO_LOG_ID, membership: { configs: [[nodeId(1)]], nodes } };
  const execute = vi.fn(async () => DONE);
  const admissions = new Admissions({
    node: { status: () => ({ role: 'leader', firstIndex: null, membership: stored }) },
    state: {
      read: (reader: (view: object) => unknown) => reader({ setting: () => '{}' }),
      membership: () => stored,
      execute,
    },
  } as never);
  const outcome = await admissions.remove(LEARNER, { findRefusal, begin: async () => begun });
  return { outcome: outcome.type, writes: execute.mock.calls.length };
}

test('a removal deletes the rejoin record and changes the membership', async () => {
  expect(await remove(() => null, DONE)).toEqual({ outcome: 'done', writes: 1 });
});

test('a refused removal keeps the rejoin record', async () => {
  expect(await remove(() => REFUSED.error, DONE)).toEqual({ outcome: 'refused', writes: 0 });
});

test('a removal whose membership change is refused after the deletion of the record is unknown', async () => {
  expect(await remove(() => null, REFUSED)).toEqual({ outcome: 'unknown', writes: 1 });
});
