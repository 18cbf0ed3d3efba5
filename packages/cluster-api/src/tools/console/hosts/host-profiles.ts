import { PROFILE_KEY, profilePathOf } from '@metad/kv-store/internal/host-model';
import type { Grant } from '../../shared/grant.ts';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';

/** The field of both host forms for the list of profiles. */
export const PROFILES_FIELD = {
  label: 'Profiles',
  placeholder: 'base web',
  hint: 'Optional. It gets their boot files, and their data at /self/profile. Later ones win, and its own files win over all.',
  limit: MAX_LIST_CHARACTERS,
};

/** Adds the key at which a host reads its profiles. The node derives that key, so the result must never be written. */
export function withProfileKey(grant: Grant, profiles: readonly string[] = []): Grant {
  if (profiles.length === 0) return grant;
  return { ...grant, mapping: new Map([...grant.mapping, [PROFILE_KEY, profiles.map(profilePathOf)]]) };
}
