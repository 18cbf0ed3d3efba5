import { styleText } from 'node:util';
import type { AccessRule, Change, RecordChange } from '@metad/metad-api/client';
import { formatTable } from './output.ts';

type Content = string | readonly AccessRule[] | null;

/** A place with its old and its new content. Null means no content, undefined that the content is unknown. */
export interface Difference {
  readonly place: string;
  readonly from: Content | undefined;
  readonly to: Content | undefined;
}

/** Longer values are cut, so that each difference stays on one line. */
const MAX_VALUE_CHARACTERS = 80;

export function differencesIn(
  changes: readonly Change[],
  records: readonly RecordChange[] = [],
): Difference[] {
  return [
    ...changes.map((change) => ({ place: placeOf(change), from: change.before, to: change.after })),
    ...records.flatMap(({ kind, path, before, after }) =>
      recordDifferences(`${kind} ${path}`, before, after),
    ),
  ];
}

/** One difference for each member of a record that changes. Null means no record, undefined an unknown one. */
export function recordDifferences(name: string, before: unknown, after: unknown): Difference[] {
  const [from, to] = [membersOf(name, before), membersOf(name, after)];
  return differencesBetween(from, to).map((one) => (after === undefined ? { ...one, to: undefined } : one));
}

function membersOf(name: string, record: unknown): Map<string, string> {
  if (record === null || record === undefined) return new Map();
  if (typeof record !== 'object') return new Map([[name, String(record)]]);
  const members = Object.entries(record)
    .map(([member, value]) => [`${member} of ${name}`, memberText(value)] as const)
    .filter(([, text]) => text !== '');
  return new Map(members.length === 0 ? [[name, '(defaults)']] : members);
}

function memberText(value: unknown): string {
  if (value === null || value === undefined || value === false) return '';
  if (Array.isArray(value))
    return value.map((item) => (item?.mode === undefined ? memberText(item) : ruleText(item))).join(', ');
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Compares texts by key. The place of a difference is `prefix` and the key. */
export function differencesBetween(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
  prefix = '',
): Difference[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .map((key) => ({ place: prefix + key, from: before.get(key) ?? null, to: after.get(key) ?? null }))
    .filter(({ from, to }) => from !== to);
}

/** The difference that undoing the change makes. */
export function reversed({ place, from, to }: Difference): Difference {
  return { place, from: to, to: from };
}

export function placeOf({ kind, path }: Pick<Change, 'kind' | 'path'>): string {
  switch (kind) {
    case 'data':
      return path;
    case 'mapping':
      return `mapping of ${path.replace(/^\//, '')}`;
    case 'rule':
      return `rules of ${path}`;
  }
}

/** Formats differences as lines. If there are more than `max`, one line tells how many are left out, and where. */
export function formatDifferences(all: readonly Difference[], max = Number.POSITIVE_INFINITY): string {
  const shown = all.length > max ? all.slice(0, Math.max(0, max - 1)) : all;
  const rows = shown.map((one) => [`${signOf(one)} ${printable(one.place)}`, describe(one)]);
  const lines = shown.length === 0 ? [] : formatTable(rows).split('\n');
  const coloured = lines.map((line) => styleText(COLOURS[line.charAt(0)] ?? 'reset', line.trimEnd()));
  const left = all.slice(shown.length);
  if (left.length > 0) coloured.push(`  … and ${left.length.toLocaleString('en')} more${whereabouts(left)}`);
  return coloured.join('\n');
}

const COLOURS: Readonly<Record<string, 'green' | 'red' | 'yellow'>> = {
  '+': 'green',
  '-': 'red',
  '~': 'yellow',
};

function signOf({ from, to }: Difference): '+' | '-' | '~' {
  if (from === null) return '+';
  return to === null ? '-' : '~';
}

function describe({ from, to }: Difference): string {
  if (from === null) return to === undefined ? '' : contentText(to);
  return to === null ? contentText(from) : `${contentText(from)} → ${contentText(to)}`;
}

export function contentText(content: Content | undefined): string {
  if (content === undefined) return '(unknown)';
  if (content === null) return '(nothing)';
  if (typeof content !== 'string') return content.map(ruleText).join(', ') || '(no rules)';
  const text = printable(content.slice(0, MAX_VALUE_CHARACTERS));
  return content.length > MAX_VALUE_CHARACTERS ? `${text}…` : text || '""';
}

export function ruleText({ path, mode }: AccessRule): string {
  return `${mode === 1 ? 'allow' : 'forbid'} ${printable(path)}`;
}

/** Replaces characters that could change the terminal or break the line. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, (character) =>
    character === '\n' ? '\\n' : `\\u{${character.codePointAt(0)?.toString(16)}}`,
  );
}

/** The deepest branch that contains all places. */
function whereabouts(differences: readonly Difference[]): string {
  let branch = differences[0]?.place ?? '';
  for (const { place } of differences)
    while (branch !== '' && !place.startsWith(`${branch}/`))
      branch = branch.slice(0, Math.max(0, branch.lastIndexOf('/')));
  return branch.includes('/') ? ` below ${printable(branch)}` : '';
}
