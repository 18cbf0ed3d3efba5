import {
  assert,
  type Entry,
  entryBytes,
  type HardState,
  type LogId,
  type LogIndex,
  logIndex,
  nodeId,
  type StoredMembership,
  term,
} from '@metad/raft-core';
import { DAMAGED_LOG_ADVICE, decoding, StoreError } from '../files/store-error.ts';
import { decodeEntry, decodeLogId, type EntryRow } from './entry-codec.ts';
import type { LogStatements } from './log-schema.ts';
import { decodeIdentity, type NodeIdentity, type PeerDisks } from './node-identity.ts';

/** The reading side of log.db. Checks every row, and throws a StoreError `damaged` for an invalid one. */
export class LogRows {
  readonly #file: string;
  readonly #statements: LogStatements;

  constructor(file: string, statements: LogStatements) {
    this.#file = file;
    this.#statements = statements;
  }

  hardState(): { readonly hardState: HardState; readonly compacted: LogId } {
    const row = this.#statements.hardState.get();
    if (row === undefined) throw damagedLog(this.#file, 'its hard state is missing');
    const [savedTerm, votedFor, committed, ...compacted] = row;
    return decoding(this.#file, () => ({
      hardState: {
        term: term(savedTerm),
        votedFor: votedFor === null ? null : nodeId(votedFor),
        committed: logIndex(committed),
      },
      compacted: decodeLogId(compacted),
    }));
  }

  stateGeneration(): number {
    const generation = this.#statements.stateGeneration.get();
    if (generation !== undefined && generation >= 1) return generation;
    throw damagedLog(this.#file, 'its reference to the current state file is missing or invalid');
  }

  /** The last entry. Also checks that the log starts right after `compacted`, and that its last entry is readable. */
  lastLog(compacted: LogId): LogId {
    const [first, last] = this.#statements.bounds.get() ?? [null, null];
    const start = compacted.index + 1;
    if (first === null || last === null || last < start) return compacted;
    if (first > start) throw damagedLog(this.#file, `it starts at entry ${first}, not at ${start}`);
    if (this.logId(logIndex(start)) === undefined) throw this.#missing(start);
    const lastLog = this.logId(logIndex(last));
    if (lastLog === undefined) throw this.#missing(last);
    return lastLog;
  }

  /**
   * Reads the entries from `from` up to before `to`, within `maxBytes` but at least one. The whole range must exist.
   */
  entries(range: { readonly from: LogIndex; readonly to: LogIndex; readonly maxBytes: number }): Entry[] {
    const { from, to, maxBytes } = range;
    const entries: Entry[] = [];
    let bytes = 0;
    for (const row of this.#statements.entries.iterate(from, to)) {
      const entry = this.#decode(row, from + entries.length);
      bytes += entryBytes(entry);
      if (entries.length > 0 && bytes > maxBytes) return entries;
      entries.push(entry);
    }
    if (entries.length !== to - from) throw this.#missing(from + entries.length);
    return entries;
  }

  /** Reads the whole entry to verify its checksum, because a wrong term would make the node drop committed entries. */
  logId(index: LogIndex): LogId | undefined {
    const row = this.#statements.entries.get(index, index + 1);
    if (row === undefined) return undefined;
    const { term, leader } = this.#decode(row, index);
    return { term, leader, index };
  }

  memberships(after: LogIndex): StoredMembership[] {
    return this.#statements.memberships.all(after).map((row) => {
      const { term, leader, index, payload } = this.#decode(row, row[0]);
      assert(payload.type === 'membership', 'the membership index must contain only membership entries');
      return { logId: { term, leader, index }, membership: payload.membership };
    });
  }

  identity(): NodeIdentity | null {
    const row = this.#statements.identity.get();
    return row === undefined ? null : decoding(this.#file, () => decodeIdentity(row));
  }

  peerDisks(): PeerDisks {
    const rows = this.#statements.peerDisks.all();
    return decoding(this.#file, () => {
      return new Map(
        rows.map(([node, instance, inTerm, matched, committed]) => {
          const mark = { term: term(inTerm), matched: logIndex(matched), committed: logIndex(committed) };
          return [nodeId(node), { instance, mark }] as const;
        }),
      );
    });
  }

  #decode(row: EntryRow, expected: number): Entry {
    if (row[0] !== expected) throw this.#missing(expected);
    try {
      return decodeEntry(row);
    } catch (error) {
      throw damagedLog(this.#file, `entry ${expected} cannot be read`, error);
    }
  }

  #missing(index: number): StoreError {
    return damagedLog(this.#file, `entry ${index} is missing`);
  }
}

export function damagedLog(file: string, what: string, cause?: unknown): StoreError {
  return new StoreError('damaged', `${file} is damaged: ${what}; ${DAMAGED_LOG_ADVICE}`, { cause });
}
