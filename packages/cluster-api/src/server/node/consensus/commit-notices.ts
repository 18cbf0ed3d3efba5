import type { AppendEntries, AppendEntriesResponse, Message, NodeId } from '@metad/raft-core';
import type { Runtime, Timer } from '../../process/runtime.ts';

/**
 * How long a commit notice is held back: long enough for a client that sends one write after another, and too short for
 * a reader to notice.
 */
const HOLD_MS = 3;

/**
 * Sends the Raft core's messages, in order for each peer. While writes follow each other closely, it holds back commit
 * notices for a moment. A notice is an append without entries. It only carries the new commit index, and so does the
 * next append. This saves each peer a message, a turn of its loop and a response per write. To Raft, a held append is
 * one that was lost or delayed. After a single write the commit index leaves at once, because a client of any node may
 * wait for it.
 *
 * A follower's response to such an append usually repeats the follower's previous response. The repeat is dropped,
 * which saves the leader a turn. If the previous response was lost, the leader asks again after its next heartbeat, and
 * that round gets its own response.
 */
export class CommitNotices {
  readonly #runtime: Runtime;
  readonly #send: (messages: readonly Message[]) => void;
  readonly #held = new Map<NodeId, AppendEntries>();
  #timer: Timer | null = null;
  /** When the last append without entries was due. null once entries have followed it. */
  #committedAt: number | null = null;
  /**
   * Whether the last entries followed within HOLD_MS, so that the append without entries could have waited for them.
   */
  #writesGoOn = false;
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
      if (message.type === 'appendEntries') this.#noteWrites(message);
      if (isNotice(message) && this.#writesGoOn) this.#hold(message);
      else leaving.push(message);
    }
    if (leaving.length > 0) this.#send(leaving);
  }

  /** Sends all held messages now, because a client waits for them. */
  flush(): void {
    if (this.#held.size === 0) return;
    const held = [...this.#held.values()];
    this.#held.clear();
    this.#send(held);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#held.clear();
  }

  #noteWrites(append: AppendEntries): void {
    const now = this.#runtime.now();
    if (isNotice(append)) {
      this.#committedAt = now;
    } else if (this.#committedAt !== null) {
      this.#writesGoOn = now - this.#committedAt < HOLD_MS;
      this.#committedAt = null;
    }
  }

  /** One timer serves all held messages. Resetting it for each write would cost more than it saves. */
  #hold(message: AppendEntries): void {
    this.#held.set(message.to, message);
    this.#timer ??= this.#runtime.after(HOLD_MS, () => {
      this.#timer = null;
      this.flush();
    });
  }
}

function isNotice(message: Message): message is AppendEntries {
  return message.type === 'appendEntries' && message.entries.length === 0;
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
