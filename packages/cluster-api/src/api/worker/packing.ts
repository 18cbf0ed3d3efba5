import { type AppliedBatch, type Change, version } from '@metad/kv-store';
import { unreachable } from '@metad/raft-core';

/**
 * An applied batch in the form that the threads exchange. All changes are in one flat list: type, version, number of
 * new leaves, number of names, and the names. The names are the paths of a data change, with the new leaves first, or
 * the `hosts` of a change that has them. One object for each change would take five times as long to copy.
 */
export interface PackedBatch extends Omit<AppliedBatch, 'changes' | 'owners'> {
  readonly changes: PackedChanges;
}

export type PackedChanges = readonly (string | number)[];

export function packChange(change: Change, into: (string | number)[]): void {
  const names = namesOf(change);
  const isData = change.type === 'data';
  into.push(
    change.type,
    change.version,
    isData ? change.appeared : 0,
    (isData && change.tenant) || '',
    names.length,
  );
  for (const name of names) into.push(name);
}

export function unpackBatch(batch: PackedBatch): AppliedBatch {
  const changes: Change[] = [];
  for (let at = 0; at < batch.changes.length;) {
    const count = Number(batch.changes[at + HEAD - 1]);
    changes.push(changeOf(batch.changes, at, count));
    at += HEAD + count;
  }
  return { ...batch, changes };
}

/** Number of items before the names of a change. */
const HEAD = 5;

function namesOf(change: Change): readonly string[] {
  switch (change.type) {
    case 'data':
      return change.paths;
    case 'mapping':
    case 'rules':
    case 'owner':
    case 'network':
      return change.hosts;
    case 'settings':
    case 'lease':
    case 'reset':
      return [];
    default:
      return unreachable(change);
  }
}

function changeOf(packed: PackedChanges, at: number, count: number): Change {
  const type = packed[at];
  const changed = version(Number(packed[at + 1]));
  const names = packed.slice(at + HEAD, at + HEAD + count).map(String);
  switch (type) {
    case 'data': {
      const change = { type, version: changed, paths: names, appeared: Number(packed[at + 2]) };
      return packed[at + 3] === '' ? change : { ...change, tenant: String(packed[at + 3]) };
    }
    case 'mapping':
    case 'rules':
    case 'owner':
    case 'network':
      return { type, version: changed, hosts: names };
    case 'settings':
    case 'lease':
    case 'reset':
      return { type, version: changed };
    default:
      throw new Error(`unknown type of change: ${type}`);
  }
}

/**
 * The proposals of one turn of the event loop, in the form that the threads exchange. Their ids are consecutive, and their
 * commands are in one array. One object for each proposal would take five times as long to copy.
 */
export interface PackedProposals {
  readonly firstId: number;
  /** Size of each command in bytes. */
  readonly lengths: readonly number[];
  readonly commands: Uint8Array<ArrayBuffer>;
}

export function packProposals(firstId: number, commands: readonly Uint8Array[]): PackedProposals {
  const lengths = commands.map(({ byteLength }) => byteLength);
  const all = new Uint8Array(lengths.reduce((sum, length) => sum + length, 0));
  let at = 0;
  for (const command of commands) {
    all.set(command, at);
    at += command.byteLength;
  }
  return { firstId, lengths, commands: all };
}

/** Calls `take` for each proposal, in order. The commands are parts of the same buffer. */
export function unpackProposals(
  { firstId, lengths, commands }: PackedProposals,
  take: (id: number, command: Uint8Array) => void,
): void {
  let at = 0;
  lengths.forEach((length, i) => {
    take(firstId + i, commands.subarray(at, at + length));
    at += length;
  });
}
