import type { NodeId } from '@metad/raft-core';
import type { MemberCallsOptions } from '../../src/node/calls/member-calls.ts';
import type { Node } from '../../src/node/consensus/node.ts';

/** The parts of `LeaderCalls` for invited learners, in a cluster that has none. */
export function withoutLearners(node: Node): Pick<MemberCallsOptions, 'admissions' | 'voterListKeeper'> {
  return {
    admissions: {
      admit: () => Promise.reject(new Error('no learner is invited')),
      get unchangedSince() {
        return node.status().membership.logId.index;
      },
      remove: (learner: NodeId, change) =>
        change.begin(() => node.changeMembership({ type: 'removeLearner', node: learner }, 50)),
      startBetweenTurns: (change) => change(),
    },
    voterListKeeper: { announcing: (_added, change) => change() },
  };
}
