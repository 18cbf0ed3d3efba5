import { tagOf } from '@metad/kv-store/internal';
import type { Entry, Term } from '@metad/raft-core';
import type { CallOutcome, Ticket } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';

/** A write that this node forwards to the leader of one term. */
export interface ForwardedWrite {
  readonly ticket: Ticket;
  readonly outcome: Promise<CallOutcome>;
  isOpen(): boolean;
  /** Settles the write. Later calls are ignored. */
  end(outcome: CallOutcome | Promise<CallOutcome>): void;
}

interface Watched extends ForwardedWrite {
  readonly deadlineTick: number;
  /** Whether a snapshot has replaced entries, so that this node may have missed the tag. */
  mayBeSkipped: boolean;
}

/** An origin is a random number that identifies this process in tags. This is its upper limit. */
const ORIGINS = 2 ** 48 - 1;

/**
 * Finds the writes that this node has forwarded among the entries that it applies, so that it needs no response from
 * the leader.
 *
 * Each forwarded write has a ticket: a tag (origin and serial), and the only term in which the leader may append it.
 * The leader puts the tag into the entry. Terms never decrease along the log. So once an entry of a later term is
 * applied, a write that has not appeared in the log never will, and can go to the next leader.
 *
 * Tags are only in the log. Unlike idempotency keys, they take no space in the state, which keeps a limited number of
 * those keys. But if this node gets a snapshot instead of the entry, it never sees the tag. Without the leader's
 * response the outcome then stays unknown.
 */
export class ForwardedWrites {
  readonly #origin: number;
  /** By serial, in ascending order. */
  readonly #open = new Map<number, Watched>();
  #lastSerial = 0;

  constructor(runtime: Runtime) {
    this.#origin = Math.floor(runtime.random() * ORIGINS);
  }

  open(term: Term, deadlineTick: number): ForwardedWrite {
    this.#lastSerial += 1;
    const serial = this.#lastSerial;
    const [oldest = serial] = this.#open.keys();
    const { promise, resolve } = Promise.withResolvers<CallOutcome>();
    const write: Watched = {
      ticket: { origin: this.#origin, serial, term, oldest },
      outcome: promise,
      isOpen: () => this.#open.has(serial),
      end: (outcome) => {
        if (this.#open.delete(serial)) resolve(outcome);
      },
      deadlineTick,
      mayBeSkipped: false,
    };
    this.#open.set(serial, write);
    return write;
  }

  /** Returns the pending write whose tag is in this applied entry, if there is one. */
  find({ payload }: Entry): ForwardedWrite | undefined {
    const tag = this.#open.size > 0 && payload.type === 'command' ? tagOf(payload.data) : null;
    return tag?.origin === this.#origin ? this.#open.get(tag.serial) : undefined;
  }

  /** Called when the first entry of `term` is applied. Fails the writes that can no longer take effect. */
  endBefore(term: Term, lost: CallOutcome): void {
    for (const write of this.#open.values())
      if (write.ticket.term < term && !write.mayBeSkipped) write.end(lost);
  }

  /**
   * Called when a snapshot has replaced the log. Only the leader's response can settle the writes that the snapshot
   * contains.
   */
  skip(): void {
    for (const write of this.#open.values()) write.mayBeSkipped = true;
  }

  /** Fails the writes whose deadline has passed. They may still take effect. */
  expire(tick: number): void {
    for (const write of this.#open.values()) {
      if (write.deadlineTick <= tick)
        write.end({ type: 'unknown', message: write.mayBeSkipped ? SKIPPED : TOO_LATE });
    }
  }

  abandon(outcome: CallOutcome): void {
    for (const write of this.#open.values()) write.end(outcome);
  }
}

export const SKIPPED =
  'this node received a snapshot instead of the log entry for this request, so it does not know the result';
export const TOO_LATE = 'no quorum confirmed the entry in time';
