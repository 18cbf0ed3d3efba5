import type Database from 'better-sqlite3';
import type { ConnectionOptions, FileFormat } from '../files/database.ts';
import { DAMAGED_LOG_ADVICE } from '../files/store-error.ts';
import type { EntryRow, LogIdRow } from './entry-codec.ts';
import type { IdentityRow } from './node-identity.ts';

const STATE_FILE_TABLE = `
  CREATE TABLE state_file (
    id         INTEGER PRIMARY KEY CHECK (id = 1), -- there is one row
    generation INTEGER NOT NULL -- 1: state.db; n: state-n.db; each installed snapshot starts a new generation
  ) STRICT;
  INSERT INTO state_file VALUES (1, 1);
`;

/**
 * Two additions. `peer_disk` has the last known state of other nodes' disks. If a node later shows a lower term or a
 * shorter log, its disk was rolled back. `identity.proposal` has the cluster that this node has agreed to bootstrap
 * (JSON; NULL: none), so that the node continues with the same proposal after a restart.
 */
const PEER_DISK_TABLE = `
  ALTER TABLE identity ADD COLUMN proposal TEXT;
  CREATE TABLE peer_disk (
    node      INTEGER PRIMARY KEY,
    instance  TEXT NOT NULL,    -- random name of its data directory
    term      INTEGER NOT NULL, -- latest term in which it promised something
    matched   INTEGER NOT NULL, -- index up to which its log matched that of the term's leader
    committed INTEGER NOT NULL  -- index up to which its log was committed
  ) STRICT;
`;

/**
 * An erase removes old values from the rows, but their bytes stay in the files until the node has rewritten them. This
 * table records the last erase for which the files were rewritten.
 */
const CLEARED_TABLE = `
  CREATE TABLE cleared (
    id      INTEGER PRIMARY KEY CHECK (id = 1), -- there is one row
    version INTEGER NOT NULL -- of the last erase whose values are in no file of this node; 0: none
  ) STRICT;
  INSERT INTO cleared VALUES (1, 0);
`;

/** What a node must know while its state is damaged; see RepairRecord. */
const REPAIR_TABLE = `
  CREATE TABLE repair (
    id       INTEGER PRIMARY KEY CHECK (id = 1), -- no row until the node has a membership, then one
    record   TEXT NOT NULL,   -- JSON
    checksum INTEGER NOT NULL -- CRC-32 of the record
  ) STRICT;
`;

/** See LogChecksums. Empty below `LOG_CHECKSUMS_LEVEL`. */
const CHECKSUMS_TABLE = `
  CREATE TABLE checksums (
    name     TEXT PRIMARY KEY, -- of a table
    checksum INTEGER NOT NULL  -- CRC-32 of its rows, as JSON
  ) STRICT, WITHOUT ROWID;
`;

/**
 * See sync-marks.ts. The last entry of a batch carries the mark, so that the batch writes no additional page. Other
 * transactions use the table.
 */
const SYNC_MARK_TABLE = `
  ALTER TABLE entry ADD COLUMN sync_mark BLOB;
  CREATE TABLE sync_mark (
    id   INTEGER PRIMARY KEY CHECK (id = 1), -- there is at most one row
    mark BLOB NOT NULL
  ) STRICT;
`;

