import { hash } from 'node:crypto';
import type { Entry, LogId, StoredMembership } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { WriteResult } from '../../commands/command.ts';
import { CORRECTED_TIME_LEVEL, MAX_FEATURE_LEVEL } from '../../commands/feature-level.ts';
import { type Version, version } from '../../commands/version.ts';
import { StoreError } from '../../files/store-error.ts';
import {
  decodeLogId,
  decodeMembership,
  encodeHeader,
  encodeMembership,
  encodePayload,
  PAYLOAD_TYPE,
} from '../../log/entry-codec.ts';
import { checksumWriterOf } from '../checksums/checksum-writer.ts';
import { checksumOf } from '../checksums/row-checksums.ts';
import type { Change, OwnerChanges } from './change.ts';

/** The row of the table `state`: everything that advances with the entries, besides the rows that commands change. */
export interface Position {
  /** The last entry applied. */
  readonly applied: LogId;
  readonly version: Version;
  /** The last membership applied. */
  readonly membership: StoredMembership;
  /** SHA-256 of the previous digest and the last entry applied, so it covers all entries from the first one on. */
  readonly digest: Buffer;
  /** Determines which commands the log may have from here on, and their meaning. Never decreases. */
  readonly featureLevel: number;
  /** Time of the last write, in milliseconds since 1970. See `timeOfWrite`. */
  readonly time: number;
  /**
   * Rows with an older version are treated as if this version had set them. The floor rises when rows change without
   * getting the version of that change: in a restore, in the undo of a very large deletion, and through commands of the
   * oldest releases.
   */
  readonly versionFloor: Version;
  /** The history has all changes after this version. */
  readonly historyStart: Version;
}

/** The outcome of a command whose rows are written. */
export interface Effect {
  readonly result: WriteResult;
  readonly changes: readonly Change[];
  readonly owners?: OwnerChanges | undefined;
  /** New values for the position; the others stay the same. */
  readonly updates: Partial<Omit<Position, 'applied' | 'membership' | 'digest'>>;
}

/**
 * A stamp (the time that the leader put into a write) may be this far behind the state's time even though no clock was
 * corrected, for example after a leader change or a retry. All releases must use the same value.
 */
const MAX_STAMP_LAG_MS = 10_000;

/**
 * The time at which a write with this stamp (0 = none) is applied. The time goes back only if the stamp is far behind,
 * as after a clock was corrected. However, the stamp itself may be wrong, and the state's later time correct. So code
 * that reacts to a step back must discard as little as it can: see `redatedKeys` and RequestTable.
 */
export function timeOfWrite(stamp: number, { time, featureLevel }: Position): number {
  const wasClockCorrected =
    featureLevel >= CORRECTED_TIME_LEVEL && stamp > 0 && stamp < time - MAX_STAMP_LAG_MS;
  return wasClockCorrected ? stamp : Math.max(stamp, time);
}

/** The position after `entry`. */
export function advance(before: Position, entry: Entry, updates: Effect['updates']): Position {
  const { term, leader, index, payload } = entry;
  const applied = { term, leader, index };
  const header = encodeHeader(applied, PAYLOAD_TYPE[payload.type]);
  return {
    applied,
    version: updates.version ?? before.version,
    featureLevel: updates.featureLevel ?? before.featureLevel,
    time: updates.time ?? before.time,
    versionFloor: updates.versionFloor ?? before.versionFloor,
    historyStart: updates.historyStart ?? before.historyStart,
    membership:
      payload.type === 'membership' ? { logId: applied, membership: payload.membership } : before.membership,
    digest: sha256(Buffer.concat([before.digest, header, encodePayload(payload)])),
  };
}

/**
 * Gets the hash as a string: a Buffer from `hash` needs memory outside the heap, whose allocation costs as much as
 * hashing.
 */
export function sha256(bytes: Uint8Array | string): Buffer {
  return Buffer.from(hash('sha256', bytes, 'binary'), 'latin1');
}

/** The columns of the statements below, in this order. */
export type PositionRow = [
  appliedTerm: number,
  appliedLeader: number,
  appliedIndex: number,
  version: number,
  digest: Buffer,
  membershipTerm: number,
  membershipLeader: number,
  membershipIndex: number,
  membership: string,
  featureLevel: number,
  time: number,
  versionFloor: number,
  historyStart: number,
];

