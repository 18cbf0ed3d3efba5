import { WireError, type WireReader } from '@metad/kv-store/internal';
import { type LogIndex, logIndex, type NodeId, unreachable } from '@metad/raft-core';
import { readNodeId } from './record-codec.ts';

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

const REQUEST = 0;
const PREPARE = 1;
const REPORT = 2;
const REPAIR = 3;
const REPAIR_WAITS = 4;
const RENEW = 5;

/** Encoded as `[kind, …fields]`. */
export function writeComparisonFrame(frame: ComparisonFrame): unknown[] {
  switch (frame.type) {
    case 'request':
      return [REQUEST, frame.after, frame.isUrgent, frame.trusted];
    case 'prepare':
      return [PREPARE];
    case 'report':
      return [REPORT, frame.index, frame.hash, frame.copyOf, frame.release];
    case 'repair':
      return [REPAIR, frame.atLeast, frame.release];
    case 'repairWaits':
      return [REPAIR_WAITS, frame.reason];
    case 'renew':
      return [RENEW];
    default:
      return unreachable(frame);
  }
}

/** Throws a {@link WireError} unless a complete, well-formed frame comes next. */
export function readComparisonFrame(reader: WireReader): ComparisonFrame {
  const fields = reader.array();
  const kind = fields > 0 ? reader.integer() : -1;
  const index = () => logIndex(reader.integer());
  const node = () => (reader.skipNil() ? null : readNodeId(reader));
  const text = (form: RegExp) => {
    const found = reader.string();
    if (!form.test(found))
      throw new WireError(`a consistency check frame contains a string that does not match ${form}`);
    return found;
  };
  if (kind === REQUEST && fields === 4)
    return { type: 'request', after: index(), isUrgent: reader.boolean(), trusted: node() };
  if (kind === PREPARE && fields === 1) return { type: 'prepare' };
  if (kind === REPORT && fields === 5)
    return { type: 'report', index: index(), hash: text(HASH), copyOf: node(), release: text(RELEASE) };
  if (kind === REPAIR && fields === 3) return { type: 'repair', atLeast: index(), release: text(RELEASE) };
  if (kind === REPAIR_WAITS && fields === 2) return { type: 'repairWaits', reason: text(REASON) };
  if (kind === RENEW && fields === 1) return { type: 'renew' };
  throw new WireError(`unknown comparison frame ${kind} of ${fields} fields`);
}

const HASH = new RegExp(`^([\\da-f]{64}|${CORRUPT}|${ABSENT})$`);
const RELEASE = /^[\w.+-]{1,40}$/;
const REASON = /^[ -~]{1,1000}$/;
