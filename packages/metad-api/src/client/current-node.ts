import { isStale, type Judgement, versionOf } from './answer.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import type { Outgoing } from './exchange.ts';

interface Judged<T> {
  readonly attempt: Attempt;
  readonly judgement: Judgement<T>;
}

interface Search<T> {
  /** The request for the other nodes. It must not be a wait. Only the metadata port marks answers, so it is no write. */
  readonly outgoing: Outgoing;
  readonly judge: (attempt: Attempt) => Judgement<T>;
  readonly signal: AbortSignal | undefined;
  /** In the time of `performance.now()`. */
  readonly deadlineMs: number;
}

/** A node that has failed in a search is left out of searches for this many times as long as its failure took. */
const REST_FACTOR = 5;

/**
 * Judges an attempt. The answer of a stale node is replaced by that of a current one, or else by the newest stale answer that
 * arrives in time. The client goes on with that node. Rejects only with the reason of an aborted signal.
 */
export async function preferCurrent<T>(
  connection: Connection,
  first: Attempt,
  search: Search<T>,
): Promise<Judged<T>> {
  let best = { attempt: first, judgement: search.judge(first) };
  if (best.judgement.type === 'failed' || !isStale(first.result)) return best;
  for (const node of connection.alternativesTo(first.node)) {
    const askedMs = performance.now();
    const timeLimitMs = Math.min(search.outgoing.timeLimitMs, search.deadlineMs - askedMs);
    if (timeLimitMs < 1) break;
    const ask = () => connection.ask({ ...search.outgoing, timeLimitMs }, search.signal, node);
    let attempt = await ask();
    while (isIdleClose(attempt)) attempt = await ask();
    const judgement = search.judge(attempt);
    const version = versionIn(attempt);
    if (judgement.type === 'failed' || version === null) {
      // Without a quorum all nodes are stale, and a silent one must not delay every read.
      connection.rest(attempt, REST_FACTOR * (performance.now() - askedMs));
    } else if (!isStale(attempt.result)) {
      best = { attempt, judgement };
      break;
    } else if (judgement.type === 'done' && version > (versionIn(best.attempt) ?? 0))
      best = { attempt, judgement };
  }
  connection.use(best.attempt.node);
  return best;
}

function versionIn({ result }: Attempt): number | null {
  return result.type === 'answer' ? versionOf(result) : null;
}
