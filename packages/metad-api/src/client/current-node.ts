import { type AttemptResult, isStale, versionOf } from './answer.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import type { Outgoing } from './exchange.ts';

interface ClassifiedAttempt<T> {
  readonly attempt: Attempt;
  readonly outcome: AttemptResult<T>;
}

/** How to look for a current node after a stale one has responded. */
interface Search<T> {
  /**
   * The request for the other nodes. It must not be a long poll. It is never a write, because only the responses to
   * reads are marked as stale.
   */
  readonly outgoing: Outgoing;
  readonly classify: (attempt: Attempt) => AttemptResult<T>;
  readonly signal: AbortSignal | undefined;
  /** In the time of `performance.now()`. */
  readonly deadlineMs: number;
}

/** A node that has failed in a search is left out of searches for this many times as long as its failure took. */
const COOL_DOWN_FACTOR = 5;

/**
 * Classifies an attempt. If its node is stale (disconnected from the leader), queries the other nodes in turn. Returns the
 * first response of a current node, or else the newest stale response that arrives in time. The client then keeps using
 * that node. Rejects only with the reason of an aborted signal.
 */
export async function preferCurrent<T>(
  connection: Connection,
  first: Attempt,
  search: Search<T>,
): Promise<ClassifiedAttempt<T>> {
  let best = { attempt: first, outcome: search.classify(first) };
  if (best.outcome.type === 'failed' || !isStale(first.result)) return best;
  for (const node of connection.alternativesTo(first.node)) {
    const askedMs = performance.now();
    const timeLimitMs = Math.min(search.outgoing.timeLimitMs, search.deadlineMs - askedMs);
    if (timeLimitMs < 1) break;
    const ask = () => connection.ask({ ...search.outgoing, timeLimitMs }, search.signal, node);
    let attempt = await ask();
    while (isIdleClose(attempt)) attempt = await ask();
    const outcome = search.classify(attempt);
    const version = versionIn(attempt);
    if (outcome.type === 'failed' || version === null) {
      // Without a quorum all nodes are stale, and one that hangs must not delay every read.
      connection.coolDown(attempt, COOL_DOWN_FACTOR * (performance.now() - askedMs));
    } else if (!isStale(attempt.result)) {
      best = { attempt, outcome };
      break;
    } else if (outcome.type === 'done' && version > (versionIn(best.attempt) ?? 0))
      best = { attempt, outcome };
  }
  connection.use(best.attempt.node);
  return best;
}

function versionIn({ result }: Attempt): number | null {
  return result.type === 'answer' ? versionOf(result) : null;
}
