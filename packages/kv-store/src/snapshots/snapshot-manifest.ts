import { createHash, randomBytes } from 'node:crypto';
import { fstatSync, readSync, statSync, writeSync } from 'node:fs';
import type { SnapshotMeta } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { findChecksumDamage } from '../apply/checksums/checksum-faults.ts';
import {
  checkKnownLevel,
  decodePosition,
  type PositionRow,
  READ_ANY_POSITION,
} from '../apply/tables/position.ts';
import { MANIFEST_TABLE, STATE_FORMAT } from '../apply/tables/state-schema.ts';
import type { Version } from '../commands/version.ts';
import { closing } from '../files/closing.ts';
import { checkPages, checkSchema, type FileFormat, openForReading } from '../files/database.ts';
import { withHandle } from '../files/durable-file.ts';
import { SCRATCH_PRAGMAS, setPragmas } from '../files/pragmas.ts';
import { decoding, isSystemError, namingFile, StoreError } from '../files/store-error.ts';

/**
 * The format of the manifest. Increase it when the manifest or the scope of its checksum changes. The state's tables
 * have a format number of their own.
 */
export const SNAPSHOT_FORMAT = 1;

const SNAPSHOT_FILE: FileFormat = {
  ...STATE_FORMAT,
  title: 'a snapshot or backup of a metad node',
  advice: 'take another snapshot or backup',
};

/**
 * Describes a snapshot. A snapshot is a SQLite file with the tables of the state and this manifest. A backup is the
 * same file.
 */
export interface SnapshotManifest {
  readonly format: number;
  /** Feature level of the state. A node that does not support this level can't use the snapshot. */
  readonly featureLevel: number;
  /** Id of the cluster; null if it was not known. */
  readonly cluster: string | null;
  readonly meta: SnapshotMeta;
  readonly version: Version;
  /** SHA-256 in hex. Equal on all nodes that have applied the same entries. */
  readonly digest: string;
  readonly bytes: number;
  /** SHA-256 of the file, in hex. The checksum's own bytes in the file are treated as zeros. */
  readonly checksum: string;
  /**
   * The voters that had the same rows in a consistency check. Empty if the snapshot is unconfirmed, or if an earlier
   * release wrote it.
   */
  readonly confirmedBy: readonly number[];
}

/** The part of the manifest that is not in the state. */
export interface SnapshotOrigin {
  readonly cluster: string | null;
  /** See `SnapshotManifest.confirmedBy`. Empty by default. */
  readonly confirmedBy?: readonly number[];
  /** @internal */
  readonly survivor?: Survivor;
}

/**
 * What is known about a backup that was created from the data directory of a stopped node.
 * @internal
 */
export interface Survivor {
  readonly node: number | null;
  /** The later versions come from log entries that the node did not know to be committed. */
  readonly committedVersion: number;
  readonly isLogDamaged: boolean;
  /** Whether the write-ahead log of the Raft log was missing, so that the log may have lost its end. */
  readonly hasNoWal?: boolean;
  /** Whether the node was quarantined because its disk was rolled back, so that its log has lost its end. */
  readonly isRolledBack?: boolean;
  /** Whether the node was quarantined because the other voters had lost entries that it had committed. */
  readonly hasLostWrites: boolean;
  /** Why the data must not be chosen automatically. */
  readonly doubt: 'damaged' | 'invited' | null;
}

export const CREATE_MANIFEST = `
  CREATE TABLE ${MANIFEST_TABLE} (
    id            INTEGER PRIMARY KEY CHECK (id = 1), -- there is one row
    format        INTEGER NOT NULL, -- of this table
    feature_level INTEGER NOT NULL, -- of the state
    cluster       TEXT,             -- cluster id
    checksum      BLOB NOT NULL     -- SHA-256 of the whole file, with zeros for these 32 bytes
  ) STRICT;
`;

/** A JSON list of node ids. Earlier releases ignore this column, so the format stays the same. */
const ADD_CONFIRMED_BY = `ALTER TABLE ${MANIFEST_TABLE} ADD COLUMN confirmed_by TEXT`;

