import type Database from 'better-sqlite3';
import { combineCommands, type NetChange, type TreeCommand } from '../../commands/combine-commands.ts';
import { isAtOrBelow, parentOf, ROOT, rangeBelow } from '../../commands/path.ts';
import type { Leaf, TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { verifyRow } from '../checksums/row-checksums.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import type { PriorValues, Recording } from '../history/prior-values.ts';
import { Ancestors } from './ancestors.ts';
import type { ChangedLeaves, TreeChange } from './change.ts';
import { Deletions } from './deletions.ts';
import { LargeEdits, type LargeLimits, type RestoredRows } from './large-edits.ts';

/** The change of one row. Has no old value, because all old values together may not fit in memory: see PriorValues. */
interface Edit {
  /** The old `hidden` of the row; undefined if there was no row. */
  readonly before: number | undefined;
  /** The new value; undefined if the row is removed. */
  readonly value: string | undefined;
}

const MAX_FILLED = 1000;

type Edits = Map<string, Edit>;

type Row = [path: string, hidden: number, value: string, version: number];

/** Rows whose `hidden` has changed, with the new value. */
type HiddenChanges = readonly (readonly [path: string, hidden: 0 | 1])[];

/**
 * The writing side of one tree. Each path with a value has a row, in byte order. A path can have a value and other
 * paths below it; then its value is hidden. The column `hidden` records this, and a listing is therefore one range
 * scan. The cost of a command depends on the rows that it specifies or removes and on the depth of their paths, not on
 * the size of the tree. Must run inside a transaction.
 */
export class Tree {
  readonly #name: TreeName;
  readonly #limits: LargeLimits;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #large: LargeEdits;
  readonly #deletions: Deletions;
  readonly #added: RowInserter<Row>;
  readonly #set: RowInserter<Row>;
  /** What `overwrites` has read, so that the following `apply` need not read it again. */
  #lastRead: { readonly leaf: Leaf; readonly row: Row | undefined } | null = null;
  /** The exact number of rows below the paths of the last `rowsClearedBy`. Cleared before any row changes. */
  readonly #measured = new Map<string, number>();
  /** The branches for which `isFilled` has been true since the last removal of rows. */
  readonly #filled = new Set<string>();

  constructor(db: Database.Database, table: TreeName, limits: LargeLimits) {
    this.#name = table;
    this.#limits = limits;
    this.#statements = prepareStatements(db, table);
    this.#large = new LargeEdits(db, table, limits);
    this.#deletions = new Deletions(db, table);
    this.#added = new RowInserter(db, table);
    this.#set = new RowInserter(db, table, { replaces: true });
  }

  /** The number of rows below the paths that the commands clear. Infinity if their rows or bytes exceed LargeLimits. */
  rowsClearedBy(commands: readonly TreeCommand[]): number {
    if (commands.length === 0) return 0;
    let rows = 0;
    let bytes = 0;
    this.#forgetMeasured();
    for (const path of combineCommands(commands).cleared) {
      const sum = this.#large.measure(path, this.#limits.rows + 1);
      rows += sum.rows;
      bytes += sum.bytes;
      if (rows > this.#limits.rows || bytes > this.#limits.bytes) return Infinity;
      this.#measured.set(path, sum.rows);
    }
    return rows;
  }

  /** Whether the path of a leaf has a value that is not hidden. Call it only in the write that then sets this leaf. */
  overwrites(leaf: Leaf): boolean {
    this.#lastRead = { leaf, row: this.#rowAt(leaf[0]) };
    return this.#lastRead.row?.[1] === 0;
  }

  /**
   * Like `hasRowsBelow`, but remembers the result, because most writes add to a few branches. Call it
   * only before a write changes rows, so that the rollback of a preview cannot make the result wrong.
   */
  isFilled(path: string): boolean {
    if (this.#filled.has(path)) return true;
    if (this.hasRowsBelow(path) === 0) return false;
    if (this.#filled.size === MAX_FILLED) this.#filled.clear();
    this.#filled.add(path);
    return true;
  }

  /**
   * Applies commands in order, as one change: a row that ends up with its old value is not written. Returns null
   * if nothing has changed. There are three cases: leaves that only fill empty branches (`#addBranches`), a very large
   * removal (`#applyLarge`), and all other changes, which are planned and written row by row.
   */
  apply(commands: readonly TreeCommand[], recording: Recording): TreeChange | null {
    const netChange = combineCommands(commands);
    const { version, prior } = recording;
    const branches = this.#newBranches(netChange);
    if (branches !== null) return this.#addBranches(branches, netChange.leaves, recording);
    const removesAny = netChange.cleared.length > 0 || netChange.removed.length > 0;
    if (removesAny && this.#filled.size > 0) this.#filled.clear();
    const isLarge = (prior === null || prior.takesMany) && this.#removesMany(netChange);
    if (isLarge) return this.#applyLarge(netChange, recording);
    const edits = this.#plan(netChange, prior);
    const clearsBranches = netChange.cleared.some((path) => this.#measuredBelow(path) !== 0);
    this.#forgetMeasured();
    if (edits.size === 0) return null;
    const clearsOnly = netChange.leaves.length === 0 && netChange.removed.length === 0;
    if (prior !== null && removesAny) this.#noteRemoved(edits, prior);
    if (clearsOnly && clearsBranches) for (const path of netChange.cleared) this.#removeWithBelow(path);
    else this.#write(edits, version);
    if (removesAny && recording.notesDeletions) this.#recordDeletions(edits, new Set(), version);
    if (recording.isStrict && !removesAny) return this.#refreshEdited(edits, new Set(), version);
    const toRecheck = clearsOnly ? this.#nearestAbove(netChange.cleared) : this.#findRowsToRecheck(edits);
    return this.#refreshEdited(edits, toRecheck, version);
  }

  /**
   * Restores the rows that a version has removed with `#applyLarge`. They are all at or below `area`. Returns null if
   * there are none.
   */
  putBack(removedBy: Version, area: string, { version, prior }: Recording): TreeChange | null {
    if (!this.#large.hasAside(removedBy)) return null;
    this.#forgetMeasured();
    prior?.keepNothing();
    const { from, to } = rangeBelow(area);
    const present = new Map(
      this.#statements.rowsBetween.all(from, to).map(({ path, hidden }) => [path, hidden]),
    );
    const areaHidden = this.#statements.hidden.get(area);
    if (areaHidden !== undefined) present.set(area, areaHidden);
    const restored = this.#large.putBack(removedBy);
    const nearbyPaths = [area, ...present.keys(), ...restored.hidden];
    const toRecheck = this.#nearestAbove(nearbyPaths);
    for (const path of nearbyPaths) if (this.hasRow(path)) toRecheck.add(path);
    const hiddenChanges = this.#refreshHidden(toRecheck, version);
    // Restored rows have their old versions. But the undo of an older version checks only newer mappings for whether
    // they would expose its data. So all mappings get this version.
    if (this.#name === 'mapping') this.#statements.touchAll.run(version);
    return restored.paths === null
      ? 'many'
      : this.#changedBy({ ...restored, paths: restored.paths }, present, hiddenChanges);
  }

  /**
   * The changed leaves after rows were restored. `present` has the rows that were there before, with their `hidden`.
   */
  #changedBy(
    { paths, unchanged }: RestoredRows & { readonly paths: readonly string[] },
    present: ReadonlyMap<string, 0 | 1>,
    hiddenChanges: HiddenChanges,
  ): ChangedLeaves {
    const appeared: string[] = [];
    const shownBefore: string[] = [];
    const restored = new Set(paths);
    for (const path of paths) {
      const isShown = this.#statements.hidden.get(path) === 0;
      if (present.get(path) !== 0) {
        if (isShown) appeared.push(path);
      } else if (!isShown || !unchanged.has(path)) shownBefore.push(path);
    }
    for (const [path, hidden] of hiddenChanges)
      if (!restored.has(path)) (hidden === 0 ? appeared : shownBefore).push(path);
    return { paths: [...appeared, ...shownBefore], appeared: appeared.length };
  }

  #measuredBelow(path: string): number | undefined {
    return this.#measured.size === 0 ? undefined : this.#measured.get(path);
  }

  #forgetMeasured(): void {
    if (this.#measured.size > 0) this.#measured.clear();
  }

  #isBranchEmpty(path: string): boolean {
    return this.hasRowsBelow(path) === 0 && !this.hasRow(path);
  }

  /**
   * If a change only adds leaves to branches that have no rows yet, returns those branches, and otherwise null. A
   * branch is a cleared path, or the parent of a leaf that is not inside an earlier branch.
   */
  #newBranches({ cleared, removed, leaves }: NetChange): string[] | null {
    // For one merged value, checking its branch would save nothing.
    if (removed.length > 0 || leaves.length < (cleared.length === 0 ? 2 : 1)) return null;
    if (!cleared.every((path) => this.#isBranchEmpty(path))) return null;
    const branches = new Set(cleared);
    let last = cleared[0];
    for (const [path] of leaves) {
      if (last !== undefined && path !== last && isAtOrBelow(path, last)) continue;
      const parent = parentOf(path) ?? ROOT;
      let above: string | null = parent;
      while (above !== null && !branches.has(above)) above = parentOf(above);
      if (above === null && !this.#isBranchEmpty(parent)) return null;
      last = above ?? parent;
      branches.add(last);
    }
    return [...branches];
  }

  /**
   * Inserts the leaves of empty branches, without a lookup for each row. This is the usual case when a new host is
   * added together with its data.
   */
  #addBranches(
    branches: string[],
    leaves: readonly Leaf[],
    { version, prior, isStrict }: Recording,
  ): ChangedLeaves {
    this.#forgetMeasured();
    const parents = new Ancestors(leaves);
    const appeared: string[] = [];
    this.#added.discard();
    for (const [path, value] of leaves) {
      const isHidden = parents.has(path);
      prior?.note([this.#name, path, null]);
      this.#added.add(path, Number(isHidden), value, version);
      if (!isHidden) appeared.push(path);
    }
    this.#added.flush();
    if (isStrict) return { paths: appeared, appeared: appeared.length };
    const newlyHidden = this.#refreshHidden(this.#nearestAbove(branches), version).map(([path]) => path);
    return { paths: [...appeared, ...newlyHidden], appeared: appeared.length };
  }

  /** Whether many more rows are removed than set. The number of set rows is limited by the size of the command. */
  #removesMany({ cleared, leaves }: NetChange): boolean {
    let left = this.#limits.rows + leaves.length;
    return cleared.some((path) => {
      left -= this.#measuredBelow(path) ?? this.#large.measure(path, left + 1).rows;
      return left < 0;
    });
  }

  /**
   * Applies a very large removal. Only the rows that the commands list explicitly are handled one by one; LargeEdits
   * removes the others.
   */
  #applyLarge(
    { cleared, removed, leaves }: NetChange,
    { version, prior, notesDeletions }: Recording,
  ): TreeChange {
    this.#forgetMeasured();
    const namedPaths = new Set([...cleared, ...removed, ...leaves.map(([path]) => path)]);
    const edits = this.#plan({ cleared: [], removed: [...cleared, ...removed], leaves }, prior);
    if (prior !== null) this.#noteRemoved(edits, prior);
    const keptWriter = prior?.noteMany() ?? null;
    const branches = notesDeletions && this.#deletions.branchesBelow(cleared, namedPaths);
    const removedLeaves = this.#large.removeBelow(cleared, namedPaths, { version, keptWriter });
    this.#write(edits, version);
    if (branches) this.#recordDeletions(edits, branches, version);
    const toRecheck = this.#findRowsToRecheck(edits);
    for (const path of this.#nearestAbove([...namedPaths])) toRecheck.add(path);
    // A leaf whose value is unchanged needs the check too, because the rows that hid it may be removed.
    for (const [path] of leaves) toRecheck.add(path);
    const { paths, appeared } = this.#refreshEdited(edits, toRecheck, version);
    return removedLeaves === null ? 'many' : { paths: [...paths, ...removedLeaves], appeared };
  }

  /** Returns the edits for the rows that actually change. Writes nothing. */
  #plan({ cleared, removed, leaves }: NetChange, prior: PriorValues | null): Edits {
    const edits: Edits = new Map();
    for (const path of cleared) this.#planClear(edits, path);
    for (const path of removed) this.#planRemoval(edits, path);
    for (const leaf of leaves) this.#planSet(edits, leaf, prior);
    return edits;
  }

  #planSet(edits: Edits, leaf: Leaf, prior: PriorValues | null): void {
    const [path, value] = leaf;
    const row = this.#lastRead?.leaf === leaf ? this.#lastRead.row : this.#rowAt(path);
    this.#lastRead = null;
    if (row?.[2] === value) {
      edits.delete(path);
      return;
    }
    edits.set(path, { before: row?.[1], value });
    prior?.note([this.#name, path, row?.[2] ?? null]);
  }

  /** Verifies the row here, because the view would pass a second copy of its value to JavaScript. */
  #rowAt(path: string): Row | undefined {
    const { row: statement } = this.#statements;
    const row = statement.get(path);
    if (row !== undefined) verifyRow(statement.database, row.at(4), row.slice(0, 4));
    return row;
  }

  #planRemoval(edits: Edits, path: string): void {
    const before = this.#statements.hidden.get(path);
    if (before !== undefined) edits.set(path, { before, value: undefined });
  }

  #planClear(edits: Edits, path: string): void {
    this.#planRemoval(edits, path);
    if (this.#measuredBelow(path) === 0) return;
    const { from, to } = rangeBelow(path);
    for (const row of this.#statements.rowsBetween.all(from, to)) {
      edits.set(row.path, { before: row.hidden, value: undefined });
    }
  }

  /**
   * Records the old values of removed rows, with the mark 1 for a removal. `#planSet` has already recorded the old
   * values of set rows.
   */
  #noteRemoved(edits: Edits, prior: PriorValues): void {
    for (const [path, { value }] of edits) {
      if (!prior.takesNames) return;
      if (value !== undefined) continue;
      const before = prior.takesValues ? this.#rowAt(path)?.[2] : undefined;
      prior.note([this.#name, path, before ?? null, 1]);
    }
  }

  /** `branches` has those that have lost rows besides the edits. */
  #recordDeletions(edits: Edits, branches: Set<string>, version: Version): void {
    for (const [path, { before = 0, value }] of edits)
      if (value === undefined) branches.add(this.#deletions.branchOf(path, before));
    this.#deletions.record(branches, version);
  }

  #write(edits: Edits, version: Version): void {
    this.#added.discard();
    this.#set.discard();
    for (const [path, { before, value }] of edits) {
      if (value === undefined) this.#statements.remove.run(path);
      else (before === undefined ? this.#added : this.#set).add(path, before ?? 0, value, version);
    }
    this.#added.flush();
    this.#set.flush();
  }

  #removeWithBelow(path: string): void {
    const { from, to } = rangeBelow(path);
    this.#statements.remove.run(path);
    this.#statements.removeBetween.run(from, to);
  }

  /** Updates `hidden` after the values were written. Returns the changed leaves. */
  #refreshEdited(edits: Edits, toRecheck: Set<string>, version: Version): ChangedLeaves {
    const appeared: string[] = [];
    const shownBefore: string[] = [];
    for (const [path, { before, value }] of edits) {
      const hidden = toRecheck.delete(path) ? this.hasRowsBelow(path) : (before ?? 0);
      if (value !== undefined && hidden !== (before ?? 0))
        this.#statements.setHidden.run(hidden, version, path);
      if (before === 0) shownBefore.push(path);
      else if (value !== undefined && hidden === 0) appeared.push(path);
    }
    for (const [path, hidden] of this.#refreshHidden(toRecheck, version))
      (hidden === 0 ? appeared : shownBefore).push(path);
    return { paths: [...appeared, ...shownBefore], appeared: appeared.length };
  }

  /** Updates the column `hidden` of existing rows. Returns the rows in which it changed. */
  #refreshHidden(paths: ReadonlySet<string>, version: Version): HiddenChanges {
    const hiddenChanges: [string, 0 | 1][] = [];
    for (const path of paths) {
      const hidden = this.hasRowsBelow(path);
      if (this.#statements.hidden.get(path) === hidden) continue;
      this.#statements.setHidden.run(hidden, version, path);
      hiddenChanges.push([path, hidden]);
    }
    return hiddenChanges;
  }

  /**
   * The rows whose `hidden` may be wrong: each new row, and the nearest row above each added or removed path. Rows
   * further up still have that nearest row below them, so they stay hidden.
   */
  #findRowsToRecheck(edits: Edits): Set<string> {
    const toRecheck = new Set<string>();
    const walked = new Set<string>();
    for (const [path, { before, value }] of edits) {
      if (before !== undefined && value !== undefined) continue;
      if (value !== undefined) toRecheck.add(path);
      this.#addNearestAbove(path, toRecheck, walked);
    }
    return toRecheck;
  }

  /** The nearest row above each path. After a deletion of these paths, only the `hidden` of these rows may be wrong. */
  #nearestAbove(paths: readonly string[]): Set<string> {
    const nearest = new Set<string>();
    const walked = new Set<string>();
    for (const path of paths) this.#addNearestAbove(path, nearest, walked);
    return nearest;
  }

  /** Adds the nearest row above `path`, unless an earlier walk has passed the same paths. */
  #addNearestAbove(path: string, found: Set<string>, walked: Set<string>): void {
    for (let above = parentOf(path); above !== null && above !== ROOT; above = parentOf(above)) {
      if (walked.has(above)) return;
      walked.add(above);
      if (this.hasRow(above)) {
        found.add(above);
        return;
      }
    }
  }

  hasRow(path: string): boolean {
    return this.#statements.hidden.get(path) !== undefined;
  }

  hasRowsBelow(path: string): 0 | 1 {
    if (this.#measuredBelow(path) === 0) return 0;
    const { from, to } = rangeBelow(path);
    return this.#statements.anyBetween.get(from, to) === undefined ? 0 : 1;
  }
}

function prepareStatements(db: Database.Database, table: TreeName) {
  return {
    hidden: db.prepare<[path: string], 0 | 1>(`SELECT hidden FROM ${table} WHERE path = ?`).pluck(),
    // The checksum follows the columns of a `Row`, if the table has checksums.
    row: db.prepare<[path: string], Row>(`SELECT * FROM main.${table} WHERE path = ?`).raw(),
    rowsBetween: db.prepare<[from: string, to: string], { readonly path: string; readonly hidden: 0 | 1 }>(
      `SELECT path, hidden FROM ${table} WHERE path >= ? AND path < ?`,
    ),
    touchAll: db.prepare<[version: number]>(`UPDATE main.${table} SET version = ?`),
    anyBetween: db.prepare<[from: string, to: string], unknown>(
      `SELECT 1 FROM ${table} WHERE path >= ? AND path < ? LIMIT 1`,
    ),
    setHidden: db.prepare<[hidden: number, version: number, path: string]>(
      `UPDATE main.${table} SET hidden = ?, version = ? WHERE path = ?`,
    ),
    remove: db.prepare<[path: string]>(`DELETE FROM main.${table} WHERE path = ?`),
    removeBetween: db.prepare<[from: string, to: string]>(
      `DELETE FROM main.${table} WHERE path >= ? AND path < ?`,
    ),
  };
}
