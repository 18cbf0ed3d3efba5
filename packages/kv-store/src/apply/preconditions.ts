import { unreachable } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { clientAt, networkAt, networkNameOf, networkPath } from '../commands/client.ts';
import type { ConditionKind, Precondition } from '../commands/command.ts';
import { EXACT_CONDITIONS_LEVEL, VISIBLE_EQUALS_LEVEL } from '../commands/feature-level.ts';
import { parentOf, ROOT, rangeBelow } from '../commands/path.ts';
import type { TreeName } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';
import { digestOfSetting, type WriteCredential } from '../commands/write-credential.ts';
import type { VmFeatures } from './boundary/vm-features.ts';
import { decodeNames } from './history/history-changes.ts';
import { SettingsTable } from './settings/settings-table.ts';
import { ClientRows } from './tables/client-rows.ts';
import { Deletions } from './tables/deletions.ts';
import type { Position } from './tables/position.ts';

/** Maximum number of versions to search for changes below a path. The search delays all writes. */
export const MAX_LOOK_BACK_VERSIONS = 10_000;
/** Searching this much of the history, or this many rows, takes about as long as writing one row. */
const SEARCHED_PER_ROW = { bytes: 400, rows: 4 };

/** For a branch, the history is searched if it reaches back far enough, because the branch may be large. */
type Result = 'holds' | 'fails' | 'askHistory' | 'askRows';

/** An `unchangedSince` that needs a search in the history. */
interface PendingCondition {
  /** Index in the write's preconditions. */
  readonly index: number;
  readonly tree: ConditionKind;
  readonly path: string;
  readonly version: Version;
}

/** Checks preconditions against the rows. Must run inside a transaction. */
export class Preconditions {
  readonly #trees: { readonly [tree in TreeName]: ReturnType<typeof prepareTree> };
  readonly #changesAfter: Database.Statement<[version: number], [version: number, changes: string | null]>;
  readonly #historyAfter: Database.Statement<
    [version: number],
    { bytes: number; lastUnlisted: number | null }
  >;
  readonly #vm: VmFeatures;
  readonly #rulesVersion: Database.Statement<[host: string], number>;
  readonly #clients: ClientRows;
  readonly #settings: SettingsTable;
  /** The networks with mappings. Finding them reads every row, so the conditions of a write share the result. */
  #networks: ReadonlySet<string> | null = null;

