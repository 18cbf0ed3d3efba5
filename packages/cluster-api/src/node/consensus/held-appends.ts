import type { AppendEntries, Entry, LogIndex, Message } from '@metad/raft-core';

export interface HeldAppendsOptions {
  /** Whether this node is the only voter, and is able to apply entries. */
  readonly holds: () => boolean;
  readonly applied: () => LogIndex;
  readonly isInLog: (index: LogIndex) => boolean;
  readonly send: (messages: readonly Message[]) => void;
}

/**
 * Makes the only voter send an entry to its learners only after it has applied that entry. If an entry needs a damaged
 * row, the voter can then replace it with a blank entry, because no other log has it. The voter commits without the
 * learners, so to Raft this looks like a delayed message.
 */
export class HeldAppends {
  readonly #options: HeldAppendsOptions;
  #held: AppendEntries[] = [];
  /** The highest index that any append has carried or followed. */
  #sentUpTo = 0;
  /** The replaced entries, in ascending order. The Raft core may still have their commands in memory. */
  readonly #blanked = new Set<LogIndex>();

  constructor(options: HeldAppendsOptions) {
    this.#options = options;
  }

  /** Sends or holds the messages, and sends the held appends that need not wait any longer. */
  send(messages: readonly Message[]): void {
    if (messages.length === 0 && this.#held.length === 0) return;
    const applied = this.#options.applied();
    const limit = this.#options.holds() ? applied : Infinity;
    const leaving: Message[] = [];
    const held = this.#held;
    this.#held = [];
    // Everything that was applied meanwhile is committed, so the learner need not wait for the next append.
    const waiting = held.map((append) =>
      append.committed < applied ? { ...append, committed: applied } : append,
    );
    for (const message of waiting.length === 0 ? messages : [...waiting, ...messages]) {
      if (message.type !== 'appendEntries') leaving.push(message);
      else if (lastIndexOf(message) > limit) this.#held.push(message);
      else leaving.push(this.#release(message));
    }
    if (leaving.length > 0) this.#options.send(leaving);
  }

  hasSent(index: LogIndex): boolean {
    return index <= this.#sentUpTo;
  }

  /** From now on, appends carry a blank entry at this index, which must not have been sent. */
  blank(index: LogIndex): void {
    for (const earlier of this.#blanked) {
      if (this.#options.isInLog(earlier)) break;
      this.#blanked.delete(earlier);
    }
    this.#blanked.add(index);
  }

  #release(append: AppendEntries): AppendEntries {
    this.#sentUpTo = Math.max(this.#sentUpTo, lastIndexOf(append));
    if (this.#blanked.size === 0) return append;
    const entries = append.entries.map((entry) => (this.#blanked.has(entry.index) ? blankOf(entry) : entry));
    return { ...append, entries };
  }
}

export function blankOf(entry: Entry): Entry {
  return { ...entry, payload: { type: 'blank' } };
}

function lastIndexOf({ previous, entries }: AppendEntries): number {
  return previous.index + entries.length;
}
