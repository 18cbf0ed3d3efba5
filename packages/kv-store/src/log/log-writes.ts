import { assert, type Entry, type HardState, type LogId, type LogIndex } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { type Version, version } from '../commands/version.ts';
import type { Checkpoints } from '../files/checkpoint.ts';
import { setPragmas } from '../files/pragmas.ts';
import { encodeEntry } from './entry-codec.ts';
import type { SmallTable } from './log-checksums.ts';
import type { LogStatements } from './log-schema.ts';
import { encodeIdentity, type NodeIdentity, type PeerDisks } from './node-identity.ts';
import { encodeRepairRecord, type RepairRecord } from './repair-record.ts';

/*
 * The writing side of log.db: the rules that every batch must follow, and the rows that it becomes. All functions that
 * take statements must run inside a transaction.
 */

/** Entries and hard state that are written in one transaction. */
export interface LogBatch {
  /** Contiguous entries. They replace all log entries at or after the index of the first one. */
  readonly entries: readonly Entry[];
  readonly hardState: HardState | null;
  /**
   * False only if nothing but `committed` has changed. That value then stays in memory until the next sync mark,
   * because losing it only makes a recovery longer.
   */
  readonly sync: boolean;
}

export const EMPTY_BATCH: LogBatch = { entries: [], hardState: null, sync: true };

/** A snapshot that becomes the state. */
export interface SnapshotSwitch {
  /** The last entry that the snapshot includes. */
  readonly last: LogId;
  readonly stateGeneration: number;
  /**
   * Changes of the repair record, for the same transaction.
   * @internal
   */
  readonly recordChanges?: Partial<RepairRecord>;
}

/** Rows that one transaction writes together with a batch. */
export interface ExtraRows {
  readonly identity?: NodeIdentity;
  readonly snapshot?: SnapshotSwitch;
  /** The number of a new state file that needs no change of the entries. */
  readonly stateGeneration?: number;
  readonly repairRecord?: RepairRecord;
}

/** Asserts that `after` may replace `before`. `synced`: the write will be synced. */
export function checkHardState(before: HardState, after: HardState, synced: boolean): void {
  const sameVote = after.votedFor === before.votedFor;
  assert(after.term >= before.term, 'the term must never decrease');
  assert(after.committed >= before.committed, 'the commit index must never decrease');
  if (after.term === before.term)
    assert(sameVote || before.votedFor === null, 'a node must not vote twice in a term (paper §5.2)');
  if (!synced) assert(after.term === before.term && sameVote, 'a term or a vote must be synced');
}

/** Asserts that the entries may follow `previous`, which is undefined if the log has no such entry. */
export function checkEntries(
  entries: readonly Entry[],
  previous: LogId | undefined,
  committed: number,
): void {
  const [first] = entries;
  if (first === undefined) return;
  assert(previous !== undefined, () => `entry ${first.index} would leave a gap in the log`);
  assert(first.index > committed, () => `entry ${first.index} is committed and must not be replaced`);
  let last = previous;
  for (const entry of entries) {
    assert(entry.index === last.index + 1, () => `entry ${entry.index} does not follow ${last.index}`);
    assert(entry.term >= last.term, 'terms must never decrease along the log');
    last = entry;
  }
}

/** The small tables that `writeBatch` may change. Most batches have only entries. */
export function tablesOf({ hardState }: LogBatch, extra: ExtraRows): SmallTable[] {
  if (Object.keys(extra).length > 0) return ['hard_state', 'identity', 'state_file'];
  return hardState === null ? [] : ['hard_state'];
}

/** Writes a batch that was checked against `lastLog`, or against the snapshot. Its last entry gets `syncMark`. */
export function writeBatch(
  statements: LogStatements,
  lastLog: LogId,
  { entries, hardState }: LogBatch,
  { identity, snapshot, stateGeneration, repairRecord }: ExtraRows,
  syncMark: Buffer,
): void {
  const [first] = entries;
  if (snapshot !== undefined) writeSwitch(statements, snapshot);
  else if (first !== undefined && first.index <= lastLog.index) statements.truncate.run(first.index);
  for (const entry of entries)
    statements.append.run(...encodeEntry(entry), entry === entries.at(-1) ? syncMark : null);
  if (hardState !== null) {
    statements.saveHardState.run(hardState.term, hardState.votedFor, hardState.committed);
  }
  if (identity !== undefined) statements.saveIdentity.run(...encodeIdentity(identity));
  if (stateGeneration !== undefined) statements.saveStateGeneration.run(stateGeneration);
  if (repairRecord !== undefined) statements.saveRepairRecord.run(...encodeRepairRecord(repairRecord));
}

/**
 * Restarts the log after a snapshot. The entries that the snapshot includes are left to `purgeFirst`, because removing
 * them all at once could take long.
 */
function writeSwitch(statements: LogStatements, { last, stateGeneration }: SnapshotSwitch): void {
  statements.truncate.run(last.index + 1);
  statements.saveCompacted.run(last.term, last.leader, last.index);
  statements.saveStateGeneration.run(stateGeneration);
}

export function writePeerDisks(statements: LogStatements, disks: PeerDisks): void {
  statements.forgetPeerDisks.run();
  for (const [node, { instance, mark }] of disks) {
    statements.savePeerDisk.run(node, instance, mark.term, mark.matched, mark.committed);
  }
}

/** How many compacted entries one call removes. */
export interface PurgeLimits {
  readonly maxEntries: number;
  /** Payload bytes. A single larger entry is removed too. */
  readonly maxBytes: number;
}

/** A few milliseconds of work. */
export const DEFAULT_PURGE_LIMITS: PurgeLimits = { maxEntries: 2_000, maxBytes: 2 * 1024 * 1024 };

/** Removes the first entries up to `upTo`, within the limits. Returns whether some are left. */
export function purgeFirst(statements: LogStatements, upTo: LogIndex, limits: PurgeLimits): boolean {
  const rows = statements.firstRows.all(upTo, limits.maxEntries);
  let bytes = 0;
  let last: number | null = null;
  for (const [index, size] of rows) {
    bytes += size;
    if (last !== null && bytes > limits.maxBytes) break;
    last = index;
  }
  if (last === null) return false;
  statements.purge.run(last);
  return last < upTo;
}

export function readClearedVersion(db: Database.Database): Version {
  return version(db.prepare<[], number>('SELECT version FROM cleared').pluck().get() ?? 0);
}

/** Leaves no byte of a removed row in log.db or its write-ahead log. Must run outside a transaction. */
export function vacuumLog(db: Database.Database, checkpoints: Checkpoints): void {
  // A full disk may have stopped the purge.
  db.exec('DELETE FROM entry WHERE idx <= (SELECT compacted_index FROM hard_state)');
  // Otherwise SQLite would copy the entries to a file outside the data directory.
  setPragmas(db, 'temp_store = MEMORY');
  db.exec('VACUUM');
  const isTruncated = checkpoints.truncate();
  assert(isTruncated, 'another connection prevented the truncation of log.db-wal');
}
