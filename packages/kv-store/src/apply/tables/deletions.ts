import type Database from 'better-sqlite3';
import { clientAt, networkAt, networkNameOf, networkPath } from '../../commands/client.ts';
import { parentOf, ROOT, rangeBelow } from '../../commands/path.ts';
import type { TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { SettingsTable } from '../settings/settings-table.ts';

/** The version at which the cluster began to record deletions. A restore removes it, and raises `versionFloor` instead. */
export const DELETIONS_SINCE_SETTING = 'deleted/since';

/** Notes that the deletions up to this version have no record. */
export function beginDeletions(settings: SettingsTable, version: Version): void {
  if (version > 0)
    settings.apply([{ type: 'setSettings', settings: [[DELETIONS_SINCE_SETTING, String(version)]] }]);
}

/**
 * Tells without the history whether a branch has changed. Each row has the version of its last change, so only deletions
 * need a record: the setting `deleted/TREE/PATH` has the last version that removed a row of the branch PATH.
 *
 * A deletion is recorded at the nearest branch that remains, and the record of a branch ends with the branch. If such a
 * branch is created again, its rows are newer than the deletion. So there is at most one record for each present branch,
 * and no record reveals a path that was deleted or erased. Must run inside a transaction.
 */
export class Deletions {
  readonly #tree: TreeName;
  readonly #prefix: string;
  readonly #settings: SettingsTable;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database, tree: TreeName) {
    this.#tree = tree;
    this.#prefix = `deleted/${tree}`;
    this.#settings = new SettingsTable(db);
    this.#statements = prepareStatements(db, tree);
  }

  /** Returns the branches that lose a row if all rows below these paths are removed, except the `spared` ones. */
  branchesBelow(paths: readonly string[], spared: ReadonlySet<string>): Set<string> {
    const branches = new Set<string>();
    for (const path of paths)
      for (const [row, hidden] of this.#statements.rows.iterate(rangeBelow(path)))
        if (!spared.has(row)) branches.add(this.branchOf(row, hidden));
    return branches;
  }

  /** The deepest branch that has this row. A hidden value is at the path of a branch. */
  branchOf(row: string, hidden: number): string {
    return hidden ? row : this.#above(row);
  }

  /** Records that these branches have lost rows. Call it after the rows are removed. It adds their ancestors to the set. */
  record(branches: Set<string>, version: Version): void {
    for (const path of branches) {
      const remains =
        this.#isTop(path) || this.#statements.count.get({ ...rangeBelow(path), limit: 1 }) === 1;
      this.#settings.apply([
        { type: 'setSettings', settings: [[this.#prefix + path, remains ? String(version) : '']] },
      ]);
      if (!remains) branches.add(this.#above(path));
    }
  }

  /** Whether nothing at or below `path` has changed after `version`. False if deletions were not recorded then. */
  isUnchanged(path: string, version: Version): boolean {
    if (version < Number(this.#settings.get(DELETIONS_SINCE_SETTING))) return false;
    const { newerRows, newerRecords, count } = this.#statements;
    const { from, to } = this.#rangeOf(path);
    // The mappings of a network are not one range of paths.
    const isOwn = (row: string): boolean => !this.#isTop(path) || this.#topOf(row) === path;
    for (const row of newerRows.iterate({ path, from, to, version })) if (isOwn(row)) return false;
    for (const name of newerRecords.iterate({ from: this.#prefix + from, to: this.#prefix + to, version }))
      if (isOwn(name.slice(this.#prefix.length))) return false;
    // Without rows, as for a host that has no data, the branch may have been removed. That is recorded further up.
    const isBranch = count.get({ from, to, limit: 1 }) === 1;
    for (let at = path; Number(this.#settings.get(this.#prefix + at)) <= version; at = this.#above(at))
      if (isBranch || this.#isTop(at)) return true;
    return false;
  }

  /** The number of rows that `isUnchanged` would search, up to `limit`. */
  countSearched(path: string, limit: number): number {
    return this.#statements.count.get({ ...this.#rangeOf(path), limit }) ?? 0;
  }

  #rangeOf(path: string): Range {
    return rangeBelow(this.#isTop(path) ? ROOT : path);
  }

  /** In the mapping tree, the path above a client is that of its network: `/` or `/@NAME`. */
  #topOf(path: string): string {
    return this.#tree === 'data' ? ROOT : networkPath(networkNameOf(clientAt(path)));
  }

  #isTop(path: string): boolean {
    return this.#tree === 'data' ? path === ROOT : networkAt(path) !== null;
  }

  #above(path: string): string {
    const parent = parentOf(path) ?? ROOT;
    return parent === ROOT ? this.#topOf(path) : parent;
  }
}

type Range = ReturnType<typeof rangeBelow>;

function prepareStatements(db: Database.Database, tree: TreeName) {
  const inRange = 'path >= :from AND path < :to';
  return {
    rows: db
      .prepare<Range, [path: string, hidden: 0 | 1]>(`SELECT path, hidden FROM main.${tree} WHERE ${inRange}`)
      .raw(),
    count: db
      .prepare<Range & { limit: number }, number>(
        `SELECT count(*) FROM (SELECT 1 FROM main.${tree} WHERE ${inRange} LIMIT CAST(:limit AS INTEGER))`,
      )
      .pluck(),
    newerRows: db
      .prepare<Range & { path: string; version: number }, string>(
        `SELECT path FROM ${tree} WHERE path = :path AND version > :version
         UNION ALL SELECT path FROM ${tree} WHERE ${inRange} AND version > :version`,
      )
      .pluck(),
    newerRecords: db
      .prepare<Range & { version: number }, string>(
        'SELECT name FROM settings WHERE name >= :from AND name < :to AND CAST(value AS INTEGER) > :version',
      )
      .pluck(),
  };
}