  constructor(db: Database.Database, vm: VmFeatures) {
    this.#clients = new ClientRows(db);
    this.#settings = new SettingsTable(db);
    this.#vm = vm;
    this.#rulesVersion = db.prepare<[string], number>('SELECT version FROM rules WHERE host = ?').pluck();
    this.#trees = { data: prepareTree(db, 'data'), mapping: prepareTree(db, 'mapping') };
    this.#changesAfter = db
      .prepare<[number], [number, string | null]>('SELECT version, changes FROM history WHERE version > ?')
      .raw();
    this.#historyAfter = db.prepare(
      `SELECT total(bytes) AS bytes, max(iif(octet_length(changes) IS NULL, version, NULL)) AS lastUnlisted
       FROM main.history WHERE version > ?`,
    );
  }

  /** The most that `firstFailing` would search, as a number of written rows. The count may stop above `maxRows`. */
  workOf(preconditions: readonly Precondition[], position: Position, maxRows: number): number {
    const searches = preconditions.flatMap((one) =>
      one.type === 'unchangedSince' && one.version < position.version
        ? { ...one, result: this.#check(one, position) }
        : [],
    );
    const since = Math.min(
      ...searches.flatMap(({ result, version }) => (result === 'askHistory' ? version : [])),
    );
    const history = since === Infinity ? undefined : this.#historyAfter.get(since);
    let work = (history?.bytes ?? 0) / SEARCHED_PER_ROW.bytes;
    for (const one of searches) {
      const needsRows =
        one.result === 'askRows' ||
        (one.result === 'askHistory' && one.version < (history?.lastUnlisted ?? 0));
      const branch = needsRows && work <= maxRows ? this.#branchOf(one, position) : null;
      work +=
        (branch?.deletions.countSearched(branch.path, (maxRows + 1) * SEARCHED_PER_ROW.rows) ?? 0) /
        SEARCHED_PER_ROW.rows;
    }
    return work;
  }

  /** The index of the first precondition that fails; null if all hold. */
  firstFailing(preconditions: readonly Precondition[], position: Position): number | null {
    this.#networks = null;
    const pending: PendingCondition[] = [];
    for (const [index, condition] of preconditions.entries()) {
      const result = this.#check(condition, position);
      const search = condition.type === 'unchangedSince' ? { ...condition, index } : null;
      if (search !== null && result === 'askHistory') pending.push(search);
      else if (
        search !== null && result === 'askRows' ? !this.#holdsByRows(search, position) : result === 'fails'
      )
        return this.#firstChanged(pending, position) ?? index;
    }
    return this.#firstChanged(pending, position);
  }

  /** Whether a credential still authorizes its write. `time` is the leader's stamp. */
  isAuthorized({ setting, digest, expiresAt, protectedPaths }: WriteCredential, time: number): boolean {
    return (
      (expiresAt === null || time < expiresAt) &&
      digestOfSetting(this.#settings.get(setting)) === digest &&
      protectedPaths.every((path) => this.#trees.data.row.get(path)?.hidden !== 0)
    );
  }

  #holdsByRows(condition: PendingCondition, position: Position): boolean {
    const branch = this.#branchOf(condition, position);
    return branch?.deletions.isUnchanged(branch.path, condition.version) ?? false;
  }

  /** Returns the branch of a condition, or null if its rows can't tell whether it has changed. */
  #branchOf(condition: Omit<PendingCondition, 'index'>, { featureLevel, versionFloor }: Position) {
    const { tree, path, version } = condition;
    if (featureLevel < EXACT_CONDITIONS_LEVEL || version < versionFloor) return null;
    if (tree === 'data' || tree === 'mapping') return { deletions: this.#trees[tree].deletions, path };
    const branch = this.#vm.branchOf(condition);
    return branch === null ? null : { deletions: this.#trees.data.deletions, path: branch };
  }

  #check(condition: Precondition, position: Position): Result {
    const { tree, path } = condition;
    if (tree === 'setting')
      return resultOf(condition.type === 'equals' && this.#settings.get(path.slice(1)) === condition.value);
    if (
      condition.type === 'unchangedSince' &&
      this.#settings.skippedVersions(position).has(condition.version)
    )
      return 'fails';
    if (this.#vm.branchOf(condition) !== null)
      return condition.type === 'unchangedSince' && condition.version <= position.version
        ? this.#lookBack(condition.version, position)
        : 'fails';
    if (tree !== 'data' && tree !== 'mapping') return this.#checkSingleRow(condition, position);
    switch (condition.type) {
      case 'absent':
        return resultOf(!this.#hasValue(tree, path));
      case 'present':
        return resultOf(this.#exists(tree, path));
      case 'equals': {
        const hidden = this.#trees[tree].hiddenIfEqual.get(path, condition.value);
        return resultOf(hidden === 0 || (hidden === 1 && position.featureLevel < VISIBLE_EQUALS_LEVEL));
      }
      case 'unchangedSince':
        return this.#checkUnchanged(tree, condition, position);
      default:
        return unreachable(condition);
    }
  }

  /** Checks a precondition on rules or on a record. These have one row each. */
  #checkSingleRow(condition: Precondition, position: Position) {
    const [kind, name] = [condition.tree, condition.path.slice(1)];
    const changedAt = kind === 'rules' ? this.#rulesVersion.get(name) : this.#vm.lastChangeOf(kind, name);
    if (condition.type !== 'unchangedSince')
      return resultOf((changedAt === undefined) === (condition.type === 'absent'));
    if (condition.version > position.version) return 'fails';
    if (changedAt !== undefined)
      return resultOf(Math.max(changedAt, position.versionFloor) <= condition.version);
    return kind === 'rules' ? this.#lookBack(condition.version, position) : 'fails';
  }

  /**
   * Checks `unchangedSince` in a tree. The row of a leaf has the version of its last change. A branch needs the
   * history, and so does a hidden value (`/a` while `/a/b` exists).
   */
  #checkUnchanged(tree: TreeName, { path, version }: Omit<PendingCondition, 'index'>, position: Position) {
    // The version does not exist yet, so the sender can't have read it. If the condition held, the write could
    // overwrite changes that the sender has never seen.
    if (version > position.version) return 'fails';
    const row = this.#trees[tree].row.get(path);
    if (row?.hidden === 0) return resultOf(Math.max(row.version, position.versionFloor) <= version);
    if (row === undefined && !this.#exists(tree, path)) return 'fails';
    return this.#lookBack(version, position);
  }

  /**
   * Evaluates `unchangedSince` as far as possible from the version numbers alone. The rows must tell if the history does
   * not reach back far enough, or if too many versions would have to be searched.
   */
  #lookBack(version: Version, position: Position): Result {
    if (version === position.version) return 'holds';
    const distance = this.#settings.skippedVersions(position).distance(version, position.version);
    const canSearchHistory = version >= position.historyStart && distance <= MAX_LOOK_BACK_VERSIONS;
    return canSearchHistory ? 'askHistory' : 'askRows';
  }

  /** As for reads, the root always exists. So does the path for all mappings of a network, `/@NAME`. */
  #exists(tree: TreeName, path: string): boolean {
    return path === ROOT || (tree === 'mapping' && networkAt(path) !== null) || this.#hasValue(tree, path);
  }

  #hasValue(tree: TreeName, path: string): boolean {
    const network = tree === 'mapping' ? networkAt(path) : null;
    if (network !== null) {
      this.#networks ??= this.#clients.networks();
      return this.#networks.has(network);
    }
    const { row, anyBetween } = this.#trees[tree];
    const { from, to } = rangeBelow(path);
    return row.get(path) !== undefined || anyBetween.get(from, to) !== undefined;
  }

  /**
   * Returns the index of the first pending condition that a later change breaks, or null. Reads the history only once.
   */
  #firstChanged(pending: readonly PendingCondition[], position: Position): number | null {
    if (pending.length === 0) return null;
    const byPath = Map.groupBy(pending, (condition) => {
      const branch = this.#vm.branchOf(condition);
      return branch === null ? `${condition.tree}:${condition.path}` : `data:${branch}`;
    });
    const since = Math.min(...pending.map(({ version }) => version));
    let first = Number.POSITIVE_INFINITY;
    const fail = (conditions: readonly PendingCondition[], changedAt: number) => {
      for (const { index, version } of conditions) if (version < changedAt) first = Math.min(first, index);
    };
    let lastUnlisted = 0;
    for (const [changedAt, changes] of this.#changesAfter.iterate(since)) {
      // The names were too large to keep, so only the rows can tell what has changed.
      if (changes === null) lastUnlisted = Math.max(lastUnlisted, changedAt);
      else {
        for (const [kind, name] of decodeNames(changes)) {
          if (kind === 'rules') fail(byPath.get(`rules:/${name}`) ?? [], changedAt);
          if (kind !== 'data' && kind !== 'mapping') continue;
          // In the mapping tree, the path above a client is that of its network: `/` or `/@NAME`.
          const top = kind === 'data' ? ROOT : networkPath(networkNameOf(clientAt(name)));
          for (let at: string | null = name; at !== null; at = parentOf(at)) {
            const found = byPath.get(`${kind}:${at === ROOT ? top : at}`);
            if (found !== undefined) fail(found, changedAt);
          }
        }
      }
    }
    for (const one of pending)
      if (one.index < first && one.version < lastUnlisted && !this.#holdsByRows(one, position))
        first = one.index;
    return first === Number.POSITIVE_INFINITY ? null : first;
  }
}

function resultOf(holds: boolean): 'holds' | 'fails' {
  return holds ? 'holds' : 'fails';
}

function prepareTree(db: Database.Database, table: TreeName) {
  return {
    deletions: new Deletions(db, table),
    row: db.prepare<[path: string], { readonly hidden: 0 | 1; readonly version: number }>(
      `SELECT hidden, version FROM ${table} WHERE path = ?`,
    ),
    anyBetween: db.prepare<[from: string, to: string], unknown>(
      `SELECT 1 FROM ${table} WHERE path >= ? AND path < ? LIMIT 1`,
    ),
    hiddenIfEqual: db
      .prepare<[path: string, value: string], 0 | 1>(
        `SELECT hidden FROM ${table} WHERE path = ? AND value = ?`,
      )
      .pluck(),
  };
}
