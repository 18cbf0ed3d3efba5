import { findDifferences, type StateDifference, type StateDifferences } from '@metad/kv-store/internal';
import { INDEX_KINDS } from '@metad/kv-store/internal/vm';
import { plural, printable } from '../../../operator-shared/src/text.ts';

/** Maximum number of differences that are listed for two files. */
const MAX_LISTED = 100;

export interface ComparedFile {
  readonly file: string;
  /** What the operator calls it. */
  readonly name: string;
  /** The cluster's id. Null for a node's state file, and for a backup that was created from such a file. */
  readonly cluster: string | null;
}

export interface Outcome {
  readonly isSame: boolean;
  /** For people; null if nothing at all differs. Has names and paths, but no value. */
  readonly text: string | null;
}

/** Compares all rows of two files. They have the same data only if they have the same version. */
export function compareFiles(one: ComparedFile, other: ComparedFile): Outcome {
  if (one.cluster !== null && other.cluster !== null && one.cluster !== other.cluster) {
    const text = `cannot compare ${one.name} of cluster ${one.cluster} with ${other.name} of cluster ${other.cluster}`;
    return { isSame: false, text };
  }
  const found = findDifferences([one.file, other.file], MAX_LISTED);
  const { versions, counts, listed, unreadable } = found;
  const isSame = versions[0] === versions[1] && counts.none === 0 && unreadable.length === 0;
  if (isSame && listed.length === 0) return { isSame, text: null };
  const unlisted = counts.none + counts.unknown + counts.write - listed.length;
  const lines = [
    ...listed.map((difference) => describe(difference, { first: one.name, second: other.name })),
    ...(unlisted > 0 ? [`and ${unlisted} more`] : []),
    ...unreadable.map((table) => `the table ${table} is too damaged to be compared`),
  ];
  return { isSame, text: [summarize(found, [one, other]), ...lines].join('\n  ') };
}

/** A list for a recovery is longer, because the operator may have to repeat every write in it. */
const MAX_LISTED_FOR_RECOVERY = 10_000;
/** The kinds of rows that only record other changes. */
const BOOKKEEPING = /^(position|history|requests|undo|kept.*)$/;

/** Lists the data that differs between two copies whose histories may have diverged. */
export function listDifferences(
  one: Omit<ComparedFile, 'cluster'>,
  other: Omit<ComparedFile, 'cluster'>,
): string {
  const { listed, counts } = findDifferences([one.file, other.file], MAX_LISTED_FOR_RECOVERY, {
    ignoresVersions: true,
  });
  const unlisted = counts.none + counts.unknown + counts.write - listed.length;
  const lines = listed
    .filter(({ kind }) => !BOOKKEEPING.test(kind))
    .map((row) => describe({ ...row, cause: 'none' }, { first: one.name, second: other.name }));
  const heading = printable(`Differences between ${one.name} and ${other.name}:`);
  return [heading, ...lines.sort(), ...(unlisted > 0 ? [`and ${unlisted} more`] : [])].join('\n  ');
}

function summarize(
  { versions, counts, unreadable }: StateDifferences,
  files: readonly ComparedFile[],
): string {
  const [one, other] = files.map(({ name }) => name);
  const differences = plural(counts.none, 'difference');
  if (versions[0] !== versions[1]) {
    const apart = `${one} is at version ${versions[0]}, and ${other} at version ${versions[1]}`;
    if (counts.none > 0)
      return `${apart}; they have ${differences} that the writes in between cannot explain, so one of the backups is damaged`;
    // The usual advice, to take both backups again, does not apply to a file that no running cluster has created.
    if (files.some(({ cluster }) => cluster === null)) {
      if (unreadable.length > 0) return `${apart}, and not everything can be compared`;
      const doubt =
        counts.unknown > 0 ? ', but check the differences marked "perhaps written in between"' : '';
      return `${apart}; no difference points to damage${doubt}`;
    }
    return `${apart}, so not everything can be compared; take both backups again while no client writes`;
  }
  if (counts.none > 0)
    return `${one} and ${other} differ in their content, although both are at version ${versions[0]}: ${differences}`;
  if (unreadable.length > 0) return `cannot compare all of ${one} with ${other}`;
  return `${one} and ${other} differ only in records that can change without a new data version`;
}

const KINDS = new Map([
  ['file', 'boot file'],
  ['session', 'session mode'],
  ['left', 'tenant of the data at'],
  ['tenant', 'tenant of the data at'],
  ['settings', 'setting'],
  ['requests', 'idempotency key number'],
  ['history', 'history of version'],
  ['undo', 'undo of version'],
  ['kept', 'undo of version'],
  ['position', 'digest, time or membership'],
  ...INDEX_KINDS.map((index) => [index, `index of hosts: ${index}`] as const),
]);

const CAUSES = { none: '', unknown: ' (perhaps written in between)', write: ' (written in between)' };

function describe(
  { kind, name, onlyIn, cause }: StateDifference,
  files: { readonly first: string; readonly second: string },
): string {
  const label = KINDS.get(kind) ?? kind.replace(/^kept_(\w+)_(\d+)$/, 'undo of version $2 $1');
  // The name of a credential's setting has the hash of its token.
  const shown = kind === 'settings' ? name.replace(/([0-9a-f]{8})[0-9a-f]{24,}$/, '$1…') : name;
  const how = onlyIn === null ? 'differs' : `only in ${files[onlyIn]}`;
  return `${printable(kind === 'position' ? label : `${label} ${shown}`)}: ${how}${CAUSES[cause]}`;
}
