import { profileNameOf } from '@metad/kv-store/internal/host-model';
import type { BootFile, MetadManageClient } from '@metad/metad-api/client';

/** The largest boot file that the console edits. This is a node's default limit, if each character is one byte. */
export const MAX_FILE_CHARACTERS = 1024 * 1024;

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

/** Names an owner of boot files in a sentence: `web-1`, or `the profile web`. */
export function describeOwner(owner: string): string {
  const profile = profileNameOf(owner);
  return profile === null ? owner : `the profile ${profile}`;
}

/** Decodes a boot file. Returns null if the bytes are not UTF-8. A byte order mark stays. */
export function textIn(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}
