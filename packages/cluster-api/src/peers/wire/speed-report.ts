import type { NodeId } from '@metad/raft-core';
import { checked, FLAG, INTEGER, inlined, listOf, nullable, record } from './codec.ts';
import { NODE_ID } from './record-codec.ts';

/** The delays that would slow down commits if this node were the leader, in whole milliseconds. */
export interface Delays {
  /** One fsync of its log. */
  readonly disk: number;
  /** The round trip to a quorum of the voters. 0 on a learner. */
  readonly network: number;
  /** The pauses of its consensus thread: their length, multiplied by their share of the time. */
  readonly process: number;
}

export const MAX_MISSED_MEMBERS = 64;

/** What a voter says about its ability to store entries and to lead. */
export interface Condition {
  readonly hasFullDisk: boolean;
  readonly hasBrokenDisk: boolean;
  readonly isDamaged: boolean;
  /** Whether another process holds the write lock of the voter's state. */
  readonly isLocked: boolean;
  /** The members with which the voter has no contact, up to `MAX_MISSED_MEMBERS`. Invited learners come last. */
  readonly missed: readonly NodeId[];
  /** Null unless the voter is the leader. */
  readonly faultTolerance: number | null;
}

/** What a voter says about its own speed in each pong. */
export interface SpeedReport {
  readonly delays: Delays;
  readonly isSlow: boolean;
  /** False while the voter could not do a leader's work, for example with a full disk or a damaged state. */
  readonly canLead: boolean;
  /** The setting `leader_priority`. */
  readonly priority: number;
  /** Whether the rate limit would keep the voter from passing the leadership on. */
  readonly isRateLimited: boolean;
  readonly condition: Condition;
}

export const SPEED_REPORT = record<SpeedReport>({
  delays: inlined<Delays>({ disk: INTEGER, network: INTEGER, process: INTEGER }),
  isSlow: FLAG,
  canLead: FLAG,
  priority: INTEGER,
  isRateLimited: FLAG,
  condition: record<Condition>({
    hasFullDisk: FLAG,
    hasBrokenDisk: FLAG,
    isDamaged: FLAG,
    isLocked: FLAG,
    missed: checked(
      listOf(NODE_ID),
      ({ length }) => length > MAX_MISSED_MEMBERS && 'a pong lists too many members',
    ),
    faultTolerance: nullable(INTEGER),
  }),
});
