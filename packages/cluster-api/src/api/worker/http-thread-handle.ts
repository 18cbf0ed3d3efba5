import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import { type AppliedBatch, StoreError, type Version, type WriteResult } from '@metad/kv-store';
import { startWorker } from '@metad/kv-store/internal';
import type { ProposeOutcome, ReplicaStatus } from '@metad/metad-api';
import { assert, isVoter, type NodeId, nodeId, unreachable } from '@metad/raft-core';
import type { NodeConfig } from '../../config/node-config.ts';
import type { CallRouter } from '../../node/calls/call-router.ts';
import type { Previews } from '../../node/calls/previews.ts';
import { problemOf } from '../../node/calls/problem.ts';
import { trustedNodes } from '../../node/consensus/members.ts';
import type { Node } from '../../node/consensus/node.ts';
import { removalMessage } from '../../node/consensus/node-state.ts';
import type { WriteTrace } from '../../node/metrics/write-trace.ts';
import type { TcpTransport } from '../../peers/tcp-transport.ts';
import type { CallOutcome } from '../../peers/wire/call.ts';
import {
  type CallKind,
  MEMBER_CALLS,
  type MemberCallHandlers,
  type OutcomeOf,
  perKind,
  type RequestOf,
} from '../../peers/wire/member-call-table.ts';
import { HTTP_THREAD_HEAP } from '../../process/heap.ts';
import { LoadMeter } from '../../process/load.ts';
import { startLogThread } from '../../process/log-output.ts';
import { ThreadWatch } from '../../process/vitals.ts';
import { ListenError } from '../ports/server-port.ts';
import type { ClusterApi } from '../routes/cluster-api.ts';
import { AppliedVersion } from './applied-version.ts';
import {
  type ConsensusCalls,
  type HttpPorts,
  type HttpThreadData,
  limitOf,
  type ReloadedSettings,
  type SentMemberCalls,
  type ServeMessage,
  sharedMonotonicMs,
  type ToConsensus,
} from './messages.ts';
import { Outbox } from './outbox.ts';
import { unpackProposals } from './packing.ts';
import { ThreadCalls } from './thread-calls.ts';

export interface HttpThreadOptions {
  readonly config: NodeConfig;
  /** The thread has ended, or reports a fault. The process must exit with this reason. */
  readonly onFault: (error: unknown) => void;
}

export interface ServedNode {
  readonly node: Node;
  readonly stateFile: string;
  /** The id of the cluster; null if it is not known yet. */
  readonly cluster: () => string | null;
  /** Whether the state includes the last entry of the log. */
  readonly hasAppliedLog: () => boolean;
  readonly router: CallRouter;
  readonly previews: Pick<Previews, 'run'>;
  readonly transport: Pick<TcpTransport, 'callMember'>;
  /** How long a member has had no link with this node; null or 0 if it has one. */
  readonly awayMs: (member: NodeId) => number | null;
  /** The cluster's time; null if it is not known yet. */
  readonly now: () => number | null;
  readonly metrics: () => Promise<string>;
  readonly clusterApi: Pick<ClusterApi, 'runTask'>;
  readonly trace: Pick<WriteTrace, 'begin' | 'answered'>;
  /** Reports an error that damage in this state file may have caused. Returns false if the process must exit. */
  readonly survives: (error: unknown, file?: string) => boolean;
  readonly onFailedRequest: () => void;
  /** A snapshot or a rewrite has replaced the state file, but the HTTP thread still reads the old one. */
  readonly onBehind: () => void;
  /** The HTTP thread has opened the new state file. */
  readonly onReopened: () => void;
}

/**
 * Starts the HTTP thread and represents it in the consensus thread. Sends it all applied batches, and executes its
 * proposals and read barriers.
 *
 * The HTTP thread (http-worker.ts) serves the metadata and the manage port, and reads `state.db` by itself. So even a
 * flood of reads never delays a heartbeat. The two threads ping each other, and each reports when the other is stuck.
 */
