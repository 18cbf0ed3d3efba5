import type Database from 'better-sqlite3';
import type { ChangeKind } from '../../commands/command.ts';
import { isAtOrBelow, parentOf, ROOT, rangeBelow } from '../../commands/path.ts';
import type { TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { asideTables } from './aside-tables.ts';
import type { ChangedName } from './history-changes.ts';

/** The deepest branch that contains all values of one tree that a version changed. */
export interface KeptBranch {
  readonly tree: TreeName;
  readonly path: string;
}

/** Returns the first kept name in byte order that is not before `from`. */
type Seek = (from: string) => string | undefined;

/**
 * Finds where a version made its changes, from the old values that are kept for its undo. There may be a million old
 * values, so this class seeks in their index and reads only a few.
 */
export class KeptBranches {
  readonly #db: Database.Database;
  readonly #first: Database.Statement<[version: number, kind: ChangeKind, from: string], string>;

  constructor(db: Database.Database) {
    this.#db = db;
    this.#first = db
      .prepare<[number, ChangeKind, string], string>(
        'SELECT name FROM kept WHERE version = ? AND kind = ? AND name >= ? ORDER BY name LIMIT 1',
      )
      .pluck();
  }

  find(version: Version): KeptBranch[] {
    return (['data', 'mapping'] as const).flatMap((tree) => {
      const seeks = this.#seeks(version, tree);
      let [path] = seeks.flatMap((seek) => seek('') ?? []);
      if (path === undefined) return [];
      const containsAll = (branch: string) => seeks.every((seek) => isWithin(seek, [branch]));
      while (!containsAll(path)) path = parentOf(path) ?? ROOT;
      return [{ tree, path }];
    });
  }

  /** Whether the version changed nothing of this kind outside the branches. */
  isWithin(version: Version, kind: ChangeKind, branches: readonly string[]): boolean {
    return this.#seeks(version, kind).every((seek) => isWithin(seek, branches));
  }

  /** Whether the version changed something at or below the path. */
  hasAt(version: Version, tree: TreeName, path: string): boolean {
    const { from } = rangeBelow(path);
    return this.#seeks(version, tree).some((seek) => seek(path) === path || seek(from)?.startsWith(from));
  }

  /** The changed names that have one of these kinds and prefixes. No statement stays open, so the caller may pause. */
  *names(version: Version, prefixes: readonly ChangedName[]): Generator<ChangedName> {
    for (const [kind, prefix] of prefixes)
      for (const seek of this.#seeks(version, kind))
        for (let name = seek(prefix); name?.startsWith(prefix); name = seek(`${name}\0`)) yield [kind, name];
  }

  /**
   * Returns a Seek for each table that has old values of the version: `kept`, and the aside tables that a very large
   * deletion creates.
   */
  #seeks(version: Version, kind: ChangeKind): Seek[] {
    const aside = asideTables(this.#db, version)
      .filter(({ tree }) => tree === kind)
      .map(({ table }): Seek => {
        const sql = `SELECT path FROM ${table} WHERE path >= ? ORDER BY path LIMIT 1`;
        const first = this.#db.prepare<[string], string>(sql).pluck();
        return (from) => first.get(from);
      });
    return [(from) => this.#first.get(version, kind, from), ...aside];
  }
}

/**
 * Whether all kept names are inside the branches. Skips from branch to branch. Checking the first and the last name is
 * not enough: in byte order `/a-b` lies between `/a` and `/a/b`.
 */
function isWithin(seek: Seek, branches: readonly string[]): boolean {
  for (let from = ''; ;) {
    const name = seek(from);
    if (name === undefined) return true;
    const branch = branches.find((one) => isAtOrBelow(name, one));
    if (branch === undefined) return false;
    from = name === branch ? `${name}\0` : rangeBelow(branch).to;
  }
}
