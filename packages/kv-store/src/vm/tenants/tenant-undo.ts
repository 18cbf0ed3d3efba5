import type Database from 'better-sqlite3';
import { asideTables } from '../../apply/history/aside-tables.ts';
import { rangeBelow } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import { branchOfRecord, recordOfBranch, Tenants } from '../commands/tenants.ts';
import type { TenantEdits } from './tenant-edits.ts';

/**
 * Keeps an undo from passing data to another tenant. After an undo, a branch can hold values that the undo has restored,
 * which belong to its tenant before the undone version, and newer values, which belong to its present tenant. Must run
 * inside `Undo.withOldValues`.
 */
export class TenantUndo {
  readonly #db: Database.Database;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database) {
    this.#db = db;
    this.#statements = prepareStatements(db);
  }

  /** Call it after the records are restored. Returns a branch whose data would get another tenant, or null. */
  plan(edits: TenantEdits, version: Version): string | null {
    const { before, after, hosts } = edits;
    const branches = edits.affectedBranches();
    const priors = new Map<string, string | null>();
    for (const [kind, name, text] of this.#statements.priors.all({ version })) {
      priors.set(`${kind} ${name}`, text);
      if (text !== null && kind !== 'network')
        branches.add(kind === 'tenant' ? name : branchOfRecord(kind, name));
    }
    const earlier = new Tenants((kind, name) => {
      const prior = priors.get(`${kind} ${name}`);
      return prior === undefined ? hosts.records.before(kind, name) : prior;
    });
    let passed: string | null = null;
    for (const branch of branches) {
      const [then, now, planned] = [
        earlier.ofBranch(branch),
        before.ofBranch(branch),
        after.ofBranch(branch),
      ];
      const [kind, name] = recordOfBranch(branch);
      const [owner, row] = [after.owner(branch), hosts.records.stored.row(kind, name)];
      const hasOlder = then !== '' && this.#restores(branch, version);
      const hasNewer =
        now !== '' &&
        (this.#hasNewerData(branch, version) || (owner !== null && (row?.touched ?? 0) > version));
      const tenants = new Set([...(hasOlder ? [then] : []), ...(hasNewer ? [now] : [])]);
      const [tenant = planned] = tenants;
      // Data without a record keep their tenant. So does a host that the undo leaves behind.
      const isUntouched = hosts.records.get(kind, name) === row?.value;
      const isLeftBehind = tenant === now && !owner?.tenant && isUntouched;
      const isKept = tenants.size <= 1 && (tenant === planned || owner === null || isLeftBehind);
      if (isKept) edits.decide(branch, tenant);
      else {
        passed ??= branch;
        // With `exposes`, a later host gets the restored data, but not their tenant.
        edits.decide(branch, isUntouched ? now : planned);
      }
    }
    return passed;
  }

  #hasNewerData(branch: string, version: Version): boolean {
    return this.#statements.hasNewer.get({ branch, version, ...rangeBelow(branch) }) === 1;
  }

  /** Whether the undo restores a value or a boot file of the branch. */
  #restores(branch: string, version: Version): boolean {
    const [kind, name] = recordOfBranch(branch);
    const range = { branch, ...rangeBelow(branch) };
    if (this.#statements.restores.get({ ...range, version, owner: kind === 'host' ? name : branch }))
      return true;
    return asideTables(this.#db, version).some(
      ({ tree, table }) =>
        tree === 'data' &&
        this.#db
          .prepare(`SELECT 1 FROM main.${table} WHERE path = :branch OR path >= :from AND path < :to`)
          .get(range),
    );
  }
}

function prepareStatements(db: Database.Database) {
  const kinds = "('host', 'profile', 'network', 'tenant')";
  const kept = 'SELECT 1 FROM main.kept WHERE version = :version AND before IS NOT NULL AND kind';
  const newer = 'SELECT 1 FROM data WHERE version > :version AND path';
  return {
    // The records before the version: the old values of each name's first change from then on. If that change removed
    // nothing, its old values are only in the history.
    priors: db
      .prepare<
        { version: number },
        ['host' | 'profile' | 'network' | 'tenant', name: string, before: string | null]
      >(
        `SELECT kind, name, before, min(version) FROM (
           SELECT kind, name, before, undo.version FROM undo JOIN main.kept ON kept.version = undo.version AND kind IN ${kinds}
           WHERE undo.version >= :version
           UNION ALL SELECT value ->> 0, value ->> 1, value ->> 2, version FROM history, json_each(changes)
           WHERE version >= :version AND value ->> 0 IN ${kinds} AND json_array_length(value) > 2
         ) GROUP BY kind, name ORDER BY kind, name`,
      )
      .raw(),
    restores: db
      .prepare<object, 0 | 1>(
        `SELECT EXISTS (${kept} = 'data' AND name = :branch) OR EXISTS (${kept} = 'data' AND name >= :from AND name < :to)
           OR EXISTS (${kept} = 'file' AND name >= :owner || '/' AND name < :owner || '0')`,
      )
      .pluck(),
    hasNewer: db
      .prepare<object, 0 | 1>(
        `SELECT EXISTS (${newer} = :branch) OR EXISTS (${newer} >= :from AND path < :to)`,
      )
      .pluck(),
  };
}
