import type { CallOutcome, Ticket } from '../../peers/wire/call.ts';

interface Sender {
  /** The sender no longer waits for its writes with lower serials. */
  oldest: number;
  /** By serial. */
  readonly outcomes: Map<number, Promise<CallOutcome>>;
}

const FORGOTTEN: CallOutcome = {
  type: 'unknown',
  message: 'the leader no longer remembers whether this write was applied',
};

/**
 * The tickets of forwarded writes (see `ForwardedWrites`) that a leader has taken in its term. A ticket identifies a
 * write by the sending process (`origin`) and a serial number. After a broken link a node sends its open writes again,
 * so a write may arrive twice. The tickets need not be on disk: a ticket is void in any other term, and a restart ends
 * the term.
 */
export class UsedTickets {
  readonly #senders = new Map<number, Sender>();
  #term = 0;

  /** Calls `execute` for the first copy of a write. Later copies get its outcome. The ticket must be of the current term. */
  once({ term, origin, serial, oldest }: Ticket, execute: () => Promise<CallOutcome>): Promise<CallOutcome> {
    if (term !== this.#term) this.#senders.clear();
    this.#term = term;
    const sender: Sender = this.#senders.get(origin) ?? { oldest, outcomes: new Map() };
    this.#senders.set(origin, sender);
    sender.oldest = Math.max(sender.oldest, oldest);
    for (const earlier of sender.outcomes.keys()) {
      if (earlier >= sender.oldest) break;
      sender.outcomes.delete(earlier);
    }
    if (serial < sender.oldest) return Promise.resolve(FORGOTTEN);
    const outcome = sender.outcomes.get(serial) ?? execute();
    sender.outcomes.set(serial, outcome);
    return outcome;
  }
}
