import { dataPathOf, type Grant, type HostAccess } from '@metad/kv-store/internal';
import { mappedPaths } from '@metad/kv-store/internal/host-model';
import { segmentsOf } from '@metad/kv-store/internal/path';
import { Access } from '../../view/access.ts';

/** A name that no path has. It stands for all names that no rule mentions. */
export const ANY = '\0';

/** Where a machine is. An empty tenant is none. */
export interface Place {
  readonly network: string;
  readonly tenant: string;
}

export type Owner = Pick<HostAccess, 'networks' | 'tenant'>;

/** A machine without a tenant is foreign to a host that has one. */
export function isForeign({ network, tenant }: Place, owner: Owner): boolean {
  return !owner.networks.includes(network) || (owner.tenant !== '' && tenant !== owner.tenant);
}

export function accessOf({ mapping, rules }: Grant): Access {
  return rules === null ? Access.ofTargets(mappedPaths(mapping)) : Access.ofRules(rules);
}

/** The paths of the allowing rules, or else the targets. Each wildcard is `ANY`. */
export function allowedPaths({ mapping, rules }: Grant): string[] {
  return rules?.flatMap(({ path, mode }) => (mode === 1 ? patternOf(path) : [])) ?? mappedPaths(mapping);
}

export function patternOf(rule: string): string {
  return rule.replaceAll(/(?<=\/)\*(?=\/|$)/g, ANY);
}

/** The hosts, except `own`, of whose data these paths of a grant show something. `ANY` stands for all. */
export function hostsReached(grant: Grant, own: string | null, paths = allowedPaths(grant)): string[] {
  const names = paths.map(hostAt).filter((name): name is string => name !== null && name !== own);
  if (names.length === 0) return [];
  const access = accessOf(grant);
  return [...new Set(names)].filter((name) => showsHost(access, name));
}

export function showsHost(access: Access, name: string): boolean {
  return access.searchPaths(dataPathOf(name)).length > 0;
}

function hostAt(path: string): string | null {
  const [top = ANY, name = ANY] = segmentsOf(path);
  return top === 'nodes' || top === ANY ? name : null;
}
