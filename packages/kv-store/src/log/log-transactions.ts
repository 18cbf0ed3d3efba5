import type { LogId, LogIndex } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { StickyError } from '../files/sticky-error.ts';
import { unlessFull } from '../files/store-error.ts';
import { LogChecksums, type SmallTable } from './log-checksums.ts';
import type { LogStatements } from './log-schema.ts';
import { EMPTY_BATCH, type ExtraRows, type LogBatch, tablesOf, writeBatch } from './log-writes.ts';
import { type RepairRecord, readRepairRecord } from './repair-record.ts';
import type { SyncMarks } from './sync-marks.ts';

interface LogTransactionsOptions {
  readonly statements: LogStatements;
  readonly marks: SyncMarks;
  readonly error: StickyError;
  readonly committed: () => LogIndex;
  readonly lastLog: () => LogId;
}

/** The transactions that change log.db. Each one also writes a sync mark, and the checksums of its small tables. */
export class LogTransactions {
  /** See `LogChecksums.checkAll`. */
  readonly resetTables: readonly string[];
  readonly #db: Database.Database;
  readonly #options: LogTransactionsOptions;
  readonly #checksums: LogChecksums;
  readonly #commit: Database.Transaction<(batch: LogBatch, extra: ExtraRows, committed: LogIndex) => void>;
  #repairRecord: RepairRecord;

  /** Throws a StoreError if a small table is damaged. */
  constructor(file: string, db: Database.Database, options: LogTransactionsOptions) {
    const { statements, marks, lastLog } = options;
    this.#db = db;
    this.#options = options;
    this.#repairRecord = readRepairRecord(file, db);
    this.#checksums = new LogChecksums(file, db, () => this.#repairRecord.remembered.featureLevel);
    this.resetTables = this.#checksums.checkAll();
    this.#commit = db.transaction((batch, extra, committed) => {
      const mark = marks.create(committed);
      const write = () => writeBatch(statements, lastLog(), batch, extra, mark);
      this.#checksums.around(tablesOf(batch, extra), write, extra.repairRecord?.remembered.featureLevel);
      if (batch.entries.length === 0) marks.save(mark);
    });
  }

  get repairRecord(): RepairRecord {
    return this.#repairRecord;
  }

  /** The caller decides whether an error is permanent. */
  commit(batch: LogBatch, extra: ExtraRows, committed = this.#options.committed()): void {
    this.#commit.immediate(batch, extra, committed);
    this.#repairRecord = extra.repairRecord ?? this.#repairRecord;
  }

  /** Runs `write`, which changes only this table, or only entries if it is null. Throws `full` with nothing changed. */
  change(table: SmallTable | null, write: () => void): void {
    const { marks, error, committed } = this.#options;
    const change = this.#db.transaction(() => {
      this.#checksums.around(table === null ? [] : [table], write);
      marks.save(marks.create(committed()));
    });
    error.attempt(() => change.immediate());
  }

  /** Returns false, with nothing changed, if the disk is full. */
  changeRecord(changes: Partial<RepairRecord>, extra: ExtraRows = {}): boolean {
    const repairRecord = { ...this.#repairRecord, ...changes };
    const save = () => this.commit(EMPTY_BATCH, { ...extra, repairRecord });
    return unlessFull(() => this.#options.error.attempt(save), null) !== null;
  }
}
