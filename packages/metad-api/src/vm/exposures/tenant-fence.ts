import { hash } from 'node:crypto';
import { ALLOW, ROOT, type StateView } from '@metad/kv-store/internal';
import {
  dataPathOf,
  type ExposedPaths,
  includesTenant,
  OWNED_AREAS,
  ownedBranchOf,
  reachOf,
  type Tenants,
} from '@metad/kv-store/internal/vm';
import { Access, type TenantSource } from '../../core/view/access.ts';
import type { Entitlement, OwnGrant } from '../../core/view/entitlements.ts';
import type { Fence } from '../../core/view/fence.ts';
import type { DerivedKey } from '../../core/view/mapping.ts';
import type { Owner } from '../../core/view/owners.ts';

/** The rule for tenants: a machine sees data without a tenant, those of its own tenant, and those exposed to it. */
export class TenantFence implements Fence {
  readonly key: string;
  readonly #tenant: string;
  readonly #exposed: ExposedPaths;
  /** The exposed paths of each tenant, compiled at their first use. */
  readonly #compiled = new Map<string, Access>();

  /** `reader` is a registered host, an address without one, or a range. */
  constructor(tenants: Tenants, reader: string) {
    this.#tenant = tenants.ofReader(reader);
    this.#exposed = tenants.exposedTo(reader);
    this.key = `#${hash('sha256', JSON.stringify([this.#tenant, this.#exposed]), 'base64url')}`;
  }

  branchOf(path: string): string | null {
    return ownedBranchOf(path);
  }

  isAbove(path: string): boolean {
    return path === ROOT || OWNED_AREAS.some((area) => area === path);
  }

  shows(path: string, tenant: string): boolean | null {
    return tenant === '' || tenant === this.#tenant || this.#exposedBelow(path, tenant);
  }

  #exposedBelow(path: string, tenant: string): boolean | null {
    const exposed = this.#exposedOf(tenant);
    return exposed === undefined ? false : exposed.allowsAllBelow(path);
  }

  showsLeaf(leaf: string, tenant: string): boolean {
    return tenant === '' || tenant === this.#tenant || (this.#exposedOf(tenant)?.allows(leaf) ?? false);
  }

  #exposedOf(tenant: string): Access | undefined {
    if (this.#compiled.has(tenant)) return this.#compiled.get(tenant);
    const paths = Object.keys(this.#exposed).filter((path) => includesTenant(this.#exposed[path], tenant));
    if (paths.length > 0)
      this.#compiled.set(tenant, Access.ofRules(paths.map((path) => ({ path, mode: ALLOW }))));
    return this.#compiled.get(tenant);
  }
}

/**
 * Implements `GrantSources.fenceOf`. Most hosts read only their own data, and profiles of their own tenant, so they need
 * no fence. The store reports a change of their rules when such a profile gets another tenant.
 */
export function fenceOf(
  view: StateView,
  client: string,
  { rules, mapping }: OwnGrant,
  derived?: DerivedKey,
  owner?: Owner | null,
): Fence | null {
  const targets = rules === null && mapping?.flatMap((key) => key.targets);
  const reach = reachOf({
    mapping: [],
    rules: targets ? targets.map((path) => ({ path, mode: ALLOW })) : rules,
  });
  if (reach.length === 0 && derived === undefined) return null;
  const registry = view.registry();
  const binding = owner ?? registry.binding(client);
  // Only a registered host binds tokens, which saves reading its record.
  const reader = binding?.bindsTokens ? binding.host : registry.readerOf(client);
  const isNarrow = reach.every(([, target]) => reader !== client && target === dataPathOf(reader));
  if (isNarrow && derived === undefined) return null;
  const tenants = registry.tenants();
  const isForeign = (profile: string): boolean => {
    const tenant = tenants.ofBranch(profile);
    return tenant !== '' && tenant !== tenants.ofReader(reader);
  };
  return isNarrow && !derived?.targets.some(isForeign) ? null : new TenantFence(tenants, reader);
}

/** The tenants of the data that a write changes. Data that it deletes together with their host had the earlier tenant. */
export function tenantsAround(before: Tenants, after: Tenants): TenantSource {
  return { tenantLookup: () => (branch) => after.ofBranch(branch) || before.ofBranch(branch) };
}

/** Returns an entitlement whose `access` knows the tenants of one state. It is valid only as long as that state. */
export function entitlementIn(state: TenantSource, entitlement: Entitlement): Entitlement {
  const access = entitlement.access?.in(state) ?? null;
  return access === entitlement.access ? entitlement : { ...entitlement, access };
}
