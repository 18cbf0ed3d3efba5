import { type Obstacle, version, type WriteResult } from '@metad/kv-store';
import {
  CONFLICT_CAUSES,
  isRecordKind,
  type Tag,
  WireError,
  type WireReader,
} from '@metad/kv-store/internal';
import {
  type LogId,
  type LogIndex,
  logIndex,
  type Membership,
  type NodeId,
  type Term,
  term,
  unreachable,
} from '@metad/raft-core';
import {
  readList,
  readLogId,
  readMembership,
  readNodeId,
  writeLogId,
  writeMembership,
} from './record-codec.ts';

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
export type MemberChange = { readonly basedOn?: ChangeBasis } & (
  | { readonly type: 'addLearner'; readonly node: NodeId; readonly addr: string }
  | { readonly type: 'removeLearner'; readonly node: NodeId }
  | { readonly type: 'changeMembership'; readonly voters: readonly NodeId[] }
  | { readonly type: 'moveMembers'; readonly addresses: ReadonlyMap<NodeId, string> }
  /** If `to` is null, the leader chooses the target. */
  | { readonly type: 'transferLeader'; readonly to: NodeId | null }
);

/**
 * Waits until the committed entry at `index` is applied. Only sent from `HANDOVER_LEVEL` on.
 * - `awaitApplied`: on the node that gets the call, which need not be the leader.
 * - `awaitAppliedByAll`: on every node that may consider itself current.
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

/** Encoded as `[type, …fields]`. Calls are rare, so their types are written as names. */
export function writeCall(call: Call): unknown[] {
  if ('basedOn' in call && call.basedOn !== undefined) {
    const { basedOn, ...change } = call;
    return ['basedOn', basedOn.term, basedOn.index, writeCall(change)];
  }
  switch (call.type) {
    case 'propose': {
      const { type, command, ticket } = call;
      return ticket
        ? [type, command, ticket.origin, ticket.serial, ticket.term, ticket.oldest]
        : [type, command];
    }
    case 'addLearner':
      return [call.type, call.node, call.addr];
    case 'admitLearner':
      return [call.type, call.key, call.invitationKey, call.label, call.level];
    case 'awaitApplied':
    case 'awaitAppliedByAll':
      return [call.type, call.index];
    case 'removeLearner':
      return [call.type, call.node];
    case 'changeMembership':
      return [call.type, call.voters];
    case 'moveMembers':
      return [call.type, [...call.addresses]];
    case 'transferLeader':
      return [call.type, call.to];
    default:
      return unreachable(call);
  }
}

/** Throws a {@link WireError} unless a complete, well-formed call comes next. */
export function readCall(reader: WireReader): Call {
  const head = readType(reader);
  if (head.type !== 'basedOn' || head.fields !== 3) return readFields(reader, head);
  const basedOn = { term: reader.integer(), index: reader.integer() };
  const call = readFields(reader, readType(reader));
  if (call.type === 'propose' || call.type === 'admitLearner' || 'index' in call)
    throw unknownTypeError('call', head.type, head.fields);
  return { ...call, basedOn };
}

function readFields(reader: WireReader, { type, fields }: ReturnType<typeof readType>): Call {
  if (type === 'propose' && fields === 1) return { type, command: reader.binary() };
  if (type === 'propose' && fields === 5)
    return { type, command: reader.binary(), ticket: readTicket(reader) };
  if (type === 'addLearner' && fields === 2) return { type, node: readNodeId(reader), addr: reader.string() };
  if (type === 'admitLearner' && fields === 4) {
    const [key, invitationKey, label] = [reader.string(), reader.string(), reader.string()];
    return { type, key, invitationKey, label, level: reader.integer() };
  }
  if ((type === 'awaitApplied' || type === 'awaitAppliedByAll') && fields === 1)
    return { type, index: logIndex(reader.integer()) };
  if (type === 'removeLearner' && fields === 1) return { type, node: readNodeId(reader) };
  if (type === 'changeMembership' && fields === 1) {
    return { type, voters: readList(reader, () => readNodeId(reader)) };
  }
  if (type === 'moveMembers' && fields === 1) return { type, addresses: new Map(readAddresses(reader)) };
  if (type === 'transferLeader' && fields === 1) {
    return { type, to: reader.skipNil() ? null : readNodeId(reader) };
  }
  throw unknownTypeError('call', type, fields);
}

function readTicket(reader: WireReader): Ticket {
  return {
    origin: reader.integer(),
    serial: reader.integer(),
    term: term(reader.integer()),
    oldest: reader.integer(),
  };
}

function readAddresses(reader: WireReader): [NodeId, string][] {
  return readList(reader, () => {
    reader.tuple(2);
    return [readNodeId(reader), reader.string()];
  });
}

/** Encoded as `[type, …fields]`. */
export function writeCallOutcome(outcome: CallOutcome): unknown[] {
  switch (outcome.type) {
    case 'done':
      return [
        outcome.type,
        writeLogId(outcome.logId),
        writeResult(outcome.result),
        writeMembership(outcome.membership),
      ];
    case 'refused':
      return [outcome.type, writeCallError(outcome.error)];
    case 'unknown':
      return [outcome.type, outcome.message];
    default:
      return unreachable(outcome);
  }
}

