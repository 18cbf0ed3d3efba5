import type { NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Call, CallError, CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { type ForwardedWrite, TOO_LATE } from '../consensus/forwarded-writes.ts';
import { isLargeCommand, LARGE_TIMEOUT_FACTOR } from '../consensus/large-commands.ts';
import type { Node } from '../consensus/node.ts';

export interface ForwarderOptions {
  readonly runtime: Runtime;
  readonly node: Pick<Node, 'until' | 'appliedHere' | 'watchForwarded'>;
  readonly transport: Pick<PeerTransport, 'call'>;
  readonly tickMs: number;
}

/**
 * Sends a call (a write or a membership change) to the leader on another node. `done` is answered once this node has
 * applied the entry too, so that its clients can read what they wrote.
 *
 * A write has a ticket: a unique tag that the leader puts into the entry. By the tag this node finds the result in its
 * own log (see `ForwardedWrites`), so it does not depend on the leader's response. If the link breaks, the write goes
 * to the same leader again, which accepts each ticket once (`UsedTickets`).
 */
export class Forwarder {
  readonly #options: ForwarderOptions;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  forward(call: Call, leader: NodeId, timeoutMs: number, signal?: AbortSignal): Promise<CallOutcome> {
    const { runtime, node, transport, tickMs } = this.#options;
    const isLarge = call.type === 'propose' && isLargeCommand(call.command);
    const openMs = isLarge ? timeoutMs * LARGE_TIMEOUT_FACTOR : timeoutMs;
    if (call.type !== 'propose')
      return transport.call(leader, call, openMs, signal).then((answer) => this.#onceApplied(answer));
    const write = node.watchForwarded(Math.ceil(openMs / tickMs));
    const sendCopy = () =>
      transport.call(leader, { type: 'propose', command: call.command, ticket: write.ticket }, openMs);
    if (isLarge) void this.#sendLarge(write, sendCopy, runtime.now() + timeoutMs, Math.ceil(openMs / tickMs));
    else void this.#sendUntilSettled(write, sendCopy);
    return write.outcome;
  }

  /** Sends the write until the leader responds, or the log has settled it. The leader accepts a ticket only once. */
  async #sendUntilSettled(write: ForwardedWrite, send: () => Promise<CallOutcome>): Promise<void> {
    let answer = await send();
    // No other copy exists yet, so any refusal is definite.
    let isDefinite = answer.type !== 'unknown';
    while (write.isOpen() && !isDefinite) {
      await this.#options.node.until(() => false, 1);
      if (write.isOpen()) answer = await send();
      isDefinite = holdsForAllCopies(answer);
    }
    if (write.isOpen()) write.end(this.#onceApplied(answer));
  }

  /** A large write stays open after its client has given up at `deadline`, but no copy is sent after that time. */
  #sendLarge(
    write: ForwardedWrite,
    send: () => Promise<CallOutcome>,
    deadline: number,
    ticks: number,
  ): Promise<void> {
    const { runtime, node } = this.#options;
    return this.#sendUntilSettled(write, async () => {
      if (runtime.now() > deadline) {
        write.end({ type: 'unknown', message: TOO_LATE });
        return write.outcome;
      }
      const answer = await send();
      // The entry may reach this node long after a quorum has it.
      if (answer.type === 'done') await node.until(({ applied }) => applied >= answer.logId.index, ticks);
      return answer;
    });
  }

  async #onceApplied(answer: CallOutcome): Promise<CallOutcome> {
    if (answer.type !== 'done' || (await this.#options.node.appliedHere(answer.logId.index))) return answer;
    return { type: 'unknown', message: 'the entry is committed, but this node has not applied it in time' };
  }
}

/**
 * Refusals that apply only to one copy of a write. They also come from a link, or from a node that no longer leads, and
 * neither knows whether an earlier copy was appended.
 */
const OF_ONE_COPY: ReadonlySet<CallError['type']> = new Set(['forwardToLeader', 'noLink', 'overloaded']);

export function holdsForAllCopies(answer: CallOutcome): boolean {
  return answer.type === 'done' || (answer.type === 'refused' && !OF_ONE_COPY.has(answer.error.type));
}
