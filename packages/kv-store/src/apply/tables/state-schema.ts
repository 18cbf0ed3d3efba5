import type Database from 'better-sqlite3';
import { HOSTS_LEVEL, UNDO_LEVEL } from '../../commands/feature-level.ts';
import type { TreeName } from '../../commands/state-content.ts';
import type { ConnectionOptions, FileFormat } from '../../files/database.ts';
import { REBUILD_ADVICE } from '../../files/store-error.ts';
import { addChecksumColumns, CHECKSUM_COLUMN, hasChecksums } from '../checksums/checksum-columns.ts';
import { addSecondIndexes, hasSecondIndexes } from '../checksums/second-indexes.ts';

// A table that can have large values needs row ids: see table-layout.ts. Row ids differ between nodes, so never read
// one, and never depend on the order of a table scan. table-layout.test.ts compares the plans, results and rows of both
// layouts.

/**
 * The table of one tree: a row for each path with a value, indexed by the bytes of the UTF-8 path. Keep the order of
 * the columns: all releases move rows between such tables with `SELECT *`.
 */
export function treeTable(tree: TreeName, name: string = tree): string {
  return `
    CREATE TABLE ${name} (
      path   TEXT PRIMARY KEY, -- canonical, never the root; BINARY collation is byte order
      -- 1 if and only if there are rows below this one. Comes before the value, which may be long, so that reading it
      -- needs no overflow pages.
      hidden INTEGER NOT NULL CHECK (hidden IN (0, 1)),
      value  TEXT NOT NULL,
      version INTEGER NOT NULL DEFAULT 0 -- of the last write that changed value or hidden; 0: unknown
    ) STRICT${tree === 'mapping' ? ', WITHOUT ROWID' : ''};
  `;
}

/** The name of an aside table, with its tree: see aside-tables.ts. */
export const ASIDE_TABLE = /^kept_(data|mapping)_\d+$/;

/** The values that each version replaced, and the requests that must not be applied again. */
const HISTORY_TABLES = `
    CREATE TABLE history (
      version INTEGER PRIMARY KEY,
      time    INTEGER NOT NULL, -- Unix milliseconds
      author  TEXT NOT NULL,
      bytes   INTEGER NOT NULL, -- size of the row, for the limits
      -- JSON: [[kind, path or host, value or rules before or null], …], with a fourth item 1 if the name was removed,
      -- or 2 if the value was erased;
      -- [[kind, path or host], …] if the values are too large; NULL: the names are too large as well, or unknown
      changes TEXT
    ) STRICT;

    CREATE TABLE requests (
      number  INTEGER PRIMARY KEY,  -- in the order in which they were applied
      key     TEXT NOT NULL UNIQUE, -- the idempotency key
      digest  BLOB NOT NULL,        -- SHA-256 of the preconditions and operations
      version INTEGER NOT NULL,     -- version right after the request
      time    INTEGER NOT NULL      -- Unix milliseconds
    ) STRICT;
`;

/** The values that an undo restores; see KeptValues. */
const UNDO_TABLES = `
    ALTER TABLE rules ADD COLUMN version INTEGER NOT NULL DEFAULT 0; -- of the write that set them
    CREATE TABLE undo (
      version INTEGER PRIMARY KEY,
      time    INTEGER NOT NULL, -- Unix milliseconds
      author  TEXT NOT NULL,
      bytes   INTEGER NOT NULL, -- size of its rows in \`kept\`
      expired INTEGER NOT NULL DEFAULT 0 CHECK (expired IN (0, 1)) -- 1: can't be undone; later versions remove its rows
    ) STRICT;

    CREATE TABLE kept (
      version INTEGER NOT NULL, -- the version that replaced the value
      kind    TEXT NOT NULL,    -- data, mapping, rules, or the kind of a record
      name    TEXT NOT NULL,    -- path or host
      removed INTEGER NOT NULL CHECK (removed IN (0, 1)), -- 1: the version removed it, 0: the version set it
      before  TEXT,             -- value or rules before; NULL: there was none
      PRIMARY KEY (version, kind, name)
    ) STRICT;
`;

/** Settings that all nodes share, such as credentials. A restore replaces them. */
const SETTINGS_TABLE = `
    CREATE TABLE settings (
      name  TEXT PRIMARY KEY,
      value TEXT NOT NULL
    ) STRICT;
`;

/**
 * Hosts, address ranges, networks and their indexes; see RegistryView. `version` is the version that set the value. For
 * a host, `touched` is the last version that changed any part of it, such as a boot file. Empty below `HOSTS_LEVEL`.
 */
const REGISTRY_TABLE = `
  CREATE TABLE registry (
    kind    TEXT NOT NULL,
    name    TEXT NOT NULL,
    version INTEGER NOT NULL,
    touched INTEGER NOT NULL,
    value   TEXT NOT NULL,
    PRIMARY KEY (kind, name)
  ) STRICT;
`;

export function createTreeTable(db: Database.Database, tree: TreeName, name: string = tree): void {
  db.exec(treeTable(tree, name));
  if (hasChecksums(db)) db.exec(`ALTER TABLE main.${name} ADD COLUMN ${CHECKSUM_COLUMN}`);
}

/**
 * The replicated state. All nodes that have applied the same entries have the same rows. Files of release 0.1.0 do not
 * have the tables in `additions`. Here `version` is the number
 * of the file format; the columns named `version` have versions of the state.
 */
