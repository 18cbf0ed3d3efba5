import type Database from 'better-sqlite3';
import type { Recording } from '../../apply/history/prior-values.ts';
import type { ChangedLeaves, ContentChange, TenantLeaves } from '../../apply/tables/change.ts';
import type { ClientRows } from '../../apply/tables/client-rows.ts';
import type { ContentCommand } from '../../commands/command.ts';
import { rangeBelow } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import { ownedBranchOf } from '../commands/tenants.ts';
import type { RecordEdits } from '../registry/record-edits.ts';
import { scanTenants, upgradeTenants } from './tenant-upgrade.ts';

const NAMES_TENANT = /"tenant":"[^"]/;

/** Knows whether the cluster uses tenants, and labels the changes of the data with their tenants. */
export class TenantApplier {
  readonly #db: Database.Database;
  readonly #records: RecordEdits;
  readonly #rows: ClientRows;
  readonly #maxNames: number;
  readonly #leaves: Database.Statement<{ branch: string; from: string; to: string }, string>;
  /** Undefined after a write that may have been the first use, because a preview rolls its write back. */
  #isUsed: boolean | undefined;

  constructor(db: Database.Database, records: RecordEdits, rows: ClientRows, maxNames: number) {
    this.#db = db;
    this.#records = records;
    this.#rows = rows;
    this.#maxNames = maxNames;
    const leaves = 'SELECT path FROM data WHERE hidden = 0 AND path';
    this.#leaves = db
      .prepare<{ branch: string; from: string; to: string }, string>(
        `${leaves} = :branch UNION ALL ${leaves} >= :from AND path < :to`,
      )
      .pluck();
  }

  /** Until this is true, no write and no read runs any code for tenants. It never becomes false again. */
  get isUsed(): boolean {
    this.#isUsed ??= this.#records.stored.hasTenants();
    return this.#isUsed;
  }

  /** Whether these operations need a `TenantPlan`. */
  concern(operations: readonly ContentCommand[]): boolean {
    return (
      this.isUsed ||
      operations.some((one) => {
        if (one.type === 'setNetwork') return NAMES_TENANT.test(one.value);
        return 'tenant' in one
          ? Boolean(one.tenant)
          : one.type === 'setExposure' || one.type === 'exposeGrants';
      })
    );
  }

  /** Like `concern`, for an undo whose records are planned. */
  concernUndo(): boolean {
    return this.isUsed || this.#records.changed().some(({ value }) => NAMES_TENANT.test(value ?? ''));
  }

  /**
   * Lists the tenants that have branches in an area, unless the index shows that only `own` has any. The index keeps former
   * tenants until a caller reads this list to its end.
   */
  *tenantsIn(area: string, own: string): Generator<string> {
    const { stored } = this.#records;
    const indexed = stored.names('tenants', { prefix: `${area}/`, limit: Number.MAX_SAFE_INTEGER });
    if (indexed.every((name) => name === `${area}/${own}`)) return;
    const former = new Set(indexed);
    for (const tenant of scanTenants(stored, stored.tenants(), area)) {
      former.delete(`${area}/${tenant}`);
      yield tenant;
    }
    for (const name of former) this.#records.set('tenants', name, null);
    this.#records.set('tenants', '/', '');
  }

  upgrade(version: Version): boolean {
    this.#isUsed = undefined;
    return upgradeTenants(this.#db, this.#records, this.#rows, version);
  }

  /**
   * Divides the changed leaves by tenant, so that a reader never learns of a change that it can't see. The leaves of a
   * branch that changes hands vanish for the old tenant, and then appear for the new one.
   */
  label(changed: ContentChange, recording: Recording): ContentChange {
    const { data, handovers } = changed;
    if (!this.isUsed) {
      if (handovers === undefined || !this.#records.stored.hasTenants()) return changed;
      // The readers have compiled their grants without tenants so far.
      this.#isUsed = undefined;
      return { ...changed, data: 'many' };
    }
    if (data === 'many' || (data === null && !handovers?.size)) return changed;
    const tenants = this.#records.stored.tenants();
    const [earlier, present] = [new LeavesByTenant(), new LeavesByTenant()];
    const byBranch = leavesByBranch(data);
    for (const branch of handovers?.keys() ?? []) byBranch.getOrInsert(branch, new Map());
    this.#records.discard();
    for (const [branch, leaves] of byBranch) {
      const [was, tenant] =
        branch === null ? [undefined, ''] : (handovers?.get(branch) ?? [undefined, tenants.ofBranch(branch)]);
      if (branch === null || was === undefined) {
        for (const [leaf, hasAppeared] of leaves) present.add(tenant, leaf, hasAppeared);
        // A name is free again once the data that its record has left are deleted.
        const mayBeEmpty = branch !== null && tenant !== '' && !leaves.values().some(Boolean);
        if (mayBeEmpty && tenants.owner(branch) === null && !this.#rows.hasData(branch))
          this.#records.record('tenant', branch, null);
        continue;
      }
      for (const [leaf, hasAppeared] of leaves) if (!hasAppeared) earlier.add(was, leaf, false);
      for (const leaf of this.#leaves.all({ branch, ...rangeBelow(branch) })) {
        if (!leaves.has(leaf)) earlier.add(was, leaf, false);
        present.add(tenant, leaf, true);
      }
    }
    this.#records.flush(recording, {});
    if (Math.max(earlier.count, present.count) > this.#maxNames) return { ...changed, data: 'many' };
    const byTenant = [...earlier.list(), ...present.list()];
    return byTenant.length === 0 ? changed : { ...changed, byTenant };
  }
}

/** Returns whether each changed leaf has appeared, by its branch. Null stands for the data outside hosts and profiles. */
function leavesByBranch(data: ChangedLeaves | null): Map<string | null, Map<string, boolean>> {
  const byBranch = new Map<string | null, Map<string, boolean>>();
  for (const [i, leaf] of data?.paths.entries() ?? [])
    byBranch.getOrInsertComputed(ownedBranchOf(leaf), () => new Map()).set(leaf, i < (data?.appeared ?? 0));
  return byBranch;
}

class LeavesByTenant {
  count = 0;
  readonly #groups = new Map<string, { readonly appeared: string[]; readonly others: string[] }>();

  add(tenant: string, leaf: string, hasAppeared: boolean): void {
    const group = this.#groups.getOrInsertComputed(tenant, () => ({ appeared: [], others: [] }));
    (hasAppeared ? group.appeared : group.others).push(leaf);
    this.count += 1;
  }

  list(): TenantLeaves[] {
    return Array.from(this.#groups, ([tenant, { appeared, others }]) => ({
      paths: appeared.concat(others),
      appeared: appeared.length,
      ...(tenant !== '' && { tenant }),
    }));
  }
}
