import type { AccessEffect, ValueList, WritePreview } from '@metad/metad-api/client';
import { amountOf, describeReach, MORE_EFFECTS, subjectOf } from '../../../operator-shared/src/reach.ts';
import { printable } from '../../../operator-shared/src/text.ts';

/**
 * What a preview tells about the consequences of a write for guests. A preview has these fields only if the request
 * asked for them.
 * - `reach` counts the hosts, addresses and ranges that the write affects.
 * - `effects` lists the values that they gain or lose access to. `effectsTruncated` is set if that list is cut.
 */
export type ReachReport = Pick<WritePreview, 'reach' | 'effects' | 'effectsTruncated'>;

const MAX_LISTED = 10;

/**
 * Picks the report out of a preview, without its empty fields. Commands spread the result into their `-o json` output.
 */
export function reachReportOf(preview: ReachReport | null | undefined): ReachReport {
  const { reach, effects = [], effectsTruncated } = preview ?? {};
  return {
    ...(reach && { reach }),
    ...(effects.length > 0 && { effects }),
    ...(effectsTruncated && { effectsTruncated }),
  };
}

/** Formats the gains and losses of access, and then the counts in `reach`. Empty if neither is known. */
export function formatReachReport(reachReport: ReachReport, hedge?: string): string {
  const { reach } = reachReport;
  return [...effectLines(reachReport), ...(reach ? [describeReach(reach, hedge)] : [])].join('\n');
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