/** The Raft log and hard state of one node. */
export const LOG_FORMAT: FileFormat = {
  title: "a metad node's log",
  applicationId: 0x6d65_646c,
  // Don't use 3: development builds wrote it.
  version: 2,
  advice: DAMAGED_LOG_ADVICE,
  ddl: `
    CREATE TABLE entry (
      idx      INTEGER PRIMARY KEY, -- log index; contiguous after compacted_index, older rows will be removed
      term     INTEGER NOT NULL,    -- term in which it was appended; never decreases with idx
      leader   INTEGER NOT NULL,    -- leader of that term
      type     INTEGER NOT NULL,    -- 0 blank, 1 command, 2 membership
      payload  BLOB NOT NULL,       -- command: the proposed bytes; membership: JSON; blank: empty
      checksum INTEGER NOT NULL     -- CRC-32 of all columns above
    ) STRICT;

    -- Finds memberships without reading the commands between them.
    CREATE INDEX entry_membership ON entry (idx) WHERE type = 2;

    CREATE TABLE hard_state (
      id               INTEGER PRIMARY KEY CHECK (id = 1), -- there is one row
      term             INTEGER NOT NULL, -- current term
      voted_for        INTEGER,          -- the candidate that got this node's vote in that term; NULL: none
      committed        INTEGER NOT NULL, -- commit index when the row was written; the real one may be higher
      compacted_term   INTEGER NOT NULL, -- log id of the last compacted entry, which state.db has durably; all 0: none
      compacted_leader INTEGER NOT NULL,
      compacted_index  INTEGER NOT NULL
    ) STRICT;
    INSERT INTO hard_state VALUES (1, 0, NULL, 0, 0, 0, 0);

    CREATE TABLE identity (
      id       INTEGER PRIMARY KEY CHECK (id = 1), -- no row until the node has an id, then one
      node     INTEGER NOT NULL, -- node id
      instance TEXT NOT NULL,    -- random name of this data directory
      cluster  TEXT              -- cluster id; NULL until the node has joined a cluster
    ) STRICT;

    ${STATE_FILE_TABLE}
  `,
  upgrades: { 1: STATE_FILE_TABLE },
  additions: {
    peer_disk: PEER_DISK_TABLE,
    cleared: CLEARED_TABLE,
    repair: REPAIR_TABLE,
    checksums: CHECKSUMS_TABLE,
    sync_mark: SYNC_MARK_TABLE,
  },
  hasSmallIndexes: true,
};

/**
 * The append that makes the write-ahead log longer than this also runs a checkpoint. That takes some tens of
 * milliseconds, less than a heartbeat interval. The pages of entries are consecutive, so a higher limit makes
 * checkpoints rarer, but not much slower.
 */
export const MAX_LOG_WAL_PAGES = 4_000;

/** The maximum size of the write-ahead log: each page with its header, plus the write that crosses the limit. */
export const RESERVED_WAL_BYTES = MAX_LOG_WAL_PAGES * (4096 + 24) + 1024 * 1024;

export const LOG_CONNECTION: ConnectionOptions = {
  // Do not wait for the lock: a process that holds it is a running node, which will not release it.
  busyTimeoutMs: 0,
  pragmas: [
    // This must come first, so that the index of the write-ahead log is kept in this process's memory and the lock is
    // released when the process exits.
    'locking_mode = EXCLUSIVE',
    'journal_mode = WAL',
    // WalSync syncs the write-ahead log, without blocking the thread. SQLite syncs both files around checkpoints. The
    // value is set explicitly, because SQLite's default depends on its build.
    'synchronous = NORMAL',
    // SQLite's automatic checkpoints ignore disk errors, so the class Checkpoints runs them.
    'wal_autocheckpoint = 0',
    'journal_size_limit = 33554432',
  ],
};

type HardStateRow = [term: number, votedFor: number | null, committed: number, ...compacted: LogIdRow];
type PeerDiskRow = [node: number, instance: string, term: number, matched: number, committed: number];

export interface LogStatements {
  readonly hardState: Database.Statement<[], HardStateRow>;
  readonly saveHardState: Database.Statement<[term: number, votedFor: number | null, committed: number]>;
  /** The first and the last index; nulls if there is no entry. */
  readonly bounds: Database.Statement<[], [first: number | null, last: number | null]>;
  readonly entries: Database.Statement<[from: number, to: number], EntryRow>;
  readonly memberships: Database.Statement<[after: number], EntryRow>;
  /** 1 if the index has the same memberships as the table. Reads all entries after `after`. */
  readonly hasAllMemberships: Database.Statement<[{ after: number }], number>;
  readonly firstRows: Database.Statement<[upTo: number, limit: number], [idx: number, payloadBytes: number]>;
  readonly payloadBytes: Database.Statement<[after: number, upTo: number], number>;
  readonly purge: Database.Statement<[upTo: number]>;
  readonly saveCompacted: Database.Statement<[...LogIdRow]>;
  readonly stateGeneration: Database.Statement<[], number>;
  readonly saveStateGeneration: Database.Statement<[generation: number]>;
  readonly truncate: Database.Statement<[from: number]>;
  readonly append: Database.Statement<[...EntryRow, syncMark: Buffer | null]>;
  readonly identity: Database.Statement<[], IdentityRow>;
  readonly saveIdentity: Database.Statement<[...IdentityRow]>;
  readonly peerDisks: Database.Statement<[], PeerDiskRow>;
  readonly forgetPeerDisks: Database.Statement<[]>;
  readonly savePeerDisk: Database.Statement<PeerDiskRow>;
  readonly saveRepairRecord: Database.Statement<[record: string, checksum: number]>;
}

