import type { NodeId } from '@metad/raft-core';

/** A voter must be healthy for this long before it is a good target for the leadership. */
const FIRST_PROBATION_MS = 10_000;
/** From the second failure on, each failure of the voter doubles its probation, up to this limit. */
export const MAX_PROBATION_MS = 8 * 60_000;
/** The failures of a voter are forgotten after this time without another one. */
const FORGET_AFTER_MS = 2 * MAX_PROBATION_MS;

export type Failure = 'unhealthy' | 'lostLeadership' | 'failedTransfer';

interface History {
  healthySince: number | null;
  failures: number;
  last: { readonly failure: Failure; readonly at: number } | null;
}

/**
 * Keeps the leadership away from a voter that fails repeatedly. Every voter tracks the other voters, because a voter that
 * restarts forgets its own past, and because any voter may be the next leader.
 */
export class Probation {
  readonly #histories = new Map<NodeId, History>();

  noteHealthy(node: NodeId, now: number): void {
    this.#historyOf(node, now).healthySince ??= now;
  }

  noteFailure(node: NodeId, now: number, failure: Failure = 'unhealthy'): void {
    // Learners never report that they are healthy, and need no history.
    if (failure !== 'failedTransfer' && !this.#histories.has(node)) return;
    const history = this.#historyOf(node, now);
    // A short healthy period, as during a start, is part of the previous failure.
    if (failure === 'failedTransfer' || now - (history.healthySince ?? now) >= FIRST_PROBATION_MS) {
      history.failures += 1;
      history.last = { failure, at: now };
    }
    history.healthySince = null;
  }

  /** Returns why the voter is on probation, or null if it has passed. */
  reasonOf(node: NodeId, now: number): Failure | null {
    const { healthySince, last } = this.#historyOf(node, now);
    const lengthMs = this.lengthOf(node);
    if (last !== null && now - last.at < lengthMs) return last.failure;
    return now - (healthySince ?? now) < lengthMs ? 'unhealthy' : null;
  }

  failuresOf(node: NodeId): number {
    return this.#histories.get(node)?.failures ?? 0;
  }

  /** In milliseconds. */
  lengthOf(node: NodeId): number {
    return Math.min(FIRST_PROBATION_MS * 2 ** Math.max(0, this.failuresOf(node) - 1), MAX_PROBATION_MS);
  }

  #historyOf(node: NodeId, now: number): History {
    const history = this.#histories.getOrInsert(node, { healthySince: null, failures: 0, last: null });
    if (now - (history.last?.at ?? now) >= FORGET_AFTER_MS) history.failures = 0;
    return history;
  }
}
