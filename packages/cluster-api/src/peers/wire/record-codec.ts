import { WireError, type WireReader } from '@metad/kv-store/internal';
import {
  type AppendEntries,
  assert,
  type Entry,
  type LogId,
  logIndex,
  type Membership,
  NO_NODE,
  type NodeId,
  type NodeRecord,
  nextIndex,
  nodeId,
  type Payload,
  term,
} from '@metad/raft-core';
import { BYTES, type Codec, malformed, numbered, plain, readList, record } from './codec.ts';

// Encodes and decodes the values that several frame types contain: node ids, log ids, entries and memberships.

export const NODE_ID = plain((reader) => nodeId(reader.integer() || malformed('a node id must be positive')));
export const TERM = plain((reader) => term(reader.integer()));
export const INDEX = plain((reader) => logIndex(reader.integer()));

/** The leader of a log id. 0 means no node. */
const LEADER = plain((reader) => {
  const value = reader.integer();
  return value === 0 ? NO_NODE : nodeId(value);
});

export const LOG_ID = record<LogId>({ term: TERM, leader: LEADER, index: INDEX });

/**
 * A membership in the form of the cluster API: `{configs, nodes: {id: {addr, instance?, invitation?}}}`. `configs` has
 * one set of voters, or two during a joint change.
 */
export const MEMBERSHIP: Codec<Membership> = {
  write: ({ configs, nodes }) => ({ configs, nodes: Object.fromEntries(nodes) }),
  read: readMembership,
};

const PAYLOAD = numbered<Payload>('payload', {
  blank: [0, {}],
  command: [1, { data: BYTES }],
  membership: [2, { membership: MEMBERSHIP }],
});

/** The entries of an append, each as `[term, leader, payload]`. Their indexes are consecutive and need not be sent. */
export const ENTRIES: Codec<readonly Entry[], AppendEntries> = {
  write: (entries) => entries.map((entry) => [entry.term, entry.leader, PAYLOAD.write(entry.payload)]),
  read(reader, append) {
    assert(append !== undefined, 'entries are read as a field of an append');
    let last = append.previous;
    const entries = readList(reader, () => {
      reader.tuple(3);
      if (last.index === Number.MAX_SAFE_INTEGER) malformed('an index is too large');
      const entry: Entry = {
        term: TERM.read(reader),
        leader: LEADER.read(reader),
        index: nextIndex(last.index),
        payload: PAYLOAD.read(reader),
      };
      // Terms never decrease along a log (paper §5.3).
      if (entry.term < last.term) malformed(`the term decreases at index ${entry.index}`);
      last = entry;
      return entry;
    });
    if (last.term <= append.term) return entries;
    return malformed(`received entries of term ${last.term} in a message of the earlier term ${append.term}`);
  },
};

function readMembership(reader: WireReader): Membership {
  let configs: NodeId[][] | undefined;
  let nodes: Map<NodeId, NodeRecord> | undefined;
  for (let fields = reader.map(); fields > 0; fields -= 1) {
    const name = reader.string();
    if (name === 'configs' && !configs) configs = readList(reader, () => readList(reader, NODE_ID.read));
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

/** Object keys are strings in msgpack. Only the canonical form of a number is accepted. */
function parseNodeId(text: string): NodeId {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1 || String(value) !== text) {
    throw new WireError(`not a node id: ${text.slice(0, 40)}`);
  }
  return nodeId(value);
}
