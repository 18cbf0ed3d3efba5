import { PROFILE_KEY, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedProfile } from '@metad/metad-api/client';
import { recordDifferences } from '../differences.ts';
import type { Grant } from '../grant.ts';
import type { BatchPlan } from '../previews.ts';
import { targetOf } from '../values.ts';
import type { BootChange } from './host-changes.ts';

/** Adds the key at which a host reads its profiles. The node derives that key, so the result must never be written. */
export function withProfileKey(grant: Grant, profiles: readonly string[] = []): Grant {
  if (profiles.length === 0) return grant;
  return { ...grant, mapping: new Map([...grant.mapping, [PROFILE_KEY, profiles.map(profilePathOf)]]) };
}

/**
 * Plans to write a profile, or with `wanted` null to remove it. The write fails if the profile has changed since
 * `version`.
 */
export function planProfile(
  { name, before, version }: { name: string; before: ManagedProfile | null; version: number },
  wanted: {
    readonly tenant?: string | undefined;
    readonly merge?: boolean | undefined;
    readonly takeData?: true | undefined;
    readonly boot?: BootChange | null;
  } | null,
): BatchPlan {
  const [place, path] = [`profile ${name}`, `/${name}`];
  const target = targetOf('/v1/profiles', path);
  const conditions = [
    { tree: 'profile', path, ...(before ? { version } : { absent: true as const }) } as const,
  ];
  const { tenant = before?.tenant, merge = before?.merge, boot } = wanted ?? {};
  const present = { tenant: before?.tenant, merge: before?.merge };
  const differences = wanted
    ? [...recordDifferences(place, present, { tenant, merge }), ...(boot?.differences ?? [])]
    : recordDifferences(place, { ...present, files: before?.files }, {});
  if (before === null) differences.unshift({ kind: 'record', place, from: null, to: profilePathOf(name) });
  if (wanted === null) differences.unshift({ kind: 'record', place, from: profilePathOf(name), to: null });
  // Only what changes is sent, because boot files need the scope `admin`.
  const value = {
    ...(tenant !== undefined && tenant !== before?.tenant && { tenant }),
    ...(wanted?.takeData && { takeData: true }),
    ...(merge !== undefined && merge !== (before?.merge ?? false) && { merge }),
    ...(boot?.cloudInit !== undefined && boot.differences.length > 0 && { cloudInit: boot.cloudInit }),
  };
  return {
    differences,
    warnings: boot?.warnings ?? [],
    batch: { if: conditions, do: [wanted ? { put: target, value } : { delete: target }] },
  };
}
