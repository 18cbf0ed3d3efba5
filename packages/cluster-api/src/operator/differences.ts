import type {
  AccessRule,
  Change,
  HistoryEntry,
  NetworkSettings,
  RecordChange,
} from '@metad/metad-api/client';
import { printable, ruleText } from './text.ts';

export type Content = string | readonly AccessRule[] | null;

/** A place with its old and its new content. Null means no content, undefined that the content is unknown. */
export interface Difference {
  readonly place: string;
  readonly from: Content | undefined;
  readonly to: Content | undefined;
}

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
  // The record itself is listed if all its members are defaults. That is news only if it comes or goes.
  if ([before, after].every((one) => typeof one === 'object' && one !== null))
    for (const members of [from, to]) members.delete(name);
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

export function signOf({ from, to }: Difference): '+' | '-' | '~' {
  if (from === null) return '+';
  return to === null ? '-' : '~';
}

export function branchesOf({ within = [] }: HistoryEntry): string {
  return within.length === 0 ? '' : `, all in ${within.map(placeOf).map(printable).join(' and ')}`;
}

/** Null stands for no settings. */
export function networkDifferences(
  name: string,
  before: NetworkSettings | null,
  after: NetworkSettings | null,
): Difference[] {
  return recordDifferences(`network ${name}`, before, after);
}
