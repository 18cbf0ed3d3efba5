import { crc32 } from 'node:zlib';
import {
  EMPTY_MEMBERSHIP,
  type LogIndex,
  type NodeId,
  type StoredMembership,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { FIRST_FEATURE_LEVEL } from '../commands/feature-level.ts';
import { decoding } from '../files/store-error.ts';
import { decodeMembership, encodeMembership } from './entry-codec.ts';
import { damagedLog } from './log-rows.ts';

/** The values from the state that a node needs to take part in Raft while its state file is unusable. */
export interface Remembered {
  /** The last entry that the state had applied. The log has all membership entries after it. */
  readonly index: LogIndex;
  readonly membership: StoredMembership;
  readonly featureLevel: number;
}

/** The replacement of a damaged state by that of another node. */
export interface Repair {
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Why the state was set aside. */
  readonly reason: string;
  /** Set if the state was intact: its file had been deleted, or the other voters had lost some of its writes. */
  readonly cause?: 'deletedFile' | 'lostWrites';
}

/** The row of the table `repair` in log.db: all that must survive the loss of the state. */
export interface RepairRecord {
  readonly remembered: Remembered;
  /** Why the state must not be used again, although it may open without an error. */
  readonly lastingDamage: string | null;
  /** The node whose snapshot became the state, as long as no quorum has confirmed its rows. */
  readonly unconfirmedCopyOf: NodeId | null;
  /** Whether this state differs from another node's state, and it is undecided which is correct. Absent means false. */
  readonly isDisputed?: boolean;
  /** Whether a consistency check found that rows of this state may be missing. Absent means false. */
  readonly lacksRows?: boolean;
  /**
   * Whether clients may have wrong values from some node, and the new version that makes them read again may not be
   * committed yet. Absent means false.
   */
  readonly owesRenewal?: boolean;
  readonly lastRepair: Repair | null;
  /** The generation of the state file that the last repair replaced. */
  readonly damagedGeneration: number | null;
}

const EMPTY_RECORD: RepairRecord = {
  remembered: {
    index: ZERO_LOG_ID.index,
    membership: { logId: ZERO_LOG_ID, membership: EMPTY_MEMBERSHIP },
    featureLevel: FIRST_FEATURE_LEVEL,
  },
  lastingDamage: null,
  unconfirmedCopyOf: null,
  lastRepair: null,
  damagedGeneration: null,
};

/** Throws a StoreError `damaged` if the row is invalid. */
export function readRepairRecord(file: string, db: Database.Database): RepairRecord {
  const row = db.prepare<[], [string, number]>('SELECT record, checksum FROM repair').raw().get();
  if (row === undefined) return EMPTY_RECORD;
  const [text, checksum] = row;
  if (crc32(text) !== checksum) throw damagedLog(file, 'its repair record does not match its checksum');
  return decoding(file, () => {
    const record = JSON.parse(text);
    const { membership } = record.remembered;
    membership.membership = decodeMembership(membership.membership);
    // A record of release 0.7.0 or earlier has the cause only in its text.
    if (record.lastRepair?.reason.endsWith('was deleted or replaced while the node ran'))
      record.lastRepair.cause ??= 'deletedFile';
    return record;
  });
}

export function encodeRepairRecord(record: RepairRecord): [record: string, checksum: number] {
  const { logId, membership } = record.remembered.membership;
  const remembered = {
    ...record.remembered,
    membership: { logId, membership: encodeMembership(membership) },
  };
  const text = JSON.stringify({ ...record, remembered });
  return [text, crc32(text)];
}
