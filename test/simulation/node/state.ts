import {
  type Command,
  decodeCommand,
  encodeCommand,
  FIRST_FEATURE_LEVEL,
  type Version,
  version,
  writeOf,
} from '@metad/kv-store';
import {
  assert,
  EMPTY_MEMBERSHIP,
  type Entry,
  type LogId,
  type NodeId,
  type StoredMembership,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import { describeEntry, describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';

/** The replicated state. Each entry makes a new value, so that a disk can keep an older one. */
export interface State {
  readonly applied: LogId;
  /** The number of applied writes. */
  readonly version: Version;
  readonly membership: StoredMembership;
  readonly featureLevel: number;
  readonly values: Readonly<Record<string, string | null>>;
}

export const EMPTY_STATE: State = {
  applied: ZERO_LOG_ID,
  version: version(0),
  membership: { logId: ZERO_LOG_ID, membership: EMPTY_MEMBERSHIP },
  featureLevel: FIRST_FEATURE_LEVEL,
  values: {},
};

/**
 * Damage in a state file. It is in a row that no client reads, so the history must stay linearizable. Each kind changes
 * the row hash. `unappliable` also makes writes fail, and `corrupt` fails the integrity check and the next start.
 */
export interface Flaw {
  /** Copies of the rows have the same id. */
  readonly id: number;
  readonly kind: 'silent' | 'unappliable' | 'corrupt';
  /** The node whose unconfirmed snapshot has brought the flaw. */
  readonly source: NodeId | null;
}

/** A client's write. Its unique name is also the value that it puts. */
export interface Write {
  readonly name: string;
  readonly type: 'put' | 'delete';
  readonly key: string;
}

/** Makes a real command. It has no idempotency key, which would hide a write that is appended twice. */
export function encodeWrite({ name, type, key }: Write): Uint8Array {
  const path = `/${key}`;
  return encodeCommand(
    writeOf(
      [
        type === 'put'
          ? { type: 'merge', tree: 'data', leaves: [[path, name]] }
          : { type: 'deleteValue', tree: 'data', path },
      ],
      { author: name },
    ),
  );
}

/** All nodes share the bytes of an entry, so they are decoded once. */
const decoded = new WeakMap<Uint8Array, Command>();

function commandIn({ payload }: Entry): Command | null {
  if (payload.type !== 'command') return null;
  const command = decoded.get(payload.data) ?? decodeCommand(payload.data);
  decoded.set(payload.data, command);
  return command;
}

export function comparisonIn(entry: Entry): { readonly trusted: number | null } | null {
  const command = commandIn(entry);
  return command?.type === 'compareRows' ? command : null;
}

export function writeIn(entry: Entry): Write | null {
  const command = commandIn(entry);
  if (command?.type !== 'write') return null;
  const [operation] = command.operations;
  if (operation?.type === 'deleteValue')
    return { name: command.author, type: 'delete', key: operation.path.slice(1) };
  const path = operation?.type === 'merge' ? operation.leaves[0]?.[0] : undefined;
  assert(path !== undefined, 'a write is a put or a delete');
  return { name: command.author, type: 'put', key: path.slice(1) };
}

export function applyEntry(state: State, entry: Entry): State {
  const { term, leader, index, payload } = entry;
  assert(index === state.applied.index + 1, () => `entry ${index} does not follow ${state.applied.index}`);
  const next = { ...state, applied: { term, leader, index } };
  if (payload.type === 'membership')
    next.membership = { logId: next.applied, membership: payload.membership };
  const command = commandIn(entry);
  if (command?.type === 'setFeatureLevel') next.featureLevel = Math.max(state.featureLevel, command.level);
  const write = writeIn(entry);
  if (write !== null) {
    next.version = version(state.version + 1);
    next.values = { ...state.values, [write.key]: write.type === 'put' ? write.name : null };
  }
  return next;
}

/** The content of a snapshot file. */
export interface Snapshot {
  readonly state: State;
  readonly flaw: Flaw | null;
  readonly confirmedBy: readonly number[];
}

export function encodeSnapshot(snapshot: Snapshot): Buffer {
  return Buffer.from(JSON.stringify(snapshot, (key, value) => (key === 'nodes' ? [...value] : value)));
}

export function decodeSnapshot(bytes: Buffer): Snapshot {
  return JSON.parse(bytes.toString(), (key, value) => (key === 'nodes' ? new Map(value) : value));
}

export function describeEntries(entries: readonly Entry[]): string {
  const describe = (entry: Entry) => {
    const name = comparisonIn(entry) === null ? writeIn(entry)?.name : 'comparison';
    return name === undefined ? describeEntry(entry) : `${describeLogId(entry)} ${name}`;
  };
  return `[${entries.map(describe).join(', ')}]`;
}
