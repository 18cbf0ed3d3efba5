import { type Obstacle, type Version, version, type WriteResult } from '@metad/kv-store';
import { isChangeKind, REFUSAL_CAUSES, type Tag, type WireReader } from '@metad/kv-store/internal';
import type { LogId, LogIndex, Membership, NodeId, Term } from '@metad/raft-core';
import {
  BYTES,
  type Codec,
  INTEGER,
  inlined,
  listOf,
  malformed,
  mapped,
  named,
  nullable,
  oneOf,
  plain,
  readList,
  TEXT,
  trailing,
} from './codec.ts';
import { INDEX, LOG_ID, MEMBERSHIP, NODE_ID, TERM } from './record-codec.ts';

// Calls are the requests that a node sends to the leader: writes and membership changes. This file has their types and
// their encoding. The `type` strings are sent, so they must not change.

/**
 * Lets a node find out what has become of a write that it has forwarded, even if the leader never responds. The tag is
 * `origin` (a random number for the forwarding process) and `serial` (which counts its writes). The leader puts the tag
 * into the entry, so the node finds the result in its own log (forwarded-writes.ts).
 */
export interface Ticket extends Tag {
  /** The leader appends the write only in this term, only once, and with the tag. */
  readonly term: Term;
  /** The sender no longer waits for its writes with lower serials. */
  readonly oldest: number;
}

/**
 * The join request of an invited learner: the keys that it has proved to a voter, and its unverified name and feature
 * level.
 */
export interface LearnerProof {
  /** The learner's public key. */
  readonly key: string;
  /** The public key of its invitation; empty if it has presented none. */
  readonly invitationKey: string;
  /** `NAME@ADDRESS`, for operators. */
  readonly label: string;
  /** The highest feature level that its release knows. */
  readonly level: number;
}

/** What the sender of a membership change has seen: the Raft term, and the log index of the membership. */
export interface ChangeBasis {
  readonly term: number;
  readonly index: number;
}

/** An operator's change of the members or the leader. The leader refuses it if `basedOn` is out of date. */
export type MemberChange = { readonly basedOn?: ChangeBasis } & BareChange;

type BareChange =
  | { readonly type: 'addLearner'; readonly node: NodeId; readonly addr: string }
  | { readonly type: 'removeLearner'; readonly node: NodeId }
  | { readonly type: 'changeMembership'; readonly voters: readonly NodeId[] }
  | { readonly type: 'moveMembers'; readonly addresses: ReadonlyMap<NodeId, string> }
  /** If `to` is null, the leader chooses the target. */
  | { readonly type: 'transferLeader'; readonly to: NodeId | null };

/**
 * Waits until no guest can be served by its address from a state without the committed entry at `index`.
 * - `awaitApplied`: on the node that gets the call, which need not be the leader.
 * - `awaitAppliedByAll`: on every node.
 */
export type AppliedCall =
  | { readonly type: 'awaitApplied'; readonly index: LogIndex }
  | { readonly type: 'awaitAppliedByAll'; readonly index: LogIndex };

/** A request to the leader. Any node may forward one for its clients. */
export type Call =
  | { readonly type: 'propose'; readonly command: Uint8Array; readonly ticket?: Ticket }
  /** Adds an invited learner. */
  | ({ readonly type: 'admitLearner' } & LearnerProof)
  | AppliedCall
  | MemberChange;

export type CallOutcome =
  /** Committed at `logId`, and applied on the node that responds, with this result. */
  | {
      readonly type: 'done';
      readonly logId: LogId;
      readonly result: WriteResult;
      readonly membership: Membership;
    }
  /** The call definitely has no effect, now or later, so it may be repeated. If in doubt, return `unknown`. */
  | { readonly type: 'refused'; readonly error: CallError }
  /** The call may have taken effect, may still do so, or may not. Repeating it might apply it twice. */
  | { readonly type: 'unknown'; readonly message: string };

