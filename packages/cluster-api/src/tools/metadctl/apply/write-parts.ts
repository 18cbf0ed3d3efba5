import type { WriteResult } from '@metad/metad-api/client';
import type { Difference } from '../../shared/differences.ts';
import { withoutOperation } from '../../shared/error-texts.ts';
import { plural, printable } from '../../shared/text.ts';
import { CommandError, conflict, statusOf } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { hideProgress, partProgress } from '../framework/progress.ts';
import type { Plan } from './plan.ts';

/** The command gives up after this many attempts in a row to write one part. */
const MAX_ATTEMPTS = 5;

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
    throw explainFailure(error, results, signal.aborted);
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

/** Adds to an error how far the plan got. */
export function explainFailure(
  error: unknown,
  results: readonly WriteResult[],
  isInterrupted: boolean,
): unknown {
  if (!(error instanceof Error)) return error;
  const done = `${plural(results.length, 'write')} succeeded, up to version ${results.at(-1)?.version}; run the command again to make the remaining changes`;
  // The write that was under way can still take effect.
  if (isInterrupted && results.length > 0) process.stderr.write(`metadctl: at least ${done}\n`);
  if (isInterrupted) return error;
  const isRefused = error instanceof CommandError || Number(statusOf(error)) < 500;
  const none = isRefused ? 'nothing was written' : 'run the command again';
  const message = `${withoutOperation(error)}; ${results.length > 0 ? done : none}`;
  if (statusOf(error) === 409) return conflict(printable(message));
  error.message = message;
  return error;
}