export class HttpThreadHandle {
  /** Passes the calls of other members to the HTTP thread. */
  readonly memberCalls = perKind((kind) => (request: RequestOf<CallKind>) => {
    if (this.#served === null || this.#stopping)
      return Promise.resolve(MEMBER_CALLS[kind].unanswered('it is not serving'));
    return this.#calls.call(kind, request, { limit: limitOf(kind) });
  }) as MemberCallHandlers;
  readonly loadMeter = new LoadMeter();
  readonly #options: HttpThreadOptions;
  readonly #worker: Worker;
  readonly #channel: MessagePort;
  readonly #appliedVersion = new AppliedVersion();
  readonly #outbox: Outbox;
  readonly #calls = new ThreadCalls<ConsensusCalls, MemberCallHandlers>(this.#offeredCalls(), (message) => {
    // A task's result may contain a stream, which can only be transferred.
    const { stream } = Object(message.type === 'answer' && message.result);
    this.#outbox.post(message, stream instanceof ReadableStream ? [stream] : []);
  });
  #served: ServedNode | null = null;
  #watch: ThreadWatch | null = null;
  /** Settles the promise of `listening`. Null once the ports are open. */
  #pendingListen: { done: (ports: HttpPorts) => void; failed: (error: Error) => void } | null = null;
  /** Settles the promise of `serve`. Null once the ports serve requests. */
  #pendingServe: { done: () => void; failed: (error: Error) => void } | null = null;
  readonly #accepting = Promise.withResolvers<boolean>();
  #stopping = false;
  readonly #exited: Promise<void>;

  /** Starts the thread, which opens its ports at once. */
  constructor(options: HttpThreadOptions) {
    this.#options = options;
    const { port1, port2 } = new MessageChannel();
    this.#channel = port1;
    this.#outbox = new Outbox(port1);
    this.#channel.on('message', (message: ToConsensus) => this.#receive(message));
    const data: HttpThreadData = {
      config: options.config,
      appliedVersion: this.#appliedVersion.buffer,
      load: this.loadMeter.buffer,
    };
    // Otherwise the HTTP thread might start the log thread, which must outlive the HTTP thread.
    startLogThread();
    this.#worker = startWorker(import.meta.url, 'http-worker', {
      workerData: { ...data, channel: port2 },
      transferList: [port2],
      resourceLimits: HTTP_THREAD_HEAP,
    });
    this.#worker.on('error', (error) => this.#fail(error));
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', (code) => {
        this.#watch?.stop();
        this.#accepting.resolve(false);
        this.#calls.abandon('this node is stopping');
        if (!this.#stopping) this.#fail(new Error(`the HTTP thread exited unexpectedly with code ${code}`));
        resolve();
      });
    });
  }

  /** Resolves when both ports are open. Rejects with a ListenError when one can't be opened. */
  listening(): Promise<HttpPorts> {
    return new Promise((resolve, reject) => {
      this.#pendingListen = { done: resolve, failed: reject };
    });
  }

  /** Starts to serve this node on both ports. Resolves when they handle requests. Rejects if the state is unusable. */
  serve(served: ServedNode): Promise<void> {
    const { node, stateFile } = served;
    this.#served = served;
    this.#appliedVersion.set(node.version);
    const serve: ServeMessage = {
      type: 'serve',
      stateFile,
      status: replicaStatus(served),
      isRestart: node.version > 0,
    };
    this.#channel.postMessage(serve);
    this.#watch = new ThreadWatch('http', () => this.#channel.postMessage({ type: 'ping' }));
    node.onApplied((batch) => this.#postBatch(batch));
    // No entry is committed in the turn that writes it to the log, so this is revoked in time.
    node.onTurn(() => this.#appliedVersion.setHasAllWrites(node.isSoleVoter && served.hasAppliedLog()));
    const postStatus = () => this.#outbox.post({ type: 'status', status: replicaStatus(served) });
    node.onMembership(postStatus);
    node.onState((state, last) => {
      postStatus();
      // A removed or damaged node gets no more changes. This makes every long poll read again, and fail.
      if ((state.isRemoved && !last.isRemoved) || (state.damage !== null && last.damage === null))
        this.#outbox.postBatch(node.resetBatch());
    });
    return new Promise((resolve, reject) => {
      this.#pendingServe = { done: resolve, failed: reject };
    });
  }

  /** Resolves to true when the metadata port first accepts connections, or to false if the thread ends before that. */
  get accepting(): Promise<boolean> {
    return this.#accepting.promise;
  }

  /** Keeps serving, but closes each connection after its next response. */
  drain(): void {
    this.#outbox.post({ type: 'drain' });
  }

  reload({ logLevel, manageTokens, neutronSecrets, tls }: ReloadedSettings): void {
    this.#outbox.post({ type: 'reload', logLevel, manageTokens, neutronSecrets, tls });
  }

  /** Completes all open requests, long polls included, and closes the ports. Resolves when the thread has ended. */
  async stop(): Promise<void> {
    this.#stopping = true;
    // A thread that has failed to serve has no open request, but may have left timers that keep it alive.
    if (this.#pendingServe !== null) void this.#worker.terminate();
    else this.#outbox.post({ type: 'stop' });
    await this.#exited;
    this.#channel.close();
  }

  get #service(): ServedNode {
    assert(this.#served !== null, 'the HTTP thread must not send requests before it serves a node');
    return this.#served;
  }

  #postBatch(batch: AppliedBatch): void {
    if (batch.stateFile === undefined) this.#appliedVersion.set(batch.version);
    this.#outbox.postBatch(batch);
    if (batch.stateFile !== undefined) this.#noteReplacement(batch.version);
  }

  #noteReplacement(version: Version): void {
    this.#service.onBehind();
    // Set the version last: when the HTTP thread sees the new version, it must also see that the file was replaced.
    this.#appliedVersion.noteReplacement();
    this.#appliedVersion.set(version);
  }

  #receive(message: ToConsensus): void {
    switch (message.type) {
      case 'propose':
        unpackProposals(message.proposals, (id, command) => this.#propose(id, command, message.postedAt));
        return;
      case 'call':
      case 'answer':
      case 'abort':
        this.#calls.receive(message);
        return;
      case 'ping':
        this.#channel.postMessage({ type: 'pong' });
        return;
      case 'pong':
        this.#watch?.noteAnswer();
        return;
      case 'reopened':
        this.#service.onReopened();
        return;
      case 'listening':
        this.#pendingListen?.done(message.ports);
        this.#pendingListen = null;
        return;
      case 'serving':
        this.#pendingServe?.done();
        this.#pendingServe = null;
        return;
      case 'accepting':
        this.#accepting.resolve(true);
        return;
      case 'notListening':
        this.#refuseToListen(new ListenError(message.message));
        return;
      case 'suspect':
        this.#takeSuspect(message);
        return;
      case 'readDamage':
        this.#takeSuspect({ ...message, type: 'suspect', isCorrupt: true });
        return;
      case 'requestFailed':
        this.#service.onFailedRequest();
        return;
      case 'fault':
        this.#fail(new StoreError('damaged', message.message));
        return;
      default:
        unreachable(message);
    }
  }

  /**
   * A node that no other voter can repair keeps serving its intact rows, whether a request, a listener or a timer has found
   * the damage. Its next consistency check reports it.
   */
  #takeSuspect({ file, message, isCorrupt }: Extract<ToConsensus, { type: 'suspect' }>): void {
    const error = new StoreError(isCorrupt ? 'damaged' : 'io', message, { damagedFile: file });
    if (this.#pendingServe !== null) this.#pendingServe.failed(error);
    else if (this.#service.survives(error, file)) return;
    else if (isCorrupt) this.#service.onFailedRequest();
    else this.#fail(error);
  }

  #offeredCalls(): ConsensusCalls {
    const toMembers = perKind(
      (kind) =>
        ({ to, request }: { to: number; request: RequestOf<CallKind> }) =>
          this.#callMember(nodeId(to), kind, request),
    );
    return {
      ...(toMembers as SentMemberCalls),
      preview: ({ command, options }) => this.#service.previews.run(command, options),
      barrier: async () => {
        const outcome = await this.#service.node.readBarrier();
        const now = this.#service.now();
        return { outcome, clockOffsetMs: now === null ? null : now - sharedMonotonicMs() };
      },
      releaseBarrier: () => this.#service.node.readBarrier('releases'),
      metrics: () =>
        this.#service.metrics().catch((error: unknown) => {
          if (!this.#service.survives(error)) this.#fail(error);
          return '';
        }),
      task: (task, signal = new AbortController().signal) =>
        this.#service.clusterApi
          .runTask(task, signal)
          .catch((error: unknown) => (error instanceof Error ? error : new Error(String(error)))),
    };
  }

  async #callMember<Kind extends CallKind>(
    to: NodeId,
    kind: Kind,
    request: RequestOf<Kind>,
  ): Promise<OutcomeOf<Kind>> {
    const outcome = await this.#service.transport.callMember(to, kind, request);
    const { withAbsence } = MEMBER_CALLS[kind];
    const awayMs = this.#service.awayMs(to);
    return withAbsence && awayMs ? withAbsence(outcome, awayMs) : outcome;
  }

  #propose(id: number, command: Uint8Array, postedAt: number): void {
    const { trace, router } = this.#service;
    trace.begin(command, { stage: 'hop', since: postedAt - performance.timeOrigin });
    void router.execute({ type: 'propose', command }).then((outcome) => {
      trace.answered(command);
      this.#outbox.postOutcome(id, proposeOutcome(outcome));
    });
  }

  /** Handles a port that cannot be opened, either at startup or when it is reopened after refusing clients. */
  #refuseToListen(error: ListenError): void {
    if (this.#pendingListen === null) {
      this.#fail(error);
      return;
    }
    this.#stopping = true;
    this.#pendingListen.failed(error);
  }

  #fail(error: unknown): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#options.onFault(error);
  }
}

