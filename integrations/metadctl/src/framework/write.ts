import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Batch, BatchOperation, BatchPatch, WritePreview, WriteResult } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { warningsExcept, withoutOperation } from '../../../operator-shared/src/error-texts.ts';
import { unplannedDifferences } from '../../../operator-shared/src/previews.ts';
import { describeReach } from '../../../operator-shared/src/reach.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { conflict, onStatus, rethrowConflict, rethrowUncertainRefusal, statusOf } from './command-error.ts';
import { confirm } from './confirm.ts';
import { formatDifferences, printedChanges } from './format-differences.ts';
import { type ManageCommand, type ManageSession, manageCommand } from './manage-command.ts';
import { awaitPreview } from './preview.ts';
import { effectLines, formatReachReport, type ReachReport, reachReportOf } from './reach.ts';

// The common steps of the commands that change data, hosts, ranges and networks. A command reads the cluster and builds
// a plan: the differences to show, and one write, usually with conditions. This file lets the node preview the plan,
// shows it, asks the user if needed, and sends it. `writeRetrying` also plans again if a condition has failed.

/** The options of every command that writes. */
export interface WriteFlags {
  readonly dry_run?: true;
  readonly yes?: true;
  readonly expose?: true;
  readonly no_expose?: true;
}

interface Plan {
  readonly differences: readonly Difference[];
  /** Asks for confirmation even if little is removed. */
  readonly needsConsent?: boolean;
  /** Replaces "Nothing to change.", for a plan that spares something. */
  readonly whenUnchanged?: string;
  /** Replaces "Done.", for a write with an effect that the differences don't show. */
  readonly whenDone?: string;
  /** Replaces the question that counts the values. */
  readonly consentQuestion?: string;
  /**
   * For a write whose conditions don't cover all that it changes. Runs between the user's consent and the write, and throws
   * if the plan no longer holds. `write` then also repeats the preview, which must be unchanged.
   */
  readonly afterConsent?: () => Promise<void>;
  /** The command's own warnings. They are printed together with those of the cluster. */
  readonly warnings?: readonly string[];
  /**
   * Which guests the write affects, and how their access changes. It is requested only for a dry run, and before a
   * question to the user.
   */
  readonly reachReport?: ReachReport;
}

export interface PlannedWrite extends Plan {
  readonly batch: Batch<BatchOperation | BatchPatch>;
  /** The lease to which the written values belong. */
  readonly leaseId?: string | undefined;
}

/** A write that a batch can't contain. */
export interface SingleWrite extends Plan {
  readonly send: () => Promise<WriteResult>;
  readonly preview: (options: { readonly reach: boolean }) => Promise<WritePreview>;
}

const MAX_SHOWN = { beforeWrite: 20, dryRun: 10_000 };
/** A removal of more values than this needs the user's consent. */
const MAX_REMOVED_UNASKED = 100;
/**
 * The limit of `writeRetrying`. Among concurrent writers, one succeeds in each round. So at least this many commands
 * can change the same thing at once.
 */
const MAX_ATTEMPTS = 100;
const PAUSE_MS = { first: 10, longest: 500 };
export const CHANGED_MEANWHILE =
  'somebody else has changed the same data in the meantime, so nothing was written; run the command again';

export function writeCommand(name: string, description: string): ManageCommand {
  return manageCommand(name, description)
    .option('--dry_run', 'Show the changes without applying them')
    .option('--yes', 'Do not ask for confirmation');
}

/** Shows the changes, asks the user if the plan needs consent, and makes the changes in one write. */
export async function write(
  plan: PlannedWrite | SingleWrite,
  flags: WriteFlags,
  session: ManageSession,
): Promise<void> {
  const preview = () => withAdvice(withPreview(plan, flags, session));
  const shown = await preview();
  const afterConsent = async () => {
    if (plan.afterConsent === undefined) return;
    await plan.afterConsent();
    if (!isDeepStrictEqual((await preview()).differences, shown.differences))
      throw conflict(CHANGED_MEANWHILE);
  };
  await confirmAndSend({ ...shown, afterConsent }, flags, session);
}

/**
 * Lets the node preview the plan, and adds the changes and warnings that only the cluster knows. Throws the error that
 * the write would throw.
 */
