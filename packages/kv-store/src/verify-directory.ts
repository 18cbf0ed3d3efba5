import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type InitialState, type LogId, logIndex } from '@metad/raft-core';
import type { Version } from './commands/version.ts';
import { reasonOf, stateFileName, stateGenerations } from './data-directory.ts';
import { StoreError } from './files/store-error.ts';
import type { NodeIdentity } from './log/node-identity.ts';
import { verifyBackup } from './snapshots/snapshot-manifest.ts';
import { Store } from './store.ts';

/** What `verifyDataDirectory` found in a data directory that has no errors. */
export interface DirectoryReport {
  /** Null if no node was ever started here successfully. */
  readonly identity: NodeIdentity | null;
  readonly initial: InitialState;
  /** The file to open with StateDatabase. The name is valid until a node is started here. */
  readonly stateFile: string;
  readonly version: Version;
  /** SHA-256 in hex. Equal on all nodes that have applied the same entries. */
  readonly digest: string;
  readonly featureLevel: number;
  /** Last entry of the newest snapshot; null if there is none. */
  readonly snapshot: LogId | null;
}

/** Maximum size of the entries that are read at once. */
const maxReadBytes = 4 * 1024 * 1024;

/**
 * Reads and checks all files in the data directory of a node that is not running. Blocks the thread. Throws a
 * StoreError for the first problem, with the code `locked` if the node is running.
 */
export function verifyDataDirectory(dataDir: string): DirectoryReport {
  if (!existsSync(join(dataDir, 'log.db'))) {
    throw new StoreError('io', `${dataDir} has no log.db, so it is not the data directory of a node`);
  }
  // Store.open would create a missing state, and so hide its loss.
  if (!hasState(dataDir)) {
    throw new StoreError(
      'damaged',
      `${dataDir} has no state database; start the node, which rebuilds the database if the Raft log has all entries, and otherwise reports how to recover`,
    );
  }
  try {
    return checkFiles(dataDir);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    const file = (error.cause instanceof StoreError ? error.cause : error).damagedFile;
    if (file === undefined || !/\bstate(-\d+)?\.db$/.test(file)) throw error;
    throw new StoreError(error.code, `${reasonOf(error, file)}; ${REPAIR_ADVICE}`, { cause: error });
  }
}

const REPAIR_ADVICE =
  'if a quorum of the voters is intact, start this node, which then repairs itself; otherwise follow "A corrupt state" in docs/operations/incidents.md';

function checkFiles(dataDir: string): DirectoryReport {
  const store = Store.open(dataDir);
  try {
    store.log.checkPages();
    store.state.checkPages();
    readEntries(store);
    const { newest } = store.snapshots;
    if (newest !== null) verifyBackup(newest.file);
    return {
      identity: store.log.identity(),
      initial: store.initialState(),
      stateFile: store.stateFile,
      version: store.state.version,
      digest: store.state.digest,
      featureLevel: store.state.featureLevel,
      snapshot: newest?.last ?? null,
    };
  } finally {
    store.close();
  }
}

function hasState(dataDir: string): boolean {
  const files = stateGenerations(dataDir).map((generation) => join(dataDir, stateFileName(generation)));
  return files.some((file) => existsSync(file) && statSync(file).size > 0);
}

/** Reads all entries of the log, which verifies their checksums. */
function readEntries({ log }: Store): void {
  const to = logIndex(log.lastLog.index + 1);
  for (let next = log.compacted.index + 1; next < to;) {
    next += log.entries({ from: logIndex(next), to, maxBytes: maxReadBytes }).length;
  }
}