function replicaStatus(served: ServedNode): ReplicaStatus {
  const { node } = served;
  const { caughtUp, showsLastState, leader, isRemoved, waitsFor, lackOfSpace, damage, quarantine } =
    node.state;
  const removal = isRemoved ? (node.state.refusal ?? removalMessage(node.id, node.isLeftBehind)) : null;
  const memberHosts = [...node.memberHosts];
  const hasLeader = leader !== null;
  const { membership } = node.status().membership;
  const isThisNodeVoter = isVoter(membership, node.id);
  return {
    caughtUp,
    showsLastState,
    hasLeader,
    leader,
    isVoter: isThisNodeVoter,
    removal,
    waitsFor,
    lackOfRoom: lackOfSpace,
    stateLock: node.state.stateLock,
    lacksRows: node.state.lacksRows === true,
    damage,
    quarantine,
    memberHosts,
    id: node.id,
    members: [...membership.nodes.keys()],
    ...trustedMembers(served),
  };
}

/**
 * Returns the members that gateways may use, with the log index of their membership. Gateways tell the newer of two
 * lists by that index. This function therefore uses the committed membership: an uncommitted one could be replaced by
 * one with a lower index.
 */
function trustedMembers({ node, ...served }: ServedNode): Pick<ReplicaStatus, 'trusted'> {
  const cluster = served.cluster();
  const { membership, logId } = node.status().committedMembership;
  const members = [...new Set([...membership.configs.flat(), ...trustedNodes(membership).keys()])];
  return cluster === null ? {} : { trusted: { cluster, index: logId.index, members } };
}

function proposeOutcome(outcome: CallOutcome): ProposeOutcome {
  switch (outcome.type) {
    case 'done':
      return resultOutcome(outcome.result);
    case 'unknown':
      return outcome;
    case 'refused':
      return { type: 'refused', ...problemOf(outcome) };
    default:
      return unreachable(outcome);
  }
}

function resultOutcome(result: WriteResult): ProposeOutcome {
  switch (result.type) {
    case 'applied':
      return { ...result, repeated: false };
    case 'repeated':
      return { type: 'applied', version: result.version, repeated: true };
    default:
      return result;
  }
}
