import type { InvitedLearners } from '../invited-learners/invited-learners.ts';
import type { LearnerMembership } from '../invited-learners/learner-membership.ts';
import type { Node } from '../node/consensus/node.ts';
import type { TaskGroup } from '../process/task-group.ts';

const TICK_MS = 250;

interface TickedParts {
  readonly node: Pick<Node, 'isStopped' | 'state' | 'fail'>;
  readonly learners: Pick<InvitedLearners, 'tick'>;
  /** Null unless this node is an invited learner. */
  readonly ownMembership: Pick<LearnerMembership, 'start' | 'tick'> | null;
}

/**
 * Runs the periodic work for invited learners. Any other node updates the voter list, which tells those learners whom
 * to trust, and removes absent learners. An invited learner saves its voter list.
 */
export function startLearnerTicker({ node, learners, ownMembership }: TickedParts, tasks: TaskGroup): void {
  ownMembership?.start();
  tasks.every(TICK_MS, () => {
    try {
      if (!node.isStopped && node.state.damage === null) (ownMembership ?? learners).tick();
    } catch (error) {
      node.fail(error);
    }
  });
}
