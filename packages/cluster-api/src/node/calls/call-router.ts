import type { NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Call, CallOutcome } from '../../peers/wire/call.ts';
import type { Node } from '../consensus/node.ts';
import { REMOVED } from '../consensus/node-state.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import type { LeaderCalls } from './leader-calls.ts';

export interface CallRouterOptions {
  readonly node: Pick<Node, 'id' | 'isStopped' | 'state' | 'until' | 'appliedHere' | 'onState'>;
  readonly leaderCalls: Pick<LeaderCalls, 'execute'>;
  readonly transport: Pick<PeerTransport, 'call'>;
  readonly metrics: ConsensusMetrics;
  readonly tickMs: number;
  /** Maximum number of open calls, including those that wait for a leader. More are refused as `overloaded`. */
  readonly maxOpenCalls: number;
  /** Maximum size of their commands. A single command may be larger. */
  readonly maxOpenBytes: number;
  /** How long a call may wait for a leader. */
  readonly leaderWaitMs: number;
  /** Time limit of a write. */
  readonly proposeTimeoutMs: number;
  /** Time limit of a membership change, which waits for nodes to catch up. */
  readonly membershipTimeoutMs: number;
}

/** A write that was forwarded to another node and has no answer yet. */
interface ForwardedWrite {
  readonly leader: NodeId;
  readonly abandon: () => void;
}

/** How long answers of the old leader may still arrive after a regular transfer of the leadership. */
const LAST_ANSWER_TICKS = 3;

/**
 * Sends each call to the leader, whichever node that is. A call is repeated only if it was definitely not accepted.
 * `done` is answered once this node has applied the entry too, so that its clients can read what they wrote.
 */
export class CallRouter {
  readonly #options: CallRouterOptions;
  readonly #forwarded = new Set<ForwardedWrite>();
  #openCalls = 0;
  #openBytes = 0;
  #isClosed = false;

  constructor(options: CallRouterOptions) {
    this.#options = options;
    options.node.onState(({ leader }) => {
      if (leader !== null) void this.#abandonCallsToOthers(leader);
    });
  }

  /** Number of calls without an answer. */
  get openCalls(): number {
    return this.#openCalls;
  }

  /** Refuses new calls. Open calls go on. */
  close(): void {
    this.#isClosed = true;
  }

  async execute(call: Call): Promise<CallOutcome> {
    if (this.#isClosed) return { type: 'refused', error: { type: 'stopping' } };
    const bytes = call.type === 'propose' ? call.command.byteLength : 0;
    if (!this.#hasRoomFor(bytes)) return { type: 'refused', error: { type: 'overloaded' } };
    this.#openCalls += 1;
    this.#openBytes += bytes;
    try {
      const outcome = await this.#route(call);
      this.#options.metrics.calls.inc({ type: call.type, outcome: outcome.type });
      return outcome;
    } finally {
      this.#openCalls -= 1;
      this.#openBytes -= bytes;
    }
  }

  #hasRoomFor(bytes: number): boolean {
    const { maxOpenCalls, maxOpenBytes } = this.#options;
    if (this.#openCalls >= maxOpenCalls) return false;
    return this.#openBytes === 0 || this.#openBytes + bytes <= maxOpenBytes;
  }

  async #route(call: Call): Promise<CallOutcome> {
    const { node, tickMs, leaderWaitMs } = this.#options;
    const timeoutMs = this.#timeoutMs(call);
    const startedAt = performance.now();
    const deadline = startedAt + timeoutMs;
    const lookUntil = startedAt + Math.min(leaderWaitMs, timeoutMs);
    for (;;) {
      if (node.isStopped) return { type: 'refused', error: { type: 'stopping' } };
      const { leader, isRemoved } = node.state;
      if (isRemoved) return { type: 'refused', error: { type: 'unreachable', message: REMOVED } };
      const remainingMs = deadline - performance.now();
      const isSent = leader !== null && remainingMs > 0;
      const outcome = isSent ? await this.#send(call, leader, remainingMs) : refusedWithoutLeader;
      if (!mayRetry(outcome)) return outcome;
      const ticks = Math.floor((lookUntil - performance.now()) / tickMs);
      if (ticks < 1) return outcome;
      // Wait one tick: this node may still take the node that refused for the leader.
      if (leader === null) await node.until((status) => status.leader !== null, ticks);
      else await node.until(() => false, 1);
    }
  }

  #send(call: Call, leader: NodeId, timeoutMs: number): Promise<CallOutcome> {
    const { node, leaderCalls } = this.#options;
    return leader === node.id ? leaderCalls.execute(call) : this.#forward(call, leader, timeoutMs);
  }

  async #forward(call: Call, leader: NodeId, timeoutMs: number): Promise<CallOutcome> {
    const { node, transport } = this.#options;
    const answer = transport.call(leader, call, timeoutMs);
    const outcome = await (call.type === 'propose' ? this.#untilReplaced(leader, answer) : answer);
    if (outcome.type !== 'done' || (await node.appliedHere(outcome.logId.index))) return outcome;
    return { type: 'unknown', message: 'the entry is committed, but this node has not applied it in time' };
  }

  /** The leader's answer, or `unknown` some time after another node has become leader. */
  #untilReplaced(leader: NodeId, answer: Promise<CallOutcome>): Promise<CallOutcome> {
    return new Promise((resolve) => {
      const abandon = () =>
        resolve({ type: 'unknown', message: `node ${leader} lost the leadership before it answered` });
      const write = { leader, abandon };
      this.#forwarded.add(write);
      void answer.then(resolve).finally(() => this.#forwarded.delete(write));
    });
  }

  /**
   * A leader that hangs keeps its connection open and never answers. Calls to it must not wait until their time
   * limit.
   */
  async #abandonCallsToOthers(leader: NodeId): Promise<void> {
    const replaced = [...this.#forwarded].filter((write) => write.leader !== leader);
    if (replaced.length === 0) return;
    await this.#options.node.until(() => false, LAST_ANSWER_TICKS);
    for (const write of replaced) write.abandon();
  }

  #timeoutMs(call: Call): number {
    switch (call.type) {
      case 'propose':
      case 'transferLeader':
        return this.#options.proposeTimeoutMs;
      default:
        return this.#options.membershipTimeoutMs;
    }
  }
}

const refusedWithoutLeader: CallOutcome = {
  type: 'refused',
  error: { type: 'forwardToLeader', leader: null },
};

/** Only a call that was definitely not accepted, because the leader was not found. */
function mayRetry(outcome: CallOutcome): boolean {
  return (
    outcome.type === 'refused' &&
    (outcome.error.type === 'forwardToLeader' || outcome.error.type === 'noLink')
  );
}
