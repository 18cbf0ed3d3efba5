import type { StateView } from '@metad/kv-store';
import { ASSIGNMENTS_LEVEL } from '@metad/kv-store/internal';
import { unchangedAssignments } from '../../credentials/assignments.ts';
import { type Checked, unavailable } from '../../http/problem.ts';
import type { PortContext, Result } from '../../routing/context.ts';
import type { ManageParts } from '../base/common.ts';
import { propose, type WritePlan } from '../write/write.ts';

/** No attempt begins later, so that a request is not applied long after its client has given up. */
const PATIENCE_MS = 10_000;

type Planner = (view: StateView) => Checked<WritePlan>;

/** Changes assignments by compare-and-set. The writes of one node take turns, so only those of other nodes cause retries. */
export class AssignmentWriter {
  readonly #parts: ManageParts;
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: ManageParts) {
    this.#parts = parts;
  }

  write(c: PortContext, planner: Planner): Promise<Result> {
    const deadline = this.#parts.clock.now() + PATIENCE_MS;
    const result = this.#last.then(() => this.#attempt(c, planner, deadline));
    this.#last = Promise.allSettled([result]);
    return result;
  }

  async #attempt(c: PortContext, planner: Planner, deadline: number): Promise<Result> {
    const { feed, freshness, clock } = this.#parts;
    while (clock.now() < deadline) {
      const problem = await freshness.passBarrier();
      if (problem !== null) return problem;
      const { plan, preconditions } = feed.read((view) => ({
        plan: planner(view),
        preconditions: view.featureLevel() < ASSIGNMENTS_LEVEL ? [] : [unchangedAssignments(view)],
      }));
      if (plan.type === 'problem') return plan.problem;
      const result = await propose(c, { ...plan.value, preconditions }, this.#parts);
      if (!('reason' in result) || result.reason !== 'preconditionFailed') return result;
    }
    return unavailable('other changes of gateways have kept this one waiting; try again');
  }
}