async function withPreview(
  planned: PlannedWrite | SingleWrite,
  flags: WriteFlags,
  { client, signal }: ManageSession,
): Promise<PlannedWrite | SingleWrite> {
  const plan =
    'batch' in planned
      ? {
          ...planned,
          batch: {
            ...planned.batch,
            expose: flags.expose,
            do: [...planned.batch.do, ...(flags.no_expose ? withdrawalsFor(planned.batch) : [])],
          },
        }
      : planned;
  if (plan.differences.length === 0) return plan;
  const reach = flags.dry_run || needsQuestion(plan, flags);
  const asking =
    'send' in plan ? plan.preview({ reach }) : client.dryRun.batch(plan.batch, { signal, reach });
  const { preview, warnings } = await awaitPreview(asking, flags);
  const listed = new Set(plan.differences.map(({ place }) => place));
  return {
    ...plan,
    reachReport: reachReportOf(preview),
    differences: [...plan.differences, ...(preview === null ? [] : unplannedDifferences(listed, preview))],
    warnings: [
      ...(plan.warnings ?? []),
      ...warnings,
      ...(flags.dry_run && preview?.undo === false ? [NO_UNDO] : []),
    ],
  };
}

/** Returns the operations that withdraw the exposures of the hosts, ranges and addresses whose grants a batch writes. */
function withdrawalsFor(batch: PlannedWrite['batch']): BatchOperation[] {
  const readers = batch.do.flatMap((operation) => {
    const { put, post, patch, value = {} } = Object(operation);
    const target: string = put ?? post ?? patch ?? '';
    if (target === '/v1/rule') return Object.keys(value);
    return /^\/v1\/(?:ranges\/(.+)|(?:hosts|mapping)\/([^/]+))/.exec(target)?.slice(1).find(Boolean) ?? [];
  });
  return [...new Set(readers)].map((reader) => ({ delete: `/v1/exposures/${reader}` }));
}

async function confirmAndSend(
  plan: PlannedWrite | SingleWrite,
  flags: WriteFlags,
  session: ManageSession,
): Promise<void> {
  const { differences } = plan;
  showDifferences(plan, flags, session);
  if (differences.length === 0 || flags.dry_run) return showResult(plan, null, session);
  const removed = countRemoved(plan);
  const asksUser = needsQuestion(plan, flags);
  if (asksUser) {
    const { reachReport = {} } = plan;
    if (session.output === 'table') for (const line of effectLines(reachReport)) session.print(line);
    plan.warnings?.forEach(session.warn);
    const reach = reachReport.reach === undefined ? '' : `${describeReach(reachReport.reach)} `;
    const { consentQuestion = question(differences.length - removed, removed) } = plan;
    await confirm(reach + consentQuestion, session.signal);
    await plan.afterConsent?.();
  }
  showResult(plan, await withAdvice(send(plan, session)), session, asksUser ? plan.warnings : []);
}

/**
 * Like `write`, but plans again if somebody else has changed the same things meanwhile. A plan that the user was asked
 * about is not replaced.
 */
export async function writeRetrying(
  makePlan: () => Promise<PlannedWrite | SingleWrite>,
  flags: WriteFlags,
  session: ManageSession,
): Promise<void> {
  try {
    for (let attempt = 1; ; attempt += 1) {
      if (attempt === MAX_ATTEMPTS) return await write(await makePlan(), flags, session);
      const plan = await withPreview(await makePlan(), flags, session).catch(onStatus(412, null));
      if (plan !== null && (plan.differences.length === 0 || flags.dry_run || needsQuestion(plan, flags)))
        return await confirmAndSend(plan, flags, session);
      const result = plan && (await withAdvice(send(plan, session)).catch(onStatus(412, null)));
      if (plan !== null && result !== null) {
        showDifferences(plan, flags, session);
        return showResult(plan, result, session);
      }
      const longest = Math.min(PAUSE_MS.first * 2 ** attempt, PAUSE_MS.longest);
      await sleep(Math.random() * longest, undefined, { signal: session.signal });
    }
  } catch (error) {
    if (!(error instanceof Error) || statusOf(error) === undefined) throw error;
    // The user has not seen the batch, so the position of an operation means nothing.
    error.message = withoutOperation(error);
    rethrowConflict(error);
  }
}