/** A `Survivor` as JSON. Only such backups have this column, and earlier releases ignore it. */
const ADD_SURVIVOR = `ALTER TABLE ${MANIFEST_TABLE} ADD COLUMN survivor TEXT`;

const CHECKSUM_BYTES = 32;

interface ManifestRow {
  readonly format: number;
  readonly feature_level: number;
  readonly cluster: string | null;
  readonly checksum: Buffer;
  readonly confirmed_by?: string;
  readonly survivor?: string;
}

/**
 * Turns a copy of a state into a snapshot: writes the manifest, then the checksum. Nobody else may have the file open.
 */
export function sealSnapshot(file: string, { cluster, confirmedBy = [], survivor }: SnapshotOrigin): void {
  // The checksum is stored in the file that it covers. Random bytes are written in its place first, so that its offset
  // can be found by searching for them.
  const placeholder = randomBytes(CHECKSUM_BYTES);
  const db = new Database(file, { fileMustExist: true });
  try {
    // A crash needs no rollback, because the unfinished snapshot is removed.
    setPragmas(db, ...SCRATCH_PRAGMAS);
    db.exec(CREATE_MANIFEST);
    db.exec(ADD_CONFIRMED_BY);
    if (survivor) db.exec(ADD_SURVIVOR);
    const added = [confirmedBy, ...(survivor ? [survivor] : [])].map((value) => JSON.stringify(value));
    const insert = `INSERT INTO ${MANIFEST_TABLE} SELECT 1, ?, feature_level, ?, ?, ${added.map(() => '?')} FROM state`;
    db.prepare(insert).run(SNAPSHOT_FORMAT, cluster, placeholder, ...added);
  } finally {
    db.close();
  }
  const offset = withDatabase(file, (opened) => findChecksum(file, opened, placeholder));
  const checksum = checksumOf(file, offset);
  withHandle(file, 'r+', (handle) => writeSync(handle, checksum, 0, CHECKSUM_BYTES, offset));
}

/** Reads the manifest and checks the whole file against its checksum, and its schema. Throws a StoreError. */
export function verifySnapshot(file: string): SnapshotManifest {
  return withDatabase(file, (db) => {
    const { manifest, confirmedBy } = readManifest(file, db);
    const checksum = Buffer.from(manifest.checksum, 'hex');
    const found = checksumOf(file, findChecksum(file, db, checksum));
    if (!found.equals(checksum)) throw damaged(file, 'its bytes do not match its checksum');
    // Releases up to 0.6.0 copied a damaged schema. An older format is checked after its upgrade.
    if (db.pragma('user_version', { simple: true }) === STATE_FORMAT.version)
      checkSchema(file, db, SNAPSHOT_FILE);
    return { ...manifest, confirmedBy: decodeConfirmedBy(file, confirmedBy) };
  });
}

/** Like `verifySnapshot`, for a file that an operator specifies. Also checks every page and row. Blocks the thread. */
export function verifyBackup(file: string): SnapshotManifest {
  const reason = unreadableReason(file);
  if (reason !== null) throw new StoreError('io', `cannot read ${file}: ${reason}`);
  const manifest = verifySnapshot(file);
  withDatabase(file, (db) => checkPages(file, db, SNAPSHOT_FILE.advice));
  const damage = withDatabase(file, (db) => findChecksumDamage(db));
  if (damage !== null) throw damaged(file, damage);
  return manifest;
}

/** Returns null unless a verified backup was created from a data directory. */
export function readSurvivor(file: string): Survivor | null {
  const row = withDatabase(file, (db) =>
    db.prepare<[], ManifestRow>(`SELECT * FROM ${MANIFEST_TABLE}`).get(),
  );
  return JSON.parse(row?.survivor ?? 'null');
}

/** The reason why a file can't be read; null if it can. SQLite's own error would not give the reason. */
function unreadableReason(file: string): string | null {
  try {
    return withHandle(file, 'r', (handle) =>
      fstatSync(handle).isDirectory() ? 'it is a directory, not a backup' : null,
    );
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return error.code === 'ENOENT' || error.code === 'ENOTDIR' ? 'there is no such file' : error.message;
  }
}

