import type Database from 'better-sqlite3';
import { SettingsTable } from '../../apply/settings/settings-table.ts';
import { ClientRows } from '../../apply/tables/client-rows.ts';
import type { ContentCommand } from '../../commands/command.ts';
import { TENANT_DATA_LEVEL } from '../../commands/feature-level.ts';
import { version } from '../../commands/version.ts';
import type { HostConflict } from '../commands/registry.ts';
import { HostEdits } from '../hosts/host-edits.ts';
import { HostPlan } from '../planning/host-plan.ts';
import { RecordEdits } from '../registry/record-edits.ts';
import { TenantEdits } from './tenant-edits.ts';
import { TenantPlan } from './tenant-plan.ts';
import { scanTenants } from './tenant-upgrade.ts';

const ANY_STEP = {
  version: version(0),
  time: 0,
  before: { digest: Buffer.alloc(0), featureLevel: TENANT_DATA_LEVEL },
};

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
    return new TenantPlan(edits, operations, (area) =>
      scanTenants(records.stored, records.stored.tenants(), area),
    ).run();
  };
}
