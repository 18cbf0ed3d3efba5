import { isDeepStrictEqual } from 'node:util';
import {
  type Entry,
  type LogId,
  type Membership,
  type Message,
  type NodeId,
  type StoredMembership,
  voteResult,
} from '@metad/raft-core';
import { describeLogId, describeMessage } from '../../../packages/raft-core/simulation/describe-message.ts';
import type { MemoryDisk } from '../../../packages/raft-core/simulation/memory-disk.ts';
import type { Disk } from './disk.ts';
import { EMPTY_STATE, type State, writeIn } from './state.ts';
import type { World } from './world.ts';

/** A node, as the checks see it. */
export interface Observed {
  readonly id: NodeId;
  readonly disk: Disk;
}

/**
 * The rules between sync, send and apply. They are checked from outside, against what is synced at that moment. So a
 * wrong order fails at once, and not only if a power failure happens to follow. `Clients` checks the answers.
 */
export class Checks {
  readonly #world: World;
  readonly #nodes: () => readonly Observed[];
  /** The state after each entry that any node has applied, by index. */
  readonly #states: State[] = [EMPTY_STATE];
  /** The entries of the applied writes, by their names. */
  readonly #writes = new Map<string, LogId>();
  readonly #refused = new Set<string>();
  readonly #leaders = new Map<number, NodeId>();
  /** The memberships that any node has written, from the last applied one on. */
  #memberships: StoredMembership[];

  constructor(world: World, nodes: () => readonly Observed[], first: Membership) {
    this.#world = world;
    this.#nodes = nodes;
    this.#memberships = [{ logId: EMPTY_STATE.applied, membership: first }];
  }

  /** The state after the last entry that any node has applied. */
  get latest(): State {
    return this.#states.at(-1) ?? EMPTY_STATE;
  }

  /** The memberships that are in effect, or may still take effect. */
  get memberships(): readonly Membership[] {
    return this.#memberships.map(({ membership }) => membership);
  }

  stateAt(index: number): State | undefined {
    return this.#states[index];
  }

  entryOf(write: string): LogId | undefined {
    return this.#writes.get(write);
  }

  isRefused(write: string): boolean {
    return this.#refused.has(write);
  }

  leads(id: NodeId, term: number): void {
    const other = this.#leaders.get(term) ?? id;
    this.#world.check(other === id, 'one leader per term', () => `n${other} and n${id} lead term ${term}`);
    this.#leaders.set(term, id);
  }

  written(entries: readonly Entry[]): void {
    for (const { payload, ...logId } of entries) {
      if (payload.type === 'membership' && logId.index > this.latest.applied.index)
        this.#memberships.push({ logId, membership: payload.membership });
    }
  }

  /** A vote or an acknowledgement leaves only when a power failure can't take it back (thesis §3.8). */
  sent({ id, disk }: Observed, message: Message): void {
    const { hardState, last } = disk.synced;
    this.#world.check(isPromiseKept(message, disk), 'synced before sent', () => {
      const synced = `term ${hardState.term}, vote ${hardState.votedFor ?? 'none'}, entries up to ${describeLogId(last)}`;
      return `n${id} sends ${describeMessage(message)}, but has synced only ${synced}`;
    });
  }

  /** `entry` is null for a snapshot. */
  applied({ id, disk: { state, synced } }: Observed, entry: Entry | null): void {
    const name = describeLogId(state.applied);
    // Else a power failure could leave a state that is ahead of its log.
    this.#world.check(
      holds(synced, state.applied),
      'synced before applied',
      () => `n${id} applies ${name} before it has synced it`,
    );
    if (entry?.index === this.#states.length) this.#appliedFirst(entry, state);
    const known = this.#states[state.applied.index];
    const isEqual =
      entry === null
        ? isDeepStrictEqual(known, state)
        : known?.applied.term === entry.term && known.version === state.version;
    this.#world.check(
      isEqual,
      'equal state',
      () => `the state of n${id} at ${name} differs from that of another node`,
    );
  }

  /** `refused` promises that a write has no effect, now or later. */
  refused(write: string): void {
    this.#refused.add(write);
    this.#checkNotRefused(write);
  }

  #appliedFirst(entry: Entry, state: State): void {
    const holders = this.#nodes()
      .filter(({ disk }) => holds(disk.synced, entry))
      .map(({ id }) => id);
    // The first entries are committed from the start.
    const isOnQuorum =
      entry.term === 1 ||
      this.memberships.some(({ configs }) => voteResult(configs, (id) => holders.includes(id)) === 'won');
    this.#world.check(
      isOnQuorum,
      'synced on a quorum',
      () => `${describeLogId(entry)} is applied, but only [${holders}] have synced it`,
    );
    this.#states.push(state);
    if (entry.payload.type === 'membership')
      this.#memberships = [
        state.membership,
        ...this.#memberships.filter(({ logId }) => logId.index > entry.index),
      ];
    const name = writeIn(entry)?.name;
    if (name === undefined) return;
    const earlier = this.#writes.get(name);
    this.#world.check(
      earlier === undefined,
      'at most once',
      () => `${name} is applied at ${earlier?.index} and at ${entry.index}`,
    );
    this.#writes.set(name, state.applied);
    this.#checkNotRefused(name);
  }

  #checkNotRefused(write: string): void {
    const entry = this.#writes.get(write);
    this.#world.check(
      entry === undefined || !this.#refused.has(write),
      'refused means no effect',
      () => `${write} is refused, and applied at ${entry?.index}`,
    );
  }
}

function holds(log: MemoryDisk, { term, index }: LogId): boolean {
  return index <= log.compacted.index || log.logId(index)?.term === term;
}

function isPromiseKept(message: Message, { synced, log }: Disk): boolean {
  const { term, votedFor } = synced.hardState;
  // A later term on disk is a stronger promise.
  if (term > message.term) return true;
  if (message.type === 'requestVote') return term === message.term && votedFor === message.from;
  if (message.type === 'heartbeatResponse') return term === message.term;
  if (message.type === 'requestVoteResponse' && message.granted)
    return term === message.term && votedFor === message.to;
  if (message.type !== 'appendEntriesResponse' || message.result.type !== 'accepted') return true;
  const { matched } = message.result;
  // The synced log may still have an entry there that the acknowledged one has replaced.
  const written = log.hardState.term === term ? log.logId(matched) : undefined;
  return (
    term === message.term && matched <= synced.last.index && (written === undefined || holds(synced, written))
  );
}
