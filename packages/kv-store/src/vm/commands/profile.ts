// A profile is stored once: a host has only the names of its profiles, and each read derives the rest from that list.
// The tools use this module too, also in a browser.

import type { Operations, Precondition } from '../../commands/command.ts';
import { isAtOrBelow } from '../../commands/path.ts';
import { dataPathOf } from './registry.ts';

/** The form of a profile's name. It has no comma, so that a list needs no quotes. */
export const PROFILE_NAME = /^[a-zA-Z\d][\w.-]{0,62}$/;
export const MAX_HOST_PROFILES = 16;

/** A host reads the data of its profiles as layers of this mapping key. The key is never stored. */
export const PROFILE_KEY = '/profile';
/** The data of all profiles are below this path. */
export const PROFILES = '/profiles';

/** The path of a profile's data. It is also the owner of the profile's boot files. */
export function profilePathOf(name: string): string {
  return `${PROFILES}/${name}`;
}

/** The branch of the data that a precondition of the kind `hostData` or `profileData` stands for; otherwise null. */
export function dataPathOfCondition({ tree, path }: Pick<Precondition, 'tree' | 'path'>): string | null {
  if (tree === 'hostData') return dataPathOf(path.slice(1));
  return tree === 'profileData' ? profilePathOf(path.slice(1)) : null;
}

/**
 * The owner of the boot file with the record `OWNER/FILE`: the name of a host, or the path of a profile. Only a
 * profile's path contains slashes.
 */
export function fileOwnerOf(record: string): string {
  return record.slice(0, record.lastIndexOf('/'));
}

/** Returns the profile's name if this owner of boot files is a profile, or null if it is a host. */
export function profileNameOf(owner: string): string | null {
  return owner.startsWith(`${PROFILES}/`) ? owner.slice(PROFILES.length + 1) : null;
}

/** For scopes and for an erase, the boot files of a host or a profile are treated as data at this path. */
export function bootPathOf(owner: string): string {
  return `${profileNameOf(owner) === null ? dataPathOf(owner) : owner}/cloud-init`;
}

/**
 * Whether the boot file with the record `OWNER/FILE` is at or below a path. The file is treated as `FILE` below
 * `bootPathOf(OWNER)`. A profile's file also matches its exact record, such as `/profiles/web/user-data`, because the
 * history shows that name and it looks like a path.
 */
export function isFileAtOrBelow(record: string, path: string): boolean {
  const owner = fileOwnerOf(record);
  return record === path || isAtOrBelow(bootPathOf(owner) + record.slice(owner.length), path);
}

/** The owners whose boot files a host gets. Later owners take precedence. */
export function fileOwnersOf(host: string, profiles: readonly string[] = []): string[] {
  return [...profiles.map(profilePathOf), host];
}

/** Both files describe the guest's network, so either file of a later owner replaces both files of an earlier owner. */
const NETWORK_FILES = ['network-config', 'network_data.json'];

/** An owner with the option `merge` adds these files to those of the earlier owners. */
export const JOINED_FILES: readonly string[] = ['user-data', 'vendor-data'];

export type OwnerReader = (
  kind: 'host' | 'profile',
  name: string,
) => { readonly merge?: boolean | undefined } | null | undefined;

export function ownerMerges(owner: string, read: OwnerReader): boolean {
  const profile = profileNameOf(owner);
  return read(profile === null ? 'host' : 'profile', profile ?? owner)?.merge === true;
}

/**
 * Returns the boot files that a host gets, sorted by name and then in the order of the owners. A file replaces those of
 * the earlier owners, with two exceptions: `meta-data`, whose top-level keys are merged, and the `JOINED_FILES` of an
 * owner that `merges`.
 */
export function winningFiles<File extends { readonly name: string }>(
  owners: readonly string[],
  filesOf: (owner: string) => readonly File[],
  merges: (owner: string) => boolean,
): (File & { readonly owner: string })[] {
  const slots = new Map<string, (File & { readonly owner: string })[]>();
  for (const owner of owners)
    for (const file of filesOf(owner)) {
      const slot = NETWORK_FILES.includes(file.name) ? 'network' : file.name;
      const earlier = slots.get(slot);
      const adds =
        earlier &&
        (slot === 'meta-data' ||
          earlier[0]?.owner === owner ||
          (JOINED_FILES.includes(slot) && merges(owner)));
      if (adds) earlier.push({ ...file, owner });
      else slots.set(slot, [{ ...file, owner }]);
    }
  return [...slots.values()].flat().sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
}

export function namesProfile(operation: Operations[number]): boolean {
  if (operation.type === 'putHost') return operation.profiles !== undefined;
  return operation.type === 'putProfile' || operation.type === 'deleteProfile';
}
