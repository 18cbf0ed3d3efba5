import type {
  AccessRule,
  Change,
  Enrolled,
  HistoryEntry,
  NetworkSettings,
  RecordChange,
} from '@metad/metad-api/client';
import { printable, ruleText } from './text.ts';

// The common form in which metadctl and the console show changes, whether of a plan, a preview or the history. A record
// is a stored object outside the data, mappings and rules, such as a host, a range or a network's settings.

/** A text, or the rules of an address or a range. Null means no content. */
export type Content = string | readonly AccessRule[] | null;

/**
 * One changed thing with its old and its new content. Null means no content, undefined that the content is unknown.
 * metadctl prints `place`, `from` and `to` in its JSON output, so these names are public.
 */
export interface Difference {
  /** `file` is the content of a boot file; `unknown` is a record that only a later release knows. */
  readonly kind: Change['kind'] | 'record' | 'file' | 'unknown';
  /**
   * Identifies what has changed. For the kind `data` it is the path. For other kinds it is a label, such as
   * `rules of 10.0.0.5`.
   */
  readonly place: string;
  readonly from: Content | undefined;
  readonly to: Content | undefined;
  /**
   * Set if one field of a record changes. `name` identifies the field, and `record` is the label of the whole record.
   */
  readonly member?: { readonly name: string; readonly record: string };
  /** For the kind `file`. */
  readonly file?: { readonly host: string; readonly name: string };
  /** For a planned `meta-data`: the keys that change. Their values may be secret. */
  readonly keys?: readonly string[];
}

/** This lists the harmless kinds, so that a new kind is secret until somebody decides otherwise. */
const NON_SECRET_KINDS: ReadonlySet<Difference['kind']> = new Set(['mapping', 'rule', 'record']);

/** Whether the contents may be passwords or keys. */
export function isSecret({ kind }: Difference): boolean {
  return !NON_SECRET_KINDS.has(kind);
}

/** Converts the changes that the API lists in a preview or a version. */
export function differencesIn(
  changes: readonly Change[],
  records: readonly RecordChange[] = [],
): Difference[] {
  return [
    ...changes.map((change) => ({
      kind: change.kind,
      place: labelOfChange(change),
      from: change.before,
      to: change.after,
    })),
    ...records.flatMap(({ kind, path, before, after }) =>
      recordDifferences(`${kind} ${path}`, before, after).map(
        (one): Difference => (isKnownRecord(kind, one) ? one : { ...one, kind: 'unknown' }),
      ),
    ),
  ];
}

/**
 * Whether this release knows the record, and so knows that it has no secret. The record of a boot file is known to have
 * only the size and the hash of the content.
 */
function isKnownRecord(recordKind: string, { member }: Difference): boolean {
  if (recordKind === 'file') return member?.name === 'size' || member?.name === 'sha256';
  return ['host', 'session', 'range', 'network', 'profile', 'tenant', 'exposure'].includes(recordKind);
}

/** One difference for each field of a record that changes. Null means no record, undefined an unknown one. */
export function recordDifferences(record: string, before: unknown, after: unknown): Difference[] {
  const [from, to] = [fieldTextsOf(before), fieldTextsOf(after)];
  // A record whose fields all have their defaults has the key null, with the text `(defaults)`. That is a difference
  // only if the record is added or removed.
  if ([before, after].every((one) => typeof one === 'object' && one !== null))
    for (const fields of [from, to]) fields.delete(null);
  const differences = differencesBetween(from, to, (name) =>
    name === null
      ? { kind: 'record', place: record }
      : { kind: 'record', place: `${name} of ${record}`, member: { name, record } },
  );
  return differences.map((one) => (after === undefined ? { ...one, to: undefined } : one));
}

/**
 * Returns the texts of a record's fields, without those that are unset, false or empty. The key null stands for the
 * record itself.
 */
function fieldTextsOf(record: unknown): Map<string | null, string> {
  if (record === null || record === undefined) return new Map();
  if (typeof record !== 'object') return new Map([[null, String(record)]]);
  const fields = Object.entries(record)
    .map(
      ([field, value]) =>
        [field, field === 'enrolled' && value ? enrolledText(value) : fieldText(value)] as const,
    )
    .filter(([, text]) => text !== '');
  return new Map<string | null, string>(fields.length === 0 ? [[null, '(defaults)']] : fields);
}

function fieldText(value: unknown): string {
  if (value === null || value === undefined || value === false) return '';
  if (Array.isArray(value))
    return value.map((item) => (item?.mode === undefined ? fieldText(item) : ruleText(item))).join(', ');
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Describes the VM of an enrolled host. Its owner has chosen the name, so the name is quoted. */
export function enrolledText({ vm, uuid, network }: Enrolled): string {
  return `the VM ${JSON.stringify(vm)} in ${network}, UUID ${uuid}`;
}

export function dataDifference(path: string, { from, to }: Pick<Difference, 'from' | 'to'>): Difference {
  return { kind: 'data', place: path, from, to };
}

/** The part of a difference that says what changes. */
type Subject = Omit<Difference, 'from' | 'to'>;

export function bootFileSubject(host: string, name: string): Subject {
  return { kind: 'file', place: `file ${host}/${name}`, file: { host, name } };
}

/** Compares texts by key. */
export function differencesBetween<Key>(
  before: ReadonlyMap<Key, string>,
  after: ReadonlyMap<Key, string>,
  subjectOf: (key: Key) => Subject,
): Difference[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .map((key) => ({ ...subjectOf(key), from: before.get(key) ?? null, to: after.get(key) ?? null }));
}

/** The difference that undoing the change makes. */
export function reversed(difference: Difference): Difference {
  return { ...difference, from: difference.to, to: difference.from };
}

/** Returns the `place` of the difference for a change of the data, a mapping or rules. */
export function labelOfChange({ kind, path }: Pick<Change, 'kind' | 'path'>): string {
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

/**
 * Returns a clause such as `, all in /roles` for a version whose changes are too large to list. Empty if the branches
 * are unknown.
 */
export function describeChangedBranches({ within = [] }: HistoryEntry): string {
  return within.length === 0 ? '' : `, all in ${within.map(labelOfChange).map(printable).join(' and ')}`;
}

/** Says why an entry has no list of changes. */
export function describeUnlisted(entry: HistoryEntry): string {
  if (entry.trimmed) return `changes that the history no longer lists${describeChangedBranches(entry)}`;
  return entry.undo
    ? `too many changes to list${describeChangedBranches(entry)}`
    : 'changes that the history did not keep';
}

/** Compares the settings of a network. Null stands for no settings. */
export function networkDifferences(
  name: string,
  before: NetworkSettings | null,
  after: NetworkSettings | null,
): Difference[] {
  return recordDifferences(`network ${name}`, before, after);
}
