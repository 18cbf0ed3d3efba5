import { hash } from 'node:crypto';
import { idempotencyKeyOf } from '@metad/kv-store/internal';
import { EMPTY_MEMBERSHIP } from '@metad/raft-core';
import type { CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { TOO_LATE } from '../consensus/forwarded-writes.ts';
import type { Node } from '../consensus/node.ts';
import { holdsForAllCopies } from './forwarder.ts';

export interface LargeWritesOptions {
  readonly runtime: Runtime;
  readonly node: Pick<Node, 'hasRequest' | 'findRepeat' | 'readBarrier' | 'fail' | 'state' | 'isStopped'>;
  /** The cluster's time, by which idempotency keys expire. */
  readonly now: () => number | null;
}

interface Attempt {
  readonly digest: string;
  readonly outcome: Promise<CallOutcome>;
  expiresAt: number;
}

/** How long an outcome that no client has received is kept for a retry. */
const KEEP_OUTCOME_MS = 60_000;

const TIMED_OUT: CallOutcome = { type: 'unknown', message: TOO_LATE };

/**
 * Keeps the retries of a large write off the network. On a low-bandwidth link, such a write takes longer than its
 * client waits. If every retry were replicated too, every retry would time out, and the backlog would keep growing.
 *
 * So a node has at most one attempt in progress for each idempotency key. A retry waits for that attempt, and then gets
 * its result from the local state. This only saves traffic: it is still the state machine that applies a key once.
 * Waiting retries need no limit here: each is charged to the memory for request bodies on the node that received it.
 */
export class LargeWrites {
  readonly #options: LargeWritesOptions;
  /** By idempotency key. */
  readonly #attempts = new Map<string, Attempt>();

  constructor(options: LargeWritesOptions) {
    this.#options = options;
  }

  /**
   * Calls `send`, unless an earlier attempt determines the outcome. When `timeout` resolves, the caller gets `unknown`,
   * but the attempt continues.
   */
  async execute(
    command: Uint8Array,
    send: () => Promise<CallOutcome>,
    timeout?: Promise<void>,
  ): Promise<CallOutcome> {
    const { runtime } = this.#options;
    const inTime = <T>(work: Promise<T>) =>
      timeout === undefined ? work : Promise.race([work, timeout.then(() => TIMED_OUT)]);
    const key = idempotencyKeyOf(command);
    if (key === '') return inTime(send());
    for (const [other, { expiresAt }] of this.#attempts)
      if (expiresAt < runtime.now()) this.#attempts.delete(other);
    const digest = hash('sha256', command);
    for (;;) {
      const replayed = await inTime(this.#replay(key, command));
      if (replayed !== null) return replayed;
      const isRetry = this.#attempts.has(key);
      const attempt = this.#attempts.get(key) ?? this.#track(key, digest, send());
      const outcome = await inTime(attempt.outcome);
      if (outcome === TIMED_OUT) return outcome;
      if (this.#attempts.get(key) === attempt) this.#attempts.delete(key);
      if (!isRetry || (attempt.digest === digest && isRejection(outcome))) return outcome;
    }
  }

  /** Returns the outcome that the log would give to a write whose key was already applied. Null for any other write. */
  async #replay(key: string, command: Uint8Array): Promise<CallOutcome | null> {
    const { node, now } = this.#options;
    try {
      if (node.isStopped || node.state.damage !== null || !node.hasRequest(key, now() ?? 0)) return null;
      // The cluster may have dropped the key, or erased the content, in entries that this node has not applied yet.
      if ((await node.readBarrier()).type !== 'ready') return TIMED_OUT;
      const repeat = node.findRepeat(command, now() ?? 0);
      return repeat && { type: 'done', ...repeat, membership: EMPTY_MEMBERSHIP };
    } catch (error) {
      node.fail(error);
      return { type: 'unknown', message: 'this node could not read its state database' };
    }
  }

  #track(key: string, digest: string, sent: Promise<CallOutcome>): Attempt {
    const outcome = sent.finally(() => {
      attempt.expiresAt = this.#options.runtime.now() + KEEP_OUTCOME_MS;
    });
    const attempt: Attempt = { digest, outcome, expiresAt: Number.POSITIVE_INFINITY };
    this.#attempts.set(key, attempt);
    return attempt;
  }
}

/** Whether the write itself was rejected, for example by a precondition. The state has no record of such a write. */
function isRejection(outcome: CallOutcome): boolean {
  if (outcome.type !== 'done') return holdsForAllCopies(outcome);
  return outcome.result.type !== 'applied' && outcome.result.type !== 'repeated';
}
