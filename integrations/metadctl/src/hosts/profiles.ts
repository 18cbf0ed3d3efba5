import type { ManagedProfile } from '@metad/metad-api/client';
import { printable } from '../../../operator-shared/src/text.ts';
import { notFound } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';

const MAX_NAMED = 20;

export async function allProfiles(session: ManageSession): Promise<ManagedProfile[]> {
  const profiles: ManagedProfile[] = [];
  for await (const one of session.client.profiles.list({ signal: session.signal })) profiles.push(one);
  return profiles;
}

/** Reads a profile. If it does not exist, throws a CommandError that lists the existing profiles. */
export async function readExistingProfile(name: string, session: ManageSession) {
  const state = await session.client.profiles.get(name, { signal: session.signal });
  if (state.found) return state;
  const { items } = await session.client.profiles.page({ pageSize: MAX_NAMED + 1, signal: session.signal });
  const names = items.map((one) => one.name);
  throw notFound(describeMissing(name, names));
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

/** Lists each boot file that a host gets, with the profiles that it comes from. `own` has the host's own files. */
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
