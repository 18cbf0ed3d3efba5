import type { AccessEffect, ValueList, WritePreview } from '@metad/metad-api/client';
import { amountOf, describeReach, MORE_EFFECTS, subjectOf } from '../../shared/reach.ts';
import { printable } from '../../shared/text.ts';

/**
 * The reach of a write: which guests it affects (`reach`), and which values they gain or lose access to (`effects`). A
 * preview has these members only if the request asked for the reach.
 */
export type ReachReport = Pick<WritePreview, 'reach' | 'effects' | 'effectsTruncated'>;

const MAX_LISTED = 10;

/**
 * Picks the reach out of a preview, without its empty members. Commands spread the result into their `-o json` output.
 */
export function reachReportOf(preview: ReachReport | null | undefined): ReachReport {
  const { reach, effects = [], effectsTruncated } = preview ?? {};
  return {
    ...(reach && { reach }),
    ...(effects.length > 0 && { effects }),
    ...(effectsTruncated && { effectsTruncated }),
  };
}

/** Formats the gains and losses of access, and then the summary of the reach. Empty if neither is known. */
export function formatReachReport(reachReport: ReachReport): string {
  const { reach } = reachReport;
  return [...effectLines(reachReport), ...(reach ? [describeReach(reach)] : [])].join('\n');
}

export function effectLines({ effects = [], effectsTruncated }: ReachReport): string[] {
  const lines = effects.flatMap((effect) => [
    ...valueLines(effect, 'gains', effect.gains),
    ...valueLines(effect, 'loses', effect.losses),
  ]);
  return effectsTruncated ? [...lines, MORE_EFFECTS] : lines;
}

function valueLines(effect: AccessEffect, verb: string, values: ValueList): string[] {
  if (values.count === 0 && values.exact) return [];
  const listed = values.paths.slice(0, MAX_LISTED);
  const left = values.count - listed.length;
  return [
    `${printable(subjectOf(effect))} ${verb} ${amountOf(values)}${listed.length > 0 ? ':' : '.'}`,
    ...listed.map((path) => `  ${printable(path)}`),
    ...(left > 0 ? [`  … and ${left.toLocaleString('en')} more`] : []),
  ];
}
