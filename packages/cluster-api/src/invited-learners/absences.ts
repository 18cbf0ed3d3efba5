import type { NodeId } from '@metad/raft-core';

export interface AbsencesOptions {
  /** The invited learners, each with how long it may be absent. Null: forever. */
  readonly learners: () => ReadonlyMap<NodeId, number | null>;
  readonly isLinked: (learner: NodeId) => boolean;
  /** The term in which this node leads. Null: it does not. */
  readonly ledTerm: () => number | null;
  readonly remove: (learner: NodeId) => void;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/**
 * The pause after a removal, or the removed learner's limit of absence if that is shorter. A network partition looks
 * like the failure of many learners, which must not all be removed at once.
 */
const REMOVAL_PAUSE_MS = 60_000;

/**
 * Knows how long each invited learner has had no link with this node. On the leader, it removes the learners that stay
 * away. A new leader restarts the count from its election, so nobody is removed for the time without a quorum.
 */
export class Absences {
  readonly #options: AbsencesOptions;
  /** When this node last had a link with each learner, or first knew of it. */
  readonly #seenAt = new Map<NodeId, number>();
  /** The term in which this node leads, and since when. A term of null: it does not lead. */
  #leadership: { readonly term: number | null; readonly since: number } = { term: null, since: 0 };
  #pausedUntil = 0;

  constructor(options: AbsencesOptions) {
    this.#options = options;
  }

  /** Returns how long the learner has been absent. Null while it has a link. */
  lengthMs(learner: NodeId): number | null {
    const { isLinked, now } = this.#options;
    const at = now();
    return isLinked(learner) ? null : at - (this.#seenAt.get(learner) ?? at);
  }

  /** Updates the absences, and on the leader removes at most one learner. Call it a few times a second. */
  tick(): void {
    const { isLinked, ledTerm, remove } = this.#options;
    const [learners, now, term] = [this.#options.learners(), this.#options.now(), ledTerm()];
    for (const learner of this.#seenAt.keys()) if (!learners.has(learner)) this.#seenAt.delete(learner);
    for (const learner of learners.keys())
      if (isLinked(learner) || !this.#seenAt.has(learner)) this.#seenAt.set(learner, now);
    if (term !== this.#leadership.term) this.#leadership = { term, since: now };
    if (term === null || now < this.#pausedUntil) return;
    for (const [learner, limitMs] of learners) {
      // Count the absence only from this node's election, because before that, this node itself may have been
      // partitioned.
      if (limitMs === null || Math.min(this.lengthMs(learner) ?? 0, now - this.#leadership.since) < limitMs)
        continue;
      this.#pausedUntil = now + Math.min(limitMs, REMOVAL_PAUSE_MS);
      remove(learner);
      return;
    }
  }
}
