import type { Grant } from '@metad/kv-store/internal';
import { ALLOW, mappedPaths, segmentsOf } from '@metad/kv-store/internal/portable';
import { dataPathOf, type HostAccess } from '@metad/kv-store/internal/vm';
import { Access } from '../../core/view/access.ts';

// The basis of the isolation warnings: which hosts' data (`/nodes/NAME`) a grant shows, and which machines are foreign
// to a host. A machine is whatever reads through an address or a range.

/** A path segment that no real path has. It stands for a wildcard, and for all names that no rule mentions. */
export const ANY = '\0';

/** The network and the tenant of a machine. The tenant is empty if the machine has none. */
export interface NetworkAndTenant {
  readonly network: string;
  readonly tenant: string;
}

/** The networks and the tenant of the host that owns some data. */
export type Owner = Pick<HostAccess, 'networks' | 'tenant'>;

/**
 * Whether a machine is outside the networks of a host, or has another tenant. A machine without a tenant is foreign to
 * a host that has one, but a host without a tenant accepts all tenants.
 */
export function isForeign({ network, tenant }: NetworkAndTenant, owner: Owner): boolean {
  return !owner.networks.includes(network) || (owner.tenant !== '' && tenant !== owner.tenant);
}

/** Compiles what a grant allows. Without rules, the targets of its mapping are readable. */
export function accessOf({ mapping, rules }: Grant, profilePaths: readonly string[] = []): Access {
  return rules === null
    ? Access.ofTargets([...mappedPaths(mapping), ...profilePaths])
    : Access.ofRules(rules, profilePaths);
}

/** Returns the paths of the allowing rules, or the mapping's targets if there are no rules. Wildcards become `ANY`. */
export function allowedPaths({ mapping, rules }: Grant): string[] {
  return rules?.flatMap(({ path, mode }) => (mode === ALLOW ? patternOf(path) : [])) ?? mappedPaths(mapping);
}

/** Replaces each wildcard in the path of a rule by `ANY`. */
export function patternOf(rule: string): string {
  return rule.replaceAll(/(?<=\/)\*(?=\/|$)/g, ANY);
}

/**
 * Returns the hosts, except `ownHost`, of whose data the grant shows something at these paths. The name `ANY` in the
 * result stands for all hosts.
 */
export function hostsShown(grant: Grant, ownHost: string | null, paths = allowedPaths(grant)): string[] {
  const names = paths.map(hostAt).filter((name): name is string => name !== null && name !== ownHost);
  if (names.length === 0) return [];
  const access = accessOf(grant);
  return [...new Set(names)].filter((name) => showsHost(access, name));
}

export function showsHost(access: Access, name: string): boolean {
  return access.searchPaths(dataPathOf(name)).length > 0;
}

/** Returns the host whose data a path is in: `ANY` for a path that covers all hosts, null outside `/nodes`. */
function hostAt(path: string): string | null {
  const [top = ANY, name = ANY] = segmentsOf(path);
  return top === 'nodes' || top === ANY ? name : null;
}
