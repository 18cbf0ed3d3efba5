import { hash } from 'node:crypto';
import { dataPathOf } from '@metad/kv-store/internal/vm/host-model';
import type { BatchPatch, BootFile, ManagedHost } from '@metad/metad-api/client';
import { bootFileSubject, differencesBetween } from '../../../operator-shared/src/differences.ts';
import type { Grant } from '../../../operator-shared/src/grant.ts';
import { editGrant } from '../../../operator-shared/src/grant-edit.ts';
import type { Host } from '../../../operator-shared/src/hosts/host.ts';
import type { BootChange } from '../../../operator-shared/src/hosts/host-changes.ts';
import { readStoredFiles, type StoredFiles } from '../../../operator-shared/src/hosts/stored-files.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import { type BootFiles, instanceIdIn } from '../framework/boot-files.ts';
import { conflict } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { changedMetaKeys, type MetaValues, withMetaValues } from '../framework/meta-values.ts';
import { leavesOf } from '../framework/output.ts';

// Plans the write of the boot files, such as user-data, for `--cloud-init` of `host add` and `host edit`.
//
// A host stores its boot files as bytes. They replace its seed, if it has one: a branch of the data with boot files, to
// which the mapping key `cloud-init` leads.

const SEED_KEY = '/cloud-init';

function seedPathOf({ name }: Host): string {
  return `${dataPathOf(name ?? '')}${SEED_KEY}`;
}

/** Removes the mapping key of the seed from a grant if there are new boot files. */
export function withoutSeedKey(grant: Grant, host: Host, files: BootFiles | null): Grant {
  if (files === null || grant.mapping.get(SEED_KEY) !== seedPathOf(host)) return grant;
  return editGrant(grant, { path: [[SEED_KEY, null]] });
}

/**
 * Plans to replace all boot files, or a single one. An old seed is removed, because the guest could otherwise still read
 * the secrets in it.
 */
export async function planBoot(
  host: Host,
  { files, ...edits }: { readonly files: BootFiles | null } & BootEdits,
  session: ManageSession,
): Promise<BootChange | null> {
  const { client, signal } = session;
  if (files === null && (edits.meta ?? edits.removes) === undefined) return null;
  const name = String(host.name);
  const stored = await readStoredFiles(name, host.record?.files, session);
  const change = planBootFiles(name, { record: host.record, stored }, { ...files, ...edits });
  if (files === null) return change;
  const path = seedPathOf(host);
  const target = targetOf('/v1/data', path);
  const state = await client.data.get(path, { signal });
  const seed = new Map(state.found ? leavesOf(state.value) : []);
  const inSeed = (below: string) => ({ kind: 'data', place: path + below }) as const;
  return {
    ...change,
    differences: [...change.differences, ...differencesBetween(seed, new Map(), inSeed)],
    warnings: warningsOfFiles(
      'host',
      stored,
      files,
      host.record?.profiles && !edits.meta ? ['user-data', 'meta-data'] : undefined,
    ),
    operations: [...change.operations, ...(state.found ? [{ delete: target }] : [])],
  };
}

interface BootEdits {
  /** The id that the same write sets, if any. */
  readonly instanceId?: string | undefined;
  readonly meta?: MetaValues | undefined;
  /** Stored files that are not kept. */
  readonly removes?: readonly BootFile[] | undefined;
}

/**
 * Returns the warnings of the given boot files. A folder replaces all stored files, so it also warns if the folder
 * is missing a stored file that is listed in `matter`. For a host with profiles, `meta-data` holds its own values, and so
 * matters too, unless `--meta` sets new ones.
 */
export function warningsOfFiles(
  owner: 'host' | 'profile',
  stored: StoredFiles,
  { source, content, keepsOtherFiles, warnings }: BootFiles,
  matter: readonly BootFile[] = ['user-data'],
): readonly string[] {
  const lost = keepsOtherFiles ? [] : matter.filter((file) => stored.has(file) && !content.has(file));
  return [
    ...warnings,
    ...lost.map(
      (file) =>
        `${source} has no ${file}, so the ${owner} loses its existing ${file}; to keep the other boot files, pass a single file instead of a folder`,
    ),
  ];
}

/**
 * Plans the write of boot files. The API replaces them all, so the others are sent again with a single file. `name` is
 * the name of a host, or the path of a profile.
 */
export function planBootFiles(
  name: string,
  { record, stored }: { readonly record: ManagedHost | null; readonly stored: StoredFiles },
  { content = new Map(), keepsOtherFiles = true, ...wanted }: Partial<BootFiles> & BootEdits,
): BootChange {
  const kept = new Map(
    keepsOtherFiles
      ? [...stored].filter(([file]) => !content.has(file) && !wanted.removes?.includes(file))
      : [],
  );
  const files = new Map([...kept, ...content]);
  if (wanted.meta !== undefined) {
    if (content.size === 0 && record?.mapping[SEED_KEY.slice(1)] !== undefined)
      throw conflict(
        `${name} gets its meta-data through the /self mapping key cloud-init, so --meta cannot change it; first give the host its own boot files, with --cloud-init FOLDER`,
      );
    const metaData = withMetaValues(name, files.get('meta-data') ?? Buffer.alloc(0), wanted.meta);
    if (metaData.length > 0) files.set('meta-data', metaData);
    else files.delete('meta-data');
  }
  const summaries = (all: Iterable<readonly [BootFile, Uint8Array]>) =>
    new Map([...all].map(([file, bytes]) => [file, summaryOf(bytes)]));
  const encoded = [...files].map(([file, bytes]) => [
    file,
    { base64: Buffer.from(bytes).toString('base64') },
  ]);
  return {
    differences: differencesBetween(summaries(stored), summaries(files), (file) => ({
      ...bootFileSubject(name, file),
      ...(file === 'meta-data' && { keys: changedMetaKeys(stored.get(file), files.get(file)) }),
    })),
    warnings: [],
    cloudInit: Object.fromEntries(encoded),
    files,
    operations: record === null || wanted.instanceId !== undefined ? [] : keepInstanceId(record, kept),
  };
}

/** A meta-data that is sent again would bring back its old instance id, and the guest would then set itself up again. */
function keepInstanceId({ name, instanceId }: ManagedHost, kept: StoredFiles): BatchPatch[] {
  if ((instanceIdIn(kept) ?? instanceId) === instanceId) return [];
  return [{ patch: targetOf('/v1/hosts', `/${name}`), value: { instanceId } }];
}

function summaryOf(bytes: Uint8Array): string {
  return `${bytes.length} bytes, sha256 ${hash('sha256', bytes).slice(0, 16)}`;
}
