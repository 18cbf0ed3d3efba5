import { logIndex, nodeId } from '@metad/raft-core';
import { expect, test, vi } from 'vitest';
import { LearnerRights, type RightsOptions } from '../../src/invited-learners/learner-rights.ts';

test("an invited learner can ask for a comparison, but can't hurry it, name the right node, or speak for the leader", () => {
  const comparison = vi.fn();
  const rights = new LearnerRights(nodeId(7), { comparison } as unknown as RightsOptions);
  rights.comparison({ type: 'request', after: logIndex(5), isUrgent: true, trusted: nodeId(2) });
  rights.comparison({ type: 'prepare' });
  rights.comparison({ type: 'repairWaits', reason: 'no' });
  expect(comparison.mock.calls).toEqual([[{ type: 'request', after: 5, isUrgent: false, trusted: null }, 7]]);
});
