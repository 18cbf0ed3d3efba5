import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Store } from '@metad/kv-store';
import type { Write } from '../harness/write-stream.ts';

export const VOTERS = [1, 2, 3];

/** The content of `cluster.json` in `killed-voters.tar.gz`. The archive also has the data directories `1`, `2` and `3`. */
export interface KilledVoters {
  /** The cluster port of node N is this number plus N. The ports are part of the stored membership. */
  readonly basePort: number;
  /** Every write that a client has sent, with the outcome that the client saw. */
  readonly writes: readonly Write[];
}

export interface Backlog {
  /** The number of log entries that the state does not include. */
  readonly entries: number;
  /** The keys of the acknowledged writes that the state does not include. */
  readonly keys: readonly string[];
}

/** Returns what a node has not applied yet. Works on a copy, because opening a data directory changes its files. */
export function readBacklog(dataDir: string, writes: readonly Write[]): Backlog {
  const copy = mkdtempSync(join(tmpdir(), 'metad-backlog-'));
  try {
    cpSync(dataDir, copy, { recursive: true });
    const store = Store.open(copy);
    const entries = store.log.lastLog.index - store.state.applied.index;
    const { stateFile } = store;
    store.close();
    using state = new DatabaseSync(stateFile, { readOnly: true });
    const stored = new Set(
      state
        .prepare('SELECT CAST(value AS TEXT) AS value FROM data')
        .all()
        .map(({ value }) => value),
    );
    const unapplied = writes.filter(({ outcome, value }) => outcome === 'acknowledged' && !stored.has(value));
    return { entries, keys: unapplied.map(({ key }) => key) };
  } finally {
    rmSync(copy, { recursive: true });
  }
}

/** Whether every voter has unapplied entries, and a majority has not applied some acknowledged write. */
export function isBehind(backlogs: readonly Backlog[]): boolean {
  const missingWrites = backlogs.filter(({ keys }) => keys.length > 0);
  return backlogs.every(({ entries }) => entries > 0) && missingWrites.length > backlogs.length / 2;
}
