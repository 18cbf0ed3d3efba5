import { writeOf } from '@metad/kv-store';
import type { LeaseId } from '@metad/kv-store/internal';
import type { Problem } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { leaseLost } from '../../core/manage/write/conflicts.ts';
import { problemOf } from '../../core/manage/write/write-problems.ts';
import type { ProposeOutcome } from '../../core/replica.ts';

/** Keeps an entry short enough for the consensus thread. */
const MAX_BATCH = 250;

/** Renews leases in batches. The renewals that arrive while one entry is replicated share the next entry. */
export class Renewals {
  readonly #parts: Pick<ManageParts, 'replica' | 'feed'>;
  #next: { readonly leases: LeaseId[]; readonly outcome: Promise<ProposeOutcome> } | null = null;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(parts: Pick<ManageParts, 'replica' | 'feed'>) {
    this.#parts = parts;
  }

  /** Resolves to null if the lease lasts for its whole duration from the time of this call. */
  async renew(id: LeaseId): Promise<Problem | null> {
    if (this.#next === null || this.#next.leases.length >= MAX_BATCH) this.#next = this.#createBatch();
    this.#next.leases.push(id);
    const outcome = await this.#next.outcome;
    if (outcome.type !== 'applied') return problemOf(outcome, { operations: [] }, false);
    // A lease that has ended never returns. So a lease that is held now was also held when the entry was applied.
    return this.#parts.feed.read((view) => view.leases().held(id)) ? null : leaseLost(id.name);
  }

  #createBatch() {
    const leases: LeaseId[] = [];
    const propose = () => {
      if (this.#next?.leases === leases) this.#next = null;
      return this.#parts.replica.propose(writeOf([{ type: 'renewLeases', leases }]));
    };
    const outcome = this.#previous.then(propose, propose);
    this.#previous = outcome;
    return { leases, outcome };
  }
}
