import { servingOf } from '@metad/metad-api/internal';
import type { NodeId, RaftStatus } from '@metad/raft-core';
import type { Call, CallOutcome } from '../../peers/wire/call.ts';
import { TOO_LATE } from '../consensus/forwarded-writes.ts';
import { isLargeCommand } from '../consensus/large-commands.ts';
import type { Node } from '../consensus/node.ts';
import { DAMAGED, findOwnDelay, type NodeState, REMOVED } from '../consensus/node-state.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import { ABANDONED } from './change-order.ts';
import { Forwarder, type ForwarderOptions } from './forwarder.ts';
import { Handovers, type HandoversOptions } from './handovers.ts';
import type { LargeWrites } from './large-writes.ts';
import type { LeaderCalls } from './leader-calls.ts';

export interface CallRouterOptions extends ForwarderOptions {
  readonly node: ForwarderOptions['node'] & Pick<Node, 'id' | 'isStopped' | 'state' | 'defersTimeouts'>;
  readonly leaderCalls: Pick<LeaderCalls, 'execute'> & { readonly largeWrites: Pick<LargeWrites, 'execute'> };
  readonly metrics: ConsensusMetrics;
  /** Default: no write waits for other members. */
  readonly handovers?: Pick<HandoversOptions, 'releases'>;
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

/**
 * Sends each call to the leader, whichever node that is. A call is a write or a membership change. It is repeated only
 * if it definitely has no effect: after an `unknown` outcome, a retry might apply a write twice.
 *
 * The path of a write:
 * 1. The HTTP thread, or `/write` on the cluster port, encodes the request as one command.
 * 2. This class gives it to `LeaderCalls`, directly or through `Forwarder` and the peer link.
 * 3. `LeaderCalls` checks the state's size limit and the disks, waits until its backlog has capacity, adds the
 *    cluster's time, and proposes the command.
 * 4. `Proposals` settles the call when the entry is applied.
 * 5. The node that the client has called responds after it has applied the entry too. `Handovers` holds the
 *    response if the write gives an address to a new owner.
 */
export class CallRouter {
  readonly #options: CallRouterOptions;
  readonly #forwarder: Forwarder;
  readonly #handovers: Handovers | undefined;
  #openCalls = 0;
  #openBytes = 0;
  #isClosed = false;

