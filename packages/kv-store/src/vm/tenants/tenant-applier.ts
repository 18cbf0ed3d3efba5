import type Database from 'better-sqlite3';
import type { Recording } from '../../apply/history/prior-values.ts';
import type { ChangedLeaves, ContentChange, TenantLeaves } from '../../apply/tables/change.ts';
import type { ClientRows } from '../../apply/tables/client-rows.ts';
import type { ContentCommand } from '../../commands/command.ts';
import { isAtOrBelow, rangeBelow } from '../../commands/path.ts';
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
  readonly #leaves: Database.Statement<[branch: string, from: string, to: string], string>;
  readonly #countRows: Database.Statement<[branch: string, from: string, to: string], number>;
  /** Undefined after a write that may have been the first use, because a preview rolls its write back. */
  #isUsed: boolean | undefined;

  constructor(db: Database.Database, records: RecordEdits, rows: ClientRows, maxNames: number) {
    this.#db = db;
    this.#records = records;
    this.#rows = rows;
    this.#maxNames = maxNames;
    const leaves = 'SELECT path FROM data WHERE hidden = 0 AND path';
    this.#leaves = db
      .prepare<[string, string, string], string>(`${leaves} = ? UNION ALL ${leaves} >= ? AND path < ?`)
      .pluck();
    const count = 'SELECT count(*) FROM main.data WHERE path';
    this.#countRows = db
      .prepare<[string, string, string], number>(`SELECT (${count} = ?) + (${count} >= ? AND path < ?)`)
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
    for (const branch of handovers?.keys() ?? []) byBranch.getOrInsertComputed(branch, noLeaves);
    this.#records.discard();
    for (const [branch, leaves] of byBranch) {
      const handover = branch === null ? undefined : handovers?.get(branch);
      if (branch !== null && handover !== undefined) {
        const { unchanged, all } = this.#leavesAfter(branch, leaves);
        earlier.add(handover[0], { appeared: [], others: leaves.others.concat(unchanged) });
        present.add(handover[1], { appeared: all, others: [] });
        continue;
      }
      const tenant = branch === null ? '' : tenants.ofBranch(branch);
      present.add(tenant, leaves);
      // A name is free again once the data that its record has left are deleted.
      const mayBeEmpty = branch !== null && tenant !== '' && leaves.appeared.length === 0;
      if (mayBeEmpty && tenants.owner(branch) === null && !this.#rows.hasData(branch))
        this.#records.record('tenant', branch, null);
    }
    this.#records.flush(recording, {});
    if (Math.max(earlier.count, present.count) > this.#maxNames) return { ...changed, data: 'many' };
    const byTenant = [...earlier.list(), ...present.list()];
    return byTenant.length === 0 ? changed : { ...changed, byTenant };
  }

  /** Returns the leaves that a branch has after the write, and those among them that the write has not changed. */
  #leavesAfter(branch: string, { appeared, others }: Leaves): { all: string[]; unchanged: string[] } {
    const { from, to } = rangeBelow(branch);
    // The branch of a new host has only the leaves that have just appeared. Counting needs only the index.
    if (this.#countRows.get(branch, from, to) === appeared.length) return { all: appeared, unchanged: [] };
    const all = this.#leaves.all(branch, from, to);
    const changed = new Set(appeared.concat(others));
    return { all, unchanged: all.filter((leaf) => !changed.has(leaf)) };
  }
}

/** Changed leaves. `others` have disappeared, or have another value. */
interface Leaves {
  readonly appeared: string[];
  readonly others: string[];
}

function noLeaves(): Leaves {
  return { appeared: [], others: [] };
}

/** Groups the changed leaves by their branch. Null stands for the data outside hosts and profiles. */
function leavesByBranch(data: ChangedLeaves | null): Map<string | null, Leaves> {
  const byBranch = new Map<string | null, Leaves>();
  let branch: string | null = null;
  data?.paths.forEach((leaf, i) => {
    // The leaves of a branch usually follow each other.
    if (branch === null || !isAtOrBelow(leaf, branch)) branch = ownedBranchOf(leaf);
    const { appeared, others } = byBranch.getOrInsertComputed(branch, noLeaves);
    (i < data.appeared ? appeared : others).push(leaf);
  });
  return byBranch;
}

class LeavesByTenant {
  count = 0;
  readonly #groups = new Map<string, Leaves>();

  add(tenant: string, { appeared, others }: Leaves): void {
    if (appeared.length + others.length === 0) return;
    const group = this.#groups.getOrInsertComputed(tenant, noLeaves);
    for (const leaf of appeared) group.appeared.push(leaf);
    for (const leaf of others) group.others.push(leaf);
    this.count += appeared.length + others.length;
  }

  list(): TenantLeaves[] {
    return [...this.#groups].map(([tenant, { appeared, others }]) => {
      const paths = appeared.concat(others);
      return tenant === ''
        ? { paths, appeared: appeared.length }
        : { paths, appeared: appeared.length, tenant };
    });
  }
}
