import type { Readable } from 'node:stream';
import { classifyProblem, problemDetailsOf, versionOf } from './answer.ts';
import { Attempts, WRITE_PATIENCE_MS } from './attempts.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import type { Outgoing } from './exchange.ts';
import { MetadError } from './metad-error.ts';
import { labelOf, type RingNode } from './node-ring.ts';

export interface DownloadPlan<T> {
  /** Its time limit holds for each node. */
  readonly outgoing: Outgoing;
  readonly signal: AbortSignal | undefined;
  /** Whether to begin with a current node instead of the one in use. */
  readonly choosesNode: boolean;
  /** If it rejects because the node has stopped sending, it is called again with the body of the next node. */
  readonly read: (body: Readable) => Promise<T>;
  /** Whether `read` only passes the body on. Then no other node can take over, so a long pause is allowed. */
  readonly returnsBody: boolean;
}

interface Failure {
  readonly attempt: Attempt;
  readonly reason: string;
  readonly refusal?: MetadError;
}

/**
 * Downloads a file from the first node that has it. Each node is tried once, since it may need long to create the file.
 * After a failure the client uses the node with the newest state, which is the one to use for a local backup.
 */
export async function download<T>(connection: Connection, plan: DownloadPlan<T>): Promise<T> {
  const { outgoing, signal } = plan;
  const patienceMs = Math.min(WRITE_PATIENCE_MS, outgoing.timeLimitMs / 4);
  const attempts = new Attempts(connection, {
    outgoing,
    signal,
    patienceMs,
    isIdempotent: true,
    deadlineMs: Number.POSITIVE_INFINITY,
  });
  await connection.resolveNames();
  if (plan.choosesNode) await attempts.chooseNode();
  const failures: Failure[] = [];
  const first = connection.current;
  let untried = [first, ...connection.othersThan(first)];
  for (let node: RingNode | undefined = first; node !== undefined;) {
    const isLastTry = plan.returnsBody || untried.length === 1;
    const attempt = await attempts.send(node, isLastTry ? { ...outgoing, maxPauseMs: undefined } : outgoing);
    if (isIdleClose(attempt)) continue;
    untried = untried.filter((other) => other !== node && other !== attempt.node);
    const { result } = attempt;
    if (result.type === 'answer' && result.body !== undefined) {
      connection.use(attempt.node);
      result.body.once('close', () => result.bodyFailure?.() && connection.moveOn(attempt));
      try {
        return await plan.read(result.body);
      } catch (error) {
        result.body.destroy();
        const reason = result.bodyFailure?.() ?? null;
        if (reason === null || untried.length === 0) throw error;
        failures.push({ attempt, reason: `sent an incomplete response: ${reason}` });
      }
    } else failures.push(failureOf(attempt));
    const options = { limitMs: patienceMs, signals: connection.signals(signal) };
    node = (await connection.probes.findBest(untried, options))?.node;
  }
  const newest = failures.reduce((best, one) => (versionIn(one) > versionIn(best) ? one : best));
  connection.use(newest.attempt.node);
  throw failures.find(({ refusal }) => refusal)?.refusal ?? givenUp(failures, untried);
}

/** Throws a refusal that every node would repeat. */
function failureOf(attempt: Attempt): Failure {
  const { result } = attempt;
  const outcome = result.type === 'answer' ? classifyProblem<never>(result) : result;
  if (outcome.type !== 'refused') return { attempt, reason: outcome.type === 'failed' ? outcome.reason : '' };
  // This node has no free space for the file, but another one may have.
  if (outcome.error.status === 507) return { attempt, reason: outcome.error.message, refusal: outcome.error };
  throw outcome.error;
}

function versionIn({ attempt: { result } }: Failure): number {
  return (result.type === 'answer' ? versionOf(result) : null) ?? -1;
}

function givenUp(failures: readonly Failure[], unresponsive: readonly RingNode[]): MetadError {
  const reasons = [
    ...failures.map(({ attempt, reason }) => `${labelOf(attempt.node)}: ${reason}`),
    ...unresponsive.map((node) => `${labelOf(node)}: does not respond`),
  ];
  const first = failures[0]?.attempt.result;
  // A node that is only busy will have the file later, even if the other nodes cannot provide it.
  const details = failures
    .map(({ attempt: { result } }) => (result.type === 'answer' ? problemDetailsOf(result) : null))
    .find((one) => one?.remedy === 'waitForBackup');
  return new MetadError('unavailable', reasons.join('; '), {
    details: details ?? null,
    cause: first?.type === 'failed' ? first.cause : undefined,
  });
}
