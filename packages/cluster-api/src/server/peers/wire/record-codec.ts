import { WireError, type WireReader } from '@metad/kv-store/internal';
import {
  type Entry,
  type LogId,
  type LogIndex,
  logIndex,
  type Membership,
  NO_NODE,
  type NodeId,
  type NodeRecord,
  nextIndex,
  nodeId,
  type Payload,
  term,
  unreachable,
} from '@metad/raft-core';

// Encodes and decodes the values that several frame types contain: node ids, log ids, entries and memberships.

/** Reads an array, and each of its values with `readOne`. */
export function readList<T>(reader: WireReader, readOne: () => T): T[] {
  const length = reader.array();
  const list: T[] = [];
  for (let i = 0; i < length; i += 1) list.push(readOne());
  return list;
}

export function readNodeId(reader: WireReader): NodeId {
  const value = reader.integer();
  if (value === 0) throw new WireError('a node id must be positive');
  return nodeId(value);
}

/** Encoded as `[term, leader, index]`. */
export function writeLogId(id: LogId): unknown[] {
  return [id.term, id.leader, id.index];
}

export function readLogId(reader: WireReader): LogId {
  reader.tuple(3);
  return { term: term(reader.integer()), leader: readLeader(reader), index: logIndex(reader.integer()) };
}

/** Encodes entries as `[term, leader, payload]`. Their indexes are consecutive and need not be sent. */
export function writeEntries(entries: readonly Entry[]): unknown[] {
  return entries.map((entry) => [entry.term, entry.leader, writePayload(entry.payload)]);
}

/** Reads the entries that follow `previous`. Terms never decrease along a log (paper §5.3). */
export function readEntries(reader: WireReader, previous: LogId): Entry[] {
  let last = previous;
  return readList(reader, () => {
    reader.tuple(3);
    const entry: Entry = {
      term: term(reader.integer()),
      leader: readLeader(reader),
      index: nextSafeIndex(last),
      payload: readPayload(reader),
    };
    if (entry.term < last.term) throw new WireError(`the term decreases at index ${entry.index}`);
    last = entry;
    return entry;
  });
}

/**
 * Encodes a membership in the form of the cluster API: `{configs, nodes: {id: {addr, instance?, invitation?}}}`.
 * `configs` has one set of voters, or two during a joint change.
 */
export function writeMembership(membership: Membership): unknown {
  return { configs: membership.configs, nodes: Object.fromEntries(membership.nodes) };
}

export function readMembership(reader: WireReader): Membership {
  let configs: NodeId[][] | undefined;
  let nodes: Map<NodeId, NodeRecord> | undefined;
  for (let fields = reader.map(); fields > 0; fields -= 1) {
    const name = reader.string();
    if (name === 'configs' && !configs)
      configs = readList(reader, () => readList(reader, () => readNodeId(reader)));
    else if (name === 'nodes' && !nodes) nodes = readNodes(reader);
    else throw new WireError(`a membership has an unknown or repeated field: ${name.slice(0, 40)}`);
  }
  if (!configs || !nodes) throw new WireError('a membership is missing its configs or its nodes');
  return { configs, nodes };
}

/** An upper bound for the size of an encoded membership. UTF-8 needs at most three bytes for each UTF-16 unit. */
export function membershipBytesAtMost(membership: Membership): number {
  let bytes = 64;
  for (const config of membership.configs) bytes += 8 + 9 * config.length;
  for (const { addr, instance = '', invitation = '' } of membership.nodes.values())
    bytes += 80 + 3 * (addr.length + instance.length + invitation.length);
  return bytes;
}

function readNodes(reader: WireReader): Map<NodeId, NodeRecord> {
  const nodes = new Map<NodeId, NodeRecord>();
  for (let pairs = reader.map(); pairs > 0; pairs -= 1) {
    const id = parseNodeId(reader.string());
    if (nodes.has(id)) throw new WireError(`a membership lists node ${id} twice`);
    nodes.set(id, readNodeRecord(reader));
  }
  return nodes;
}

function readNodeRecord(reader: WireReader): NodeRecord {
  const record: { addr?: string; instance?: string; invitation?: string } = {};
  for (let fields = reader.map(); fields > 0; fields -= 1) {
    const name = reader.string();
    if ((name !== 'addr' && name !== 'instance' && name !== 'invitation') || name in record)
      throw new WireError(`a node record has an unknown or repeated field: ${name.slice(0, 40)}`);
    record[name] = reader.string();
  }
  const { addr, ...others } = record;
  if (addr === undefined) throw new WireError('a node record is missing its addr');
  return { addr, ...others };
}

/** Reads the leader of a log id. 0 means no node. */
function readLeader(reader: WireReader): NodeId {
  const value = reader.integer();
  return value === 0 ? NO_NODE : nodeId(value);
}

function nextSafeIndex(last: LogId): LogIndex {
  if (last.index === Number.MAX_SAFE_INTEGER) throw new WireError('an index is too large');
  return nextIndex(last.index);
}

/** Object keys are strings in msgpack. Only the canonical form of a number is accepted. */
function parseNodeId(text: string): NodeId {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1 || String(value) !== text) {
    throw new WireError(`not a node id: ${text.slice(0, 40)}`);
  }
  return nodeId(value);
}

/** Encoded as `[kind, content]`, or `[kind]` for a blank entry. */
function writePayload(payload: Payload): unknown {
  switch (payload.type) {
    case 'command':
      return [COMMAND, payload.data];
    case 'membership':
      return [MEMBERSHIP, writeMembership(payload.membership)];
    case 'blank':
      return [BLANK];
    default:
      return unreachable(payload);
  }
}

function readPayload(reader: WireReader): Payload {
  const fields = reader.array();
  const kind = fields > 0 ? reader.integer() : -1;
  if (kind === COMMAND && fields === 2) return { type: 'command', data: reader.binary() };
  if (kind === MEMBERSHIP && fields === 2) return { type: 'membership', membership: readMembership(reader) };
  if (kind === BLANK && fields === 1) return { type: 'blank' };
  throw new WireError(`unknown payload ${kind} of ${fields} fields`);
}

const BLANK = 0;
const COMMAND = 1;
const MEMBERSHIP = 2;