/** Returns `confirmedBy` unparsed, because the checksum verification gives a better error if that text is damaged. */
function readManifest(
  file: string,
  db: Database.Database,
): { readonly manifest: Omit<SnapshotManifest, 'confirmedBy'>; readonly confirmedBy: string } {
  const table = db.prepare<[string]>("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?");
  if (table.get(MANIFEST_TABLE) === undefined)
    throw new StoreError(
      'damaged',
      `${file} has no manifest, so it is not a valid snapshot or backup. If it is a node's state file, convert it with metadctl backup --from-state; otherwise, ${SNAPSHOT_FILE.advice}`,
    );
  const row = db.prepare<[], ManifestRow>(`SELECT * FROM ${MANIFEST_TABLE}`).get();
  const position = db.prepare<[], PositionRow>(READ_ANY_POSITION).raw().get();
  if (row === undefined || position === undefined) throw damaged(file, 'its manifest is empty');
  const { format, feature_level: featureLevel, cluster, checksum } = row;
  if (!Buffer.isBuffer(checksum)) throw damaged(file, 'its checksum is missing or invalid');
  if (format > SNAPSHOT_FORMAT) {
    const what = `${file} has format ${format}, but this release reads formats up to ${SNAPSHOT_FORMAT}`;
    throw new StoreError('newerFormat', `${what}: run a newer release`);
  }
  checkKnownLevel(featureLevel, `${file} has`, 'use the same release as the cluster that created this file');
  const { applied, version, digest, membership } = decoding(
    file,
    () => decodePosition(position),
    SNAPSHOT_FILE.advice,
  );
  const manifest = {
    format,
    featureLevel,
    cluster,
    meta: { last: applied, membership: membership.membership, membershipLogId: membership.logId },
    version,
    digest: digest.toString('hex'),
    bytes: statSync(file).size,
    checksum: checksum.toString('hex'),
  };
  return { manifest, confirmedBy: row.confirmed_by ?? '[]' };
}

function decodeConfirmedBy(file: string, text: string): number[] {
  if (!/^\[([1-9]\d*(,[1-9]\d*)*)?\]$/.test(text)) throw damaged(file, 'its manifest has invalid values');
  return JSON.parse(text);
}

/** The offset of the checksum in the file. The manifest has one row, which is in the first page of its table. */
function findChecksum(file: string, db: Database.Database, checksum: Buffer): number {
  const root = db.prepare<[string], number>('SELECT rootpage FROM sqlite_schema WHERE name = ?').pluck();
  const pageBytes = Number(db.pragma('page_size', { simple: true }));
  const page = Buffer.alloc(pageBytes);
  const start = (Number(root.get(MANIFEST_TABLE)) - 1) * pageBytes;
  withHandle(file, 'r', (handle) => readSync(handle, page, 0, pageBytes, start));
  const offset = page.indexOf(checksum);
  if (checksum.length !== CHECKSUM_BYTES || offset < 0)
    throw damaged(file, 'its checksum is missing or invalid');
  return start + offset;
}

const chunkBytes = 1024 * 1024;

/** SHA-256 of a file, with zeros for the checksum's own bytes at `offset`. */
function checksumOf(file: string, offset: number): Buffer {
  const hash = createHash('sha256');
  const chunk = Buffer.alloc(chunkBytes);
  return withHandle(file, 'r', (handle) => {
    let position = 0;
    for (;;) {
      const count = readSync(handle, chunk, 0, chunkBytes, position);
      if (count === 0) return hash.digest();
      const from = Math.max(offset - position, 0);
      const to = Math.min(offset + CHECKSUM_BYTES - position, count);
      if (from < to) chunk.fill(0, from, to);
      hash.update(chunk.subarray(0, count));
      position += count;
    }
  });
}

function withDatabase<T>(file: string, query: (db: Database.Database) => T): T {
  using db = closing(openForReading(file, SNAPSHOT_FILE, { busyTimeoutMs: 0, pragmas: [] }));
  return namingFile(file, () => query(db), SNAPSHOT_FILE.advice);
}

function damaged(file: string, what: string): StoreError {
  return new StoreError('damaged', `${file} is damaged: ${what}; ${SNAPSHOT_FILE.advice}`);
}
