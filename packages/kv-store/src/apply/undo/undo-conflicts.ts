import type Database from 'better-sqlite3';
import type { ChangeKind, Refusal, UndoCommand, WriteCommand } from '../../commands/command.ts';
import { NEXT_GRANTS_LEVEL } from '../../commands/feature-level.ts';
import { ALLOW, type Grant, targetsOf } from '../../commands/grant.ts';
import {
  canonicalPath,
  isAtOrBelow,
  joinPath,
  parentOf,
  ROOT,
  rangeBelow,
  segmentsOf,
} from '../../commands/path.ts';
import type { AccessRule, TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import type { VmFeatures } from '../boundary/vm-features.ts';
import { withPlainTable } from '../checksums/checksum-writer.ts';
import { asideTables } from '../history/aside-tables.ts';
import { decodeNames } from '../history/history-changes.ts';
import type { Position } from '../tables/position.ts';
import { decodeRules } from '../tables/rule-table.ts';
import { commonAncestor, HAS_NEW_ACCESS } from './undo-size.ts';

/**
 * The result if nothing forbids an undo. Has, for each tree, the deepest path above all changes of the version, or
 * null.
 */
export interface UndoAreas {
  readonly type: 'clear';
  readonly data: string | null;
  readonly mapping: string | null;
}

/**
 * Finds the reasons to refuse an undo: later writes changed the same paths, or newer rules or mappings could show the
 * restored data. The sender can override both reasons. "The version" is always the version that is undone, and the
 * table `kept` has its old values. Reads the current rows in the smallest branch (the area) that has all restored
 * values, and not each restored value, because there may be a million. Must run inside `Undo.withOldValues`.
 */
export class UndoConflicts {
  readonly #db: Database.Database;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #vm: VmFeatures;

  constructor(db: Database.Database, vm: VmFeatures) {
    this.#vm = vm;
    this.#db = db;
    this.#statements = prepareStatements(db);
  }

  /** Returns the first reason to refuse that the command does not override, or else the areas to restore. */
  check(undo: UndoCommand, write: WriteCommand, before: Position): Refusal | UndoAreas {
    const { version } = undo;
    const others = asideTables(this.#db, version).map(
      ({ tree, table }) => `UNION ALL SELECT ${version}, '${tree}', path, 1, value FROM main.${table}`,
    );
    // A change of the schema would make SQLite compile all statements again.
    if (others.length === 0) return this.#check(undo, write, before);
    return withPlainTable(this.#db, 'kept', () => {
      // The view shadows the table of the same name, so that all statements include the aside tables, which have the
      // rows of a very large deletion.
      this.#db.exec(`CREATE TEMP VIEW kept AS
        SELECT version, kind, name, removed, before FROM main.kept ${others.join(' ')}`);
      try {
        return this.#check(undo, write, before);
      } finally {
        this.#db.exec('DROP VIEW temp.kept');
      }
    });
  }

  #check(undo: UndoCommand, write: WriteCommand, before: Position): Refusal | UndoAreas {
    const { version, overwrites, exposes } = undo;
    const refusal = this.#vm.checkUndo(undo, write, before);
    if (refusal !== null) return refusal;
    const changed = overwrites
      ? this.#findUnreviewed(undo, before)
      : this.#findLaterChange({ version, floor: before.versionFloor });
    if (changed !== null) return { type: 'undoRefused', obstacle: { type: 'overwrites', ...changed } };
    const host = exposes ? null : this.#findExposed(version, before.featureLevel);
    if (host !== null) return { type: 'undoRefused', obstacle: { type: 'exposes', host } };
    return { type: 'clear', data: this.#areaOf(version, 'data'), mapping: this.#areaOf(version, 'mapping') };
  }

  /** The deepest path that has all changes of the version in a tree at or below it; null if there are none. */
  #areaOf(version: Version, tree: TreeName): string | null {
    const { first, last } = this.#statements;
    const areas = [this.#areaFrom(version, tree, [first.get(version, tree), last.get(version, tree)])];
    // Each table is queried separately, because a query on the view would make SQLite sort all names.
    for (const { table } of asideTables(this.#db, version).filter((aside) => aside.tree === tree)) {
      const end = (which: 'min' | 'max') =>
        this.#db.prepare<[], string>(`SELECT ${which}(path) FROM main.${table}`).pluck().get();
      areas.push(this.#areaFrom(version, tree, [end('min'), end('max')]));
    }
    return areas.reduce((one, other) =>
      one === null || other === null ? (one ?? other) : commonAncestor(one, other),
    );
  }

  /** The deepest path that has all paths from the first to the last at or below it. */
  #areaFrom(
    version: Version,
    tree: TreeName,
    [first, last]: readonly [string | null | undefined, string | null | undefined],
  ): string | null {
    if (first == null || last == null) return null;
    // In byte order `/a-b` is between `/a` and `/a/b`. If there is such a name, the area must include the parent of
    // `/a`.
    const below = rangeBelow(first).from;
    const hasNoSiblingBetween = this.#statements.between.get(version, tree, first, below) === undefined;
    return commonAncestor(hasNoSiblingBetween ? first : (parentOf(first) ?? ROOT), last);
  }

  #findLaterChange(undone: Undone): ChangedItem | null {
    for (const tree of ['data', 'mapping'] as const) {
      const path = this.#findLaterRow(undone, tree);
      if (path !== null) return { kind: tree, name: path };
    }
    const client = this.#statements.changedRules.get(undone.version);
    return client === undefined ? null : { kind: 'rules', name: client };
  }

  /** Finds a change after `reviewedAt` that the undo may overwrite. Only the history knows of removals. */
  #findUnreviewed({ version, reviewedAt }: UndoCommand, before: Position): ChangedItem | null {
    if (reviewedAt === undefined) return null;
    const unknown = { kind: 'data', name: ROOT } as const;
    if (reviewedAt < before.historyStart || reviewedAt > before.version) return unknown;
    const areas = { data: this.#areaOf(version, 'data'), mapping: this.#areaOf(version, 'mapping') };
    const conflicts = ([kind, name]: readonly [ChangeKind, string, ...unknown[]]): boolean => {
      if (kind !== 'data' && kind !== 'mapping')
        return this.#statements.removedAt.get(version, kind, name) !== undefined;
      const area = areas[kind];
      const isNear = area !== null && (isAtOrBelow(name, area) || isAtOrBelow(area, name));
      return isNear && this.#isLater([name, before.version + 1], version, kind);
    };
    for (const changes of this.#statements.changesAfter.iterate(reviewedAt)) {
      if (changes === null) return unknown;
      const found = decodeNames(changes).find(conflicts);
      if (found !== undefined) return { kind: found[0], name: found[1] };
    }
    return null;
  }

  /**
   * Finds a path that changed after the version. This is either a newer row at, above or below a restored path (one of
   * the two values would hide the other), or a path that the version set and that was removed later.
   */
  #findLaterRow({ version, floor }: Undone, tree: TreeName): string | null {
    const area = this.#areaOf(version, tree);
    if (area === null) return null;
    const { rowAt, rowsBelow, missing } = this.#statements[tree];
    // Rows that an undo has moved back keep their old versions. After such an undo, -1 makes the queries check all
    // rows.
    const since = floor > version ? -1 : version;
    for (let at: string | null = area; at !== null; at = parentOf(at)) {
      const row = rowAt.get(at, since);
      if (row !== undefined && this.#isLater(row, version, tree)) return at;
    }
    const { from, to } = rangeBelow(area);
    for (const row of rowsBelow.iterate(from, to, since))
      if (this.#isLater(row, version, tree)) return row[0];
    return missing.get(version) ?? null;
  }

  /**
   * Whether a current row conflicts with the undo. A row that is not newer than the version conflicts only if a later
   * undo has moved it back to a path that the version changed. A newer row conflicts if the version changed its path,
   * or if the undo restores a value above or below it.
   */
  #isLater([path, setBy]: Row, version: Version, tree: TreeName): boolean {
    const { removedAt, hasValue } = this.#statements;
    const removed = removedAt.get(version, tree, path);
    if (setBy <= version) return removed === 1 || (removed === 0 && setBy < version);
    if (removed !== undefined || this.#restoresBelow(version, tree, path)) return true;
    for (let at = parentOf(path); at !== null; at = parentOf(at)) {
      if (hasValue.get(version, tree, at) !== undefined) return true;
    }
    return false;
  }

  #restoresBelow(version: Version, tree: TreeName, path: string): boolean {
    const { from, to } = rangeBelow(path);
    return this.#statements.hasValueBetween.get(version, tree, from, to) !== undefined;
  }

  /** Finds a range, client or host that got access to the restored data after the version. */
  #findExposed(version: Version, featureLevel: number): string | null {
    const { rulesSince, rulesOf, lostRulesSince, targets, hasNewAccess } = this.#statements;
    const restores = (path: string) =>
      this.#statements.hasValue.get(version, 'data', path) !== undefined ||
      this.#restoresBelow(version, 'data', path);
    // A key of a mapping may lead to several paths, its layers.
    const shows = (target: string) => targetsOf(target).some((layer) => restores(canonicalPath(layer)));
    const allows = ({ path, mode }: AccessRule) => mode === ALLOW && restores(fixedPart(path));
    const grantShows = ({ mapping, rules }: Grant) =>
      rules?.some(allows) ?? mapping.some(([, target]) => shows(target));
    const range = this.#vm.findExposedRange(version, grantShows);
    if (range !== null) return range;
    // A client without rules may read the targets of its mapping.
    const clientsThatLostRules = new Set(lostRulesSince.all({ version }));
    if (clientsThatLostRules.size === 0 && !hasNewAccess.get({ version })) return null;
    for (const [client, rules] of rulesSince.iterate(version)) {
      if (decodeRules(rules).some(allows)) return client;
    }
    for (const [path, target, setBy] of targets.iterate()) {
      const [client = ''] = segmentsOf(path);
      const isNew = setBy > version || clientsThatLostRules.has(client);
      if (isNew && rulesOf.get(client) === undefined && shows(target)) return client;
    }
    return featureLevel >= NEXT_GRANTS_LEVEL ? this.#vm.findExposedHost(version, grantShows) : null;
  }
}

interface Undone {
  readonly version: Version;
  /** See `Position.versionFloor`. */
  readonly floor: Version;
}

type ChangedItem = { readonly kind: ChangeKind; readonly name: string };
type Row = [path: string, version: number];

/** The part of a rule's path before the first wildcard. */
function fixedPart(path: string): string {
  const names = segmentsOf(path);
  const wildcard = names.indexOf('*');
  return wildcard === -1 ? path : joinPath(ROOT, `/${names.slice(0, wildcard).join('/')}`);
}

function prepareStatements(db: Database.Database) {
  const keptWithoutAside = 'FROM main.kept WHERE version = ? AND kind = ?';
  const kept = 'FROM kept WHERE version = ? AND kind = ?';
  type Scope = [version: number, kind: string];
  return {
    data: prepareTree(db, 'data'),
    mapping: prepareTree(db, 'mapping'),
    first: db.prepare<Scope, string>(`SELECT name ${keptWithoutAside} ORDER BY name LIMIT 1`).pluck(),
    last: db.prepare<Scope, string>(`SELECT name ${keptWithoutAside} ORDER BY name DESC LIMIT 1`).pluck(),
    between: db.prepare<[...Scope, after: string, before: string], 1>(
      `SELECT 1 ${kept} AND name > ? AND name < ? LIMIT 1`,
    ),
    removedAt: db.prepare<[...Scope, name: string], 0 | 1>(`SELECT removed ${kept} AND name = ?`).pluck(),
    hasValue: db.prepare<[...Scope, name: string], 1>(`SELECT 1 ${kept} AND name = ? AND before IS NOT NULL`),
    hasValueBetween: db.prepare<[...Scope, from: string, to: string], 1>(
      `SELECT 1 ${kept} AND name >= ? AND name < ? AND before IS NOT NULL LIMIT 1`,
    ),
    changesAfter: db
      .prepare<[version: number], string | null>(
        'SELECT changes FROM history WHERE version > ? ORDER BY version',
      )
      .pluck(),
    changedRules: db
      .prepare<[version: number], string>(
        `SELECT name FROM kept LEFT JOIN rules ON host = name WHERE kept.version = ? AND kind = 'rules'
           AND iif(removed = 1, host IS NOT NULL, rules.version IS NOT kept.version) LIMIT 1`,
      )
      .pluck(),
    rulesSince: db
      .prepare<[version: number], [host: string, rules: string]>(
        'SELECT host, rules FROM rules WHERE version > ? ORDER BY host',
      )
      .raw(),
    hasNewAccess: db.prepare<{ version: number }, 0 | 1>(HAS_NEW_ACCESS).pluck(),
    rulesOf: db.prepare<[host: string], 1>('SELECT 1 FROM rules WHERE host = ?'),
    // Clients that may have lost their rules later. The history is searched too, because `kept` has no rows for
    // versions that were written at the first feature level or while the state was at its quota.
    lostRulesSince: db
      .prepare<{ version: number }, string>(
        `SELECT name FROM undo JOIN kept ON kept.version = undo.version AND kind = 'rules' AND removed = 1
         WHERE undo.version > :version
         UNION SELECT value ->> 1 FROM history, json_each(changes)
         WHERE version > :version AND instr(changes, '["rules",') AND value ->> 0 = 'rules'`,
      )
      .pluck(),
    targets: db
      .prepare<[], [path: string, target: string, version: number]>(
        'SELECT path, value, version FROM mapping WHERE hidden = 0 ORDER BY path',
      )
      .raw(),
  };
}

function prepareTree(db: Database.Database, table: TreeName) {
  return {
    rowAt: db
      .prepare<[path: string, since: number], Row>(
        `SELECT path, version FROM ${table} WHERE path = ? AND version > ?`,
      )
      .raw(),
    rowsBelow: db
      .prepare<[from: string, to: string, since: number], Row>(
        `SELECT path, version FROM ${table} WHERE path >= ? AND path < ? AND version > ?`,
      )
      .raw(),
    // A path that the version set, and that was removed later.
    missing: db
      .prepare<[version: number], string>(
        `SELECT name FROM kept WHERE version = ? AND kind = '${table}' AND removed = 0
           AND NOT EXISTS (SELECT 1 FROM ${table} WHERE path = name) LIMIT 1`,
      )
      .pluck(),
  };
}
