import { type Command, encodeCommand, type Version, version, writeOf } from '@metad/kv-store';
import { decodeCommand, FIRST_FEATURE_LEVEL } from '@metad/kv-store/internal';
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
import { applyToLeases, type Leases, leaseCommandIn } from './lease-state.ts';

/** The replicated state. Each entry makes a new value, so that a disk can keep an older one. */
export interface State {
  readonly applied: LogId;
  readonly version: Version;
  /** The version of the last renewal, and of the last write to each key. */
  readonly renewedAt: number;
  readonly setAt: Readonly<Record<string, number>>;
  readonly membership: StoredMembership;
  readonly featureLevel: number;
  readonly values: Readonly<Record<string, string | null>>;
  readonly leases?: Leases;
}

export const EMPTY_STATE: State = {
  applied: ZERO_LOG_ID,
  version: version(0),
  renewedAt: 0,
  setAt: {},
  membership: { logId: ZERO_LOG_ID, membership: EMPTY_MEMBERSHIP },
  featureLevel: FIRST_FEATURE_LEVEL,
  values: {},
};

/**
 * Damage in a state file. It is in a row that no client reads, so the history must stay linearizable. Each kind changes
 * the row hash. `unappliable` also makes writes fail, and `corrupt` fails the integrity check and the next start.
 * With `drift`, the next write makes one version too many, so the node answers some conditional writes wrongly.
 */
export interface Flaw {
  /** Copies of the rows have the same id. */
  readonly id: number;
  readonly kind: 'silent' | 'unappliable' | 'corrupt' | 'drift';
  /** The version of the state when it got the flaw. */
  readonly since: number;
  /** The node whose unconfirmed snapshot has brought the flaw. */
  readonly source: NodeId | null;
}

/** The number that a node with this flaw has for a version of the state. A renewal ends the drift. */
export function numberOn(flaw: Flaw | null, { renewedAt }: State, right: number): Version {
  return version(right + Number(flaw?.kind === 'drift' && right > flaw.since && renewedAt <= flaw.since));
}

/** Whether a write passes its precondition on a node with this flaw. */
export function passes({ key, since }: Write, before: State, flaw: Flaw | null = null): boolean {
  const [setAt, now] = [before.setAt[key] ?? 0, before.version].map((one) => numberOn(flaw, before, one));
  return since === undefined || ((setAt ?? 0) <= since && since <= (now ?? 0));
}

/** A client's write. Its unique name is also the value that it puts. */
export interface Write {
  readonly name: string;
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** As `If-Match`: it has no effect if the key has changed after this version. */
  readonly since?: Version | undefined;
}

/** Makes a real command. It has no idempotency key, which would hide a write that is appended twice. */
export function encodeWrite({ name, type, key, since }: Write, paddingBytes = 0): Uint8Array {
  const path = `/${key}`;
  return encodeCommand(
    writeOf(
      [
        type === 'put'
          ? { type: 'merge', tree: 'data', leaves: [[path, name]] }
          : { type: 'deleteValue', tree: 'data', path },
        ...(paddingBytes > 0
          ? [{ type: 'merge', tree: 'data', leaves: [['/padding', 'x'.repeat(paddingBytes)]] } as const]
          : []),
      ],
      {
        author: name,
        preconditions:
          since === undefined ? [] : [{ type: 'unchangedSince', tree: 'data', path, version: since }],
      },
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
  if (command?.type !== 'write' || leaseCommandIn(command) !== null) return null;
  const [[operation], [condition]] = [command.operations, command.preconditions];
  const since = condition?.type === 'unchangedSince' ? condition.version : undefined;
  if (operation?.type === 'deleteValue')
    return { name: command.author, type: 'delete', key: operation.path.slice(1), since };
  const path = operation?.type === 'merge' ? operation.leaves[0]?.[0] : undefined;
  assert(path !== undefined, 'a write is a put or a delete');
  return { name: command.author, type: 'put', key: path.slice(1), since };
}

export function applyEntry(state: State, entry: Entry): State {
  const { term, leader, index, payload } = entry;
  assert(index === state.applied.index + 1, () => `entry ${index} does not follow ${state.applied.index}`);
  const next = { ...state, applied: { term, leader, index } };
  if (payload.type === 'membership')
    next.membership = { logId: next.applied, membership: payload.membership };
  const command = commandIn(entry);
  if (command?.type === 'setFeatureLevel') next.featureLevel = Math.max(state.featureLevel, command.level);
  const onLeases = leaseCommandIn(command);
  if (onLeases !== null) next.leases = applyToLeases(state.leases, onLeases, index);
  const write = writeIn(entry);
  if (command?.type === 'renewVersion') next.renewedAt = next.version = version(index);
  if (write !== null && passes(write, state)) {
    next.version = version(state.version + 1);
    next.setAt = { ...state.setAt, [write.key]: next.version };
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
