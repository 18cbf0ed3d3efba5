import type { CallError, CallOutcome, MemberChange } from '../../peers/wire/call.ts';
import type { Node } from '../consensus/node.ts';
import { refuse } from './problem.ts';

export const ABANDONED: CallError = {
  type: 'conflict',
  message: 'the change was canceled, because its client has disconnected',
};
const SUPERSEDED: CallError = {
  type: 'conflict',
  message:
    'the change was canceled, because a later change of the members or the leader was accepted while it was waiting; check metadctl status before you repeat it',
};

/** A change that the leader has received, and may not have begun yet. */
export interface PendingChange {
  /** Returns why the change must not begin any more, or null. */
  findRefusal(): CallError | null;
  /** Runs `action` unless the change is refused. `action` must append its entry, or start its transfer, synchronously. */
  begin(action: () => Promise<CallOutcome>): Promise<CallOutcome>;
}

export interface ChangeOrderOptions {
  readonly node: Pick<Node, 'status'>;
  /** See `Admissions.unchangedSince`. */
  readonly admissions: { readonly unchangedSince: number };
}

/**
 * Keeps the leader's membership changes and leadership transfers in the order of their arrival. A change may wait, for
 * example for a node to catch up. It is refused once a later change has begun, its client has left, or its condition
 * no longer holds. A later change that is itself refused ends nothing, so concurrent changes cannot starve each other.
 */
export class ChangeOrder {
  readonly #options: ChangeOrderOptions;
  /** The changes that no later change has overtaken, oldest first. */
  readonly #waiting = new Set<{ readonly call: MemberChange }>();

  constructor(options: ChangeOrderOptions) {
    this.#options = options;
  }

  async run(
    call: MemberChange,
    signal: AbortSignal | undefined,
    execute: (change: PendingChange) => Promise<CallOutcome>,
  ): Promise<CallOutcome> {
    const { node } = this.#options;
    const own = { call };
    const findRefusal = (): CallError | null => {
      if (signal?.aborted) return ABANDONED;
      // A client computes an outdated change again. Repeating a transfer would instead override the later choice.
      if (!this.#waiting.has(own))
        return call.basedOn && call.type !== 'transferLeader' ? { type: 'outdated' } : SUPERSEDED;
      return this.#checkCondition(call);
    };
    const begin: PendingChange['begin'] = (action) => {
      const refusal = findRefusal();
      if (refusal !== null) return refuse(refusal);
      const before = node.status();
      const outcome = action();
      const { membership, transferTo } = node.status();
      if (membership.logId.index !== before.membership.logId.index || transferTo !== before.transferTo)
        this.#endEarlier(own);
      return outcome;
    };
    this.#waiting.add(own);
    const refusal = findRefusal();
    const outcome = refusal === null ? execute({ findRefusal, begin }) : refuse(refusal);
    return await outcome.finally(() => this.#waiting.delete(own));
  }

  /** A condition holds in one term only, so that it also protects a choice of the leader. */
  #checkCondition({ basedOn }: MemberChange): CallError | null {
    const { node, admissions } = this.#options;
    if (basedOn === undefined) return null;
    const { role, leader, term, membership } = node.status();
    if (role !== 'leader') return { type: 'forwardToLeader', leader };
    const { index } = basedOn;
    const holds =
      basedOn.term === term && index >= admissions.unchangedSince && index <= membership.logId.index;
    return holds ? null : { type: 'outdated' };
  }

  #endEarlier(begun: { readonly call: MemberChange }): void {
    for (const earlier of this.#waiting) {
      if (earlier === begun) return;
      if (!commute(earlier.call, begun.call)) this.#waiting.delete(earlier);
    }
  }
}

/** Additions of different nodes have the same result in any order, and programs send them concurrently. */
function commute(a: MemberChange, b: MemberChange): boolean {
  return a.type === 'addLearner' && b.type === 'addLearner' && a.node !== b.node;
}
