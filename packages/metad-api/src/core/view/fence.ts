import type { MatchedRule, TenantSource } from './access.ts';
import { Access } from './access.ts';

type TenantLookup = ReturnType<TenantSource['tenantLookup']>;

/** Says which tenants' data a client may see. Implemented by `vm/exposures`. */
export interface Fence {
  /** Fences with equal keys hide the same data. */
  readonly key: string;
  /** The branch at or above `path` that may have a tenant other than the client's; null if there is none. */
  branchOf(path: string): string | null;
  /** Whether there are such branches below `path`. */
  isAbove(path: string): boolean;
  /** Whether the client may see all (true), none (false) or some (null) of this tenant's data at and below `path`. */
  shows(path: string, tenant: string): boolean | null;
  /** Like `shows`, for one leaf. */
  showsLeaf(leaf: string, tenant: string): boolean;
}

/** The index of the `MatchedRule` for a leaf that the rules allow, and its tenant hides. Its path is that of the branch. */
export const BY_TENANT = -2;

/**
 * Rules behind a fence. The tenant of a branch changes without a change of the client, so an entitlement holds this
 * object without a lookup. It then describes only what the client might see. `in` adds the tenants of one state, and
 * `admits` checks a change, which has its own tenant.
 */
export class FencedAccess extends Access {
  readonly #fence: Fence;
  readonly #lookup: TenantLookup | null;
  /** Sorted leaves repeat their branch. */
  #last = { branch: '', tenant: '' };

  constructor(rules: Access, fence: Fence, lookup: TenantLookup | null = null) {
    super(rules);
    this.#fence = fence;
    this.#lookup = lookup;
  }

  override in(state: TenantSource): Access {
    return this.#lookup === null ? new FencedAccess(this, this.#fence, state.tenantLookup()) : this;
  }

  override admits(leaf: string, tenant = ''): boolean {
    return this.#fence.showsLeaf(leaf, tenant);
  }

  override fenceKeyAt(path: string): string {
    return this.#fence.isAbove(path) || this.#fence.branchOf(path) !== null ? this.#fence.key : '';
  }

  override decidingRule(path: string): MatchedRule | null {
    const rule = super.decidingRule(path);
    if (!rule?.allows || this.#admitsNow(path)) return rule;
    return { allows: false, path: this.#fence.branchOf(path) ?? path, index: BY_TENANT };
  }

  override leafFilter(): (leaf: string) => boolean {
    const allows = super.leafFilter();
    return (leaf) => allows(leaf) && this.#admitsNow(leaf);
  }

  override allowsAllBelow(path: string): boolean | null {
    const byRules = super.allowsAllBelow(path);
    return byRules === false ? false : this.#showsNow(path) && byRules;
  }

  override searchPaths(path: string): readonly string[] {
    const paths = super.decidingRule(path)?.allows ? [path] : super.searchPaths(path);
    return paths.filter((one) => this.#showsNow(one) !== false);
  }

  override closedBranch(path: string): string | null {
    const branch = this.#fence.branchOf(path);
    return super.closedBranch(path) ?? (branch !== null && this.#showsNow(branch) === false ? branch : null);
  }

  #admitsNow(leaf: string): boolean {
    const branch = this.#fence.branchOf(leaf);
    return branch === null || this.#fence.showsLeaf(leaf, this.#tenantOf(branch));
  }

  #showsNow(path: string): boolean | null {
    const branch = this.#fence.branchOf(path);
    if (branch === null) return this.#fence.isAbove(path) ? null : true;
    return this.#lookup === null ? null : this.#fence.shows(path, this.#tenantOf(branch));
  }

  #tenantOf(branch: string): string {
    if (branch !== this.#last.branch) this.#last = { branch, tenant: this.#lookup?.(branch) ?? '' };
    return this.#last.tenant;
  }
}
