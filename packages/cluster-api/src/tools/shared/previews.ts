import type {
  Batch,
  BatchOperation,
  BatchPatch,
  Change,
  HistoryEntry,
  JsonValue,
  RecordChange,
  WritePreview,
} from '@metad/metad-api/client';
import { type Difference, differencesIn, recordDifferences, reversed } from './differences.ts';

/** A write, and its changes in the operator's words. */
export interface BatchPlan {
  readonly differences: readonly Difference[];
  readonly warnings?: readonly string[];
  readonly batch: Batch<BatchOperation | BatchPatch>;
}

/** The members of a host that the cluster may change on its own account. */
const DERIVED = ['networks', 'instanceId', 'tenant'];

/** The changes in a preview that a plan lacks. A plan has its own words for records and files, and names all of those. */
export function unplanned(
  planned: ReadonlySet<string>,
  { changes, records = [] }: WritePreview,
): Difference[] {
  const derived = records.flatMap(({ kind, path, before, after }) =>
    kind === 'host' && before && after
      ? recordDifferences(`host ${path}`, derivedOf(before), derivedOf(after))
      : [],
  );
  return [...differencesIn(changes), ...derived, ...departures(changes, records)].filter(
    ({ place }) => !planned.has(place),
  );
}

/**
 * What an undo changes; null if that is too much to list. Without a preview it is the version in reverse, which is wrong
 * where later writes have changed the same places.
 */
export function undoDifferences(
  entry: HistoryEntry | null,
  preview: WritePreview | null,
): Difference[] | null {
  if (preview !== null) return preview.truncated ? null : differencesIn(preview.changes, preview.records);
  return entry?.changed ? differencesIn(entry.changed, entry.records).map(reversed) : null;
}

/** The addresses that leave their hosts because their key `node` leads to another one. */
function departures(changes: readonly Change[], records: readonly RecordChange[]): Difference[] {
  const ownersIn = (side: 'before' | 'after') =>
    new Map(
      records.flatMap((one) =>
        one.kind === 'host' ? addressesOf(one[side]).map((address) => [address, one.path] as const) : [],
      ),
    );
  const [before, after] = [ownersIn('before'), ownersIn('after')];
  return changes.flatMap(({ kind, path, after: target }) => {
    const address = /^\/([^/]+)\/node$/.exec(path)?.[1] ?? '';
    const from =
      kind === 'mapping' && target !== null && !after.has(address) ? before.get(address) : undefined;
    return from === undefined ? [] : [{ kind: 'record', place: `host of ${address}`, from, to: null }];
  });
}

function addressesOf(host: JsonValue | undefined): readonly string[] {
  return Object(host).addresses ?? [];
}

function derivedOf(host: JsonValue): object {
  return Object.fromEntries(Object.entries(Object(host)).filter(([member]) => DERIVED.includes(member)));
}
