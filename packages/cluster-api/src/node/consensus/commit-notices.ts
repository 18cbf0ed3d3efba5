import {
  type AppendEntries,
  type AppendEntriesResponse,
  logIndex,
  type Message,
  type NodeId,
} from '@metad/raft-core';
import type { Runtime, Timer } from '../../process/runtime.ts';

/** The minimum time between two announcements of the commit index. It is too short for a reader to notice. */
const HOLD_MS = 3;

/**
 * Sends the Raft core's messages, in order for each peer. While writes follow each other closely, it announces the commit
 * index only every few milliseconds, so that the followers apply several writes in one transaction. In between, an append
 * carries the last announced index, and a commit notice (an append without entries) is held back. To Raft, that looks like
 * a delayed message. After a pause the commit index leaves at once, because a client of any node may wait for it.
 *
 * A follower's response to a notice usually repeats the follower's previous response. The repeat is dropped,
 * which saves the leader a turn. If the previous response was lost, the leader asks again after its next heartbeat, and
 * that round gets its own response.
 */
export class CommitNotices {
  readonly #runtime: Runtime;
  readonly #send: (messages: readonly Message[]) => void;
  readonly #held = new Map<NodeId, AppendEntries>();
  #timer: Timer | null = null;
  #announced = { committed: logIndex(0), at: Number.NEGATIVE_INFINITY };
  #lastAnswer: AppendEntriesResponse | null = null;

  constructor(runtime: Runtime, send: (messages: readonly Message[]) => void) {
    this.#runtime = runtime;
    this.#send = send;
  }

  send(messages: readonly Message[]): void {
    const leaving: Message[] = [];
    for (const message of messages) {
      if (message.type === 'appendEntriesResponse') {
        if (this.#lastAnswer !== null && repeats(message, this.#lastAnswer)) continue;
        this.#lastAnswer = message;
      }
      const held = this.#held.get(message.to);
      if (held !== undefined) {
        this.#held.delete(message.to);
        if (!covers(message, held)) leaving.push(held);
      }
      if (message.type !== 'appendEntries' || !this.#holdsCommit(message)) leaving.push(message);
      else if (message.entries.length > 0) leaving.push({ ...message, committed: this.#announced.committed });
    }
    if (this.#held.size === 0) this.stop();
    if (leaving.length > 0) this.#send(leaving);
  }

  /** Sends all held notices now, because a client waits for them. */
  flush(): void {
    const held = [...this.#held.values()];
    this.stop();
    for (const notice of held) this.#announce(notice);
    if (held.length > 0) this.#send(held);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#held.clear();
  }

  /** Returns whether the commit index of the append must wait. If so, a notice for it is held. */
  #holdsCommit(append: AppendEntries): boolean {
    if (this.#runtime.now() - this.#announced.at >= HOLD_MS) this.#announce(append);
    if (append.committed <= this.#announced.committed) return false;
    const { term, leader, index } = append.entries.at(-1) ?? append.previous;
    this.#held.set(append.to, { ...append, previous: { term, leader, index }, entries: [] });
    this.#timer ??= this.#runtime.after(HOLD_MS, () => this.flush());
    return true;
  }

  #announce({ committed }: AppendEntries): void {
    if (committed > this.#announced.committed) this.#announced = { committed, at: this.#runtime.now() };
  }
}

/** Whether a response says the same as the last one. A term has one leader, so both go to the same node. */
function repeats({ term, round, result }: AppendEntriesResponse, last: AppendEntriesResponse): boolean {
  if (result.type !== 'accepted' || last.result.type !== 'accepted') return false;
  return term === last.term && round === last.round && result.matched === last.result.matched;
}

/** Whether `message` tells the peer everything that `held` would. The core sends them in this order. */
function covers(message: Message, held: AppendEntries): boolean {
  return message.type === 'appendEntries' && message.term === held.term;
}
