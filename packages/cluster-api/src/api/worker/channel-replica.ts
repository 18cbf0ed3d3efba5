import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import {
  type AppliedBatch,
  encodeCommand,
  type StateCursor,
  type StateDatabase,
  type StateSource,
  type Version,
  version,
  type WriteCommand,
} from '@metad/kv-store';
import type { PreviewOptions, StateView } from '@metad/kv-store/internal';
import type {
  BarrierOutcome,
  PreviewOutcome,
  ProposeOutcome,
  Replica,
  ReplicaStatus,
} from '@metad/metad-api';
import type { PeerQueryOutcome, Result } from '@metad/metad-api/internal';
import {
  type CallKind,
  MEMBER_CALLS,
  type MemberCallHandlers,
  type OutcomeOf,
  perKind,
  type RequestOf,
} from '../../peers/wire/member-call-table.ts';
import { ThreadWatch } from '../../process/vitals.ts';
import type { InvitationTask } from '../routes/invitation-tasks.ts';
import type { DebugTask, NodeTask } from '../routes/operator-routes.ts';
import type { AppliedVersion } from './applied-version.ts';
import {
  type ConsensusCalls,
  limitOf,
  type PackedOutcomes,
  type ReloadedSettings,
  sharedMonotonicMs,
  type ToConsensus,
  type ToHttp,
} from './messages.ts';
import { type PackedBatch, packProposals, unpackBatch } from './packing.ts';
import { ThreadCalls } from './thread-calls.ts';

/** Commands of this size are moved to the consensus thread, because a message copies its bytes twice. */
const MOVED_BYTES = 64 * 1024;

/**
 * The `Replica` on which metad-api's apps run in the HTTP thread. It reads the state through its own database
 * connection, and sends everything else over the channel to the consensus thread, where `HttpThreadHandle` handles it.
 */
export class ChannelReplica implements Replica {
  readonly state: StateSource = {
    read: (reader) => this.#read(reader),
    openCursor: () => this.#openCursor(),
  };
  /** The calls between this thread and the consensus thread. Writes are not calls, because they are sent in batches. */
  readonly calls = new ThreadCalls<MemberCallHandlers, ConsensusCalls>(
    perKind(
      (kind) => (request: RequestOf<CallKind>) => this.#answerMember(kind, request),
    ) as MemberCallHandlers,
    (message) => this.#post(message),
  );
  #members: { readonly handlers: MemberCallHandlers; readonly onError: (error: unknown) => void } | null =
    null;
  readonly #database: StateDatabase;
  readonly #channel: MessagePort;
  readonly #maxEntryBytes: number;
  readonly #appliedVersion: AppliedVersion;
  readonly #onListenerError: (error: unknown) => void;
  readonly #onStatus: () => void;
  readonly #onDrain: () => void;
  readonly #onStop: () => void;
  readonly #onReload: (settings: ReloadedSettings) => void;
  readonly #listeners = new Set<(batch: AppliedBatch) => void>();
  readonly #proposals = new Map<number, (outcome: ProposeOutcome) => void>();
  readonly #watch = new ThreadWatch('consensus', () => this.#post({ type: 'ping' }));
  /** The read barrier that callers can still share, because it has not begun yet. */
  #openBarrier: Promise<BarrierOutcome> | null = null;
  /** The commands of this turn of the event loop. `#lastProposal` is the id of the last command. */
  #commands: Uint8Array[] = [];
  #lastProposal = 0;
  #status: ReplicaStatus;
  #isStopping = false;
  /** How far the cluster's time is ahead of `sharedMonotonicMs`. Null until the first read barrier reports it. */
  #clockOffsetMs: number | null = null;
  /** The version of the last batch that the subscribers got. The state may be ahead of it. */
  #batchVersion: Version;
  /** How many times this thread has opened a replaced file. */
  #replacements = 0;
  #isTakingReplacement = false;

  constructor(options: {
    channel: MessagePort;
    state: StateDatabase;
    status: ReplicaStatus;
    appliedVersion: AppliedVersion;
    maxEntryBytes: number;
    onListenerError: (error: unknown) => void;
    onStatus: () => void;
    onDrain: () => void;
    onStop: () => void;
    onReload: (settings: ReloadedSettings) => void;
  }) {
    this.#database = options.state;
    this.#channel = options.channel;
    this.#status = options.status;
    this.#maxEntryBytes = options.maxEntryBytes;
    this.#appliedVersion = options.appliedVersion;
    this.#batchVersion = this.version();
    this.#onListenerError = options.onListenerError;
    this.#onStatus = options.onStatus;
    this.#onDrain = options.onDrain;
    this.#onStop = options.onStop;
    this.#onReload = options.onReload;
  }

