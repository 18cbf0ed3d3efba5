import type { Ticket } from '../../peers/wire/call.ts';

interface Sender {
  /** The sender no longer waits for its writes with lower serials. */
  oldest: number;
  readonly used: Set<number>;
}

/**
 * The tickets that a leader has taken in its term. After a broken link a node sends its open writes again, and a write
 * may arrive twice. Memory is enough: a ticket is void in any other term, and a restart ends the term.
 */
export class UsedTickets {
  readonly #senders = new Map<number, Sender>();
  #term = 0;

  /** Returns false if the ticket may have been used before. */
  use({ term, origin, serial, oldest }: Ticket): boolean {
    if (term < this.#term) return false;
    if (term > this.#term) this.#senders.clear();
    this.#term = term;
    const sender = this.#senders.get(origin) ?? { oldest, used: new Set() };
    this.#senders.set(origin, sender);
    sender.oldest = Math.max(sender.oldest, oldest);
    for (const earlier of sender.used) {
      if (earlier >= sender.oldest) break;
      sender.used.delete(earlier);
    }
    if (serial < sender.oldest || sender.used.has(serial)) return false;
    sender.used.add(serial);
    return true;
  }
}