  constructor(options: CallRouterOptions) {
    this.#options = options;
    this.#forwarder = new Forwarder(options);
    this.#handovers =
      options.handovers &&
      new Handovers({ ...options, ...options.handovers, callLeader: (call) => this.#route(call) });
  }

  /** Number of calls without a response. */
  get openCalls(): number {
    return this.#openCalls + (this.#handovers?.held ?? 0);
  }

  /** Refuses new calls. Calls in progress continue. */
  close(): void {
    this.#isClosed = true;
  }

  /** `signal` says that the client of a membership change has left. The change then ends, unless it has begun. */
  execute(call: Call, signal?: AbortSignal): Promise<CallOutcome> {
    if (call.type !== 'propose') return this.#attempt(call, signal);
    const isLarge = isLargeCommand(call.command) && !this.#isClosed;
    const attempt = isLarge ? this.#executeLarge(call) : this.#attempt(call, signal);
    return attempt.then((outcome) => this.#handovers?.hold(call, outcome) ?? outcome);
  }

  /** The client of a large write waits for the usual time, but the attempt stays open for longer. */
  async #executeLarge(call: Extract<Call, { type: 'propose' }>): Promise<CallOutcome> {
    const { node, leaderCalls, proposeTimeoutMs, tickMs } = this.#options;
    let hasOutcome = false;
    const timeout = async () => {
      // Wait one extra tick, so that a "no leader" refusal arrives before this timeout.
      await node.until(() => hasOutcome, Math.ceil(proposeTimeoutMs / tickMs) + 1);
      while (!hasOutcome && node.defersTimeouts) await node.until(() => hasOutcome, 1);
    };
    const outcome = await leaderCalls.largeWrites.execute(call.command, () => this.#attempt(call), timeout());
    hasOutcome = true;
    return outcome;
  }

  async #attempt(call: Call, signal?: AbortSignal): Promise<CallOutcome> {
    if (this.#isClosed) return { type: 'refused', error: { type: 'stopping' } };
    const bytes = call.type === 'propose' ? call.command.byteLength : 0;
    if (!this.#hasCapacityFor(bytes)) return { type: 'refused', error: { type: 'overloaded' } };
    this.#openCalls += 1;
    this.#openBytes += bytes;
    try {
      const outcome = await this.#route(call, signal);
      this.#options.metrics.calls.inc({ type: call.type, outcome: outcome.type });
      return withOwnDelay(outcome, this.#options.node.state);
    } finally {
      this.#openCalls -= 1;
      this.#openBytes -= bytes;
    }
  }

  #hasCapacityFor(bytes: number): boolean {
    const { maxOpenCalls, maxOpenBytes } = this.#options;
    if (this.#openCalls >= maxOpenCalls) return false;
    return this.#openBytes === 0 || this.#openBytes + bytes <= maxOpenBytes;
  }

  async #route(call: Call, signal?: AbortSignal): Promise<CallOutcome> {
    const { runtime, node, tickMs, leaderWaitMs, proposeTimeoutMs, membershipTimeoutMs } = this.#options;
    const isShort = call.type === 'propose' || call.type === 'transferLeader';
    const timeoutMs = isShort ? proposeTimeoutMs : membershipTimeoutMs;
    const startedAt = runtime.now();
    const deadline = startedAt + timeoutMs;
    const leaderDeadline = startedAt + Math.min(leaderWaitMs, timeoutMs);
    for (;;) {
      if (node.isStopped) return { type: 'refused', error: { type: 'stopping' } };
      if (signal?.aborted) return { type: 'refused', error: ABANDONED };
      const { leader, term } = node.state;
      const { reason } = servingOf(node.state);
      if (reason === 'damaged') return { type: 'refused', error: { type: 'noLink', message: DAMAGED } };
      if (reason === 'removed') return { type: 'refused', error: { type: 'unreachable', message: REMOVED } };
      const remainingMs = deadline - runtime.now();
      const canSend = leader !== null && remainingMs > 0;
      const outcome = canSend ? await this.#send(call, leader, remainingMs, signal) : refusedWithoutLeader;
      if (!mayRetry(outcome)) return outcome;
      const ticks = Math.floor((leaderDeadline - runtime.now()) / tickMs);
      if (ticks < 1) return outcome;
      // Wait for a new leader. If this node still considers the refusing node to be the leader, retry with that node
      // after one tick.
      const hasNewLeader = (now: RaftStatus) =>
        now.leader !== null && (now.leader !== leader || now.term !== term);
      await node.until(hasNewLeader, leader === null ? ticks : 1);
    }
  }

  #send(call: Call, leader: NodeId, timeoutMs: number, signal?: AbortSignal): Promise<CallOutcome> {
    const { node, leaderCalls } = this.#options;
    return leader === node.id
      ? leaderCalls.execute(call, signal)
      : this.#forwarder.forward(call, leader, timeoutMs, signal);
  }
}

const refusedWithoutLeader: CallOutcome = {
  type: 'refused',
  error: { type: 'forwardToLeader', leader: null },
};

/** Adds this node's own delay to an unknown outcome. The delay replaces a timeout's message, which blames the quorum. */
function withOwnDelay(outcome: CallOutcome, state: NodeState): CallOutcome {
  if (outcome.type !== 'unknown') return outcome;
  const delay = findOwnDelay(state);
  if (delay === null) return outcome;
  return {
    type: 'unknown',
    message: outcome.message === TOO_LATE ? delay : `${outcome.message}, and ${delay}`,
  };
}

/** Whether the call was refused because the leader was not found or has changed. It then definitely has no effect. */
function mayRetry(outcome: CallOutcome): boolean {
  return (
    outcome.type === 'refused' &&
    (outcome.error.type === 'forwardToLeader' || outcome.error.type === 'noLink')
  );
}
