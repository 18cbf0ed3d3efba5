import type { LogIndex, NodeId } from '@metad/raft-core';
import { FLAG, matching, nullable, numbered } from './codec.ts';
import { INDEX, NODE_ID } from './record-codec.ts';

/** The result of a consistency check on one node. */
export interface RowReport {
  readonly index: LogIndex;
  /** SHA-256 in hex. `corrupt`: SQLite's checks or the checksums have failed. `absent`: the node takes no part this time. */
  readonly hash: string;
  /** The node whose unconfirmed snapshot these rows come from. */
  readonly copyOf: NodeId | null;
  readonly release: string;
}

export const CORRUPT = 'corrupt';
export const ABSENT = 'absent';

/** Asks the leader for a consistency check after the entry `after`. It is repeated until there is one. */
export interface ComparisonRequest {
  readonly after: LogIndex;
  /**
   * Whether a caller is waiting for the result. If not, the leader pauses between checks, so that many requests share
   * one check.
   */
  readonly isUrgent: boolean;
  /** The voter whose rows an operator has declared to be correct. */
  readonly trusted: NodeId | null;
}

/** The frames of consistency checks and repairs. All may be lost. */
export type ComparisonFrame =
  | ({ readonly type: 'request' } & ComparisonRequest)
  /** The leader is about to propose a consistency check, so the receiver starts its thread. */
  | { readonly type: 'prepare' }
  | ({ readonly type: 'report' } & RowReport)
  /**
   * The sender's state is damaged, and the sender needs a snapshot that contains the entry `atLeast`. Every receiver
   * records the damage, but only the leader sends a snapshot.
   */
  | { readonly type: 'repair'; readonly atLeast: LogIndex; readonly release: string }
  /** Why the leader sends no state for a repair yet. */
  | { readonly type: 'repairWaits'; readonly reason: string }
  /** Asks the leader for a new version: see `Renewal`. */
  | { readonly type: 'renew' };

const HASH = matching(new RegExp(`^([\\da-f]{64}|${CORRUPT}|${ABSENT})$`));
const RELEASE = matching(/^[\w.+-]{1,40}$/);

export const COMPARISON_FRAME = numbered<ComparisonFrame>('comparison frame', {
  request: [0, { after: INDEX, isUrgent: FLAG, trusted: nullable(NODE_ID) }],
  prepare: [1, {}],
  report: [2, { index: INDEX, hash: HASH, copyOf: nullable(NODE_ID), release: RELEASE }],
  repair: [3, { atLeast: INDEX, release: RELEASE }],
  repairWaits: [4, { reason: matching(/^[ -~]{1,1000}$/) }],
  renew: [5, {}],
});
