import { isAtOrBelow, markHandled } from '@metad/kv-store/internal';
import { profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { Warned, WritePreview } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import {
  detailsOf,
  operationOf,
  warningsExcept,
  withoutOperation,
} from '../../../operator-shared/src/error-texts.ts';
import { unplannedDifferences } from '../../../operator-shared/src/previews.ts';
import { joinReach } from '../../../operator-shared/src/reach.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { bootFolderOf, type DesiredState } from '../desired-state/desired-state.ts';
import { MAX_REFUSALS, refusalOf, type SourceLocations } from '../desired-state/source-locations.ts';
import { EXIT, statusOf } from '../framework/command-error.ts';
import { awaitPreview, type PreviewResult } from '../framework/preview.ts';
import { hideProgress, partProgress } from '../framework/progress.ts';
import { type ReachReport, reachReportOf } from '../framework/reach.ts';
import { NO_UNDO, type WriteFlags } from '../framework/write.ts';
import { checkBootFiles } from './check-boot-files.ts';
import type { Part, Plan, RefusedStep } from './plan.ts';

export interface PlanPreview {
  readonly changes: readonly Difference[];
  readonly warnings: readonly string[];
  /** The warnings exactly as the node worded them. The writes return them again, and they must not be printed twice. */
  readonly nodeWarnings: readonly string[];
  /** Which guests the plan affects, and how their access changes. */
  readonly reachReport: ReachReport;
}

/**
 * Lets the cluster preview each part of a plan, and returns all changes and warnings. A part is one write. Throws one
 * CommandError that lists the refusals, each with its source location in the files.
 */
export async function previewPlan(
  plan: Plan,
  desired: DesiredState,
  flags: WriteFlags,
): Promise<PlanPreview> {
  const { parts } = plan;
  const bootFindings = checkBootFiles(desired, plan);
  const changes = parts.flatMap((part) => part.differences);
  // The path or label of each change so far. It is built only if a preview lists changes.
  let listedLabels: Set<string> | undefined;
  const nodeWarnings = new Set<string>();
  const runner = new PreviewRunner(desired.locations, flags, bootFindings.refusals);
  let reachReport: ReachReport = {};
  const show = partProgress('checking');
  let nextPreview: Promise<WritePreview> | undefined;
  try {
    for (const [i, part] of parts.entries()) {
      if (runner.hasTooManyRefusals) break;
      show(i, parts.length);
      // Sends the next part early, so that the node can parse it while it previews the current part.
      const [pendingPreview, next] = [nextPreview ?? runner.ask(part), parts[i + 1]];
      nextPreview = next && markHandled(runner.ask(next));
      const { preview, warnings } = await runner.run(part, pendingPreview, { isFirst: i === 0 });
      reachReport = joinReachReports(reachReport, preview ?? {});
      for (const warning of withoutFilledTargets(preview ?? { warnings }, desired)) nodeWarnings.add(warning);
      if (flags.dry_run && preview?.undo === false) nodeWarnings.add(NO_UNDO);
      if (preview === null || preview.changes.length + (preview.records?.length ?? 0) === 0) continue;
      listedLabels ??= new Set(changes.map(({ place }) => place));
      for (const change of unplannedDifferences(listedLabels, preview)) {
        changes.push(change);
        listedLabels.add(change.place);
      }
    }
  } finally {
    hideProgress();
  }
  if (runner.refusals.size > 0) throw refusalOf([...runner.refusals].map(printable), runner.exitCode);
  const warnings = [
    ...bootFindings.warnings,
    ...[...nodeWarnings].filter((warning) => !bootFindings.covers(warning)),
  ];
  return { changes, warnings, nodeWarnings: [...nodeWarnings], reachReport };
}

const MAX_EFFECTS = 20;

function joinReachReports(one: ReachReport, other: ReachReport): ReachReport {
  const reach = joinReach(one.reach, other.reach);
  const effects = [...(one.effects ?? []), ...(other.effects ?? [])];
  return reachReportOf({
    ...(reach && { reach }),
    effects: effects.slice(0, MAX_EFFECTS),
    effectsTruncated: Boolean(one.effectsTruncated || other.effectsTruncated) || effects.length > MAX_EFFECTS,
  });
}

/**
 * Drops the warnings that a mapping leads to a path without data, if the plan writes data there. The node previews each
 * part alone on the present state, so it does not see the data of the other parts.
 */
function withoutFilledTargets(warned: Warned, { data }: DesiredState): string[] {
  const isFilled = (target: string) => [...data.values.keys()].some((path) => isAtOrBelow(path, target));
  return warningsExcept(
    warned,
    ({ remedy, path }) => remedy === 'fillTarget' && path !== undefined && isFilled(path),
  );
}

const NO_PREVIEW: PreviewResult = { preview: null, warnings: [] };

/**
 * Previews parts and collects their refusals. A node reports only the first refusal of a write, so the write is
 * previewed again without the refused step.
 */
class PreviewRunner {
  readonly refusals: Set<string>;
  exitCode: number = EXIT.failed;
  readonly #locations: SourceLocations;
  readonly #flags: WriteFlags;
  #refusedPreviews = 0;

  constructor(locations: SourceLocations, flags: WriteFlags, refusals: readonly string[]) {
    this.refusals = new Set(refusals);
    this.#locations = locations;
    this.#flags = flags;
  }

  get hasTooManyRefusals(): boolean {
    return this.#refusedPreviews > MAX_REFUSALS;
  }

  /** Requests the preview of a part. It also queries which guests the part affects, in a dry run or without `--yes`. */
  ask(part: Part): Promise<WritePreview> {
    return part.preview(this.#flags.dry_run || !this.#flags.yes);
  }

  /**
   * Awaits the preview of a part. A conflict (409) is a refusal only if `isFirst`, that is, if no other change of the
   * plan comes before the part. Otherwise it is a warning, because an earlier change may resolve it.
   */
  async run(
    part: Part,
    pendingPreview: Promise<WritePreview>,
    { isFirst }: { readonly isFirst: boolean },
  ): Promise<PreviewResult> {
    try {
      return await awaitPreview(pendingPreview, this.#flags);
    } catch (error) {
      const status = statusOf(error);
      if (!(error instanceof Error) || ![400, 409, 413].includes(Number(status))) throw error;
      const { refused, rest } = part.split(operationOf(error));
      const text = refused === null ? withoutOperation(error) : locate(error, refused, this.#locations);
      // `planProfiles` has made sure that an earlier write resolves a conflict over a profile.
      if (status === 409 && !isFirst && profileNameOf(detailsOf(error)?.path ?? '') !== null)
        return NO_PREVIEW;
      if (status === 409 && !isFirst)
        return {
          preview: null,
          warnings: [
            `a later write of this plan will be refused, unless an earlier write resolves this conflict: ${text}`,
          ],
        };
      if (status === 409) this.exitCode = EXIT.conflict;
      this.refusals.add(text);
      this.#refusedPreviews += 1;
      return rest === null || this.hasTooManyRefusals
        ? NO_PREVIEW
        : await this.run(rest, this.ask(rest), { isFirst: false });
    }
  }
}

/** Prefixes a refusal with the source location of the value, the boot file or the item that it is about. */
function locate(error: Error, { differences, subject }: RefusedStep, locations: SourceLocations): string {
  const reason = withoutOperation(error);
  const { path, file: name } = detailsOf(error) ?? {};
  const written = differences.filter(({ to }) => to !== null);
  for (const { kind, place: valuePath, file } of written) {
    if (file !== undefined && file.name === name)
      return locations.locateFile({ folder: bootFolderOf(file.host), name }, reason);
    if (kind === 'data' && valuePath === path) return locations.locate(valuePath, reason);
  }
  if (subject !== undefined) return locations.locate(subject, reason);
  // Data are refused only for their size, so the largest value is the likeliest cause.
  const sizeOf = ({ place, to }: Difference) => place.length + (to?.length ?? 0);
  return locations.locate(written.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0]?.place ?? '', reason);
}