export const READ_POSITION = `SELECT applied_term, applied_leader, applied_index, version, digest,
  membership_term, membership_leader, membership_index, membership, feature_level,
  time, version_floor, history_start FROM state`;

/**
 * Reads the position of a state of any format. Older formats do not have the last four columns, so it always returns
 * their initial values (feature level 1, and zeros), even if the state has them.
 */
export const READ_ANY_POSITION = `SELECT applied_term, applied_leader, applied_index, version, digest,
  membership_term, membership_leader, membership_index, membership, 1, 0, 0, 0 FROM state`;

/** An empty text keeps the stored membership. */
const SAVE_POSITION = `UPDATE OR FAIL main.state SET applied_term = ?, applied_leader = ?, applied_index = ?, version = ?,
  digest = ?, membership_term = ?, membership_leader = ?, membership_index = ?,
  membership = ifnull(nullif(?, ''), membership), feature_level = ?, time = ?, version_floor = ?, history_start = ?`;

/** Omits the membership if it is that of the `stored` position, because with many learners it is most of the row. */
export function encodePosition(position: Position, stored?: Position): PositionRow {
  const { applied, version, digest, membership, featureLevel, time, versionFloor, historyStart } = position;
  const { logId } = membership;
  const text =
    membership === stored?.membership ? '' : JSON.stringify(encodeMembership(membership.membership));
  return [
    ...([applied.term, applied.leader, applied.index, version, digest] as const),
    ...([logId.term, logId.leader, logId.index, text] as const),
    ...([featureLevel, time, versionFloor, historyStart] as const),
  ];
}

/**
 * Returns the only function that may change a position, because the table `state` has no triggers. One statement saves
 * the position, its checksum and the change of the total.
 */
export function prepareSavePosition(db: Database.Database): (position: Position, stored?: Position) => void {
  let withChecksum: Database.Statement | undefined;
  return (position, stored) => {
    const [row, checksums] = [encodePosition(position, stored), checksumWriterOf(db)];
    if (checksums === null) return void db.prepare(SAVE_POSITION).run(row);
    const { applied, version, featureLevel, versionFloor, historyStart } = position;
    const columns = [
      1,
      applied.term,
      applied.leader,
      applied.index,
      version,
      featureLevel,
      versionFloor,
      historyStart,
    ];
    withChecksum ??= db.prepare(
      `${SAVE_POSITION}, checksum = ?, checksum_total = checksum_total - ifnull(checksum, 0) + ?`,
    );
    withChecksum.run(row, checksums.count(checksumOf(columns)), checksums.takeChange());
  };
}

/** SHA-256 in hex of all parts of a position. Does not depend on how a release has formatted the membership. */
export function checksumOfPosition(position: Position): string {
  const columns = encodePosition(position).map((one) => (Buffer.isBuffer(one) ? one.toString('hex') : one));
  return hash('sha256', JSON.stringify(columns));
}

/** Throws an error if the row is invalid. */
export function decodePosition(row: PositionRow): Position {
  const [appliedTerm, appliedLeader, appliedIndex, found, digest, ...stored] = row;
  const [membershipTerm, membershipLeader, membershipIndex, membership, ...recorded] = stored;
  const [featureLevel, time, versionFloor, historyStart] = recorded;
  return {
    applied: decodeLogId([appliedTerm, appliedLeader, appliedIndex]),
    version: version(found),
    digest,
    membership: {
      logId: decodeLogId([membershipTerm, membershipLeader, membershipIndex]),
      membership: decodeMembership(JSON.parse(membership)),
    },
    featureLevel,
    time,
    versionFloor: version(versionFloor),
    historyStart: version(historyStart),
  };
}

/** The advice for a node whose cluster has a newer feature level than the node knows. */
export const UPGRADE_ADVICE =
  'start this node with the release that the other nodes run; a feature level can never be lowered';

/**
 * Throws a StoreError `newerFormat` for a feature level that this release does not know. If the node continued, it
 * would produce a different state from the same log. `what` starts the message, up to "feature level".
 */
export function checkKnownLevel(level: number, what: string, advice: string): void {
  if (level <= MAX_FEATURE_LEVEL) return;
  const known = `this release knows feature levels up to ${MAX_FEATURE_LEVEL}`;
  throw new StoreError('newerFormat', `${what} feature level ${level}, but ${known}: ${advice}`);
}
