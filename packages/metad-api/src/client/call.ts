import { type AttemptResult, problemDetailsOf, unanswered } from './answer.ts';
import { Attempts, type AttemptsOptions, READ_PATIENCE_MS, WRITE_PATIENCE_MS } from './attempts.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import { preferCurrent } from './current-node.ts';
import type { NodeAnswer, Outgoing } from './exchange.ts';
import { MetadError } from './metad-error.ts';
import { labelOf, pause, type RingNode } from './node-ring.ts';

/** Options of every call. */
export interface CallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for the whole call, including retries. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** One call of a client method: its request, its time limit, and how to read the responses of its attempts. */
export interface CallPlan<T> extends Pick<AttemptsOptions, 'knowledgeOf' | 'guard' | 'isIdempotent'> {
  readonly outgoing: Outgoing;
  /** Only a write can have an unknown outcome. */
  readonly isWrite: boolean;
  /** Whether to find a current node before the first attempt. With several endpoints, that costs a probe. */
  readonly choosesNode?: boolean;
  /** Set for a write that would take effect twice. It is not sent again after an attempt with an unknown outcome. */
  readonly isUnrepeatable?: boolean | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly classify: (answer: NodeAnswer) => AttemptResult<T>;
  /**
   * Whether this refusal also covers earlier attempts that got no response. Default: it does not, as a slow node may still
   * apply one of them.
   */
  readonly refusesAll?: (error: MetadError) => boolean;
  /** If set, it is called for each attempt that an overloaded cluster refuses, and the time limit then starts again. */
  readonly onOverload?: (() => void) | undefined;
}

interface Failure {
  readonly attempt: Attempt;
  readonly reason: string;
}

/**
 * Tries one node after another until one responds or the time is up. The request may be sent more than once, unless it
 * `isUnrepeatable`. Rejects with a `MetadError`, or with the reason of an aborted signal.
 */
export async function call<T>(connection: Connection, plan: CallPlan<T>): Promise<T> {
  // A short call keeps most of its time for the other nodes.
  const patienceMs = Math.min(plan.isWrite ? WRITE_PATIENCE_MS : READ_PATIENCE_MS, plan.timeoutMs / 4);
  const { isIdempotent = !plan.isWrite || 'idempotency-key' in plan.outgoing.headers } = plan;
  const timed = { ...plan, deadlineMs: performance.now() + plan.timeoutMs, patienceMs, isIdempotent };
  const attempts = new Attempts(connection, timed);
  const classifyAttempt = (attempt: Attempt) => classify(attempt, plan);
  await connection.resolveNames();
  if (plan.choosesNode) await attempts.chooseNode();
  let failures = 0;
  let mayHaveApplied = false;
  let reported: Failure | null = null;
  const hopeless = new Set<RingNode>();
  for (;;) {
    const leftMs = timed.deadlineMs - performance.now();
    const sent = await attempts.send().catch((error: unknown) => {
      // The guard's refusal of this node says nothing about the earlier attempts.
      const isAborted = connection.signals(plan.signal).some(({ aborted }) => aborted);
      throw mayHaveApplied && reported !== null && !isAborted ? givenUp(reported, true) : error;
    });
    mayHaveApplied ||= plan.isWrite && attempts.hasHedged;
    const { attempt, outcome } = await preferCurrent(connection, sent, {
      ...timed,
      classify: classifyAttempt,
    });
    if (outcome.type === 'done') return outcome.value;
    if (outcome.type === 'refused') {
      const coversAllAttempts = plan.refusesAll?.(outcome.error) ?? false;
      throw afterAttempts(outcome.error, mayHaveApplied && !coversAllAttempts);
    }
    if (outcome.isPermanent) connection.giveUp(attempt.node, outcome.reason, hopeless);
    mayHaveApplied ||= plan.isWrite && outcome.mayHaveApplied;
    if (isIdleClose(attempt)) continue;
    if (plan.isUnrepeatable && outcome.mayHaveApplied)
      throw givenUp(
        { attempt, reason: outcome.reason },
        true,
        'the change may have been made, so the request is not repeated (check the result before you retry)',
      );
    if (plan.onOverload !== undefined && isOverload(attempt)) {
      timed.deadlineMs = performance.now() + plan.timeoutMs;
      plan.onOverload();
    }
    failures += 1;
    connection.moveOn(attempt);
    const pauseMs = connection.pauseMs(failures);
    // An attempt that the call's own deadline cut short says less than the failure before it.
    const wasCutShort = attempt.result.type === 'failed' && leftMs < plan.outgoing.timeLimitMs;
    // Keep reporting a doubted denial (see `Attempt`), because its message already lists the nodes that don't respond.
    const isCovered: boolean | undefined =
      reported?.attempt.isDoubtedDenial && attempt.result.type === 'failed';
    if (reported === null || attempt.isDoubtedDenial || !(wasCutShort || attempt.wasSkipped || isCovered))
      reported = { attempt, reason: outcome.reason };
    if (performance.now() + pauseMs >= timed.deadlineMs) throw givenUp(reported, mayHaveApplied);
    await pause(pauseMs, connection.signals(plan.signal));
  }
}

function classify<T>({ result }: Attempt, plan: CallPlan<T>): AttemptResult<T> {
  if (result.type === 'answer') return plan.classify(result);
  if (!plan.isWrite) return unanswered(result);
  return { type: 'failed', reason: result.reason, mayHaveApplied: result.mayHaveArrived };
}

function isOverload({ result }: Attempt): boolean {
  return result.type === 'answer' && problemDetailsOf(result)?.remedy === 'retryLater';
}

function afterAttempts(error: MetadError, mayHaveApplied: boolean): MetadError {
  if (!mayHaveApplied) return error;
  const { kind, message, status, version, details } = error;
  return new MetadError(kind, message, { status, version, details, mayHaveApplied });
}

function givenUp(
  { attempt, reason }: Failure,
  mayHaveApplied: boolean,
  summary = 'no node completed the call in time',
): MetadError {
  const { node, result } = attempt;
  const kind = mayHaveApplied ? 'unknownOutcome' : 'unavailable';
  const status = result.type === 'answer' ? result.status : null;
  const cause = result.type === 'failed' ? result.cause : undefined;
  return new MetadError(kind, `${summary}; last failure: ${labelOf(node)}: ${reason}`, {
    status,
    cause,
    mayHaveApplied,
  });
}
