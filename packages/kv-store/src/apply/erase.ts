import type Database from 'better-sqlite3';
import { isAtOrBelow, rangeBelow } from '../commands/path.ts';
import { type Version, version as versionOf } from '../commands/version.ts';
import type { NameRange, RecordsAtPath } from './boundary/vm-features.ts';
import { type ChangedName, decodeNames, ERASED, type PriorValue } from './history/history-changes.ts';
import type { HistoryTable } from './history/history-table.ts';
import type { KeptValues } from './history/kept-values.ts';
import type { RequestTable } from './tables/request-table.ts';

/** The data at and below a path, and the records that are treated as such data, which are boot files. */
interface ErasedArea {
  readonly path: string;
  readonly records: RecordsAtPath;
}

export interface ErasableVersions {
  readonly inHistory: readonly Version[];
  /** The versions with old values in the tables that an undo restores from (see KeptValues). */
  readonly inKept: readonly Version[];
  /** The versions that changed something at or below the path, or may have. */
  readonly changing: readonly Version[];
  /** Whether the path has current values. An erase does not remove those. */
  readonly isPresent: boolean;
}

/** The number of rows that are read before the generator yields. */
const PAGE_ROWS = 64;

/**
 * Removes the old values at and below a path, boot files included. Must run inside a transaction.
 *
 * - The history marks each of these values as erased, so other paths can still be read at old versions.
 * - A version can't be undone without all its old values. So all data and files that were kept for its undo are
 *   removed.
 * - The hashes that are stored with the idempotency keys of the affected writes are removed too. With such a hash, a
 *   guess of a value could be confirmed.
 *
 * The bytes are still in the files afterwards. Each node removes them by writing new files: see StateCopy.
 */
export function eraseOldValues(
  db: Database.Database,
  area: ErasedArea,
  tables: { readonly history: HistoryTable; readonly kept: KeptValues; readonly requests: RequestTable },
): void {
  const search = findErasable(db, area);
  let step = search.next();
  while (!step.done) step = search.next();
  const { inHistory, inKept, changing } = step.value;
  const isAtErasedPath = matcherOf(area);
  // A change is [kind, name, old value]. It has no old value if the name was new, or if the history has only names.
  const erased = (change: ChangedName | PriorValue) =>
    isAtErasedPath(change) && change[2] != null ? [change[0], change[1], null, ERASED] : change;
  for (const version of inHistory)
    tables.history.rewrite(version, (text) => JSON.stringify(decodeNames(text).map(erased)));
  tables.kept.erase(inKept);
  tables.requests.forgetContent([...changing, ...inKept]);
}

/**
 * Finds what an erase of the path affects. Reads the whole history, so it yields often. Must run inside one
 * transaction.
 */
export function* findErasable(
  db: Database.Database,
  area: ErasedArea,
): Generator<undefined, ErasableVersions, undefined> {
  const { inHistory, changing } = yield* searchHistory(db, area);
  const has = (rows: string, column: string) => {
    const [at, below] = [`${column} = :path`, `${column} >= :from AND ${column} < :to`];
    return `EXISTS (SELECT 1 FROM ${rows} ${at}) OR EXISTS (SELECT 1 FROM ${rows} ${below})`;
  };
  const ask = (sql: string) =>
    db.prepare<NameRange & { version?: number; kind?: string }, 0 | 1>(`SELECT ${sql}`).pluck();
  const data = { path: area.path, ...rangeBelow(area.path) };
  const { kind, ranges } = area.records;
  const kept = ask(has('kept WHERE version = :version AND kind = :kind AND before IS NOT NULL AND', 'name'));
  const inKept = new Set<Version>();
  for (const [i, version] of db.prepare<[], Version>('SELECT version FROM undo').pluck().all().entries()) {
    if (
      kept.get({ ...data, version, kind: 'data' }) ||
      ranges.some((names) => kept.get({ ...names, version, kind }))
    )
      inKept.add(version);
    if (i % PAGE_ROWS === 0) yield;
  }
  const aside = db.prepare<[], string>("SELECT name FROM sqlite_schema WHERE name GLOB 'kept_data_[0-9]*'");
  for (const table of aside.pluck().all()) {
    if (ask(has(`${table} WHERE`, 'path')).get(data)) inKept.add(versionOf(Number(table.split('_')[2])));
    yield;
  }
  const isPresent =
    ask(has('data WHERE', 'path')).get(data) === 1 ||
    ranges.some((names) => ask(has('registry WHERE kind = :kind AND', 'name')).get({ ...names, kind }) === 1);
  return { inHistory, inKept: [...inKept], changing, isPresent };
}

function* searchHistory(db: Database.Database, area: ErasedArea) {
  const page = db
    .prepare<[after: number], [version: Version, changes: string | null]>(
      `SELECT version, changes FROM history WHERE version > ? ORDER BY version LIMIT ${PAGE_ROWS}`,
    )
    .raw();
  const isAtErasedPath = matcherOf(area);
  const [inHistory, changing]: [Version[], Version[]] = [[], []];
  for (let after: number | undefined = 0; after !== undefined;) {
    const rows = page.all(after);
    for (const [version, text] of rows) {
      const changes = text === null ? null : decodeNames(text).filter(isAtErasedPath);
      // Null means that the history did not even record the changed names, so the version may have changed the path.
      if (changes?.length !== 0) changing.push(version);
      if (changes?.some((change) => change[2] != null)) inHistory.push(version);
    }
    after = rows[PAGE_ROWS - 1]?.[0];
    yield;
  }
  return { inHistory, changing };
}

function matcherOf({ path, records }: ErasedArea): (change: ChangedName | PriorValue) => boolean {
  return ([kind, name]) =>
    kind === records.kind ? records.includes(name) : kind === 'data' && isAtOrBelow(name, path);
}
