import Database from 'better-sqlite3';
import {
  checksumOfPosition,
  decodePosition,
  type PositionRow,
  READ_POSITION,
} from '../apply/tables/position.ts';
import { UNDO_LEVEL } from '../commands/feature-level.ts';
import type { Version } from '../commands/version.ts';
import { closing } from '../files/closing.ts';
import { decoding, namingFile, StoreError } from '../files/store-error.ts';
import { type ComparedTable, comparedTables } from './compared-tables.ts';
import { type Cause, type DifferingRow, type Side, WritesBetween } from './writes-between.ts';

/** Identifies a row that differs between two states, without showing its values. */
export interface StateDifference {
  /** A table, the kind of a row of the table `registry`, or `position`. */
  readonly kind: string;
  /** The key of the row, such as a path. */
  readonly name: string;
  /** The one state that has the row; null if both have it. */
  readonly onlyIn: 'first' | 'second' | null;
  readonly cause: Cause;
}

export interface StateDifferences {
  readonly versions: readonly [first: Version, second: Version];
  readonly counts: { readonly [cause in Cause]: number };
  /** At most `limit` differences. Those that no write explains come first. */
  readonly listed: readonly StateDifference[];
  /** The tables that are too damaged to be compared completely. */
  readonly unreadable: readonly string[];
}

const ADVICE = 'the files cannot be compared';

/**
 * Compares two backups or state files of one cluster, row by row. They may be some writes apart. Blocks the thread.
 * Throws a StoreError.
 */
export function findDifferences(
  files: readonly [first: string, second: string],
  limit: number,
  { ignoresVersions = false } = {},
): StateDifferences {
  using db = closing(
    namingFile(files[0], () => new Database(files[0], { readonly: true, fileMustExist: true }), ADVICE),
  );
  // The first file is read before the second is attached, so that an error reports the right file.
  namingFile(files[0], () => db.exec('SELECT 1 FROM state'), ADVICE);
  namingFile(files[1], () => db.prepare('ATTACH ? AS second').run(files[1]), ADVICE);
  db.exec('BEGIN');
  const sides = [readSide(db, files[0], 'main'), readSide(db, files[1], 'second')] as const;
  return namingFile(files.join(' or '), () => compare(db, sides, limit, ignoresVersions), ADVICE);
}

function readSide(db: Database.Database, file: string, schema: string): Side {
  const query = READ_POSITION.replace('FROM state', `FROM ${schema}.state`);
  const row = namingFile(file, () => db.prepare<[], PositionRow>(query).raw().get(), ADVICE);
  if (row === undefined)
    throw new StoreError(
      'damaged',
      `${file} is damaged: its record of the last applied log entry is missing; ${ADVICE}`,
    );
  return { schema, position: decoding(file, () => decodePosition(row), ADVICE) };
}

function compare(
  db: Database.Database,
  sides: readonly [Side, Side],
  limit: number,
  ignoresVersions: boolean,
): StateDifferences {
  const [first, second] = sides;
  const writes = new WritesBetween(db, sides);
  const counts = { none: 0, unknown: 0, write: 0 };
  const lists: { [cause in Cause]: StateDifference[] } = { none: [], unknown: [], write: [] };
  const add = (difference: StateDifference) => {
    counts[difference.cause] += 1;
    if (lists[difference.cause].length < limit) lists[difference.cause].push(difference);
  };
  const isAtOneIndex = first.position.applied.index === second.position.applied.index;
  if (isAtOneIndex && checksumOfPosition(first.position) !== checksumOfPosition(second.position))
    add({ kind: 'position', name: '', onlyIn: null, cause: 'none' });
  const unreadable: string[] = [];
  for (const [name, table] of new Map(sides.flatMap(({ schema }) => [...comparedTables(db, schema)]))) {
    try {
      for (const row of differingRows(db, { name, table, writes, ignoresVersions })) {
        const cause = writes.causeOf(row);
        if (cause === null) continue;
        const onlyIn = row.onlyIn && (row.onlyIn === first ? 'first' : 'second');
        add({ kind: row.kind, name: row.name, onlyIn, cause });
      }
    } catch (error) {
      if (!(error instanceof Database.SqliteError)) throw error;
      unreadable.push(name);
    }
  }
  const listed = [...lists.none, ...lists.unknown, ...lists.write].slice(0, limit);
  return { versions: [first.position.version, second.position.version], counts, listed, unreadable };
}

interface TableToCompare {
  readonly name: string;
  readonly table: ComparedTable;
  readonly writes: WritesBetween;
  /** Whether rows are equal if only the versions that have set them differ. */
  readonly ignoresVersions: boolean;
}

/** The rows of the newer state that differ or are new, then those that only the older one has. */
function* differingRows(
  db: Database.Database,
  { name, table, writes, ignoresVersions }: TableToCompare,
): Generator<DifferingRow> {
  const { older, newer } = writes;
  const level = Math.min(older.position.featureLevel, newer.position.featureLevel);
  // Two columns can differ without damage. Release 0.1.0 does not set `rules.version`, and a version between the two
  // states may have set `undo.expired` of an older version.
  const isLeftOut = (column: string) =>
    (name === 'rules' && column === 'version' && level < UNDO_LEVEL) ||
    (ignoresVersions && ['version', 'touched'].includes(column) && !table.key.includes(column)) ||
    (column === 'expired' && writes.makeVersions);
  const columns = Object.keys(table.columns).filter((column) => !isLeftOut(column));
  // A file of an earlier release does not have some tables, and an aside table may be in one file only.
  const rowsOf = ({ schema }: Side) => {
    const exists = db.prepare(`SELECT 1 FROM ${schema}.sqlite_schema WHERE name = ?`).get(name) !== undefined;
    if (exists) return `${schema}.${name}`;
    return `(SELECT ${columns.map((column) => `NULL AS ${column}`)} WHERE 0)`;
  };
  const of = (alias: string, names: readonly string[]) => names.map((column) => `${alias}.${column}`);
  const [keyOfA, keyOfB] = [of('a', table.key), of('b', table.key)];
  const isAlone = `${keyOfB[0]} IS NULL`;
  const version = ['touched', 'version'].find((column) => columns.includes(column));
  for (const [a, b] of [
    [newer, older],
    [older, newer],
  ] as const) {
    const rows = db.prepare<[], [isAlone: 0 | 1, version: number | null, ...key: unknown[]]>(
      `SELECT ${isAlone}, ${a === newer && version ? `a.${version}` : 'NULL'}, ${keyOfA}
       FROM ${rowsOf(a)} AS a LEFT JOIN ${rowsOf(b)} AS b ON (${keyOfA}) = (${keyOfB})
       WHERE ${a === newer ? `(${of('a', columns)}) IS NOT (${of('b', columns)})` : isAlone} ORDER BY ${keyOfA}`,
    );
    for (const [isOnlyHere, newerVersion, ...key] of rows.raw().iterate()) {
      const kind = name === 'registry' ? String(key.shift()) : name;
      yield { table: name, kind, name: key.join(' '), onlyIn: isOnlyHere ? a : null, newerVersion };
    }
  }
}