function send(plan: PlannedWrite | SingleWrite, { client, signal }: ManageSession): Promise<WriteResult> {
  if ('send' in plan) return plan.send();
  const { batch, leaseId } = plan;
  return client.batch(batch, { signal, lease: leaseId === undefined ? undefined : { id: leaseId } });
}

function countRemoved({ differences }: Plan): number {
  return differences.filter(({ to }) => to === null).length;
}

function needsQuestion(plan: Plan, { yes }: WriteFlags): boolean {
  return !yes && (plan.needsConsent === true || countRemoved(plan) > MAX_REMOVED_UNASKED);
}

function showDifferences({ differences }: Plan, flags: WriteFlags, { output, print }: ManageSession): void {
  const max = flags.dry_run ? MAX_SHOWN.dryRun : MAX_SHOWN.beforeWrite;
  if (output === 'table' && differences.length > 0) print(formatDifferences(differences, max));
}

/** `result` is null if nothing was written. The user has seen the warnings in `shown`. */
function showResult(
  plan: Plan,
  result: WriteResult | null,
  { show, warn }: ManageSession,
  shown: readonly string[] = [],
): void {
  const { differences, reachReport } = plan;
  const warnings = joinWarnings(plan.warnings ?? [], result === null ? [] : [result]);
  for (const warning of warnings) if (!shown.includes(warning)) warn(warning);
  const version = result?.version ?? null;
  show(
    {
      version,
      changes: printedChanges(differences),
      ...reachReport,
      ...(warnings.length > 0 && { warnings }),
    },
    { table: () => resultText(plan, result), value: () => String(version ?? '') },
  );
}

function resultText(
  { differences, reachReport = {}, whenUnchanged = 'Nothing to change.', whenDone = 'Done.' }: Plan,
  result: WriteResult | null,
): string {
  if (result === null) return differences.length === 0 ? whenUnchanged : formatReachReport(reachReport);
  // `from` is undefined if the old value could not be read. Such a write may have changed nothing, and then returns the
  // version of an earlier write. The advice to undo that version would be wrong.
  const mayBeUnchanged = differences.some(({ from }) => from === undefined);
  return mayBeUnchanged ? whenDone : `${whenDone} ${undoAdvice(result)}`;
}

/**
 * Joins the warnings of a preview with those of the writes, without duplicates. A write repeats the warnings of its
 * preview, but its response may truncate them, so they are compared by their start.
 */
export function joinWarnings(previewed: readonly string[], results: readonly WriteResult[]): string[] {
  const wasPreviewed = (written: string) => previewed.some((other) => other.startsWith(written));
  // A warning with the remedy `listWarnings` only says that more warnings were left out. It is dropped if the preview
  // has already shown the write's warnings.
  const repeatsPreview = results.some(({ warnings = [] }) => warnings.some(wasPreviewed));
  const written = results.flatMap((result) =>
    warningsExcept(result, ({ remedy }) => repeatsPreview && remedy === 'listWarnings'),
  );
  return [...new Set([...previewed, ...written.filter((one) => !wasPreviewed(one))])];
}

export const NO_UNDO = 'if you make this write, metadctl undo will not be able to reverse it';

export function undoAdvice({ version, isFinal, isUnchanged }: WriteResult): string {
  // Such a write returns the version of an earlier write, which may be somebody else's.
  if (isUnchanged) return 'No value has changed, so there is nothing to undo.';
  return isFinal
    ? "This can't be undone, because the history did not have enough space to keep the removed content."
    : `To reverse this, run metadctl undo ${version}.`;
}

function question(changed: number, removed: number): string {
  const parts = [
    ...(changed > 0 ? [`change ${plural(changed, 'value')}`] : []),
    ...(removed > 0 ? [`remove ${plural(removed, 'value')}`] : []),
  ];
  const text = parts.join(' and ');
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}?`;
}

/** Tells the user what a refusal means for the write. */
async function withAdvice<T>(writing: Promise<T>): Promise<T> {
  try {
    return await writing;
  } catch (error) {
    rethrowUncertainRefusal(error);
    if (error instanceof Error && 'kind' in error && error.kind === 'preconditionFailed')
      error.message = CHANGED_MEANWHILE;
    throw error;
  }
}