export function prepareLogStatements(db: Database.Database): LogStatements {
  const columns = 'idx, term, leader, type, payload, checksum';
  const rows = `SELECT ${columns} FROM entry`;
  const membershipsBy = (way: string) =>
    `(SELECT group_concat(checksum) FROM entry ${way} WHERE type = 2 AND idx > :after)`;
  return {
    hardState: db
      .prepare<[], HardStateRow>(
        `SELECT term, voted_for, committed, compacted_term, compacted_leader, compacted_index FROM hard_state`,
      )
      .raw(),
    saveHardState: db.prepare('UPDATE hard_state SET term = ?, voted_for = ?, committed = ?'),
    bounds: db
      .prepare<[], [first: number | null, last: number | null]>(
        'SELECT (SELECT min(idx) FROM entry), (SELECT max(idx) FROM entry)',
      )
      .raw(),
    entries: db
      .prepare<[from: number, to: number], EntryRow>(`${rows} WHERE idx >= ? AND idx < ? ORDER BY idx`)
      .raw(),
    memberships: db
      .prepare<[after: number], EntryRow>(
        `${rows} INDEXED BY entry_membership WHERE type = 2 AND idx > ? ORDER BY idx`,
      )
      .raw(),
    hasAllMemberships: db
      .prepare<[{ after: number }], number>(
        `SELECT ${membershipsBy('INDEXED BY entry_membership')} IS ${membershipsBy('NOT INDEXED')}`,
      )
      .pluck(),
    firstRows: db
      .prepare<[upTo: number, limit: number], [idx: number, payloadBytes: number]>(
        'SELECT idx, length(payload) FROM entry WHERE idx <= ? ORDER BY idx LIMIT ?',
      )
      .raw(),
    payloadBytes: db
      .prepare<[after: number, upTo: number], number>(
        'SELECT total(length(payload)) FROM entry WHERE idx > ? AND idx <= ?',
      )
      .pluck(),
    purge: db.prepare('DELETE FROM entry WHERE idx <= ?'),
    saveCompacted: db.prepare(
      'UPDATE hard_state SET compacted_term = ?, compacted_leader = ?, compacted_index = ?',
    ),
    stateGeneration: db.prepare<[], number>('SELECT generation FROM state_file').pluck(),
    saveStateGeneration: db.prepare('UPDATE state_file SET generation = ?'),
    truncate: db.prepare('DELETE FROM entry WHERE idx >= ?'),
    append: db.prepare(`INSERT INTO entry (${columns}, sync_mark) VALUES (?, ?, ?, ?, ?, ?, ?)`),
    identity: db.prepare<[], IdentityRow>('SELECT node, instance, cluster, proposal FROM identity').raw(),
    saveIdentity: db.prepare(
      'INSERT OR REPLACE INTO identity (id, node, instance, cluster, proposal) VALUES (1, ?, ?, ?, ?)',
    ),
    peerDisks: db
      .prepare<[], PeerDiskRow>('SELECT node, instance, term, matched, committed FROM peer_disk')
      .raw(),
    forgetPeerDisks: db.prepare('DELETE FROM peer_disk'),
    savePeerDisk: db.prepare(
      'INSERT INTO peer_disk (node, instance, term, matched, committed) VALUES (?, ?, ?, ?, ?)',
    ),
    saveRepairRecord: db.prepare('INSERT OR REPLACE INTO repair (id, record, checksum) VALUES (1, ?, ?)'),
  };
}