export const STATE_FORMAT: FileFormat = {
  title: "a metad node's state",
  applicationId: 0x6d65_6473,
  // Don't use 4 and 5: development builds wrote them.
  version: 3,
  advice: REBUILD_ADVICE,
  ddl: `
    -- The metadata.
    ${treeTable('data')}
    -- The mappings: from /ADDRESS/NAME… to a path of the data.
    ${treeTable('mapping')}
    CREATE TABLE rules (
      host  TEXT PRIMARY KEY, -- the client's address
      rules TEXT NOT NULL     -- its access rules in order: JSON, [[path, mode], …]; an empty list is a rule set too
    ) STRICT;

    ${HISTORY_TABLES}
    CREATE TABLE state (
      id                INTEGER PRIMARY KEY CHECK (id = 1), -- there is one row
      applied_term      INTEGER NOT NULL, -- log id of the last entry applied; all 0: none
      applied_leader    INTEGER NOT NULL,
      applied_index     INTEGER NOT NULL,
      version           INTEGER NOT NULL, -- number of commands that changed something
      digest            BLOB NOT NULL,    -- SHA-256 of the previous digest and the last entry applied
      membership_term   INTEGER NOT NULL, -- log id of the last membership entry applied; all 0: none
      membership_leader INTEGER NOT NULL,
      membership_index  INTEGER NOT NULL,
      membership        TEXT NOT NULL,    -- the last membership applied: JSON
      feature_level     INTEGER NOT NULL DEFAULT 1, -- determines which commands may follow, and their meaning
      time              INTEGER NOT NULL DEFAULT 0, -- of the last write: Unix milliseconds
      version_floor     INTEGER NOT NULL DEFAULT 0, -- rows with an older version count as set by this one
      history_start     INTEGER NOT NULL DEFAULT 0  -- the history has all changes after this version
    ) STRICT;
    INSERT INTO state VALUES (1, 0, 0, 0, 0, zeroblob(32), 0, 0, 0, '{"configs":[],"nodes":{}}', 1, 0, 0, 0);
  `,
  upgrades: {
    1: 'ALTER TABLE state ADD COLUMN feature_level INTEGER NOT NULL DEFAULT 1',
    // It is unknown which versions set the existing rows, so all rows are attributed to the newest version.
    2: `
      ALTER TABLE data ADD COLUMN version INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE mapping ADD COLUMN version INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE state ADD COLUMN time INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE state ADD COLUMN version_floor INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE state ADD COLUMN history_start INTEGER NOT NULL DEFAULT 0;
      UPDATE state SET version_floor = version, history_start = version;
      ${HISTORY_TABLES}
    `,
  },
  additions: { undo: UNDO_TABLES, settings: SETTINGS_TABLE, registry: REGISTRY_TABLE },
  neededAdditions(db, schema) {
    const level = Number(db.prepare(`SELECT feature_level FROM ${schema}.state`).pluck().get());
    return [
      ...(level >= UNDO_LEVEL ? ['undo', 'settings'] : []),
      ...(level >= HOSTS_LEVEL ? ['registry'] : []),
    ];
  },
  passingTable(name) {
    const tree = ASIDE_TABLE.exec(name)?.[1];
    return tree && treeTable(tree as TreeName, name);
  },
  addColumns(model, db, schema) {
    if (hasChecksums(db, schema)) addChecksumColumns(model);
    if (hasSecondIndexes(db, schema)) addSecondIndexes(model);
  },
};

/**
 * A snapshot is a state with this table, which describes it; see snapshot-manifest.ts. The table is dropped when the
 * snapshot is installed as a node's state.
 */
export const MANIFEST_TABLE = 'manifest';
export const DROP_MANIFEST = `DROP TABLE IF EXISTS ${MANIFEST_TABLE}`;

/**
 * The page cache of the writer, which reads the rows that it replaces. It holds the pages of nearly a million leaves.
 * SQLite allocates the memory as the tree grows.
 */
const WRITER_CACHE_KIB = 256 * 1024;

/** The page cache of a reader. Each write empties the caches of all readers, so a larger one would hardly help. */
const READER_CACHE_KIB = 32 * 1024;

/** SQLite keeps a journal for each statement that runs a trigger. That must not need a temporary directory. */
const JOURNALS_IN_MEMORY = 'temp_store = MEMORY';

export const STATE_CONNECTION: ConnectionOptions = {
  // Only an operator's sqlite3 shell can have a lock: the lock on log.db keeps other nodes out. See write-lock.ts.
  busyTimeoutMs: 1000,
  pragmas: [
    'journal_mode = WAL',
    // Synced only at checkpoints: after a crash the log replays the rest.
    'synchronous = NORMAL',
    'wal_autocheckpoint = 0',
    'journal_size_limit = 67108864',
    `cache_size = -${WRITER_CACHE_KIB}`,
    JOURNALS_IN_MEMORY,
  ],
};

/**
 * For a thread that applies one large entry. With a small cache its pages go to the write-ahead log early, not into
 * memory.
 */
export const STATE_WORKER_CONNECTION: ConnectionOptions = {
  busyTimeoutMs: 5000,
  pragmas: [
    'synchronous = NORMAL',
    'wal_autocheckpoint = 0',
    `cache_size = -${READER_CACHE_KIB}`,
    JOURNALS_IN_MEMORY,
  ],
};

/**
 * Readers don't use mmap. It would save a tenth of their time, but turn a disk error into a signal that terminates the
 * process.
 */
export const STATE_READER_CONNECTION: ConnectionOptions = {
  busyTimeoutMs: 5000,
  pragmas: [`cache_size = -${READER_CACHE_KIB}`],
};

/** Turns a snapshot into a state. Returns whether the file was a snapshot. */
export function dropManifest(db: Database.Database): boolean {
  const hasManifest =
    db.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(MANIFEST_TABLE) !== undefined;
  db.exec(DROP_MANIFEST);
  return hasManifest;
}
