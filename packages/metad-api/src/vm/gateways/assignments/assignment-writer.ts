import { hash } from 'node:crypto';
import type { AssignmentChange } from '../../../client/vm/gateway-assignments.ts';
import { storedKeyOf } from '../../../core/credentials/write-admission.ts';
import { unavailable } from '../../../core/http/problem.ts';
import { documentAnswer } from '../../../core/manage/base/common.ts';
import { propose, REPLAYED } from '../../../core/manage/write/write.ts';
import { documentOf } from '../../../core/render/document.ts';
import type { PortContext, Result } from '../../../core/routing/context.ts';
import { revisionIn } from '../../records/assignments.ts';
import type { GatewayParts } from '../status/gateway-parts.ts';
import { formatList } from '../status/gateway-problems.ts';
import { planAssignment } from './assignment-plan.ts';

/** No attempt begins later, so that a request is not applied long after its client has given up. */
const PATIENCE_MS = 10_000;
const CHANGED_SINCE =
  'this request was applied before, and is not applied again; the gateways have changed since, so check them with metadctl gateway show';

/** Changes assignments by compare-and-set. The writes of one node take turns, so only those of other nodes cause retries. */
export class AssignmentWriter {
  readonly #parts: GatewayParts;
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: GatewayParts) {
    this.#parts = parts;
  }

  /**
   * A write is computed from the state, so the state machine takes a retry for another write that reuses the key. The proposed
   * key therefore covers the request too, and its reuse always means a retry.
   */
  write(c: PortContext, change: AssignmentChange, sentKey?: string): Promise<Result> {
    const idempotencyKey = sentKey ? hash('sha256', JSON.stringify([sentKey, change]), 'base64url') : '';
    const deadline = this.#parts.clock.now() + PATIENCE_MS;
    const result = this.#last.then(() => this.#compareAndSet(c, change, idempotencyKey, deadline));
    this.#last = Promise.allSettled([result]);
    return result;
  }

  async #compareAndSet(
    c: PortContext,
    change: AssignmentChange,
    idempotencyKey: string,
    deadline: number,
  ): Promise<Result> {
    const { feed, freshness, clock } = this.#parts;
    while (clock.now() < deadline) {
      const problem = await freshness.passBarrier();
      if (problem !== null) return problem;
      const plan = feed.read((view) => planAssignment(view, change, this.#parts));
      if (plan.type === 'problem') return plan.problem;
      const { settings, precondition, result } = plan.value;
      // A gateway that has accepted an assignment is skipped when that request is retried.
      const isRetry = () =>
        feed.read((view) => view.request(storedKeyOf(view, c.get('identity'), idempotencyKey)));
      if (result.gateways.length === 0 && result.skipped.length > 0 && !isRetry()) {
        const causes = result.skipped.map(({ name, reason }) => `${name} (${reason})`);
        return {
          reason: 'conflict',
          message: formatList('nothing was changed, because all selected gateways were skipped:', causes),
        };
      }
      if (change.dryRun) return documentAnswer(documentOf(result), c.get('form'), { version: feed.version });
      const write = {
        operations: [{ type: 'setSettings', settings }],
        preconditions: [precondition],
        document: documentOf(result),
        idempotencyKey,
      } as const;
      const answer = await propose(c, write, this.#parts);
      const failure = 'reason' in answer ? answer.reason : null;
      if (failure === 'keyReused') return (await freshness.passBarrier()) ?? this.#answerRetry(c, change);
      const hasLostLease = 'reason' in answer && answer.details?.remedy === 'acquireLease';
      if (failure !== 'preconditionFailed' || hasLostLease) return answer;
    }
    return unavailable(
      'this change timed out while waiting for other changes of gateway assignments, and was not applied; try again',
    );
  }

  /** The first response is not stored, so this one describes the present state. */
  #answerRetry(c: PortContext, change: AssignmentChange): Result {
    return this.#parts.feed.read((view) => {
      const plan = planAssignment(view, change, this.#parts);
      if (plan.type === 'problem') return plan.problem;
      const { settings } = plan.value;
      const { disruptive: _, ...result } = plan.value.result;
      const shown =
        settings.length === 0 ? result : { ...result, revision: revisionIn(view), warnings: [CHANGED_SINCE] };
      return documentAnswer(documentOf(shown), c.get('form'), { version: view.version(), headers: REPLAYED });
    });
  }
}
