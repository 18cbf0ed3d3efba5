import type Database from 'better-sqlite3';
import type { ClientRows } from '../../apply/tables/client-rows.ts';
import type { Version } from '../../commands/version.ts';
import { dataPathOf, TENANT_RECORDS } from '../commands/registry.ts';
import { branchOfRecord, OWNED_AREAS, ownedBranchOf, type Tenants } from '../commands/tenants.ts';
import type { RecordEdits } from '../registry/record-edits.ts';
import type { RegistryView } from '../registry/registry-view.ts';
import { exposureText, Readers } from './readers.ts';

// The step to `TENANT_RULE_LEVEL`. It adds the records with which every machine keeps what it reads at that moment.

const ALL = { limit: Number.MAX_SAFE_INTEGER };
const HAS_TENANT = `GLOB '*"tenant":"[^"]*'`;

/** Lists the tenant of each branch in `/nodes` or `/profiles`, without the index `tenants`. */
export function* scanTenants(registry: RegistryView, tenants: Tenants, area: string): Generator<string> {
  const kind = area === OWNED_AREAS[0] ? 'host' : 'profile';
  for (const name of registry.names(kind, ALL)) yield tenants.ofBranch(branchOfRecord(kind, name));
  for (const branch of registry.names('tenant', { prefix: area, ...ALL })) yield tenants.ofBranch(branch);
}

/** Returns whether the cluster has tenants. Otherwise it changes no row. */
export function upgradeTenants(
  db: Database.Database,
  records: RecordEdits,
  rows: ClientRows,
  version: Version,
): boolean {
  const { stored } = records;
  const isUsed = db
    .prepare(
      `SELECT 1 FROM registry WHERE kind = 'left' OR kind IN ('host', 'profile', 'network') AND value ${HAS_TENANT}
       UNION ALL SELECT 1 FROM undo JOIN main.kept ON kept.version = undo.version AND kind IN ('host', 'profile')
       WHERE before ${HAS_TENANT}
       UNION ALL SELECT 1 FROM settings WHERE name GLOB '${TENANT_RECORDS}*'`,
    )
    .get();
  if (isUsed === undefined) return false;
  const readers = new Readers(
    (kind, name) => stored.row(kind, name)?.value ?? null,
    (client) => rows.grant(client),
  );
  records.discard();
  keepTenants(db, records, rows, readers);
  records.flush({ version, prior: null }, {});

  const byArea = new Map<string, Set<string>>(
    OWNED_AREAS.map((area) => [area, new Set(scanTenants(stored, readers, area))]),
  );
  for (const [area, tenants] of byArea)
    for (const one of tenants) if (one !== '') records.set('tenants', `${area}/${one}`, '');
  records.set('tenants', '/', '');
  const ofHosts = stored.names('host', ALL).flatMap((name) => {
    const host = stored.host(name);
    return host?.isRegistered ? name : (host?.addresses ?? []);
  });
  for (const reader of [...ofHosts, ...stored.names('unnamed', ALL), ...stored.names('range', ALL)]) {
    const pairs = readers.reachOf(reader).flatMap(([path, target]) => {
      const own = readers.ofReader(reader);
      const tenants =
        ownedBranchOf(target) === null ? [...(byArea.get(target) ?? [])] : [readers.ofBranch(target)];
      return tenants.filter((one) => one !== '' && one !== own).map((one) => [path, one] as const);
    });
    if (pairs.length > 0) records.set('exposure', reader, exposureText(pairs, true));
  }
  records.flush({ version, prior: null }, {});
  return true;
}

/** Stores the tenants that no record shows anymore: see `Tenants.ofBranch`. */
function keepTenants(db: Database.Database, records: RecordEdits, rows: ClientRows, tenants: Tenants): void {
  const { stored } = records;
  const left = new Map<string, string>();
  // Lower levels have no rows of the kind `left`, and never had them for an inherited tenant. The last removal counts.
  const removed = db
    .prepare<[], ['host' | 'profile', name: string, before: string]>(
      `SELECT kind, name, before FROM undo JOIN main.kept ON kept.version = undo.version AND kind IN ('host', 'profile')
       WHERE removed = 1 AND before IS NOT NULL ORDER BY undo.version, kind, name`,
    )
    .raw();
  for (const [kind, name, before] of removed.all())
    left.set(branchOfRecord(kind, name), tenants.claimedBy(JSON.parse(before)));
  for (const branch of stored.names('left', ALL)) {
    left.set(branch, records.get('left', branch) ?? '');
    records.set('left', branch, null);
  }
  for (const [branch, tenant] of left) {
    const owner = tenants.owner(branch);
    const isLeft = owner === null || owner.isRegistered === false;
    if (isLeft && tenant !== '' && rows.hasData(branch)) records.set('tenant', branch, tenant);
  }
  const ofNics = db.prepare<[], string>(
    `SELECT value FROM settings WHERE name GLOB '${TENANT_RECORDS}*' ORDER BY name`,
  );
  for (const text of ofNics.pluck().all()) {
    const { host: id = '', tenant } = JSON.parse(text);
    for (const name of stored.hostsBy('id', id, ALL))
      if (stored.host(name)?.tenant === '') records.set('tenant', dataPathOf(name), tenant);
  }
}
