import type Database from 'better-sqlite3';
import { SettingsTable } from '../../apply/settings/settings-table.ts';
import { ClientRows } from '../../apply/tables/client-rows.ts';
import { clientAt } from '../../commands/client.ts';
import type { ContentCommand } from '../../commands/command.ts';
import { TENANT_DATA_LEVEL } from '../../commands/feature-level.ts';
import { version } from '../../commands/version.ts';
import { dataPathOf, type HostConflict } from '../commands/registry.ts';
import { HostEdits } from '../hosts/host-edits.ts';
import { HostPlan } from '../planning/host-plan.ts';
import { RecordEdits } from '../registry/record-edits.ts';
import { TenantEdits } from './tenant-edits.ts';
import { crossing, TenantPlan } from './tenant-plan.ts';
import { scanTenants } from './tenant-upgrade.ts';

const ANY_STEP = {
  version: version(0),
  time: 0,
  before: { digest: Buffer.alloc(0), featureLevel: TENANT_DATA_LEVEL },
};

const GRANTS_WITH_TEXT = `
  SELECT path, value FROM mapping WHERE instr(value, :text)
  UNION ALL SELECT host, rules FROM rules WHERE instr(rules, :text)
  UNION ALL SELECT name, value FROM registry WHERE kind IN ('host', 'range') AND instr(value, :text)`;

/**
 * While the cluster has nodes of 0.11.0, the state machine can't run `TenantPlan`. A node then runs it on its own state
 * before it proposes a write. It changes no row. Delete this file in the next release.
 */
export function createLevel10Check(
  db: Database.Database,
): (operations: readonly ContentCommand[]) => HostConflict | null {
  const [records, rows, settings] = [
    new RecordEdits(db, () => undefined),
    new ClientRows(db),
    new SettingsTable(db),
  ];
  return (operations) => {
    records.forgetUsedKinds();
    const hosts = new HostEdits(records, rows, ANY_STEP);
    const plan = new HostPlan(hosts, settings, TENANT_DATA_LEVEL);
    if ('cause' in plan.expand(operations, { isByAdmin: true })) return null;
    const edits = new TenantEdits(hosts, (client) => plan.grants.get(client));
    for (const branch of records.stored.names('left', { limit: Number.MAX_SAFE_INTEGER }))
      if (edits.before.owner(branch) === null && rows.hasData(branch))
        records.set('tenant', branch, records.get('left', branch));
    const tenantsIn = (area: string) => scanTenants(records.stored, records.stored.tenants(), area);
    return new TenantPlan(edits, operations, tenantsIn).run() ?? findEarlierReader(db, edits, operations);
  };
}

/**
 * Finds a machine of another tenant whose grant already leads to a name that a tenant's host takes. Reads don't hide that
 * branch yet. There is no index for this, so it scans all grants once.
 */
function findEarlierReader(
  db: Database.Database,
  { before, after }: TenantEdits,
  operations: readonly ContentCommand[],
): HostConflict | null {
  const names = operations.flatMap((one) => {
    if (one.type !== 'putHost' || !one.tenant) return [];
    const present = before.owner(dataPathOf(one.name));
    return present !== null && [one.tenant, ''].includes(present.tenant) ? [] : one.name;
  });
  if (names.length === 0) return null;
  const branches = new Set(names.map(dataPathOf));
  const [first = ''] = names;
  const grants = db.prepare<{ text: string }, [owner: string, text: string]>(GRANTS_WITH_TEXT).raw();
  for (const [owner, text] of grants.all({ text: names.length === 1 ? first : '' })) {
    if (!text.split(/[/"]/).some((name) => branches.has(dataPathOf(name)))) continue;
    const reader = after.readerOf(owner.startsWith('/') ? clientAt(owner) : owner);
    const own = after.ofReader(reader);
    for (const [, at] of after.reachOf(reader))
      if (branches.has(at) && after.ofBranch(at) !== own)
        return crossing('readsTenant', reader, { own, at, tenant: after.ofBranch(at) });
  }
  return null;
}
