import type { ClientRows } from '../../apply/tables/client-rows.ts';
import type { ContentCommand, Operations } from '../../commands/command.ts';
import { isAtOrBelow } from '../../commands/path.ts';
import type { HostConflict, HostRecord } from '../commands/registry.ts';
import { branchOfRecord } from '../commands/tenants.ts';
import type { RecordEdits } from '../registry/record-edits.ts';

// How `TENANT_DATA_LEVEL` keeps a write from passing one tenant's data to another tenant. Higher levels use vm/tenants.
// A registry row of the kind `left`, whose name is the path of the data, has the tenant of a removed record. The row has
// no effect while there are no data or the name has a record.

interface Edits {
  readonly records: RecordEdits;
  readonly rows: ClientRows;
}

type Owner = Pick<HostRecord, 'tenant'> & Partial<Pick<HostRecord, 'id' | 'isRegistered'>>;

/** A host that exists only because of a mapping has no tenant, and does not own the data. */
function ownerIn(record: string | null | undefined): Owner | null {
  const owner: Owner | null = JSON.parse(record ?? 'null');
  return owner?.isRegistered === false ? null : owner;
}

/** Checks a planned write. The result depends on the end of the write, not on the order of its operations. */
export function findTenantConflict(
  operations: readonly ContentCommand[],
  { records, rows }: Edits,
): HostConflict | null {
  const removedProfiles = new Set(
    operations.flatMap((one) => (one.type === 'deleteProfile' ? one.name : [])),
  );
  for (const put of operations) {
    if ((put.type !== 'putHost' && put.type !== 'putProfile') || put.takesData) continue;
    const kind = put.type === 'putHost' ? 'host' : 'profile';
    const path = branchOfRecord(kind, put.name);
    const before = records.wasStored(kind, put.name)
      ? ownerIn(records.stored.row(kind, put.name)?.value)
      : null;
    const tenant = before?.tenant ?? records.stored.row('left', path)?.value;
    const after = tenant ? ownerIn(records.get(kind, put.name)) : null;
    if (!tenant || after === null || after.tenant === tenant) continue;
    const isKept =
      before !== null && (kind === 'host' ? before.id === after.id : !removedProfiles.has(put.name));
    if (isKept) return { cause: 'otherTenant', host: path, address: tenant };
    if (rows.hasData(path) && !replacesData(operations, path))
      return { cause: 'tenantLeftData', host: path, address: tenant };
  }
  return null;
}

/** Notes whose data remain, if this change removes a host or a profile. Call it after the data are written. */
export function noteLeftData(
  { records, rows }: Edits,
  {
    kind,
    name,
    stored,
    value,
  }: { kind: 'host' | 'profile'; name: string; stored: string; value: string | null },
): void {
  const owner = ownerIn(value) === null ? ownerIn(stored) : null;
  const path = branchOfRecord(kind, name);
  if (owner !== null) records.set('left', path, owner.tenant && rows.hasData(path) ? owner.tenant : null);
}

/** Whether the write replaces or deletes all data at a path. */
export function replacesData(operations: Operations, path: string): boolean {
  const covers = (written: string) => isAtOrBelow(path, written);
  return operations.some(
    (one) =>
      (one.type === 'replace' && one.tree === 'data' && covers(one.path)) ||
      (one.type === 'delete' && one.tree === 'data' && one.paths.some(covers)),
  );
}
