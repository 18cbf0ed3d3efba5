import { profileNameOf } from '@metad/kv-store/internal/vm/host-model';

/** The largest boot file that the console edits. This is a node's default limit, if each character is one byte. */
export const MAX_FILE_CHARACTERS = 1024 * 1024;

/** Formats the owner of boot files for use in a sentence: `web-1`, or `the profile web`. */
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
