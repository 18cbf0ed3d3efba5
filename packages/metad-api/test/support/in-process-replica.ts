import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type AppliedBatch,
  type AppliedEntries,
  type Command,
  type ContentCommand,
  encodeCommand,
  StateDatabase,
  StateMachine,
  type Version,
  type WriteCommand,
  type WriteResult,
} from '@metad/kv-store';
import { isUndo, type PreviewOptions } from '@metad/kv-store/internal';
import { type Entry, logIndex, nodeId, term } from '@metad/raft-core';
import type {
  BarrierOutcome,
  PreviewOutcome,
  ProposeOutcome,
  Replica,
  ReplicaStatus,
} from '../../src/core/replica.ts';

/** A replica with a real store in this process. It commits and applies every proposal at once. */
export class InProcessReplica implements Replica {
  readonly state: StateDatabase;
  /** All proposed writes. `commands` are their operations. */
  readonly writes: WriteCommand[] = [];
  readonly commands: ContentCommand[] = [];
  /** The time of the next write. It increases by 1 ms with each write. */
  now = 1;
  caughtUp = true;
  showsLastState = false;
  hasLeader = true;
  memberHosts: readonly string[] = [];
  /** The id of the cluster, if the status has one. */
  cluster: string | undefined;
  barriers = 0;
  barrier: BarrierOutcome = { type: 'ready' };
  /** If set, proposals have this outcome and are not applied. */
  outcome: ProposeOutcome | null = null;
  /** A test of stored data replaces this, because a write in the current format raises a low feature level. */
  encode = encodeCommand;
  readonly #directory = mkdtempSync(join(tmpdir(), 'metad-api-'));
  readonly file = join(this.#directory, 'state.db');
  readonly #machine: StateMachine;
  readonly #listeners = new Set<(batch: AppliedBatch) => void>();
  /** Applied batches that are not published yet; null when batches are published at once. */
  #heldBack: AppliedBatch[] | null = null;

  /** `stored` is the state to start with, from `storedOnce`. */
  constructor(stored: Uint8Array = emptyState()) {
    writeFileSync(this.file, stored);
    this.#machine = StateMachine.open(this.file);
    this.state = StateDatabase.open(this.file);
  }

  get listenerCount(): number {
    return this.#listeners.size;
  }

  version(): Version {
    return this.#machine.version;
  }

  propose(write: WriteCommand): Promise<ProposeOutcome> {
    this.writes.push(write);
    if (!isUndo(write.operations)) this.commands.push(...write.operations);
    if (this.outcome !== null) return Promise.resolve(this.outcome);
    const [result] = this.#apply([{ ...write, time: this.now++ }]).results;
    if (result === undefined) throw new Error('one entry has one result');
    return Promise.resolve(outcomeOf(result));
  }

  preview(write: WriteCommand, options?: PreviewOptions): Promise<PreviewOutcome> {
    return Promise.resolve({
      type: 'previewed',
      ...this.#machine.previewHere({ ...write, time: this.now }, options),
    });
  }

  /** Lets the following writes hide values, as writes did before feature level 10. Stored data may have such values. */
  allowHiding(): void {
    const { encode } = this;
    this.encode = (command) => {
      if (command.type !== 'write') return encode(command);
      const { isStrict: _, ...write } = command;
      return encode(write);
    };
  }

  /** Applies several commands as one batch, as a group commit does. */
  applyAll(commands: readonly Command[]): AppliedBatch {
    return this.#apply(commands).batch;
  }

  setVoters(voters: readonly number[]): void {
    const ids = voters.map(nodeId);
    const nodes = new Map(ids.map((id) => [id, { addr: `127.0.0.1:${id}` }]));
    this.#append([{ type: 'membership', membership: { configs: [ids], nodes } }]);
  }

  #apply(commands: readonly Command[]): AppliedEntries {
    return this.#append(commands.map((command) => ({ type: 'command', data: this.encode(command) })));
  }

  #append(payloads: readonly Entry['payload'][]): AppliedEntries {
    const { index } = this.#machine.applied;
    const entries = payloads.map(
      (payload, i): Entry => ({ term: term(1), leader: nodeId(1), index: logIndex(index + 1 + i), payload }),
    );
    const applied = this.#machine.apply(entries);
    this.publish(applied.batch);
    return applied;
  }

  publish(batch: AppliedBatch): void {
    if (this.#heldBack !== null) this.#heldBack.push(batch);
    else for (const listener of this.#listeners) listener(batch);
  }

  /** Holds back all further batches, so that the state is ahead of the published changes. */
  holdBack(): void {
    this.#heldBack ??= [];
  }

  publishHeldBack(): void {
    const batches = this.#heldBack ?? [];
    this.#heldBack = null;
    for (const batch of batches) this.publish(batch);
  }

  /** Publishes a reset in place of the changes that were held back. */
  installSnapshot(): void {
    const { applied, version } = this.#machine;
    this.#heldBack = null;
    this.publish({ applied, version, changes: [{ type: 'reset', version }] });
  }

  readBarrier(): Promise<BarrierOutcome> {
    this.barriers += 1;
    return Promise.resolve(this.barrier);
  }

  subscribe(listener: (batch: AppliedBatch) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  status(): ReplicaStatus {
    const { caughtUp, showsLastState, hasLeader, memberHosts, cluster } = this;
    const trusted = cluster === undefined ? {} : { trusted: { cluster, index: 1, members: [1] } };
    return { caughtUp, showsLastState, hasLeader, memberHosts, ...trusted };
  }

  /** The bytes of the state's file. */
  stored(): Uint8Array {
    this.#machine.moveLog();
    return readFileSync(this.file);
  }

  close(): void {
    // First, so that SQLite does not checkpoint its write-ahead log.
    rmSync(this.#directory, { recursive: true });
    this.state.close();
    this.#machine.close();
  }
}

/** Returns a function that gives a state for many replicas. Its first call writes the state with `fill`. */
export function storedOnce(fill: (replica: InProcessReplica) => void): () => Uint8Array {
  let stored: Uint8Array | undefined;
  return () => {
    if (stored !== undefined) return stored;
    const replica = new InProcessReplica(new Uint8Array());
    try {
      fill(replica);
      stored = replica.stored();
      return stored;
    } finally {
      replica.close();
    }
  };
}

const emptyState = storedOnce(() => undefined);

function outcomeOf(result: WriteResult): ProposeOutcome {
  if (result.type === 'applied') return { ...result, repeated: false };
  return result.type === 'repeated' ? { ...result, type: 'applied', repeated: true } : result;
}
