import { styleText } from 'node:util';
import { type Content, type Difference, signOf } from '../../../operator-shared/src/differences.ts';
import { printable, ruleText } from '../../../operator-shared/src/text.ts';
import { formatTable } from './output.ts';

/** Longer values are cut, so that each difference stays on one line. */
const MAX_VALUE_CHARACTERS = 80;
/** How much equal text is shown before a difference that lies beyond the cut. */
const CONTEXT_CHARACTERS = 20;

/** Formats differences as lines. If there are more than `max`, one line tells how many are left out, and where. */
export function formatDifferences(all: readonly Difference[], max = Number.POSITIVE_INFINITY): string {
  const shown = all.length > max ? all.slice(0, Math.max(0, max - 1)) : all;
  const rows = shown.map((one) => [
    `${signOf(one)} ${printable(one.place)}`,
    describe(one) + describeKeys(one),
  ]);
  const lines = shown.length === 0 ? [] : formatTable(rows).split('\n');
  const coloured = lines.map((line) => styleText(COLOURS[line.charAt(0)] ?? 'reset', line.trimEnd()));
  const left = all.slice(shown.length);
  if (left.length > 0)
    coloured.push(`  … and ${left.length.toLocaleString('en')} more${describeCommonBranch(left)}`);
  return coloured.join('\n');
}

/**
 * The differences as `-o json` and `-o yaml` print them. `place` is a path of the data, or a label such as
 * `host web-1`.
 */
export function printedChanges(
  all: readonly Difference[],
): Pick<Difference, 'place' | 'from' | 'to' | 'keys'>[] {
  return all.map(({ place, from, to, keys }) => ({ place, from, to, ...(keys && { keys }) }));
}

const COLOURS: Readonly<Record<string, 'green' | 'red' | 'yellow'>> = {
  '+': 'green',
  '-': 'red',
  '~': 'yellow',
};

function describe({ from, to }: Difference): string {
  if (from === null) return to === undefined ? '' : contentText(to);
  return to === null ? contentText(from) : withoutEqualStart(from, to).map(contentText).join(' → ');
}

function describeKeys({ keys = [] }: Difference): string {
  return keys.length === 0 ? '' : `; keys: ${contentText(keys.join(', '))}`;
}

/** Drops the common start of two long texts that differ only late. Otherwise they would look the same after the cut. */
function withoutEqualStart(from: Difference['from'], to: Difference['to']): Difference['from'][] {
  if (typeof from !== 'string' || typeof to !== 'string') return [from, to];
  let equal = 0;
  while (equal < from.length && from[equal] === to[equal]) equal += 1;
  const isCut = Math.max(from.length, to.length) > MAX_VALUE_CHARACTERS;
  if (!isCut || equal <= MAX_VALUE_CHARACTERS - CONTEXT_CHARACTERS) return [from, to];
  return [from, to].map((text) => `…${text.slice(equal - CONTEXT_CHARACTERS).replace(/^\p{Cs}/u, '')}`);
}

export function contentText(content: Content | undefined): string {
  if (content === undefined) return '(unknown)';
  if (content === null) return '(nothing)';
  if (typeof content !== 'string')
    return content.map(ruleText).join(', ') || '(empty list: may read nothing)';
  const text = printable(content.slice(0, MAX_VALUE_CHARACTERS));
  return content.length > MAX_VALUE_CHARACTERS ? `${text}…` : text || '""';
}

/** Returns " below BRANCH" for the deepest branch that contains all differences, or an empty text if there is none. */
function describeCommonBranch(differences: readonly Difference[]): string {
  let branch = differences[0]?.place ?? '';
  for (const { place: path } of differences)
    while (branch !== '' && !path.startsWith(`${branch}/`))
      branch = branch.slice(0, Math.max(0, branch.lastIndexOf('/')));
  return branch.includes('/') ? ` below ${printable(branch)}` : '';
}
