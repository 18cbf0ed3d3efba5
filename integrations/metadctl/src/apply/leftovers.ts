import { dataPathOf, ownedBranchOf, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { Leftover } from '@metad/metad-api/client';
import { onStatus } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';

// Some branches keep a tenant that no setting shows. Without that tenant, another cluster would show their data to other
// tenants. An export therefore writes the tenant into the host or the profile, and omits data that has neither.

/** Excludes the omitted data from `apply --prune`. Unlike the operator's exclusions, each export replaces this list. */
export const LEFTOVERS_FILE = 'exclude~0.yaml';

export function readLeftovers({ client, signal }: ManageSession): Promise<Leftover[]> {
  // Nodes of 0.11.0 do not have this route.
  return Array.fromAsync(client.leftovers.list({ signal })).catch(onStatus(404, []));
}

/** Returns the state to export, and the branches whose data it omits. */
export function protectLeftovers(
  actual: ActualState,
  leftovers: readonly Leftover[],
): { readonly actual: ActualState; readonly omitted: readonly string[] } {
  if (leftovers.length === 0) return { actual, omitted: [] };
  const tenants = new Map(leftovers.filter(({ owned }) => owned).map(({ path, tenant }) => [path, tenant]));
  const withTenants = <Owner>(owners: ReadonlyMap<string, Owner>, pathOf: (name: string) => string) =>
    new Map(
      [...owners].map(([name, owner]): [string, Owner] => {
        const tenant = tenants.get(pathOf(name));
        return [name, tenant === undefined ? owner : { ...owner, tenant }];
      }),
    );
  const ownerless = new Set(leftovers.filter(({ owned }) => !owned).map(({ path }) => path));
  const [values, omitted] = [new Map<string, string>(), new Set<string>()];
  for (const [path, value] of actual.values) {
    const branch = ownedBranchOf(path) ?? '';
    if (ownerless.has(branch)) omitted.add(branch);
    else values.set(path, value);
  }
  const hosts = withTenants(actual.hosts, dataPathOf);
  const profiles = withTenants(actual.profiles, profilePathOf);
  return { actual: { ...actual, values, hosts, profiles }, omitted: [...omitted].sort() };
}
