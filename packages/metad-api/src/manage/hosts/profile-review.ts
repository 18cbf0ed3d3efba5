import {
  type ContentCommand,
  isAtOrBelow,
  type Operations,
  type StateView,
  segmentsOf,
} from '@metad/kv-store';
import {
  type AccessChange,
  type Grant,
  PROFILES,
  type PutProfile,
  profilePathOf,
} from '@metad/kv-store/internal';
import type { Steps } from '../../steps.ts';
import type { Access } from '../../view/access.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { ANY, accessOf, allowedPaths } from '../isolation/host-visibility.ts';

// The warnings about sharing. Those about the content of boot files are in `file-warnings.ts`.

const HOSTS_PER_STEP = 256;
const MAX_WARNINGS = 5;
/** A rule that covers all profiles is compared with this many. */
const MAX_COMPARED = 100;

/** Compares the write of a profile with the state before it. */
export function* warningsOfProfile(
  view: StateView,
  { name, files }: PutProfile,
  operations: readonly ContentCommand[],
): Iterable<string> {
  const [registry, path, profile] = [view.registry(), profilePathOf(name), JSON.stringify(name)];
  if (registry.profile(name) === undefined) {
    const isReplaced = operations.some(
      (one) => one.type === 'replace' && one.tree === 'data' && isAtOrBelow(path, one.path),
    );
    if (!isReplaced && view.leavesPage('data', path, { after: null, limit: 1 }).length > 0)
      yield `${path} has data from before the profile ${profile}; each host that gets the profile reads them`;
    return;
  }
  const keepsFiles =
    files === undefined ||
    (files.length === registry.files(path).length &&
      files.every(([file, content]) => registry.row('file', `${path}/${file}`)?.value === content));
  if (!keepsFiles && registry.hostsBy('user', name, { limit: 1 }).length > 0)
    yield `the boot files of ${profile} reach only first boots; VMs that have booted follow its data, through the agent`;
}

/** The tenant that a write gives to a profile, by the profile's name. */
export type NewTenants = ReadonlyMap<string, string>;

/** Compares a write with the state before it. */
export function findNewTenants(view: StateView, operations: Operations): NewTenants {
  const tenants = new Map<string, string>();
  for (const one of operations)
    if (
      one.type === 'putProfile' &&
      one.tenant !== undefined &&
      one.tenant !== view.registry().profile(one.name)?.tenant
    )
      tenants.set(one.name, one.tenant);
  return tenants;
}

/** Warns if a write or an undo makes a host read the profile of another tenant. */
export function* warningsOfForeignProfiles(
  access: readonly AccessChange[],
  newTenants: NewTenants,
  feed: ChangeFeed,
): Steps<string[]> {
  const warnings: string[] = [];
  const changedHosts = new Set<string>();
  let count = 0;
  for (const change of access) {
    if (warnings.length < MAX_WARNINGS) warnings.push(...warningsOfGrants(change, feed));
    if (++count % HOSTS_PER_STEP === 0) yield;
    if (change.type !== 'host') continue;
    const { name: host, before, after } = change;
    changedHosts.add(host);
    if (after?.profiles === undefined || warnings.length >= MAX_WARNINGS) continue;
    for (const name of after.profiles) {
      if (before?.tenant === after.tenant && before.profiles?.includes(name) && !newTenants.has(name))
        continue;
      const owner = newTenants.get(name) ?? feed.read((view) => view.registry().profile(name)?.tenant);
      if (owner && owner !== after.tenant)
        warnings.push(describe({ name, owner }, { name: host, tenant: after.tenant }));
    }
  }
  for (const [name, owner] of newTenants) {
    for (let after: string | undefined = owner ? '' : undefined; after !== undefined; yield) {
      const users: { name: string; tenant: string }[] = feed.read((view) =>
        view
          .registry()
          .hostsBy('user', name, { after, limit: HOSTS_PER_STEP })
          .map((one) => ({ name: one, tenant: view.registry().host(one)?.tenant ?? '' })),
      );
      const foreign = users.find((one) => one.tenant !== owner && !changedHosts.has(one.name));
      if (foreign !== undefined) warnings.push(describe({ name, owner }, foreign));
      after = foreign === undefined ? users[HOSTS_PER_STEP - 1]?.name : undefined;
    }
  }
  return warnings.slice(0, MAX_WARNINGS);
}

/** Warns if a new mapping or rule shows the data of a profile to a machine of another tenant, or of none. */
function* warningsOfGrants(change: AccessChange, feed: ChangeFeed): Iterable<string> {
  if (change.type !== 'host' && change.type !== 'client' && change.type !== 'range') return;
  const grantsOf = (state: typeof change.after): Grant[] =>
    state === null
      ? []
      : 'addresses' in state
        ? [...state.addresses.map(([, grant]) => grant), ...(state.parked ? [state.parked] : [])]
        : [state];
  const [before, after] = [grantsOf(change.before), grantsOf(change.after)];
  const named = after.flatMap(allowedPaths).flatMap((path) => {
    const [top = ANY, name = ANY] = segmentsOf(path);
    return top === ANY || `/${top}` === PROFILES ? name : [];
  });
  if (named.length === 0) return;
  const [was = '', tenant = ''] = change.type === 'host' ? [change.before?.tenant, change.after?.tenant] : [];
  const [old, next] = [before.map((one) => accessOf(one)), after.map((one) => accessOf(one))];
  const profiles = feed.read((view) => {
    const names = named.includes(ANY)
      ? view.registry().names('profile', { limit: MAX_COMPARED })
      : [...new Set(named)];
    return names.map((name) => ({ name, owner: view.registry().profile(name)?.tenant }));
  });
  for (const { name, owner } of profiles) {
    const shows = (access: Access) => access.searchPaths(profilePathOf(name)).length > 0;
    if (owner && owner !== tenant && next.some(shows) && !(was === tenant && old.some(shows)))
      return yield describe({ name, owner }, { name: change.name, tenant });
  }
}

function describe(
  profile: Readonly<Record<'name' | 'owner', string>>,
  host: Readonly<Record<'name' | 'tenant', string>>,
): string {
  const its = host.tenant === '' ? 'has no tenant' : `has the tenant ${JSON.stringify(host.tenant)}`;
  return `${JSON.stringify(host.name)} ${its}, but reads the profile ${JSON.stringify(profile.name)} of the tenant ${JSON.stringify(profile.owner)}`;
}
