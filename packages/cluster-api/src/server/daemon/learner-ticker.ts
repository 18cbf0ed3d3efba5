import type { Node } from '../node/consensus/node.ts';
import type { InvitedLearners } from '../node/learners/invited-learners.ts';
import type { LearnerMembership } from '../node/membership/learner-membership.ts';

const TICK_MS = 250;

interface TickedParts {
  readonly node: Pick<Node, 'isStopped' | 'state' | 'fail'>;
  readonly learners: Pick<InvitedLearners, 'tick'>;
  /** Null unless this node is an invited learner. */
  readonly ownMembership: Pick<LearnerMembership, 'start' | 'tick' | 'leaveIfAsked'> | null;
}

/**
 * Runs the periodic work for invited learners (untrusted read replicas that join by an invitation). Any other node
 * updates the voter list, which tells those learners whom to trust, and removes absent learners. An invited learner
 * saves its voter list.
 */
export class LearnerTicker {
  readonly #parts: TickedParts;
  #timer: NodeJS.Timeout | null = null;

  constructor(parts: TickedParts) {
    this.#parts = parts;
  }

  start(): void {
    const { node, learners, ownMembership } = this.#parts;
    ownMembership?.start();
    this.#timer = setInterval(() => {
      try {
        if (!node.isStopped && node.state.damage === null) (ownMembership ?? learners).tick();
      } catch (error) {
        node.fail(error);
      }
    }, TICK_MS);
  }

  /** Stops the timer. An invited learner with `leave_on_stop` then leaves the cluster. */
  async stop(): Promise<void> {
    if (this.#timer) clearInterval(this.#timer);
    await this.#parts.ownMembership?.leaveIfAsked();
  }
}