  /** Handles a message of the consensus thread. */
  receive(message: ToHttp): void {
    // Reads share one transaction while the version stays the same. But the message may report a write that did not
    // create a new version, so the next read must begin a new transaction.
    this.#database.renewTurn();
    switch (message.type) {
      case 'ping':
        this.#post({ type: 'pong' });
        return;
      case 'pong':
        this.#watch.noteAnswer();
        return;
      case 'stop':
        this.#watch.stop();
        this.calls.abandon('this node is stopping');
        this.#onStop();
        return;
      case 'applied':
        this.#takeBatch(message.batch);
        return;
      case 'status':
        this.#status = { ...message.status, isStopping: this.#isStopping };
        this.#onStatus();
        return;
      case 'drain':
        this.#isStopping = true;
        this.#status = { ...this.#status, isStopping: true };
        this.#onDrain();
        return;
      case 'reload':
        this.#onReload(message);
        return;
      case 'outcomes':
        if (message.batch !== null) this.#takeBatch(message.batch);
        this.#takeOutcomes(message);
        return;
      default:
        this.calls.receive(message);
    }
  }

  /** Sends all writes of one turn of the event loop in one message. */
  propose(write: WriteCommand): Promise<ProposeOutcome> {
    const bytes = encodeCommand(write);
    if (bytes.byteLength > this.#maxEntryBytes) return this.#refuseSize(bytes);
    return new Promise((resolve) => {
      this.#lastProposal += 1;
      this.#proposals.set(this.#lastProposal, resolve);
      this.#commands.push(bytes);
      if (this.#commands.length === 1) setImmediate(() => this.#flush());
    });
  }

  preview(write: WriteCommand, options: PreviewOptions = {}): Promise<PreviewOutcome> {
    const bytes = encodeCommand(write);
    if (bytes.byteLength > this.#maxEntryBytes) return this.#refuseSize(bytes);
    // The bytes may be a view of a larger buffer, and postMessage would copy that whole buffer.
    return this.calls.call('preview', { command: new Uint8Array(bytes), options });
  }

  #refuseSize({ byteLength }: Uint8Array): Promise<Extract<ProposeOutcome, { type: 'refused' }>> {
    const message = `the request needs ${byteLength} bytes as a Raft log entry; the maximum is ${this.#maxEntryBytes}`;
    return Promise.resolve({ type: 'refused', reason: 'tooLarge', message });
  }

  version(): Version {
    return this.#appliedVersion.get();
  }

  hasAllWrites(): boolean {
    return this.#appliedVersion.hasAllWrites;
  }

  /** Whether the state has changes that subscribers were not told of. */
  get isAheadOfBatches(): boolean {
    return this.version() > this.#batchVersion;
  }

  /**
   * Publishes the pending changes to the subscribers now. Otherwise the event loop would handle many more requests
   * before the message with the changes.
   */
  takeChanges(): void {
    this.#receiveWhile(() => this.isAheadOfBatches);
  }

  /** All calls of one turn of the event loop share one barrier, which begins after the last of them. */
  readBarrier(): Promise<BarrierOutcome> {
    this.#openBarrier ??= new Promise((resolve) => {
      setImmediate(() => {
        this.#openBarrier = null;
        void this.calls.call('barrier', null).then(({ outcome, clockOffsetMs }) => {
          this.#clockOffsetMs = clockOffsetMs ?? this.#clockOffsetMs;
          resolve(outcome);
        });
      });
    });
    return this.#openBarrier;
  }

  releaseBarrier(): Promise<BarrierOutcome> {
    return this.calls.call('releaseBarrier', null);
  }

  /**
   * The cluster's time, by which tokens, signing keys and credentials expire. Each read barrier reports it as an offset
   * from the monotonic clock, so setting this machine's clock changes nothing. Before the first barrier, it is this
   * machine's time.
   */
  clusterTime(): number {
    return this.#clockOffsetMs === null ? Date.now() : sharedMonotonicMs() + this.#clockOffsetMs;
  }

