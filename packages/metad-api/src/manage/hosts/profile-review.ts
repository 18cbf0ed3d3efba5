import { type ContentCommand, isAtOrBelow, type Operations, type StateView } from '@metad/kv-store';
import { type PutHost, type PutProfile, profilePathOf } from '@metad/kv-store/internal';
import { inTurns, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';

// The warnings about sharing. Those about the content of boot files are in `file-warnings.ts`.

const HOSTS_PER_STEP = 256;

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

/** Warns if a write gives a host a profile of another tenant, or gives it another tenant than that of a profile. */
export function* warningsOfForeignProfiles(
  view: StateView,
  put: PutHost,
  written: ReadonlyMap<string, PutProfile>,
): Iterable<string> {
  if ((put.profiles ?? put.tenant) === undefined) return;
  const registry = view.registry();
  const host = registry.host(put.name);
  const tenant = put.tenant ?? host?.tenant ?? '';
  for (const name of put.profiles ?? host?.profiles ?? []) {
    const owner = written.get(name)?.tenant ?? registry.profile(name)?.tenant ?? '';
    const isNew = tenant !== host?.tenant || !host.profiles?.includes(name);
    if (isNew && owner !== '' && owner !== tenant)
      yield describe({ name, owner }, { name: put.name, tenant });
  }
}

/** Warns if a write gives a profile a tenant, and a host of another one has that profile. */
export function warningsOfNewTenants(operations: Operations, feed: ChangeFeed): Promise<string[]> {
  return inTurns(findForeignUsers(operations, feed));
}

function* findForeignUsers(operations: Operations, feed: ChangeFeed): Steps<string[]> {
  const warnings: string[] = [];
  const tenants = new Map(
    operations.flatMap((one) => (one.type === 'putHost' ? [[one.name, one.tenant]] : [])),
  );
  for (const operation of operations) {
    if (operation.type !== 'putProfile' || !operation.tenant) continue;
    const { name, tenant: owner } = operation;
    for (let after: string | undefined = ''; after !== undefined; yield) {
      const users: { name: string; tenant: string }[] = feed.read((view) =>
        view
          .registry()
          .hostsBy('user', name, { after, limit: HOSTS_PER_STEP })
          .map((one) => ({ name: one, tenant: tenants.get(one) ?? view.registry().host(one)?.tenant ?? '' })),
      );
      const foreign = users.find(({ tenant }) => tenant !== owner);
      if (foreign !== undefined) warnings.push(describe({ name, owner }, foreign));
      after = foreign === undefined ? users[HOSTS_PER_STEP - 1]?.name : undefined;
    }
  }
  return warnings;
}

function describe(
  profile: Readonly<Record<'name' | 'owner', string>>,
  host: Readonly<Record<'name' | 'tenant', string>>,
): string {
  const its = host.tenant === '' ? 'has no tenant' : `has the tenant ${JSON.stringify(host.tenant)}`;
  return `${JSON.stringify(host.name)} ${its}, but reads the profile ${JSON.stringify(profile.name)} of the tenant ${JSON.stringify(profile.owner)}`;
}
