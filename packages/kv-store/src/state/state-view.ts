import { assert, type LogId } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { ALL_ROWS, Lookups } from '../apply/checksums/lookups.ts';
import { verifyRow } from '../apply/checksums/row-checksums.ts';
import { prepareRulesLookup } from '../apply/checksums/rules-lookup.ts';
import { type ErasableVersions, findErasable } from '../apply/erase.ts';
import { areUndoable, decodeValues, ERASED, type PriorValue } from '../apply/history/history-changes.ts';
import { type KeptBranch, KeptBranches } from '../apply/history/kept-branches.ts';
import { IS_UNDOABLE } from '../apply/history/kept-values.ts';
import { branchOfLargeVersion, LARGE_VERSIONS_SETTING } from '../apply/history/large-versions.ts';
import { SKIPPED_SETTING, SkippedVersions } from '../apply/history/skipped-versions.ts';
import { UNDONE_SETTING, undoneVersions } from '../apply/history/undone-versions.ts';
import { LeaseRows } from '../apply/leases/lease-rows.ts';
import { type HiddenPage, readHiddenPage } from '../apply/tables/hidden-rows.ts';
import { decodeRules } from '../apply/tables/rule-table.ts';
import type { ChangeKind } from '../commands/command.ts';
import { isAtOrBelow, rangeBelow } from '../commands/path.ts';
import type { AccessRule, Leaf, Setting, TreeName } from '../commands/state-content.ts';
import { type Version, version } from '../commands/version.ts';
import { decodeLogId } from '../log/entry-codec.ts';
import { GrantTexts } from '../vm/access/grant-texts.ts';
import { VersionEffects } from '../vm/access/version-effects.ts';
import { isRecordKind } from '../vm/commands/registry.ts';
import { bootFilesAt } from '../vm/registry/boot-file-names.ts';
import { RegistryView } from '../vm/registry/registry-view.ts';
import { VersionRows } from './version-rows.ts';

export interface StateReader {
  /** Runs `query` in one read transaction, so it sees one version. It must not keep the view or return a promise. */
  read<T>(query: (view: StateView) => T): T;
}

/** A version that a write created. */
export interface HistoryEntry {
  readonly version: Version;
  /**
   * When the leader proposed the write, in milliseconds since 1970. From feature level 4, it can go back if clocks are
   * set back.
   */
  readonly time: number;
  /** The client's address, or `name (address)`; empty if unknown. */
  readonly author: string;
  /**
   * The changes, in no particular order. Null if they were too large to keep, or if the version was created by
   * restoring a backup.
   */
  readonly changes: readonly HistoryChange[] | null;
  /** Whether the values that this version replaced are kept. */
  readonly isUndoable: boolean;
}

/** A value, a record, or the rules of a client, that a version set or removed. */
export interface HistoryChange {
  readonly kind: ChangeKind;
  /** The path in the tree. For rules it is the client, and for a record its name. */
  readonly path: string;
  /** The value before, or the text of the rules for `decodeRules`; null if there was none. */
  readonly before: string | null;
  /** Set if there was a value, which was erased. `before` is then null. */
  readonly isErased?: true;
}

/**
 * The state at one version. Valid only inside `read`, or until its cursor is closed.
 *
 * A value is hidden while there are values below its path, as `/a` is while `/a/b` exists. A leaf is a value that is
 * not hidden. As in the Metad API, `host` in the methods on rules is a client's address, not a host record.
 */
export class StateView {
  readonly #db: Database.Database;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #isInTransaction: () => boolean;
  readonly #trees: { [tree in TreeName]?: ReturnType<typeof prepareTree> } = {};
  #additions: ReturnType<typeof prepareAdditions> | null = null;
  #registry: RegistryView | null = null;
  #versions: VersionRows | null = null;
  #effects: VersionEffects | null = null;
  #grants: GrantTexts | null = null;
  /** The result of `hasTenants`, and the index of the entry at which it was read. */
  #tenantUse = { index: -1, isUsed: false };
  /** Cached until the transaction ends. */
  #state: StateRow | null = null;

  /** `isInTransaction` reports whether the connection has an open transaction. */
  constructor(db: Database.Database, isInTransaction: () => boolean) {
    this.#db = db;
    this.#statements = prepareStatements(db);
    this.#isInTransaction = isInTransaction;
  }

  /** Must be called after a new transaction was started. */
  renew(): void {
    this.#state = null;
  }

