import {
  assert,
  type bootstrapLog,
  type Entry,
  type InitialState,
  type LogId,
  type LogIndex,
  type StoredMembership,
  ZERO_LOG_ID,
} from '@metad/raft-core';

import { type DiskWrite, MemoryDisk } from './memory-disk.ts';
import type { AppliedState, SimulatedStore, Snapshot } from './simulated-store.ts';
import { decodeWrite, encodeWrite, type Write } from './write.ts';

/** The state of a state machine. Each change creates a new value, so a snapshot is only a reference. */
interface State extends AppliedState {
  readonly stored: StoredMembership | null;
  readonly values: ReadonlyMap<string, string>;
}

const EMPTY: State = { applied: ZERO_LOG_ID, version: 0, digest: '0', stored: null, values: new Map() };

/** A disk in memory, and the state machine for its log. */
export class MemoryStore implements SimulatedStore {
  #disk: MemoryDisk;
  readonly #decode: (command: Uint8Array) => Write;
  #state: State = EMPTY;
  /** The state that remains after a power failure. It may be old, but includes all compacted entries. */
  #durable: State = EMPTY;
  #copy: { readonly disk: MemoryDisk; readonly state: State } | null = null;

  /** `decode`: for tests whose commands were not made by `encode`. */
  constructor(formed: Omit<ReturnType<typeof bootstrapLog>, 'entry'> | null, decode = decodeWrite) {
    this.#disk =
      formed === null
        ? new MemoryDisk()
        : new MemoryDisk({ hardState: formed.hardState, log: formed.entries });
    this.#decode = decode;
  }

  get log(): MemoryDisk {
    return this.#disk;
  }

  get lastLog(): LogId {
    return this.#disk.last;
  }

  get compacted(): LogId {
    return this.#disk.compacted;
  }

  get state(): AppliedState {
    return this.#state;
  }

  /** The keys in the order of their first write. */
  get keys(): readonly string[] {
    return [...this.#state.values.keys()];
  }

  initialState(): InitialState {
    return this.#disk.initialState(this.#state.applied, this.#state.stored);
  }

  /** Combines `write` and `sync`. */
  persist(write: DiskWrite, received: Snapshot | null): void {
    this.write(write, received);
    if (write.mustSync) this.sync();
  }

  write(write: DiskWrite, received: Snapshot | null): void {
    if (write.snapshot !== null) {
      assert(received !== null, 'a snapshot must be received before it is installed');
      this.#state = this.#durable = received.content as State;
    }
    this.#disk.write(write);
  }

  sync(): void {
    this.#disk.sync();
  }

  apply(entries: readonly Entry[]): void {
    for (const entry of entries) this.#state = this.#applied(entry);
  }

  read(key: string): string | null {
    return this.#state.values.get(key) ?? null;
  }

  encode(write: Write): Uint8Array {
    return encodeWrite(write);
  }

  takeSnapshot(): Snapshot {
    const { applied: last, stored } = this.#state;
    assert(stored !== null, 'a state in a snapshot must have a membership');
    return {
      meta: { last, membership: stored.membership, membershipLogId: stored.logId },
      content: this.#state,
    };
  }

  /** Makes the applied state durable. */
  checkpoint(): void {
    this.#durable = this.#state;
  }

  compact(to: LogIndex): LogId | null {
    this.checkpoint();
    const logId = to <= this.#durable.applied.index ? this.#disk.logId(to) : undefined;
    if (logId === undefined) return null;
    this.#disk.compact(logId);
    return this.#disk.compacted;
  }

  crash({ loseUnsynced }: { readonly loseUnsynced: boolean }): void {
    if (loseUnsynced) {
      this.#disk.loseUnsynced();
      this.#state = this.#durable;
    }
    // The next process relies on the data that it finds, so it syncs that first.
    this.#disk.sync();
  }

  wipe(): void {
    this.#disk = new MemoryDisk();
    this.#state = this.#durable = EMPTY;
  }

  keepCopy(): void {
    this.#copy = { disk: this.#disk.copy(), state: this.#durable };
  }

  restoreCopy(): void {
    assert(this.#copy !== null, 'there must be a copy');
    this.#disk = this.#copy.disk.copy();
    this.#state = this.#durable = this.#copy.state;
  }

  close(): void {
    // Nothing to close.
  }

  #applied(entry: Entry): State {
    const { payload, term, leader, index } = entry;
    const state = this.#state;
    assert(index === state.applied.index + 1, 'entries must be applied in order');
    const next = { ...state, applied: { term, leader, index }, digest: chained(state.digest, entry) };
    switch (payload.type) {
      case 'command':
        return changed(next, this.#decode(payload.data));
      case 'membership':
        return { ...next, stored: { logId: next.applied, membership: payload.membership } };
      case 'blank':
        return next;
    }
  }
}

/** A command that changes nothing creates no new version. */
function changed(state: State, write: Write): State {
  const values = new Map(state.values);
  switch (write.type) {
    case 'put':
      if (values.get(write.key) === write.value) return state;
      values.set(write.key, write.value);
      break;
    case 'delete':
      if (!values.delete(write.key)) return state;
      break;
  }
  return { ...state, version: state.version + 1, values };
}

/** An FNV-1a hash of the previous digest and the entry. Sufficient to distinguish two histories. */
function chained(digest: string, { term, index, payload }: Entry): string {
  let hash = Number.parseInt(digest, 16) ^ term ^ (index << 8);
  for (const byte of payload.type === 'command' ? payload.data : [])
    hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(16);
}
