import type { RefusedLearner } from '@metad/metad-api/client';

/** A refused learner dials again after two seconds. */
const REMEMBER_MS = 6_000;
/** Whoever knows the cluster's id can make keys without end. */
const MAX_REFUSED = 32;

/** The invited learners that a voter refuses. They have no link, so their status can't say why they serve nothing. */
export class RefusedLearners {
  /** By id and name, as copies share an id. The oldest comes first. */
  readonly #seen = new Map<string, { readonly learner: RefusedLearner; readonly at: number }>();

  note(learner: RefusedLearner): void {
    const key = `${learner.id} ${learner.name}`;
    this.#seen.delete(key);
    const [oldest = ''] = this.#seen.keys();
    if (this.#seen.size >= MAX_REFUSED) this.#seen.delete(oldest);
    this.#seen.set(key, { learner, at: performance.now() });
  }

  /** The learner is admitted. If a copy of it still runs, that dials again. */
  forget(id: number): void {
    for (const [key, { learner }] of this.#seen) if (learner.id === id) this.#seen.delete(key);
  }

  /** Those that have dialled in the last seconds. */
  list(): RefusedLearner[] {
    const oldest = performance.now() - REMEMBER_MS;
    return [...this.#seen.values()].filter(({ at }) => at > oldest).map(({ learner }) => learner);
  }
}
