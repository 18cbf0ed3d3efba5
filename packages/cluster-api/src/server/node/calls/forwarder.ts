import type { NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Call, CallError, CallOutcome } from '../../peers/wire/call.ts';
import type { ForwardedWrite } from '../consensus/forwarded-writes.ts';
import type { Node } from '../consensus/node.ts';

export interface ForwarderOptions {
  readonly node: Pick<Node, 'until' | 'appliedHere' | 'onState' | 'watchForwarded'>;
  readonly transport: Pick<PeerTransport, 'call'>;
  readonly tickMs: number;
}

/** A write that has no answer yet, and no ticket, because the cluster's feature level is too low for tickets. */
interface UntaggedWrite {
  readonly leader: NodeId;
  readonly abandon: () => void;
}

/** How long answers of the old leader may still arrive after a regular transfer of the leadership. */
const LAST_ANSWER_TICKS = 3;

/**
 * Sends a call (a write or a membership change) to the leader on another node. `done` is answered once this node has
 * applied the entry too, so that its clients can read what they wrote.
 *
 * A write has a ticket: a unique tag that the leader puts into the entry. By the tag this node finds the result in its
 * own log (see `ForwardedWrites`), so it does not depend on the leader's answer. If the link breaks, the write goes to
 * the same leader again, which takes each ticket once (`UsedTickets`).
 */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #untagged = new Set<UntaggedWrite>();

  constructor(options: ForwarderOptions) {
    this.#options = options;
    options.node.onState(({ leader }) => {
      if (leader !== null) void this.#abandonCallsToOthers(leader);
    });
  }

  forward(call: Call, leader: NodeId, timeoutMs: number): Promise<CallOutcome> {
    const { node, transport, tickMs } = this.#options;
    const send = (sent: Call) => transport.call(leader, sent, timeoutMs);
    if (call.type !== 'propose') return send(call).then((answer) => this.#onceApplied(answer));
    const write = node.watchForwarded(Math.ceil(timeoutMs / tickMs));
    if (write === null)
      return this.#untilReplaced(leader, send(call)).then((answer) => this.#onceApplied(answer));
    void this.#sendUntilSettled(write, () =>
      send({ type: 'propose', command: call.command, ticket: write.ticket }),
    );
    return write.outcome;
  }

  /** Sends the write until the leader answers, or the log has settled it. The leader takes a ticket only once. */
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

  async #onceApplied(answer: CallOutcome): Promise<CallOutcome> {
    if (answer.type !== 'done' || (await this.#options.node.appliedHere(answer.logId.index))) return answer;
    return { type: 'unknown', message: 'the entry is committed, but this node has not applied it in time' };
  }

  /** The leader's answer, or `unknown` some time after another node has become leader. */
  #untilReplaced(leader: NodeId, answer: Promise<CallOutcome>): Promise<CallOutcome> {
    return new Promise((resolve) => {
      const abandon = () =>
        resolve({ type: 'unknown', message: `node ${leader} lost the leadership before it answered` });
      const write = { leader, abandon };
      this.#untagged.add(write);
      void answer.then(resolve).finally(() => this.#untagged.delete(write));
    });
  }

  /**
   * Ends the writes without a ticket that went to an earlier leader. A leader that hangs keeps its connection open and
   * never answers. Writes to such a leader must not wait until their time limit.
   */
  async #abandonCallsToOthers(leader: NodeId): Promise<void> {
    const replaced = [...this.#untagged].filter((write) => write.leader !== leader);
    if (replaced.length === 0) return;
    await this.#options.node.until(() => false, LAST_ANSWER_TICKS);
    for (const write of replaced) write.abandon();
  }
}

/**
 * Refusals that apply only to one copy of a write. They also come from a link, or from a node that no longer leads, and
 * neither knows whether an earlier copy was appended.
 */
const OF_ONE_COPY: ReadonlySet<CallError['type']> = new Set(['forwardToLeader', 'noLink', 'overloaded']);

function holdsForAllCopies(answer: CallOutcome): boolean {
  return answer.type === 'done' || (answer.type === 'refused' && !OF_ONE_COPY.has(answer.error.type));
}