export type CallError =
  /** The node is not the leader. `leader` is the one that it follows, if any. */
  | { readonly type: 'forwardToLeader'; readonly leader: NodeId | null }
  /** There was no connection to the leader, so nothing was sent. */
  | { readonly type: 'noLink'; readonly message: string }
  | { readonly type: 'overloaded' }
  | { readonly type: 'tooLarge'; readonly maxBytes: number }
  /** The state has reached its maximum size, and the command might enlarge it. */
  | { readonly type: 'stateFull'; readonly maxBytes: number }
  /** Too few voters have enough free disk space for the command. `nodes` are the voters that do not. */
  | { readonly type: 'disksFull'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'stopping' }
  /** An earlier membership change is not committed yet. */
  | { readonly type: 'inProgress'; readonly change: LogId }
  /** The members or the leader have changed since `basedOn`. */
  | { readonly type: 'outdated' }
  | { readonly type: 'emptyMembership' }
  | { readonly type: 'learnerNotFound'; readonly node: NodeId }
  /** The request contradicts the membership or the state of the other node. The message says what to do. */
  | { readonly type: 'conflict'; readonly message: string }
  /** An invited learner may not do this, or a learner may not join. */
  | { readonly type: 'forbidden'; readonly message: string }
  /** The node to add or promote could not be reached, or does not catch up. */
  | { readonly type: 'unreachable'; readonly message: string };

/** A change with a basis is sent inside a call of its own type. */
type BasedChange = { readonly type: 'basedOn'; readonly basedOn: ChangeBasis; readonly change: BareChange };

const ADDRESSES: Codec<ReadonlyMap<NodeId, string>> = {
  write: (addresses) => [...addresses],
  read: (reader) => new Map(readList(reader, readAddress)),
};

function readAddress(reader: WireReader): [NodeId, string] {
  reader.tuple(2);
  return [NODE_ID.read(reader), reader.string()];
}

const CHANGES = {
  addLearner: { node: NODE_ID, addr: TEXT },
  removeLearner: { node: NODE_ID },
  changeMembership: { voters: listOf(NODE_ID) },
  moveMembers: { addresses: ADDRESSES },
  transferLeader: { to: nullable(NODE_ID) },
};

const WIRE_CALL = named<Exclude<Call, MemberChange> | BareChange | BasedChange>('call', {
  ...CHANGES,
  basedOn: {
    basedOn: inlined<ChangeBasis>({ term: INTEGER, index: INTEGER }),
    change: named<BareChange>('change', CHANGES),
  },
  propose: {
    command: BYTES,
    ticket: trailing(inlined<Ticket>({ origin: INTEGER, serial: INTEGER, term: TERM, oldest: INTEGER })),
  },
  admitLearner: { key: TEXT, invitationKey: TEXT, label: TEXT, level: INTEGER },
  awaitApplied: { index: INDEX },
  awaitAppliedByAll: { index: INDEX },
});

export const CALL = mapped(
  WIRE_CALL,
  (call: Call) =>
    'basedOn' in call && call.basedOn
      ? { type: 'basedOn' as const, basedOn: call.basedOn, change: call }
      : call,
  (call): Call => (call.type === 'basedOn' ? { ...call.change, basedOn: call.basedOn } : call),
);

/** The reason why an undo was refused, as three strings: the type, and two fields that may be empty. */
const OBSTACLE = mapped(
  inlined<{ reason: string; kind: string; name: string }>({ reason: TEXT, kind: TEXT, name: TEXT }),
  (obstacle: Obstacle) => {
    if (obstacle.type === 'exposes') return { reason: obstacle.type, kind: 'rules', name: obstacle.host };
    return { reason: obstacle.type, kind: '', name: '', ...obstacle };
  },
  ({ reason: type, kind, name }): Obstacle => {
    if (type === 'notKept') return { type };
    if (type === 'exposes') return { type, host: name };
    if (type === 'overwrites' && isChangeKind(kind)) return { type, kind, name };
    return malformed(`unknown reason for a refused undo: ${JSON.stringify(type.slice(0, 40))}`);
  },
);

