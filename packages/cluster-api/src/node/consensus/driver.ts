import type { StoreError, WriteResult } from '@metad/kv-store';
import { isFull, isReadDamage } from '@metad/kv-store/internal';
import {
  assert,
  type Entry,
  type InstallSnapshot,
  type Message,
  onDiskBefore,
  type Raft,
  type Ready,
} from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Runtime } from '../../process/runtime.ts';
import { partsUpToMarks } from '../checks/digest-check.ts';
import type { WriteTrace } from '../metrics/write-trace.ts';
import { CommitNotices } from './commit-notices.ts';
import { blankOf, HeldAppends } from './held-appends.ts';
import type { NodeOptions, NodeStore, ReleaseNotes } from './node-options.ts';
import { NEEDS_DAMAGED_ROW } from './node-state.ts';
import type { Proposals } from './proposals.ts';
import type { ReadBarriers } from './read-barriers.ts';
import type { Storage } from './storage.ts';

export interface DriverOptions {
  readonly runtime: Runtime;
  readonly raft: Raft;
  readonly store: NodeStore;
  readonly storage: Storage;
  readonly transport: Pick<PeerTransport, 'send'>;
  readonly sendSnapshot: (message: InstallSnapshot) => void;
  readonly proposals: Proposals;
  readonly barriers: ReadBarriers;
  readonly releases?: ReleaseNotes;
  readonly trace: WriteTrace;
  /** Runs `finish` and then a turn of the loop, unless the node has stopped. */
  readonly resume: (finish: () => void) => void;
  readonly fail: (error: unknown) => void;
  readonly survives?: NodeOptions['survives'];
  readonly isSoleVoter: () => boolean;
}

/** The Ready that is being executed, and its progress. */
interface Turn {
  readonly ready: Ready;
  /** Whether its entries are on disk and its messages are sent. */
  isOnDisk: boolean;
  /** How many of its committed entries are applied. */
  applied: number;
  /**
   * Whether the next entry is so large that a worker thread applies it. The turn then ends early, and the core hands
   * out the entries after the large one again in a later Ready.
   */
  stoppedAtLargeEntry: boolean;
}

const SKIPPED = { type: 'refused', error: { type: 'unreachable', message: NEEDS_DAMAGED_ROW } } as const;

/** A step that waits for free space on the disk. */
interface Blocked {
  readonly step: () => void;
  readonly reason: string;
}

/**
 * Executes each Ready: sends, writes, applies, answers and advances the core, in the order that `Ready` demands. It
 * does not wait for a sync: messages that arrive meanwhile are stepped and belong to the next Ready. A full disk is
 * treated like a slow disk: the step that found no free space is retried until it succeeds.
 *
 * A Ready is the work that raft-core hands out after its inputs. Its steps are:
 * 1. Send the early messages. A leader's entries leave before its own fsync.
 * 2. Write the log and start the fsync. Meanwhile, apply the committed entries that are already on disk.
 * 3. After the fsync, send the other messages. Votes and acknowledgements never leave before it.
 * 4. Apply the remaining entries, and advance the core.
 *
 * A failed fsync is never retried: it stops the node.
 */
export class Driver {
  readonly #options: DriverOptions;
  readonly #outgoing: CommitNotices;
  readonly #appends: HeldAppends;
  #turn: Turn | null = null;
  /** The step of the turn that found the disk full. */
  #blocked: Blocked | null = null;
  readonly #whenIdle: (() => void)[] = [];
  /** The state database to which a thread is applying a large entry. null: no thread is. */
  #largeState: NodeStore['state'] | null = null;
  /** The large entry that found the disk full. */
  #blockedLarge: Blocked | null = null;
  /** The state in which the next entry needs a damaged row. It applies nothing more. */
  #stalledState: NodeStore['state'] | null = null;

