import { assert } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { Version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';

/** All nodes must have the same limits, or their rows would differ. */
export interface HistoryLimits {
  readonly maxVersions: number;
  readonly maxBytes: number;
  /**
   * A version with larger changes is kept without the old values. If the changed names alone are too large, the names
   * are omitted as well.
   */
  readonly maxVersionBytes: number;
}

export const HISTORY_LIMITS: HistoryLimits = {
  maxVersions: 50_000,
  maxBytes: 16 * 1024 * 1024,
  maxVersionBytes: 1024 * 1024,
};

/** Trimming removes 1/64 of the limits at once, so that it is rare. */
const trimmedPart = 64;

/** Size of a row without its texts. */
const rowBytes = 32;

export interface HistoryRow {
  readonly version: Version;
  readonly time: number;
  readonly author: string;
  /** The old values as JSON (see history-changes.ts); null if even their names are too large. */
  readonly changes: string | null;
}

type Columns = [version: number, time: number, author: string, bytes: number, changes: string | null];

/**
 * The writing side of the history: one row for each version, with the values that it replaced. Above the limits, the
 * oldest versions are removed. Must run inside a transaction.
 */
export class HistoryTable {
  readonly #limits: HistoryLimits;
  readonly #rows: RowInserter<Columns>;
  readonly #oldest: Database.Statement<[], [version: Version, bytes: number]>;
  readonly #removeUpTo: Database.Statement<[version: number]>;
  readonly #changes: Database.Statement<[version: number], string | null>;
  readonly #update: Database.Statement<[changes: string, growth: number, version: number]>;
  #versions: number;
  #bytes: number;

  constructor(db: Database.Database, limits: HistoryLimits) {
    this.#limits = limits;
    this.#rows = new RowInserter(db, 'history');
    this.#oldest = db
      .prepare<[], [Version, number]>('SELECT version, bytes FROM main.history ORDER BY version')
      .raw();
    this.#removeUpTo = db.prepare('DELETE FROM main.history WHERE version <= ?');
    this.#changes = db
      .prepare<[number], string | null>('SELECT changes FROM history WHERE version = ?')
      .pluck();
    this.#update = db.prepare('UPDATE main.history SET changes = ?, bytes = bytes + ? WHERE version = ?');
    const sums = 'SELECT count(*), coalesce(sum(bytes), 0) FROM main.history';
    [this.#versions, this.#bytes] = db.prepare<[], [number, number]>(sums).raw().get() ?? [0, 0];
  }

  /** Approximate size of the rows. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns a function that resets the in-memory totals after a rollback to this point. */
  mark(): () => void {
    const sums = [this.#versions, this.#bytes] as const;
    return () => {
      [this.#versions, this.#bytes] = sums;
    };
  }

  /**
   * Adds the newest version. Returns the last version that was trimmed, or null. Trimming depends only on the rows, so
   * a node that got them with a snapshot trims the same versions as the others.
   */
  add({ version, time, author, changes }: HistoryRow): Version | null {
    const bytes = rowBytes + Buffer.byteLength(author) + Buffer.byteLength(changes ?? '');
    this.#rows.insert(version, time, author, bytes, changes);
    this.#versions += 1;
    this.#bytes += bytes;
    const { maxVersions, maxBytes } = this.#limits;
    return this.#versions > maxVersions || this.#bytes > maxBytes ? this.#trim() : null;
  }

  /** Replaces the stored changes of a version with the result of `edit`. */
  rewrite(version: Version, edit: (changes: string) => string): void {
    const before = this.#changes.get(version);
    assert(before != null, 'only a version with recorded changes can be rewritten');
    const after = edit(before);
    const growth = Buffer.byteLength(after) - Buffer.byteLength(before);
    this.#update.run(after, growth, version);
    this.#bytes += growth;
  }

  #trim(): Version {
    const keptVersions = this.#limits.maxVersions * (1 - 1 / trimmedPart);
    const keptBytes = this.#limits.maxBytes * (1 - 1 / trimmedPart);
    let last: Version | null = null;
    for (const [version, bytes] of this.#oldest.iterate()) {
      if (this.#versions <= keptVersions && this.#bytes <= keptBytes) break;
      last = version;
      this.#versions -= 1;
      this.#bytes -= bytes;
    }
    assert(last !== null, 'trimming the history must remove at least one version');
    this.#removeUpTo.run(last);
    return last;
  }
}
