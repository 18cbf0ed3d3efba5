import type { WriteResult } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { mayHaveApplied, withoutOperation } from '../../../operator-shared/src/error-texts.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { CommandError, conflict, statusOf, unavailable } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { hideProgress, partProgress } from '../framework/progress.ts';
import type { Plan } from './plan.ts';

/** The command gives up after this many attempts in a row to write one part. */
const MAX_ATTEMPTS = 5;

const UNKNOWN = 'the outcome is unknown: a write got no response, and may have been applied';
const REPEAT = 'run the command again';

type Outcome = PromiseSettledResult<WriteResult>;

/**
 * Writes the parts of a plan in order. Each part is one atomic write. Where the plan allows it, the next part is sent
 * while the node still writes the previous one.
 *
 * Each part has the condition that its paths are unchanged since the plan was computed. That can fail (412) without a
 * real conflict: somebody has changed a neighbouring value, or the cluster's history no longer reaches back that far.
 * So the plan is computed again, and the writing continues if the new plan has only changes that the user has approved.
 */
export async function writeParts(
  approved: Plan,
  replan: () => Promise<Plan>,
  { signal }: ManageSession,
): Promise<WriteResult[]> {
  const results: WriteResult[] = [];
  const show = partProgress('writing');
  let { version } = approved;
  let remaining = approved.parts;
  let nextSending: Promise<Outcome> | undefined;
  let hasUnknownOutcome = false;
  try {
    for (let attempts = 0; remaining[0] !== undefined;) {
      show(results.length, results.length + remaining.length);
      const wasSentEarly = nextSending !== undefined;
      const sending = nextSending ?? outcomeOf(remaining[0].send(version));
      nextSending = remaining[1]?.sendEarly && outcomeOf(remaining[1].sendEarly(version));
      const outcome = await sending;
      if (outcome.status === 'fulfilled') {
        results.push(outcome.value);
        // If this write got the very next version, nobody else has written in between. The rest of the plan is then
        // also true for this version.
        if (outcome.value.version === version + 1) version += 1;
        [remaining, attempts] = [remaining.slice(1), 0];
        continue;
      }
      const next = await nextSending;
      nextSending = undefined;
      if (next?.status === 'fulfilled') results.push(next.value);
      hasUnknownOutcome ||=
        mayHaveApplied(outcome.reason) || (next?.status === 'rejected' && mayHaveApplied(next.reason));
      if (statusOf(outcome.reason) !== 412) throw outcome.reason;
      // A part that was sent early may have failed only because it arrived before its predecessor. Send it again.
      if (wasSentEarly && next?.status !== 'fulfilled') continue;
      const plan = ++attempts < MAX_ATTEMPTS ? await replan() : null;
      if (plan === null || !hasOnlyApprovedChanges(plan, approved))
        throw conflict('somebody else has changed data that this plan affects in the meantime');
      [version, remaining] = [plan.version, plan.parts];
    }
    return results;
  } catch (error) {
    throw explainFailure(error, { results, hasUnknownOutcome, isInterrupted: signal.aborted });
  } finally {
    hideProgress();
  }
}

async function outcomeOf(writing: Promise<WriteResult>): Promise<Outcome> {
  const [outcome] = await Promise.allSettled([writing]);
  return outcome;
}

function hasOnlyApprovedChanges(plan: Plan, approved: Plan): boolean {
  const approvedByLabel = Map.groupBy(
    approved.parts.flatMap((part) => part.differences),
    ({ place }) => place,
  );
  const textOf = ({ from, to }: Difference) => JSON.stringify([from, to]);
  return plan.parts.every(({ differences }) =>
    differences.every((one) =>
      approvedByLabel.get(one.place)?.some((other) => textOf(other) === textOf(one)),
    ),
  );
}

interface Progress {
  readonly results?: readonly WriteResult[];
  /** Whether a write that is not among the results may have been applied. */
  readonly hasUnknownOutcome?: boolean;
  readonly isInterrupted: boolean;
}

/** Adds to an error how far the plan got. */
export function explainFailure(
  error: unknown,
  { results = [], hasUnknownOutcome = false, isInterrupted }: Progress,
): unknown {
  if (!(error instanceof Error)) return error;
  const done = `${plural(results.length, 'write')} succeeded, up to version ${results.at(-1)?.version}; run the command again to make the remaining changes`;
  // The write that was under way can still take effect.
  if (isInterrupted && results.length > 0) process.stderr.write(`metadctl: at least ${done}\n`);
  if (isInterrupted) return error;
  let outcome: string;
  if (hasUnknownOutcome)
    outcome = results.length > 0 ? `${UNKNOWN}; at least ${done}` : `${UNKNOWN}; ${REPEAT}`;
  else if (results.length > 0) outcome = done;
  else outcome = isRefusal(error) ? 'nothing was written' : REPEAT;
  const message = `${withoutOperation(error)}; ${outcome}`;
  if (hasUnknownOutcome) return unavailable(printable(message));
  if (statusOf(error) === 409) return conflict(printable(message));
  error.message = message;
  return error;
}

function isRefusal(error: Error): boolean {
  const status = statusOf(error);
  return error instanceof CommandError || (typeof status === 'number' && status < 500);
}
