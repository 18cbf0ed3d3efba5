import type { NodeId } from '@metad/raft-core';

/** A voter must be healthy for this long before its priority brings it the leadership. */
const FIRST_PROBATION_MS = 10_000;
/** From the second failure on, each failure of the voter doubles its probation, up to this limit. */
const MAX_PROBATION_MS = 8 * 60_000;
/** The failures of a voter are forgotten once it has been healthy for this long. */
const FORGET_AFTER_MS = 2 * MAX_PROBATION_MS;

interface History {
  healthySince: number | null;
  failures: number;
}

/**
 * Keeps the leadership away from a preferred voter that fails repeatedly. Every voter tracks the other voters, because a
 * voter that restarts forgets its own past, and because any voter may be the next leader.
 */
export class Probation {
  readonly #histories = new Map<NodeId, History>();

  noteHealthy(node: NodeId, now: number): void {
    const history = this.#histories.get(node) ?? { healthySince: null, failures: 0 };
    history.healthySince ??= now;
    if (now - history.healthySince >= FORGET_AFTER_MS) history.failures = 0;
    this.#histories.set(node, history);
  }

  noteFailure(node: NodeId, now: number): void {
    const history = this.#histories.get(node);
    if (history?.healthySince == null) return;
    // A short healthy period, as during a start, is part of the previous failure.
    if (now - history.healthySince >= FIRST_PROBATION_MS) history.failures += 1;
    history.healthySince = null;
  }

  hasPassed(node: NodeId, now: number): boolean {
    const history = this.#histories.get(node);
    if (history?.healthySince == null) return false;
    const probationMs = FIRST_PROBATION_MS * 2 ** Math.max(0, history.failures - 1);
    return now - history.healthySince >= Math.min(probationMs, MAX_PROBATION_MS);
  }
}