  version(): Version {
    return version(this.#row().version);
  }

  /** The last entry that this version includes. */
  applied(): LogId {
    const { term, leader, index } = this.#row();
    return decodeLogId([term, leader, index]);
  }

  /** The feature level of the cluster at this version. */
  featureLevel(): number {
    return this.#row().featureLevel;
  }

  /** SHA-256 in hex. Equal on all nodes that have applied the same entries. */
  digest(): string {
    return this.#row().digest;
  }

  /** The value of the path itself, hidden or not; undefined if it has none. */
  value(tree: TreeName, path: string): string | undefined {
    return this.#tree(tree).value.get({ key: path });
  }

  /**
   * Whether the path has a value, and also values below it.
   * @internal
   */
  isHidden(tree: TreeName, path: string): boolean {
    return this.#tree(tree).hidden.get(path) === 1;
  }

  /** The leaves at or below `path`, with absolute paths in UTF-8 byte order. Does not include hidden values. */
  leaves(tree: TreeName, path: string): Leaf[] {
    return this.leavesPage(tree, path, { after: null, limit: ALL_ROWS });
  }

  /** The first `limit` values after the path `after` (null = from the start), in byte order. Includes hidden values. */
  values(tree: TreeName, page: { readonly after: string | null; readonly limit: number }): Leaf[] {
    return this.#tree(tree).values.all(page.after ?? '', page.limit);
  }

  /**
   * Iterates over all `values` after the path `after`, loading one at a time. The view can't be used for anything else
   * until the iteration ends.
   * @internal
   */
  eachValue(tree: TreeName, after = ''): Iterable<Leaf> {
    return this.#tree(tree).values.iterate(after, Number.MAX_SAFE_INTEGER);
  }

  /**
   * The first `limit` items of `leaves` after `after`, which is null or a path of an earlier page. The earlier page may
   * belong to another version.
   */
  leavesPage(
    tree: TreeName,
    path: string,
    page: { readonly after: string | null; readonly limit: number },
  ): Leaf[] {
    const { leaf, firstPage, nextPage } = this.#tree(tree);
    const { after, limit } = page;
    const { from, to } = rangeBelow(path);
    if (after !== null) {
      const isWithin = after !== path && isAtOrBelow(after, path);
      return this.#leavesOf(nextPage({ from: isWithin ? `${after}\0` : from, to, limit }));
    }
    const rows = firstPage({ key: path, from, to, limit });
    // `firstPage` does not verify that the path itself has no value, which matters only if nothing is below it.
    return this.#leavesOf(rows.length > 0 || limit === 0 ? rows : leaf.all({ key: path }));
  }

  /** Verifies the rows here, because the view would pass a second copy of each row to JavaScript. */
  #leavesOf(rows: readonly TreeRow[]): Leaf[] {
    return rows.map(([path, hidden, value, setAt, checksum]) => {
      verifyRow(this.#db, checksum, [path, hidden, value, setAt]);
      return [path, value];
    });
  }

  /** @internal */
  hasTenants(): boolean {
    const { index } = this.#row();
    if (this.#tenantUse.index !== index) this.#tenantUse = { index, isUsed: this.registry().hasTenants() };
    return this.#tenantUse.isUsed;
  }

  /** @internal */
  tenantLookup(): (branch: string) => string {
    const tenants = this.registry().tenants();
    return (branch) => tenants.ofBranch(branch);
  }

  /** The history has all changes after this version, except those that were too large. */
  historyStart(): Version {
    return version(this.#row().historyStart);
  }

  /** @internal */
  skippedVersions(): SkippedVersions {
    return SkippedVersions.parse(this.setting(SKIPPED_SETTING), this.version());
  }

  /** The first `limit` versions from `before` down (null = from the newest one). */
  history(page: { readonly before: Version | null; readonly limit: number }): HistoryEntry[] {
    const rows = this.#openAdditions().history.all(page.before ?? Number.MAX_SAFE_INTEGER, page.limit);
    return rows.map(([found, time, author, changes, expired]) => {
      const values = changes === null ? null : decodeValues(changes);
      return {
        version: version(found),
        time,
        author,
        changes: values?.map(changeOf) ?? null,
        isUndoable: expired === null ? values !== null && areUndoable(values) : expired === 0,
      };
    });
  }

  /** Versions that can still be undone, although the history does not have them anymore. Paged like `history`. */
  undoableBeforeHistory(page: { readonly before: Version | null; readonly limit: number }): HistoryEntry[] {
    return this.#openAdditions()
      .undoable.all(page.before ?? Number.MAX_SAFE_INTEGER, page.limit)
      .map(([found, time, author]) => ({
        version: version(found),
        time,
        author,
        changes: null,
        isUndoable: true,
      }));
  }

  /**
   * The branches that a version changed, from the values kept for its undo (see KeptValues). Empty if there are none.
   */
  branchesOf(changedBy: Version): KeptBranch[] {
    return this.#openAdditions().kept.find(changedBy);
  }

  /**
   * The branch of the data that contains all changes of a version without names in the history, if that is known.
   * @internal
   */
  branchOfLarge(changedBy: Version): string | undefined {
    return branchOfLargeVersion(this.setting(LARGE_VERSIONS_SETTING), changedBy);
  }

  /** @internal */
  undoneVersions(): ReadonlyMap<Version, Version> {
    return undoneVersions(this.setting(UNDONE_SETTING));
  }

  /**
   * The names that an undo would restore.
   * @internal
   */
  kept(): KeptBranches {
    return this.#openAdditions().kept;
  }

  /**
   * Finds what an erase of the path would remove.
   * @internal
   */
  erasable(path: string): Generator<undefined, ErasableVersions, undefined> {
    this.#open();
    return findErasable(this.#db, { path, records: bootFilesAt(path) });
  }

  /**
   * Finds hidden values of the data.
   * @internal
   */
  hiddenPage(path: string, after: string | null): HiddenPage {
    this.#open();
    return readHiddenPage(this.#db, path, after);
  }

  /**
   * The applied request with this idempotency key. Its author is null if the request changed nothing, or if its version
   * is no longer in the history.
   * @internal
   */
  request(key: string): { readonly author: string | null } | undefined {
    return this.#openAdditions().request.get(key);
  }

  /**
   * Hosts, ranges and networks. It is empty below `HOSTS_LEVEL`.
   * @internal
   */
  registry(): RegistryView {
    this.#open();
    this.#registry ??= new RegistryView(this.#db);
    return this.#registry;
  }

  /**
   * Reads what is stored about single versions.
   * @internal
   */
  versions(): VersionRows {
    this.#open();
    this.#versions ??= new VersionRows(this.#db);
    return this.#versions;
  }

  /**
   * Reads which records single versions have changed, and who gained access by them.
   * @internal
   */
  effects(): VersionEffects {
    this.#open();
    this.#effects ??= new VersionEffects(this.#db, this.versions());
    return this.#effects;
  }

  /**
   * The mappings and rules of many clients.
   * @internal
   */
  grants(): GrantTexts {
    this.#open();
    this.#grants ??= new GrantTexts(this.#db);
    return this.#grants;
  }

  /**
   * Returns a row in the format that the history uses for old values, or null if the row does not exist.
   * @internal
   */
  text(kind: ChangeKind, name: string): string | null {
    if (kind === 'data' || kind === 'mapping') return this.value(kind, name) ?? null;
    return (kind === 'rules' ? this.#open().rules(name) : this.registry().row(kind, name)?.value) ?? null;
  }

  /**
   * The last version that has written a value, a client's rules or a record. Undefined if there is no such row.
   * @internal
   */
  lastWriteOf(kind: ChangeKind, name: string): Version | undefined {
    return isRecordKind(kind)
      ? this.registry().row(kind, name)?.touched
      : this.versions().lastWriteOf(kind, name);
  }

  /** The number of values, including hidden ones. Reads every row. */
  count(tree: TreeName): number {
    return this.#tree(tree).count.get() ?? 0;
  }

  /** The rules of a client. An empty list is a rule set too; undefined means that the client has none. */
  rules(host: string): readonly AccessRule[] | undefined {
    const text = this.#open().rules(host);
    return text === undefined ? undefined : decodeRules(text);
  }

  /** @internal */
  leases(): LeaseRows {
    return this.#openAdditions().leases;
  }

  /** A setting that all nodes share; undefined if it is not set. */
  setting(name: string): string | undefined {
    return this.#openAdditions().setting.get({ key: name });
  }

  /** All settings whose names start with `prefix`, in byte order. */
  settings(prefix: string): Setting[] {
    return this.#openAdditions().settings({ from: prefix, to: `${prefix}\u{10ffff}`, limit: ALL_ROWS });
  }

  /**
   * All rule sets, in byte order of the clients. The view can't be used for anything else until the iteration ends.
   * @internal
   */
  *eachRules(): Generator<readonly [host: string, rules: readonly AccessRule[]]> {
    for (const [host, rules] of this.#open().allRules.iterate()) yield [host, decodeRules(rules)];
  }

  /** The first `limit` rule sets after the client `after` (null = from the start). */
  rulesPage(after: string | null, limit: number): (readonly [host: string, rules: readonly AccessRule[]])[] {
    return this.#open()
      .rulesPage.all(after ?? '', limit)
      .map(([host, rules]) => [host, decodeRules(rules)]);
  }

  #row(): StateRow {
    const statements = this.#open();
    this.#state ??= statements.state.get() ?? null;
    assert(this.#state !== null, 'the table "state" must have a row');
    return this.#state;
  }

  /** Asserts that the transaction is still open, and returns the statements. */
  #open(): ReturnType<typeof prepareStatements> {
    assert(this.#isInTransaction(), 'a state view must be used inside its transaction');
    return this.#statements;
  }

  /** The statements are prepared at their first use, because a cursor has a new connection, and often reads one tree. */
  #tree(tree: TreeName): ReturnType<typeof prepareTree> {
    this.#open();
    this.#trees[tree] ??= prepareTree(this.#db, tree);
    return this.#trees[tree];
  }

  /**
   * The statements that need tables of later releases. They are prepared at their first use, because a backup of
   * release 0.1.0 does not have those tables.
   */
  #openAdditions(): ReturnType<typeof prepareAdditions> {
    this.#open();
    this.#additions ??= prepareAdditions(this.#db);
    return this.#additions;
  }
}

type StateRow = Record<keyof LogId | 'version' | 'featureLevel' | 'historyStart', number> & {
  digest: string;
};

type TreeRow = [path: string, hidden: number, value: string, version: number, checksum?: number | null];

/** `expired` is null if the table `undo` has no row for the version. Only the history can have its old values then. */
type HistoryRow = [
  version: number,
  time: number,
  author: string,
  changes: string | null,
  expired: 0 | 1 | null,
];

function changeOf([kind, path, before, mark]: PriorValue): HistoryChange {
  return mark === ERASED ? { kind, path, before, isErased: true } : { kind, path, before };
}

/** The cast keeps SQLite from planning the statement again on each run, as it does for a plain parameter of LIMIT. */
const LIMIT_PARAMETER = 'CAST(? AS INTEGER)';

function prepareStatements(db: Database.Database) {
  return {
    state: db.prepare<[], StateRow>(
      `SELECT applied_term AS term, applied_leader AS leader, applied_index AS "index", version,
         lower(hex(digest)) AS digest, feature_level AS featureLevel, history_start AS historyStart FROM state`,
    ),
    rules: prepareRulesLookup(db),
    allRules: db
      .prepare<[], [host: string, rules: string]>('SELECT host, rules FROM rules ORDER BY host')
      .raw(),
    rulesPage: db
      .prepare<[after: string, limit: number], [host: string, rules: string]>(
        'SELECT host, rules FROM rules WHERE host > ? ORDER BY host LIMIT CAST(? AS INTEGER)',
      )
      .raw(),
  };
}

function prepareAdditions(db: Database.Database) {
  const settings = new Lookups(db, 'settings');
  return {
    history: db
      .prepare<[before: number, limit: number], HistoryRow>(
        `SELECT version, time, author, changes, (SELECT NOT ${IS_UNDOABLE} FROM undo WHERE undo.version = history.version)
         FROM history WHERE version <= ? ORDER BY version DESC LIMIT ${LIMIT_PARAMETER}`,
      )
      .raw(),
    undoable: db
      .prepare<[before: number, limit: number], [version: number, time: number, author: string]>(
        `SELECT version, time, author FROM undo
         WHERE ${IS_UNDOABLE} AND version <= min(?, (SELECT history_start FROM state))
         ORDER BY version DESC LIMIT ${LIMIT_PARAMETER}`,
      )
      .raw(),
    kept: new KeptBranches(db),
    leases: new LeaseRows(db),
    request: db.prepare<[key: string], { author: string | null }>(
      'SELECT author FROM requests LEFT JOIN history USING (version, time) WHERE key = ?',
    ),
    setting: settings.one<string>('SELECT value FROM settings WHERE').pluck(),
    settings: settings.range<Setting>('SELECT name, value FROM settings WHERE'),
  };
}

function prepareTree(db: Database.Database, table: TreeName) {
  const lookups = new Lookups(db, table);
  // The subquery verifies a hidden row, because damage could have hidden it.
  const shown = `SELECT * FROM main.${table} AS stored
    WHERE (hidden IS NOT 1 OR (SELECT hidden FROM ${table} WHERE path = stored.path) IS NOT 1) AND`;
  return {
    value: lookups.one<string>(`SELECT value FROM ${table} WHERE`).pluck(),
    leaf: lookups.one<TreeRow>(shown).raw(),
    hidden: db.prepare<[path: string], 0 | 1>(`SELECT hidden FROM ${table} WHERE path = ?`).pluck(),
    // A value that has rows below it is hidden, so a page has either the row of `key` or those of the range.
    firstPage: lookups.range<TreeRow>(shown, { withKey: true }),
    nextPage: lookups.range<TreeRow>(shown),
    count: db.prepare<[], number>(`SELECT count(*) FROM main.${table}`).pluck(),
    values: db
      .prepare<[after: string, limit: number], Leaf>(
        `SELECT path, value FROM ${table} WHERE path > ? ORDER BY path LIMIT ${LIMIT_PARAMETER}`,
      )
      .raw(),
  };
}
