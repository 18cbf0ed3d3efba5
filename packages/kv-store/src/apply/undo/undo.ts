import type Database from 'better-sqlite3';
import type { TreeCommand } from '../../commands/combine-commands.ts';
import type { Leaf, TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import { areUndoable, decodeValues } from '../history/history-changes.ts';
import { IS_UNDOABLE, type KeptRow } from '../history/kept-values.ts';
import { LeaseRows } from '../leases/lease-rows.ts';
import type { LargeLimits } from '../tables/large-edits.ts';
import { decodeRules, type RuleCommand } from '../tables/rule-table.ts';

/** Builds commands that restore the values which a version replaced. Must run inside a transaction. */
export class Undo {
  readonly #limits: LargeLimits;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #leases: LeaseRows;

  constructor(db: Database.Database, limits: LargeLimits) {
    this.#limits = limits;
    this.#statements = prepareStatements(db);
    this.#leases = new LeaseRows(db);
  }

  /**
   * Runs `act` while the table `kept` has the old values of the version. A version that removed something has stored
   * them there. For any other version, they are copied from the history, and deleted after `act`. Returns null if the
   * values are not known anymore.
   */
  withOldValues<T>(version: Version, act: () => T): T | null {
    const { expired, verify, changes, kept, removeAll } = this.#statements;
    // The result is 1 if the values are expired or erased, 0 if `kept` has them, and undefined if only the history can
    // have them.
    const isExpired = expired.get(version);
    if (isExpired === 1) return null;
    if (isExpired === 0) {
      // Some statements of an undo read `main.kept`, which does not verify the checksums.
      verify.get(version);
      return act();
    }
    const text = changes.get(version) ?? null;
    const values = text === null ? null : decodeValues(text);
    if (values === null || !areUndoable(values)) return null;
    for (const [kind, name, before, removed = 0] of values) kept.insert(version, kind, name, removed, before);
    const result = act();
    removeAll.run(version);
    return result;
  }

  /** Commands that restore the values of one tree, in parts of limited size. A value of a lease is treated as absent. */
  *treeCommands(version: Version, tree: TreeName): Generator<readonly TreeCommand[]> {
    const leased = new Set(tree === 'data' ? this.#leases.replacedBy(version) : []);
    for (let lastPath = ''; ;) {
      const created: string[] = [];
      const leaves: Leaf[] = [];
      let bytes = 0;
      for (const [path, before] of this.#statements.valuesAfter.iterate(version, tree, lastPath)) {
        if (before === null || leased.has(path)) created.push(path);
        else leaves.push([path, before]);
        lastPath = path;
        bytes += before?.length ?? 0;
        if (created.length + leaves.length >= this.#limits.rows || bytes > this.#limits.bytes) break;
      }
      if (created.length + leaves.length === 0) return;
      yield [
        ...created.map((path): TreeCommand => ({ type: 'deleteValue', tree, path })),
        { type: 'merge', tree, leaves },
      ];
    }
  }

  ruleCommands(version: Version): RuleCommand[] {
    return this.#statements.valuesAfter
      .all(version, 'rules', '')
      .map(([client, before]) =>
        before === null
          ? { type: 'deleteRules', hosts: [client] }
          : { type: 'setRules', rules: [[client, decodeRules(before)]] },
      );
  }
}

function prepareStatements(db: Database.Database) {
  return {
    expired: db
      .prepare<[version: number], 0 | 1>(`SELECT NOT ${IS_UNDOABLE} FROM undo WHERE version = ?`)
      .pluck(),
    verify: db.prepare<[version: number]>('SELECT count(*) FROM kept WHERE version = ?'),
    changes: db
      .prepare<[version: number], string | null>('SELECT changes FROM history WHERE version = ?')
      .pluck(),
    kept: new RowInserter<KeptRow>(db, 'kept'),
    removeAll: db.prepare<[version: number]>('DELETE FROM main.kept WHERE version = ?'),
    valuesAfter: db
      .prepare<[version: number, kind: string, after: string], [name: string, before: string | null]>(
        `SELECT name, before FROM kept WHERE version = ? AND kind = ? AND name > ? ORDER BY name`,
      )
      .raw(),
  };
}