  survey(to: number, request: string): Promise<PeerQueryOutcome> {
    return this.calls.call('peerQuery', { to, request }, { limit: limitOf('peerQuery') });
  }

  /** Begins to serve the calls of other members. If a handler rejects, `onError` gets the error and the call fails. */
  serveMembers(handlers: MemberCallHandlers, onError: (error: unknown) => void): void {
    this.#members = { handlers, onError };
  }

  /** Runs a task in the consensus thread. Rejects when it fails because of a bug or a fault. */
  async runTask(task: NodeTask | InvitationTask | DebugTask, signal?: AbortSignal): Promise<Result> {
    const result = await this.calls.call('task', task, { signal });
    if (result instanceof Error) throw result;
    return result;
  }

  subscribe(listener: (batch: AppliedBatch) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  status(): ReplicaStatus {
    return this.#watch.isStuck ? { ...this.#status, isStuck: true } : this.#status;
  }

  async #answerMember<Kind extends CallKind>(kind: Kind, request: RequestOf<Kind>): Promise<OutcomeOf<Kind>> {
    const { unanswered } = MEMBER_CALLS[kind];
    if (this.#members === null) return unanswered('it is not serving');
    try {
      return await this.#members.handlers[kind](request);
    } catch (error) {
      this.#members.onError(error);
      return unanswered('it failed to process the request; see its log');
    }
  }

  #read<T>(reader: (view: StateView) => T): T {
    if (this.#replacements !== this.#appliedVersion.replacements) this.#takeReplacement();
    return this.#database.readInTurn(this.version(), reader);
  }

  #openCursor(): StateCursor {
    if (this.#replacements !== this.#appliedVersion.replacements) this.#takeReplacement();
    return this.#database.openCursor();
  }

  /**
   * Opens a replaced state file before the next read: the other thread may already have confirmed a write that only the
   * new file has. The batch with the new file's name is still in the channel, so this handles all messages up to that
   * batch.
   */
  #takeReplacement(): void {
    // A listener of a batch may read as well. It gets the state of that batch, and is called again for the next one.
    if (this.#isTakingReplacement) return;
    this.#isTakingReplacement = true;
    try {
      this.#receiveWhile(() => this.#replacements !== this.#appliedVersion.replacements);
    } finally {
      this.#isTakingReplacement = false;
    }
  }

  #receiveWhile(isBehind: () => boolean): void {
    while (isBehind()) {
      const next: { message: ToHttp } | undefined = receiveMessageOnPort(this.#channel);
      if (next === undefined) return;
      this.receive(next.message);
    }
  }

  #takeBatch(packed: PackedBatch): void {
    if (packed.stateFile !== undefined) this.#reopen(packed.stateFile);
    const batch = unpackBatch(packed);
    this.#batchVersion = batch.version;
    for (const listener of this.#listeners) {
      // A damaged row can make a listener throw. That must not affect the other listeners, or the writes in the same
      // message.
      try {
        listener(batch);
      } catch (error) {
        this.#onListenerError(error);
      }
    }
  }

  #takeOutcomes({ applied, others }: PackedOutcomes): void {
    for (let i = 0; i + 1 < applied.length; i += 2) {
      const outcome = { type: 'applied', version: version(applied[i + 1] ?? 0), repeated: false } as const;
      this.#settleProposal(applied[i] ?? 0, outcome);
    }
    for (const { id, outcome } of others) this.#settleProposal(id, outcome);
  }

  #settleProposal(id: number, outcome: ProposeOutcome): void {
    const resolve = this.#proposals.get(id);
    this.#proposals.delete(id);
    resolve?.(outcome);
  }

  #reopen(file: string): void {
    this.#database.reopen(file);
    this.#replacements += 1;
    this.#post({ type: 'reopened' });
  }

  #flush(): void {
    const proposals = packProposals(this.#lastProposal - this.#commands.length + 1, this.#commands);
    this.#commands = [];
    const { buffer } = proposals.commands;
    const moved = buffer.byteLength >= MOVED_BYTES ? [buffer] : [];
    this.#post({ type: 'propose', proposals, postedAt: performance.timeOrigin + performance.now() }, moved);
  }

  #post(message: ToConsensus, moved: ArrayBuffer[] = []): void {
    this.#channel.postMessage(message, moved);
  }
}
