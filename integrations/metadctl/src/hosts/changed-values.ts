import { profilePathOf, winningFiles } from '@metad/kv-store/internal/vm/host-model';
import type { AccessRule, ManagedHost, MetadataTree, MetadataValue } from '@metad/metad-api/client';
import { Access } from '@metad/metad-api/internal/access';
import { readMetaData } from '@metad/metad-api/internal/vm';
import { differencesBetween } from '../../../operator-shared/src/differences.ts';
import { readStoredFiles, type StoredFiles } from '../../../operator-shared/src/hosts/stored-files.ts';
import { statusOf } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { leavesOf } from '../framework/output.ts';
import type { PlannedWrite } from '../framework/write.ts';
import type { HostFlags } from './host-flags.ts';
import { readExistingProfile } from './profiles.ts';

// For `--profile` and `--meta`, a plan shows only the new list of profiles and the hash of the meta-data file. The
// node's preview adds the paths that the host may newly read, but not which layer wins at each of them. The
// layers are the host's profiles and its own files, and later ones win. This file merges them before and after the
// change, and lists the differences. As on a node, the rules apply to each layer before the merge, so a forbidden value
// hides nothing.

/** The rules of a host. Null if it has none. */
type Rules = readonly AccessRule[] | null;

/** Returns a function that adds the values that `--profile`, `--meta` and `--merge` change to the plan of a host. */
export function changedValuesAdder(
  { profile: list, meta, merge: merges }: HostFlags,
  session: ManageSession,
) {
  const { client, signal } = session;
  const profiles = new Map<string, (rules: Rules) => MetadataTree>();
  const owners = new Map<string, Pick<ManagedHost, 'files' | 'merge'>>();
  const readProfile = async (name: string) => {
    const { value: record } = await readExistingProfile(name, session);
    const path = profilePathOf(name);
    const data = list && (await client.data.get(path, { signal }));
    owners.set(`profile ${name}`, record);
    const layer = layerOf(await readStoredFiles(path, record.files, session));
    return (rules: Rules) => {
      const profile = data?.found ? readable(data.value, path, Access.ofRules(rules ?? [], [path])) : null;
      return profile === null ? layer : { ...layer, self: { profile } };
    };
  };
  const valuesOf = async (names: readonly string[], own: StoredFiles, rules: Rules, ownMerges = false) => {
    for (const name of names) if (!profiles.has(name)) profiles.set(name, await readProfile(name));
    const ownerOf = (origin: string) => owners.get(origin) ?? { files: [...own.keys()], merge: ownMerges };
    const files = winningFiles(
      [...names.map((name) => `profile ${name}`), 'its own'],
      (origin) => ownerOf(origin).files.map((name) => ({ name })),
      (origin) => ownerOf(origin).merge === true,
    );
    const layers = [
      ...names.map((name) => profiles.get(name)?.(rules) ?? {}),
      layerOf(own),
      originsOf(files),
    ];
    return new Map(leavesOf(layers.reduce<MetadataValue>(merge, {})));
  };
  return async (
    plan: PlannedWrite,
    record: ManagedHost,
    rules: readonly [before: Rules, after: Rules],
    files?: StoredFiles,
  ): Promise<PlannedWrite> => {
    if ((list ?? meta ?? merges) === undefined || plan.differences.length === 0) return plan;
    const [before, after] = [record.profiles ?? [], list ?? record.profiles ?? []];
    try {
      const stored = await readStoredFiles(record.name, record.files, session);
      const changes = differencesBetween(
        await valuesOf(before, stored, rules[0], record.merge),
        await valuesOf(after, files ?? stored, rules[1], merges ?? record.merge),
        (path) => ({ kind: 'data', place: `${path} of host ${record.name}` }),
      );
      return { ...plan, differences: [...plan.differences, ...changes] };
    } catch (error) {
      if (statusOf(error) !== 403) throw error;
      const warning =
        'this credential is not allowed to read some boot files or profiles, so changed values are not shown';
      return { ...plan, warnings: [...(plan.warnings ?? []), warning] };
    }
  };
}

function layerOf(files: StoredFiles): MetadataTree {
  const read = readMetaData(Buffer.from(files.get('meta-data') ?? []));
  const plain = (_: string, one: { text?: string }) =>
    one instanceof Map ? Object.fromEntries(one) : (one.text ?? one);
  const values = [...(read.type === 'ok' ? read.value.fields : [])].map(([key, value]) => [
    `meta-data/${key}`,
    JSON.stringify(value, plain).replace(/^"(.*)"$/s, '$1'),
  ]);
  return { nocloud: Object.fromEntries(values) };
}

/** Where each file but `meta-data` comes from. The two network files are treated as one. */
function originsOf(files: readonly Record<'name' | 'owner', string>[]): MetadataTree {
  const byName = Map.groupBy(
    files.filter(({ name }) => name !== 'meta-data'),
    ({ name }) => name,
  );
  const origins = [...byName].map(([name, parts]) => [
    name === 'network_data.json' ? 'network-config' : name,
    parts.map(({ owner }) => owner).join(' + '),
  ]);
  return { nocloud: Object.fromEntries(origins) };
}

/** The part of the data at `path` that a host may read, or null if there is none. */
function readable(data: MetadataValue, path: string, access: Access): MetadataValue | null {
  if (typeof data === 'string') return access.allows(path) ? data : null;
  const children = Object.entries(data)
    .map(([name, one]) => [name, readable(one, `${path}/${name}`, access)])
    .filter(([, one]) => one !== null);
  return children.length === 0 ? null : Object.fromEntries(children);
}

/** Merges two layers as a node does: only branches merge, and a list is not a branch. */
function merge(earlier: MetadataValue | undefined, later: MetadataValue): MetadataValue {
  if (!isBranch(earlier) || !isBranch(later)) return later;
  const merged = Object.entries(later).map(([name, one]) => [name, merge(earlier[name], one)]);
  return { ...earlier, ...Object.fromEntries(merged) };
}

function isBranch(value: MetadataValue | undefined): value is MetadataTree {
  const names = typeof value === 'object' ? Object.keys(value) : null;
  return names !== null && (names.length === 0 || names.some((name, at) => name !== String(at)));
}
