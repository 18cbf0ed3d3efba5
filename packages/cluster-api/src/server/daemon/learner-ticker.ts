import type { Node } from '../node/consensus/node.ts';
import type { InvitedLearners } from '../node/learners/invited-learners.ts';
import type { OwnMembership } from '../node/membership/own-membership.ts';

const TICK_MS = 250;

interface TickedParts {
  readonly node: Pick<Node, 'isStopped' | 'fail'>;
  readonly learners: Pick<InvitedLearners, 'tick'>;
  /** Null unless this node is an invited learner. */
  readonly ownMembership: Pick<OwnMembership, 'start' | 'tick' | 'leaveIfAsked'> | null;
}

/** Looks after the invited learners, or after this node's membership as one. */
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
        if (!node.isStopped) (ownMembership ?? learners).tick();
      } catch (error) {
        node.fail(error);
      }
    }, TICK_MS);
  }

  async stop(): Promise<void> {
    if (this.#timer) clearInterval(this.#timer);
    await this.#parts.ownMembership?.leaveIfAsked();
  }
}