/** Throws a {@link WireError} unless a complete, well-formed outcome comes next. */
export function readCallOutcome(reader: WireReader): CallOutcome {
  const { type, fields } = readType(reader);
  if (type === 'done' && fields === 3) {
    return {
      type,
      logId: readLogId(reader),
      result: readResult(reader),
      membership: readMembership(reader),
    };
  }
  if (type === 'refused' && fields === 1) return { type, error: readCallError(reader) };
  if (type === 'unknown' && fields === 1) return { type, message: reader.string() };
  throw unknownTypeError('call outcome', type, fields);
}

function writeResult(result: WriteResult): unknown[] {
  const fields = [result.type, result.version];
  switch (result.type) {
    case 'preconditionFailed':
      return [...fields, result.precondition];
    case 'hostConflict':
      return [...fields, result.conflict.cause, result.conflict.host, result.conflict.address];
    case 'undoRefused':
      return [...fields, ...writeObstacle(result.obstacle)];
    case 'applied':
      if (result.isUnchanged) return [...fields, UNCHANGED];
      return result.isFinal ? [...fields, FINAL] : fields;
    case 'repeated':
    case 'keyReused':
      return fields;
    default:
      return unreachable(result);
  }
}

/** These marks follow the version of a write that can't be undone, or that has changed nothing. */
const [FINAL, UNCHANGED] = [1, 2];

function readResult(reader: WireReader): WriteResult {
  const { type, fields } = readType(reader);
  if (fields === 1 && (type === 'applied' || type === 'repeated' || type === 'keyReused'))
    return { type, version: version(reader.integer()) };
  if (fields === 2 && type === 'preconditionFailed')
    return { type, version: version(reader.integer()), precondition: reader.integer() };
  if (fields === 2 && type === 'applied') {
    const [applied, mark] = [version(reader.integer()), reader.integer()];
    if (mark === FINAL) return { type, version: applied, isFinal: true };
    if (mark === UNCHANGED) return { type, version: applied, isUnchanged: true };
  }
  if (fields === 4 && type === 'undoRefused')
    return { type, version: version(reader.integer()), obstacle: readObstacle(reader) };
  if (fields === 4 && type === 'hostConflict') {
    const [at, causeName, host, address] = [
      reader.integer(),
      reader.string(),
      reader.string(),
      reader.string(),
    ];
    const cause = CONFLICT_CAUSES.find((one) => one === causeName);
    if (cause !== undefined) return { type, version: version(at), conflict: { cause, host, address } };
  }
  throw unknownTypeError('result', type, fields);
}

/** Encodes the reason why an undo was refused as three strings: the type, and two fields that may be empty. */
function writeObstacle(obstacle: Obstacle): readonly string[] {
  switch (obstacle.type) {
    case 'notKept':
      return [obstacle.type, '', ''];
    case 'overwrites':
      return [obstacle.type, obstacle.kind, obstacle.name];
    case 'exposes':
      return [obstacle.type, 'rules', obstacle.host];
    default:
      return unreachable(obstacle);
  }
}

function readObstacle(reader: WireReader): Obstacle {
  const [type, kind, name] = [reader.string(), reader.string(), reader.string()];
  if (type === 'notKept') return { type };
  if (type === 'exposes') return { type, host: name };
  if (
    type === 'overwrites' &&
    (kind === 'data' || kind === 'mapping' || kind === 'rules' || isRecordKind(kind))
  )
    return { type, kind, name };
  throw new WireError(`unknown reason for a refused undo: ${JSON.stringify(type.slice(0, 40))}`);
}

function writeCallError(error: CallError): unknown[] {
  switch (error.type) {
    case 'forwardToLeader':
      return [error.type, error.leader];
    case 'overloaded':
    case 'stopping':
    case 'outdated':
    case 'emptyMembership':
      return [error.type];
    case 'tooLarge':
    case 'stateFull':
      return [error.type, error.maxBytes];
    case 'disksFull':
      return [error.type, error.nodes];
    case 'inProgress':
      return [error.type, writeLogId(error.change)];
    case 'learnerNotFound':
      return [error.type, error.node];
    case 'noLink':
    case 'conflict':
    case 'forbidden':
    case 'unreachable':
      return [error.type, error.message];
    default:
      return unreachable(error);
  }
}

function readCallError(reader: WireReader): CallError {
  const { type, fields } = readType(reader);
  if (
    fields === 0 &&
    (type === 'overloaded' || type === 'stopping' || type === 'outdated' || type === 'emptyMembership')
  )
    return { type };
  if (fields === 1) {
    switch (type) {
      case 'forwardToLeader':
        return { type, leader: reader.skipNil() ? null : readNodeId(reader) };
      case 'tooLarge':
      case 'stateFull':
        return { type, maxBytes: reader.integer() };
      case 'disksFull':
        return { type, nodes: readList(reader, () => readNodeId(reader)) };
      case 'inProgress':
        return { type, change: readLogId(reader) };
      case 'learnerNotFound':
        return { type, node: readNodeId(reader) };
      case 'noLink':
      case 'conflict':
      case 'forbidden':
      case 'unreachable':
        return { type, message: reader.string() };
    }
  }
  throw unknownTypeError('call error', type, fields);
}

/** Starts to read `[type, …fields]`. `fields` is the number of values that follow the type. */
function readType(reader: WireReader): { readonly type: string; readonly fields: number } {
  const fields = reader.array() - 1;
  return { type: reader.string(), fields };
}

function unknownTypeError(what: string, type: string, fields: number): WireError {
  return new WireError(`unknown ${what} ${JSON.stringify(type.slice(0, 40))} of ${fields} fields`);
}
