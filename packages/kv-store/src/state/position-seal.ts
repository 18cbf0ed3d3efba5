import type Database from 'better-sqlite3';
import {
  checksumOfPosition,
  decodePosition,
  type Position,
  type PositionRow,
  READ_POSITION,
} from '../apply/tables/position.ts';
import { decoding, namingFile, REBUILD_ADVICE, StoreError } from '../files/store-error.ts';

/*
 * A damaged position would mislead a node about its log and its peers, before a consistency check could detect the
 * damage. So a state that is closed gets a checksum of its position: the seal. After a crash there is no seal, but then
 * the newest position is in SQLite's write-ahead log, which has checksums.
 *
 * The seal is a view. So it needs no page of its own, and snapshots, which copy the tables, never have it.
 */

/**
 * Run this in the transaction that first changes the position. If it ran when the state is opened, opening would need
 * disk space.
 */
export const DROP_SEAL = 'DROP VIEW IF EXISTS seal';

/** Throws a StoreError `damaged` if the position is missing or invalid. */
export function readPosition(file: string, db: Database.Database): Position {
  const row = db.prepare<[], PositionRow>(READ_POSITION).raw().get();
  if (row === undefined)
    throw new StoreError('damaged', `${file} is damaged: it has no applied index; ${REBUILD_ADVICE}`);
  return decoding(file, () => decodePosition(row));
}

/** Seals a state that is about to be closed. No seal is written if the disk is full or the file is damaged. */
export function writeSeal(file: string, db: Database.Database, position: Position): void {
  const create = `CREATE VIEW seal AS SELECT '${checksumOfPosition(position)}'`;
  try {
    namingFile(file, () => db.transaction(() => db.exec(`${DROP_SEAL}; ${create}`)).immediate());
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}

/** Returns whether the state has a seal. Throws a StoreError `damaged` if the seal does not match this position. */
export function checkSeal(file: string, db: Database.Database, position: Position): boolean {
  if (db.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'view' AND name = 'seal'").get() === undefined)
    return false;
  if (db.prepare('SELECT * FROM seal').pluck().get() === checksumOfPosition(position)) return true;
  const what = 'its position (last applied entry, digest, membership) does not match its checksum';
  throw new StoreError('damaged', `${file} is damaged: ${what}; ${REBUILD_ADVICE}`);
}
