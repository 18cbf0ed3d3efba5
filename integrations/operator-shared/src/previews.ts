import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import type {
  Batch,
  BatchOperation,
  BatchPatch,
  Change,
  HistoryEntry,
  JsonValue,
  MetadManageClient,
  RecordChange,
  WritePreview,
  WriteResult,
} from '@metad/metad-api/client';
import { MetadError } from '@metad/metad-api/client';
import { type Difference, differencesIn, recordDifferences, reversed } from './differences.ts';
import { listUpTo } from './text.ts';

// metadctl and the console plan a write themselves, then request a preview from the cluster: a dry run that lists its
// changes. These functions combine a plan with its preview.

/** A batch that is ready to be sent, with the differences and warnings to show before. */
export interface BatchPlan {
  readonly differences: readonly Difference[];
  readonly warnings?: readonly string[];
  readonly batch: Batch<BatchOperation | BatchPatch>;
}

export function joinPlans(plans: readonly BatchPlan[]): BatchPlan {
  return {
    differences: plans.flatMap(({ differences }) => differences),
    warnings: plans.flatMap(({ warnings = [] }) => warnings),
    batch: { if: plans.flatMap(({ batch }) => batch.if ?? []), do: plans.flatMap(({ batch }) => batch.do) },
  };
}

/** The fields of a host that the cluster may change although the write does not name them. */
const DERIVED_FIELDS = ['networks', 'instanceId', 'tenant'];

/**
 * Returns the changes in a preview that the plan does not list. `planned` has the path or label (`place`) of each
 * difference in the plan. For records (hosts, ranges, networks) and boot files, only side effects are returned: a plan
 * lists the intended changes itself, under labels that may differ from those of the preview.
 */
export function unplannedDifferences(
  planned: ReadonlySet<string>,
  { changes, records = [] }: WritePreview,
): Difference[] {
  const sideEffects = records.flatMap(({ kind, path, before, after }) =>
    kind === 'host' && before && after
      ? recordDifferences(`host ${path}`, derivedFieldsOf(before), derivedFieldsOf(after))
      : kind === 'exposure'
        ? recordDifferences(`exposure ${path}`, before, after)
        : [],
  );
  return [...differencesIn(changes), ...sideEffects, ...departureDifferences(changes, records)].filter(
    ({ place }) => !planned.has(place),
  );
}

/**
 * Returns the differences that an undo makes, or null if they are too many to list. Without a preview, it reverses the
 * version's own changes, which is wrong where later writes have changed the same paths.
 */
export function undoDifferences(
  entry: HistoryEntry | null,
  preview: WritePreview | null,
): Difference[] | null {
  if (preview !== null) return preview.truncated ? null : differencesIn(preview.changes, preview.records);
  return entry?.changed ? differencesIn(entry.changed, entry.records).map(reversed) : null;
}

/** Sends an undo that overwrites only the changes in the preview `shown`, and fails with `preconditionFailed` otherwise. */
export async function undoAsShown(
  client: Pick<MetadManageClient, 'undo' | 'dryRun'>,
  version: number,
  shown: WritePreview | null,
  options: NonNullable<Parameters<MetadManageClient['undo']>[1]>,
): Promise<WriteResult> {
  const { overwrite = false, expose = false, signal } = options;
  if (shown === null || !overwrite) return client.undo(version, options);
  try {
    return await client.undo(version, { ...options, reviewedAt: shown.version });
  } catch (error) {
    if (!(error instanceof MetadError) || ![400, 409].includes(Number(error.status))) throw error;
  }
  // A cluster with nodes of 0.11.0 refuses the condition, so the preview is repeated instead.
  const textOf = ({ changes, records, truncated }: WritePreview) =>
    JSON.stringify([changes, records, truncated]);
  if (textOf(shown) !== textOf(await client.dryRun.undo(version, { overwrite, expose, signal })))
    throw new MetadError('preconditionFailed', 'the undo would overwrite other changes now', { status: 412 });
  return client.undo(version, options);
}

/** Warns of the old values that an undo does not restore. A preview omits or deletes them, without giving the reason. */
export function unrestoredWarnings(entry: HistoryEntry | null, preview: WritePreview | null): string[] {
  if (preview === null || preview.truncated) return [];
  const restored = new Set(
    preview.changes.filter(({ kind, after }) => kind === 'data' && after !== null).map(({ path }) => path),
  );
  const paths = (entry?.changed ?? [])
    .filter(({ kind, path, before }) => kind === 'data' && before !== null && !restored.has(path))
    .map(({ path }) => path);
  if (paths.length === 0) return [];
  return [
    `this undo does not restore ${listUpTo(3, paths)}, because the old value belonged to a lease or is already back`,
  ];
}

/**
 * Returns a difference for each address that leaves its host because the key `node` of its mapping, which leads to the
 * host's data at `/nodes/NAME`, gets another target.
 */
function departureDifferences(changes: readonly Change[], records: readonly RecordChange[]): Difference[] {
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

export function addressesOf(host: JsonValue | undefined): readonly string[] {
  return allAddressesOf({ addresses: [], ...Object(host) });
}

function derivedFieldsOf(host: JsonValue): object {
  return Object.fromEntries(Object.entries(Object(host)).filter(([field]) => DERIVED_FIELDS.includes(field)));
}
