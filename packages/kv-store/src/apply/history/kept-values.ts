import { assert } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { Version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import { asideTables, dropAside, purgeAside } from './aside-tables.ts';
import type { PriorValue } from './history-changes.ts';

/** All nodes must have the same limits, or their rows would differ. */
export interface KeptLimits {
  readonly maxVersions: number;
  /** Each version removes this many expired rows, plus the number of rows that it adds. */
  readonly purgedRows: number;
}

export const KEPT_LIMITS: KeptLimits = { maxVersions: 50_000, purgedRows: 100 };

/** Size of a row without its texts. */
const rowBytes = 32;

/**
 * Whether the rows for these names fit into a budget of `maxBytes`. The names must be new, so that they have no old
 * values.
 */
export function holdsNewNames(maxBytes: number, names: readonly string[]): boolean {
  return names.reduce((sum, name) => sum + rowBytes + Buffer.byteLength(name), 0) <= maxBytes;
}

/**
 * SQL for a row of the table `undo`: whether its version can be undone. A row of the kind `erased` marks a version
 * whose values an erase has removed.
 */
export const IS_UNDOABLE = `(expired = 0 AND NOT EXISTS (
  SELECT 1 FROM main.kept WHERE kept.version = undo.version AND kind = 'erased'))`;

export type KeptRow = [version: number, kind: string, name: string, removed: number, before: string | null];

export interface KeptVersion {
  readonly version: Version;
  readonly time: number;
  readonly author: string;
}

/**
 * Stores the old values that an undo needs, one row per value. This applies to versions that removed something, and to
 * versions whose old values are too large for the history. The values are in the table `kept`, and the table `undo` has
 * a row for each of their versions. The leader stamps a budget in bytes into each write. Above that budget, the oldest
 * versions expire: they can't be undone anymore. An expired version may have a million rows, so later versions remove
 * those rows in small batches. Must run inside a transaction.
 */
export class KeptValues {
  readonly #db: Database.Database;
  readonly #limits: KeptLimits;
  readonly #statements: ReturnType<typeof prepareStatements>;
  readonly #added: RowInserter<KeptRow>;
  readonly #undoable: RowInserter<[version: number, time: number, author: string, bytes: number, expired: 0]>;
  #versions: number;
  #bytes: number;
  /** Size of expired versions that still have rows. */
  #expiredBytes: number;

  constructor(db: Database.Database, limits: KeptLimits) {
    this.#db = db;
    this.#limits = limits;
    this.#statements = prepareStatements(db);
    this.#added = new RowInserter(db, 'kept');
    this.#undoable = new RowInserter(db, 'undo');
    [this.#versions, this.#bytes, this.#expiredBytes] = this.#statements.sums.get() ?? [0, 0, 0];
  }

  /** Approximate size of the rows. */
  get bytes(): number {
    return this.#bytes + this.#expiredBytes;
  }

  /** Returns a function that resets the in-memory totals after a rollback to this point. */
  mark(): () => void {
    const sums = [this.#versions, this.#bytes, this.#expiredBytes] as const;
    return () => {
      [this.#versions, this.#bytes, this.#expiredBytes] = sums;
    };
  }

  /** Starts to keep the old values of a version. `maxBytes` is the budget for all versions. */
  begin(version: Version, maxBytes: number): KeptWriter {
    this.#added.discard();
    return new KeptWriter(
      maxBytes,
      ([kind, name, before, removed = 0]) => this.#added.add(version, kind, name, removed, before),
      () => {
        this.#added.discard();
        this.#statements.removeAll.run(version);
      },
    );
  }

  /** Must be called after each version. `keptWriter` is null if no old values of the version are kept. */
  end(keptWriter: KeptWriter | null, { version, time, author }: KeptVersion): void {
    this.#added.flush();
    if (keptWriter !== null && keptWriter.rows > 0) {
      this.#undoable.insert(version, time, author, keptWriter.bytes, 0);
      this.#versions += 1;
      this.#bytes += keptWriter.bytes;
      while (this.#bytes > keptWriter.maxBytes || this.#versions > this.#limits.maxVersions)
        this.#expireOldest();
    }
    if (this.#expiredBytes > 0) this.#purge(this.#limits.purgedRows + (keptWriter?.rows ?? 0));
  }

  /** Marks a version as expired: it can't be undone anymore. */
  expire(version: Version): void {
    const bytes = this.#statements.expire.get(version);
    if (bytes === undefined) return;
    this.#versions -= 1;
    this.#bytes -= bytes;
    this.#expiredBytes += bytes;
  }

  /**
   * Removes the data and the files of these versions, which then can't be undone. The versions are not marked as
   * expired, because their hosts, ranges and rules still tell whether the undo of an earlier version is safe.
   */
  erase(versions: readonly Version[]): void {
    const db = this.#db;
    const marks = new RowInserter<KeptRow>(db, 'kept', { replaces: true });
    const isKept = db.prepare<[version: number]>('SELECT 1 FROM undo WHERE version = ?');
    const steps = [
      "DELETE FROM main.kept WHERE version = :version AND kind IN ('data', 'file')",
      `UPDATE main.undo SET bytes = (SELECT sum(${rowBytes} + octet_length(name) + coalesce(octet_length(before), 0))
         FROM main.kept WHERE version = :version) WHERE version = :version`,
    ].map((sql) => db.prepare<{ version: number }>(sql));
    for (const version of versions) {
      for (const { table } of asideTables(db, version)) dropAside(db, table);
      if (isKept.get(version)) marks.insert(version, 'erased', '', 0, null);
      for (const step of steps) step.run({ version });
    }
    [this.#versions, this.#bytes, this.#expiredBytes] = this.#statements.sums.get() ?? [0, 0, 0];
  }

  #expireOldest(): void {
    const oldest = this.#statements.oldest.get();
    assert(oldest !== undefined, 'the undo storage limit is exceeded, but no version is left to expire');
    this.expire(oldest);
  }

  #purge(rows: number): void {
    const { expired, rowAt, removeBefore, removeAll, removeVersion } = this.#statements;
    const [version, bytes] = expired.get() ?? [];
    assert(
      version !== undefined && bytes !== undefined,
      'an expired version must stay in the undo table until its rows are removed',
    );
    if (purgeAside(this.#db, version, rows)) return;
    const next = rowAt.get(version, rows);
    if (next !== undefined) {
      removeBefore.run(version, ...next);
      return;
    }
    removeAll.run(version);
    removeVersion.run(version);
    this.#expiredBytes -= bytes;
  }
}

/** Adds the old values of one version to the table. Removes them again if they are larger than the budget. */
export class KeptWriter {
  readonly maxBytes: number;
  readonly #add: (value: PriorValue) => void;
  readonly #removeAll: () => void;
  #rows = 0;
  #bytes = 0;
  #isCancelled = false;

  constructor(maxBytes: number, add: (value: PriorValue) => void, removeAll: () => void) {
    this.maxBytes = maxBytes;
    this.#add = add;
    this.#removeAll = removeAll;
  }

  /** The number of kept rows, or 0 if the writer was canceled. */
  get rows(): number {
    return this.#isCancelled ? 0 : this.#rows;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the old values of the version were discarded, because they exceeded the budget, or `cancel` was called. */
  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  add(value: PriorValue): void {
    const [, name, before] = value;
    if (this.reserve(1, Buffer.byteLength(name) + Buffer.byteLength(before ?? ''))) this.#add(value);
  }

  /** Charges rows against the budget. If this returns true, the caller must add the rows. */
  reserve(rows: number, textBytes: number): boolean {
    if (this.#isCancelled) return false;
    this.#rows += rows;
    this.#bytes += rows * rowBytes + textBytes;
    this.#isCancelled = this.#bytes > this.maxBytes;
    if (this.#isCancelled) this.cancel();
    return !this.#isCancelled;
  }

  /** Discards all old values of the version. */
  cancel(): void {
    this.#isCancelled = true;
    this.#removeAll();
  }
}

function prepareStatements(db: Database.Database) {
  return {
    sums: db
      .prepare<[], [versions: number, bytes: number, expiredBytes: number]>(
        `SELECT count(*) FILTER (WHERE expired = 0), coalesce(sum(bytes) FILTER (WHERE expired = 0), 0),
           coalesce(sum(bytes) FILTER (WHERE expired = 1), 0) FROM main.undo`,
      )
      .raw(),
    oldest: db
      .prepare<[], Version>('SELECT version FROM undo WHERE expired = 0 ORDER BY version LIMIT 1')
      .pluck(),
    expire: db
      .prepare<[version: number], number>(
        'UPDATE main.undo SET expired = 1 WHERE version = ? AND expired = 0 RETURNING bytes',
      )
      .pluck(),
    expired: db
      .prepare<[], [version: Version, bytes: number]>(
        'SELECT version, bytes FROM undo WHERE expired = 1 ORDER BY version LIMIT 1',
      )
      .raw(),
    rowAt: db
      .prepare<[version: number, offset: number], [kind: string, name: string]>(
        'SELECT kind, name FROM main.kept WHERE version = ? ORDER BY kind, name LIMIT 1 OFFSET ?',
      )
      .raw(),
    removeBefore: db.prepare<[version: number, kind: string, name: string]>(
      'DELETE FROM main.kept WHERE version = ? AND (kind, name) < (?, ?)',
    ),
    removeAll: db.prepare<[version: number]>('DELETE FROM main.kept WHERE version = ?'),
    removeVersion: db.prepare<[version: number]>('DELETE FROM main.undo WHERE version = ?'),
  };
}
