import type { RefusedLearner } from '@metad/metad-api/client';

/** How long a refusal stays listed. A refused learner that still runs dials again after two seconds. */
const REMEMBER_MS = 6_000;
/**
 * Maximum number of entries. Anybody who knows the cluster's id can dial with any number of new keys, and each key is
 * another learner.
 */
const MAX_REFUSED = 32;

/**
 * The invited learners that this voter has recently refused, for its status and the health check. They have no link, so
 * nobody can ask them why they serve nothing.
 */
export class RefusedLearners {
  /**
   * By id and name, because learners that run on copies of one data directory have the same id. The oldest comes first.
   */
  readonly #seen = new Map<string, { readonly learner: RefusedLearner; readonly at: number }>();

  note(learner: RefusedLearner): void {
    const key = `${learner.id} ${learner.name}`;
    this.#seen.delete(key);
    const [oldest = ''] = this.#seen.keys();
    if (this.#seen.size >= MAX_REFUSED) this.#seen.delete(oldest);
    this.#seen.set(key, { learner, at: performance.now() });
  }

  /**
   * Removes the entries of a learner that was admitted. If a copy of it still runs, the copy dials again and is listed
   * again.
   */
  forget(id: number): void {
    for (const [key, { learner }] of this.#seen) if (learner.id === id) this.#seen.delete(key);
  }

  /** Returns the learners that were refused in the last seconds. */
  list(): RefusedLearner[] {
    const oldest = performance.now() - REMEMBER_MS;
    return [...this.#seen.values()].filter(({ at }) => at > oldest).map(({ learner }) => learner);
  }
}
