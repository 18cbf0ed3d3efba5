import { profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile, MetadManageClient } from '@metad/metad-api/client';

export type StoredFiles = ReadonlyMap<BootFile, Uint8Array>;

/** Reads a boot file as it is stored. Its owner is the name of a host, or the path of a profile. */
export function readStoredFile(
  client: MetadManageClient,
  owner: string,
  file: BootFile,
  options: Parameters<MetadManageClient['hosts']['file']>[2],
) {
  const profile = profileNameOf(owner);
  return (profile === null ? client.hosts : client.profiles).file(profile ?? owner, file, options);
}

export async function readStoredFiles(
  owner: string,
  files: readonly BootFile[] | undefined,
  { client, signal }: { readonly client: MetadManageClient; readonly signal: AbortSignal },
): Promise<StoredFiles> {
  const stored = new Map<BootFile, Uint8Array>();
  for (const file of files ?? []) {
    const state = await readStoredFile(client, owner, file, { signal });
    if (state.found) stored.set(file, state.value);
  }
  return stored;
}
