import { expect, test } from 'vitest';
import { nodeId } from '../src/ids.ts';
import { bytes, Solo } from './support/solo.ts';

test('a joint membership ends with the commit of its own entry, not of an earlier one (paper §6)', () => {
  const solo = new Solo({ voters: [1, 2, 3] });
  solo.leadAndCommit();
  solo.act((raft) => raft.propose(bytes('x')));
  solo.act((raft) => raft.proposeMembership({ type: 'setVoters', voters: [1, 2].map(nodeId) }));
  solo.run();
  solo.accept(2, 3);
  expect(solo.status.committed).toBe(3);
  expect(solo.status.membership.membership.configs).toEqual([
    [1, 2, 3],
    [1, 2],
  ]);
  solo.accept(2, 4);
  expect(solo.status.membership.membership.configs).toEqual([[1, 2]]);
});
