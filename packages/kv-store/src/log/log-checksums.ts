import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
import { LOG_CHECKSUMS_LEVEL } from '../commands/feature-level.ts';
import { damagedLog } from './log-rows.ts';

/** The columns that each checksum covers. Entries and the repair record have checksums of their own. */
const COLUMNS = {
  hard_state: 'term, voted_for, committed, compacted_term, compacted_leader, compacted_index',
  identity: 'node, instance, cluster, proposal',
  state_file: 'generation',
  peer_disk: 'node, instance, term, matched, committed',
  cleared: 'version',
} as const;

export type SmallTable = keyof typeof COLUMNS;
const SMALL_TABLES = Object.keys(COLUMNS) as SmallTable[];

/**
 * The tables that can be reset if they are damaged. The node then learns of its peers' disks again, and rewrites its
 * files once more. A term, a vote or an identity is never reset, because the node could then vote twice.
 */
const RESETS: { readonly [table in SmallTable]?: string } = {
  peer_disk: 'DELETE FROM peer_disk',
  cleared: 'INSERT OR REPLACE INTO cleared VALUES (1, 0)',
};

/** Keeps a checksum of each small table of log.db, from `LOG_CHECKSUMS_LEVEL` on. The checksum also detects a lost row. */
export class LogChecksums {
  readonly #file: string;
  readonly #db: Database.Database;
  readonly #rows: ReadonlyMap<SmallTable, Database.Statement>;
  readonly #saved: Database.Statement<[table: string], number>;
  readonly #save: Database.Statement<[table: string, checksum: number]>;
  readonly #level: () => number;

  /** `level` returns the feature level in the repair record. */
  constructor(file: string, db: Database.Database, level: () => number) {
    this.#file = file;
    this.#db = db;
    this.#level = level;
    this.#rows = new Map(
      SMALL_TABLES.map((table) => [
        table,
        db.prepare(`SELECT ${COLUMNS[table]} FROM ${table} ORDER BY 1`).raw(),
      ]),
    );
    this.#saved = db.prepare<[string], number>('SELECT checksum FROM checksums WHERE name = ?').pluck();
    this.#save = db.prepare('INSERT OR REPLACE INTO checksums VALUES (?, ?)');
  }

  /** Checks all tables. Returns the damaged tables that were reset, or throws a StoreError. */
  checkAll(): SmallTable[] {
    if (this.#level() < LOG_CHECKSUMS_LEVEL) {
      if (this.#saved.get('hard_state') !== undefined)
        throw damagedLog(this.#file, 'its repair record is missing');
      return [];
    }
    this.#check(SMALL_TABLES.filter((table) => RESETS[table] === undefined));
    const damaged = SMALL_TABLES.filter((table) => !this.#isWhole(table));
    this.#db.transaction(() => {
      for (const table of damaged) this.#db.exec(RESETS[table] ?? '');
      this.#update(damaged);
    })();
    return damaged;
  }

  /**
   * Runs `write`, which changes these tables, and updates their checksums. Must run inside a transaction. If `write`
   * saves a repair record, `nextLevel` is its feature level: reaching `LOG_CHECKSUMS_LEVEL` creates the first
   * checksums.
   */
  around(tables: readonly SmallTable[], write: () => void, nextLevel = 0): void {
    const hasChecksums = this.#level() >= LOG_CHECKSUMS_LEVEL;
    // Verify the tables first, because a new checksum would hide earlier damage.
    if (hasChecksums) this.#check(tables);
    write();
    if (hasChecksums) this.#update(tables);
    else if (nextLevel >= LOG_CHECKSUMS_LEVEL) this.#update(SMALL_TABLES);
  }

  #check(tables: readonly SmallTable[]): void {
    const damaged = tables.find((table) => !this.#isWhole(table));
    if (damaged !== undefined)
      throw damagedLog(this.#file, `its table ${damaged} does not match its checksum`);
  }

  #isWhole(table: SmallTable): boolean {
    return this.#saved.get(table) === this.#checksumOf(table);
  }

  #update(tables: readonly SmallTable[]): void {
    for (const table of tables) this.#save.run(table, this.#checksumOf(table));
  }

  #checksumOf(table: SmallTable): number {
    return crc32(JSON.stringify(this.#rows.get(table)?.all()));
  }
}
