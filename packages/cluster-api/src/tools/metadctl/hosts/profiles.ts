import { PROFILES_LEVEL, profilePathOf } from '@metad/kv-store/internal';
import type { ManagedProfile } from '@metad/metad-api/client';
import { recordDifferences } from '../../shared/differences.ts';
import type { BootChange } from '../../shared/hosts/host-changes.ts';
import type { BatchPlan } from '../../shared/previews.ts';
import { printable } from '../../shared/text.ts';
import { targetOf } from '../../shared/values.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { needsUpgrade, nullBelowLevel3 } from '../framework/feature-level.ts';
import type { ManageSession } from '../framework/manage-command.ts';

const MAX_NAMED = 20;

/** Reads the first profiles. Throws a CommandError if the node's release has none. */
export async function firstProfiles({ client, signal }: ManageSession): Promise<readonly ManagedProfile[]> {
  const page = await nullBelowLevel3(client.profiles.page({ pageSize: MAX_NAMED + 1, signal }));
  if (page === null) throw needsUpgrade('a profile', PROFILES_LEVEL);
  return page.items;
}

export async function allProfiles(session: ManageSession): Promise<ManagedProfile[]> {
  await firstProfiles(session);
  const profiles: ManagedProfile[] = [];
  for await (const one of session.client.profiles.list({ signal: session.signal })) profiles.push(one);
  return profiles;
}

/** Reads a profile. Throws a CommandError that names the existing ones if it is missing. */
export async function readExistingProfile(name: string, session: ManageSession) {
  const state = await session.client.profiles.get(name, { signal: session.signal });
  if (state.found) return state;
  const names = (await firstProfiles(session)).map((one) => one.name);
  throw new CommandError(describeMissing(name, names), EXIT.notFound);
}

export function describeMissing(name: string, existing: readonly string[]): string {
  const names = existing.slice(0, MAX_NAMED).join(', ') + (existing.length > MAX_NAMED ? ', …' : '');
  const advice = names === '' ? `create it with metadctl profile set ${name}` : `the profiles are ${names}`;
  return printable(`no profile is called "${name}"; ${advice}`);
}

export async function readProfiles(
  names: readonly string[] | undefined,
  session: ManageSession,
): Promise<ManagedProfile[]> {
  const profiles: ManagedProfile[] = [];
  for (const name of names ?? []) profiles.push((await readExistingProfile(name, session)).value);
  return profiles;
}

/** Names each boot file that a host gets, with the profiles that it comes from. `own` has its own files. */
export function filesWithOrigins(
  own: readonly string[],
  fromProfiles: Readonly<Record<string, readonly string[] | undefined>> = {},
): string[] {
  return [...new Set([...own, ...Object.keys(fromProfiles)])].sort().map((file) => {
    const profiles = fromProfiles[file];
    if (profiles === undefined) return file;
    const origins = [
      ...profiles.map((name) => `profile ${name}`),
      ...(own.includes(file) ? ['its own'] : []),
    ];
    return `${file} (${origins.join(' + ')})`;
  });
}

/**
 * Plans to write a profile, or with `wanted` null to remove it. The write fails if the profile has changed since
 * `version`.
 */
export function planProfile(
  { name, before, version }: { name: string; before: ManagedProfile | null; version: number },
  wanted: { readonly tenant?: string | undefined; readonly boot: BootChange | null } | null,
): BatchPlan {
  const [place, path] = [`profile ${name}`, `/${name}`];
  const target = targetOf('/v1/profiles', path);
  const conditions = [
    { tree: 'profile', path, ...(before ? { version } : { absent: true as const }) } as const,
  ];
  const { tenant = before?.tenant, boot } = wanted ?? {};
  const differences = wanted
    ? [...recordDifferences(place, { tenant: before?.tenant }, { tenant }), ...(boot?.differences ?? [])]
    : recordDifferences(place, { tenant: before?.tenant, files: before?.files }, {});
  if (before === null) differences.unshift({ kind: 'record', place, from: null, to: profilePathOf(name) });
  if (wanted === null) differences.unshift({ kind: 'record', place, from: profilePathOf(name), to: null });
  // Only what changes is sent, because boot files need the scope `admin`.
  const value = {
    ...(tenant !== undefined && tenant !== before?.tenant && { tenant }),
    ...(boot?.cloudInit !== undefined && boot.differences.length > 0 && { cloudInit: boot.cloudInit }),
  };
  return {
    differences,
    batch: { if: conditions, do: [wanted ? { put: target, value } : { delete: target }] },
  };
}