  constructor(options: DriverOptions) {
    this.#options = options;
    this.#outgoing = new CommitNotices(options.runtime, (messages) =>
      options.transport.send(messages.map((message) => this.#withNote(message))),
    );
    this.#appends = new HeldAppends({
      holds: () => options.isSoleVoter() && this.#canApply,
      applied: () => options.store.state.applied.index,
      isInLog: (index) => options.store.log.logId(index) !== undefined,
      send: (messages) => this.#outgoing.send(messages),
    });
  }

  get #canApply(): boolean {
    return !this.#options.storage.isSuspended && this.stateLock === null && this.lackOfSpace === null;
  }

  /** Whether a large entry is being applied. Later committed entries wait for it. */
  get isApplyingLarge(): boolean {
    return this.#largeState === this.#options.store.state;
  }

  /** Starts to execute `ready`. The core is advanced when all of it is done, which may be later. */
  carryOut(ready: Ready): void {
    this.#sendEarly(ready);
    this.#options.trace.writing(ready.entries);
    this.#turn = { ready, isOnDisk: false, applied: 0, stoppedAtLargeEntry: false };
    this.#persist(this.#turn);
  }

  /** Keeps a node with a slow disk in contact with its peers: see `Raft.takeMessagesDuringSync`. */
  sendDuringSync(): void {
    if (this.#turn !== null && this.#blocked === null)
      this.#appends.send(this.#options.raft.takeMessagesDuringSync());
  }

  /** Why the next step waits for free space on the disk. null: nothing waits. */
  get lackOfSpace(): string | null {
    return (this.#blocked ?? this.#blockedLarge)?.reason ?? null;
  }

  /** See {@link NodeState.stateLock}. */
  get stateLock(): string | null {
    const { state } = this.#options.store;
    return state === this.#stalledState ? NEEDS_DAMAGED_ROW : (state.writeLock?.fault ?? null);
  }

  /** Retries the steps that found the disk full. */
  retry(): void {
    const blocked = [this.#blocked, this.#blockedLarge];
    this.#blocked = null;
    this.#blockedLarge = null;
    for (const one of blocked) one?.step();
  }

  #persist(turn: Turn): void {
    const { storage, resume, fail } = this.#options;
    const { ready } = turn;
    const diskFull = this.#catchDiskFull(() => this.#write(ready));
    if (diskFull !== null) {
      // Half of the snapshot may be installed. Only a restart can find out what is on the disk.
      if (ready.snapshot !== null) throw diskFull;
      this.#blocked = { step: () => this.#persist(turn), reason: diskFull.message };
      return;
    }
    const isSyncing = ready.mustSync && ready.snapshot === null;
    if (isSyncing) {
      storage.sync().then(
        () => resume(() => this.#finish(turn)),
        (error: unknown) => fail(error),
      );
    }
    this.#apply(turn, onDiskBefore(ready).length);
    this.#noteReads(ready);
    if (!isSyncing) this.#finish(turn);
  }

  /**
   * Calls `action` when no Ready is in progress: immediately, or before the next Ready is taken. Also calls `action`
   * when the driver stops.
   */
  whenIdle(action: () => void): void {
    if (this.#turn === null) action();
    else this.#whenIdle.push(action);
  }

  /**
   * Finishes the current turn and blocks the thread until the disk has synced. Returns false if a full disk prevents
   * that.
   */
  complete(): boolean {
    this.retry();
    if (this.#turn !== null && this.#blocked === null) {
      this.#options.store.log.syncNow();
      this.#finish(this.#turn);
    }
    return this.#turn === null;
  }

  /** Sends the commit index to the peers now, because a client of one of them waits for it. */
  sendCommitIndex(): void {
    this.#outgoing.flush();
  }

  stop(): void {
    this.#outgoing.stop();
    this.#turn = null;
    this.#blocked = null;
    this.#blockedLarge = null;
    this.#runIdle();
  }

  #sendEarly({ early }: Ready): void {
    const snapshots = early.filter((message) => message.type === 'installSnapshot');
    for (const message of snapshots) this.#options.sendSnapshot(message);
    const others = snapshots.length === 0 ? early : early.filter(({ type }) => type !== 'installSnapshot');
    this.#appends.send(others);
  }

  /** Runs the steps that must follow the fsync. Does nothing if they have already run for this turn. */
  #finish(turn: Turn): void {
    if (this.#turn !== turn || turn.isOnDisk) return;
    turn.isOnDisk = true;
    this.#options.trace.written(turn.ready.entries);
    this.#outgoing.send(turn.ready.messages);
    this.#advance(turn);
  }

  #advance(turn: Turn): void {
    const { ready } = turn;
    const diskFull = this.#apply(turn, ready.committed.length);
    if (diskFull !== null) {
      this.#blocked = { step: () => this.#advance(turn), reason: diskFull.message };
      return;
    }
    this.#turn = null;
    this.#options.raft.advance(ready, ready.committed[turn.applied - 1]?.index ?? null);
    this.#runIdle();
  }

  /** Returns the error if the disk is full, with nothing done. Returns null if `action` has succeeded. */
  #catchDiskFull(action: () => void): StoreError | null {
    try {
      action();
      return null;
    } catch (error) {
      if (isFull(error)) return error;
      throw error;
    }
  }

  #runIdle(): void {
    for (const action of this.#whenIdle.splice(0)) action();
  }

  #noteReads({ reads, droppedReads }: Ready): void {
    const { raft, store, barriers, releases } = this.#options;
    for (const { id, index, note: received } of reads) {
      const { role, term } = raft.place();
      const note = role === 'leader' ? releases?.noteFor(term) : received;
      if (note !== undefined) releases?.takeNote(note);
      barriers.confirm(id, index, store.state.applied.index, note?.required);
    }
    for (const id of droppedReads) barriers.drop(id);
  }

  #withNote(message: Message): Message {
    if (message.type !== 'readIndexResponse' || message.index === null) return message;
    const note = this.#options.releases?.noteFor(message.term);
    return note === undefined ? message : { ...message, note };
  }

  #write(ready: Ready): void {
    const { storage, proposals, barriers } = this.#options;
    const installed = storage.write(ready);
    if (installed === null) return;
    proposals.skip(installed.applied.index);
    barriers.applied(installed.applied.index);
  }

  /**
   * Applies the first `count` committed entries of the turn. It uses several transactions, so that one ends at each
   * index where nodes compare their digests. It stops before a large entry, which a thread applies. Returns the error
   * if the disk is full, else null.
   */
  #apply(turn: Turn, count: number): StoreError | null {
    for (const part of partsUpToMarks(turn.ready.committed.slice(turn.applied, count))) {
      if (turn.stoppedAtLargeEntry) return null;
      const diskFull = this.#catchDiskFull(() => this.#applyPart(turn, part));
      if (diskFull !== null) return diskFull;
    }
    return null;
  }

  #applyPart(turn: Turn, entries: readonly Entry[]): void {
    const { storage, proposals, trace } = this.#options;
    trace.applying(entries);
    const results = storage.apply(entries, proposals.commandOf);
    const applied = entries.slice(0, results.length);
    trace.applied(applied);
    this.#settle(applied, results);
    turn.applied += applied.length;
    const large = entries[results.length];
    if (large === undefined) return;
    turn.stoppedAtLargeEntry = true;
    this.#applyLarge(large);
  }

  /** Applies a large entry in a thread. Meanwhile the node can lead, append and commit, but it applies nothing else. */
  #applyLarge(entry: Entry): void {
    const { raft, store, storage, trace, resume, fail, survives } = this.#options;
    const { state } = store;
    this.#largeState = state;
    const finish = (results: readonly WriteResult[]) => {
      // A snapshot has replaced the state meanwhile, and contains the entry.
      if (store.state !== state) return;
      this.#largeState = null;
      trace.applied([entry]);
      this.#settle([entry], results);
      raft.finishApplying(entry.index);
    };
    storage.applyLarge(entry).then(
      (results) => this.whenIdle(() => resume(() => finish(results))),
      (error: unknown) => {
        if (store.state !== state) return;
        if (isFull(error))
          this.#blockedLarge = { step: () => this.#applyLarge(entry), reason: error.message };
        else if (isReadDamage(error) && survives?.(error, 'other')) resume(() => this.#skipOrStall(entry));
        else fail(error);
      },
    );
  }

  /**
   * Handles an entry that needs a damaged row, on a node that no other voter can repair. The node replaces the entry with
   * a blank one if nobody can have seen its effect: this process has appended it, and has not sent it. Otherwise the entry
   * waits for a salvage, and the node falls behind.
   */
  #skipOrStall(entry: Entry): void {
    const { raft, store, proposals } = this.#options;
    const { role, term } = raft.place();
    const isUnseen = role === 'leader' && entry.term === term && !this.#appends.hasSent(entry.index);
    if (!isUnseen || entry.payload.type !== 'command') {
      this.#stalledState = store.state;
      proposals.giveUp(entry.index, { type: 'unknown', message: NEEDS_DAMAGED_ROW });
      return;
    }
    const blank = blankOf(entry);
    const diskFull = this.#catchDiskFull(() => store.log.replace(blank));
    if (diskFull !== null) {
      this.#blockedLarge = { step: () => this.#skipOrStall(entry), reason: diskFull.message };
      return;
    }
    this.#appends.blank(entry.index);
    proposals.giveUp(entry.index, SKIPPED);
    this.#applyLarge(blank);
  }

  #settle(entries: readonly Entry[], results: readonly WriteResult[]): void {
    const { store, proposals, barriers } = this.#options;
    const { membership, applied } = store.state;
    entries.forEach((entry, i) => {
      const result = results[i];
      assert(result !== undefined, 'every entry has a result');
      proposals.settle(entry, result, membership.membership);
    });
    barriers.applied(applied.index);
    this.#appends.send([]);
  }
}