/** These marks follow the version of a write that can't be undone, or that has changed nothing. */
const [FINAL, UNCHANGED] = [1, 2];
type MarkedResult = { readonly type: 'applied'; readonly version: Version; readonly mark?: number };

const VERSION = plain((reader) => version(reader.integer()));

/** Every kind of conflict is sent as a `hostConflict`. `address` then has the name of the lease, or the path. */
type Conflicting = Extract<WriteResult, { conflict: unknown }>;
interface SentConflict {
  readonly cause: Conflicting['conflict']['cause'];
  readonly host: string;
  readonly address: string;
}
type SentConflicting = {
  readonly type: 'hostConflict';
  readonly version: Version;
  readonly conflict: SentConflict;
};

const CONFLICT = inlined<SentConflict>({
  cause: oneOf(REFUSAL_CAUSES, 'conflict'),
  host: TEXT,
  address: TEXT,
});

function toSentConflict(result: Conflicting): SentConflicting {
  if (result.type === 'hostConflict') return result;
  const { version, conflict } = result;
  const address = 'path' in conflict ? conflict.path : conflict.name;
  return { type: 'hostConflict', version, conflict: { cause: conflict.cause, host: '', address } };
}

function fromSentConflict({ version, conflict: { cause, host, address } }: SentConflicting): Conflicting {
  if (cause === 'hasChildren' || cause === 'notAList')
    return { type: 'shapeConflict', version, conflict: { cause, path: address } };
  if (cause === 'leaseHeld' || cause === 'leaseLost' || cause === 'leaseFull')
    return { type: 'leaseConflict', version, conflict: { cause, name: address } };
  return { type: 'hostConflict', version, conflict: { cause, host, address } };
}

const WRITE_RESULT = mapped(
  named<Exclude<WriteResult, { type: 'applied' } | Conflicting> | MarkedResult | SentConflicting>('result', {
    applied: { version: VERSION, mark: trailing(INTEGER) },
    repeated: { version: VERSION },
    keyReused: { version: VERSION },
    preconditionFailed: { version: VERSION, precondition: INTEGER },
    hostConflict: { version: VERSION, conflict: CONFLICT },
    undoRefused: { version: VERSION, obstacle: OBSTACLE },
  }),
  (result: WriteResult) => {
    if ('conflict' in result) return toSentConflict(result);
    if (result.type !== 'applied' || !(result.isUnchanged || result.isFinal)) return result;
    return { ...result, mark: result.isUnchanged ? UNCHANGED : FINAL };
  },
  (result): WriteResult => {
    if (result.type === 'hostConflict') return fromSentConflict(result);
    if (!('mark' in result)) return result;
    const { mark, ...applied } = result;
    if (mark === FINAL) return { ...applied, isFinal: true };
    return mark === UNCHANGED
      ? { ...applied, isUnchanged: true }
      : malformed(`unknown mark ${mark} of a result`);
  },
);

const CALL_ERROR = named<CallError>('call error', {
  forwardToLeader: { leader: nullable(NODE_ID) },
  noLink: { message: TEXT },
  overloaded: {},
  tooLarge: { maxBytes: INTEGER },
  stateFull: { maxBytes: INTEGER },
  disksFull: { nodes: listOf(NODE_ID) },
  stopping: {},
  inProgress: { change: LOG_ID },
  outdated: {},
  emptyMembership: {},
  learnerNotFound: { node: NODE_ID },
  conflict: { message: TEXT },
  forbidden: { message: TEXT },
  unreachable: { message: TEXT },
});

export const CALL_OUTCOME = named<CallOutcome>('call outcome', {
  done: { logId: LOG_ID, result: WRITE_RESULT, membership: MEMBERSHIP },
  refused: { error: CALL_ERROR },
  unknown: { message: TEXT },
});
