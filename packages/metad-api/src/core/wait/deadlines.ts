import { suspendedMs } from '../../client/suspended-time.ts';

/** The time source of this package. Tests provide their own. */
export interface Clock {
  /** Milliseconds since an arbitrary start. Never decreases. */
  now(): number;
  /** The total time that the present value of `now` may have missed while the machine was suspended. Default: 0. */
  suspendedMs?(now: number): number;
  /** Calls `run` about every `intervalMs` until the returned function is called. Does not keep the process alive. */
  every(intervalMs: number, run: () => void): () => void;
}

export const SYSTEM_CLOCK: Clock = {
  now: () => performance.now(),
  suspendedMs,
  every(intervalMs, run) {
    const timer = setInterval(run, intervalMs);
    timer.unref();
    return () => clearInterval(timer);
  },
};

/** Deadlines are rounded up to a multiple of this. */
const SLOT_MS = 100;

/** An item that can have one deadline at a time. */
export interface Timed {
  /** Set by `Deadlines`: the slot of the deadline, or null without a deadline. */
  deadlineSlot: number | null;
}

/**
 * Deadlines of very many items with one timer, which runs only while there are deadlines. The cost of `add` and `delete`
 * does not depend on the number of items.
 */
export class Deadlines<T extends Timed> {
  readonly #clock: Clock;
  readonly #onExpired: (item: T) => void;
  readonly #slots = new Map<number, Set<T>>();
  /** All earlier slots have expired. */
  #nextSlot = 0;
  #stopTimer: (() => void) | null = null;

  constructor(clock: Clock, onExpired: (item: T) => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  /** Gives `item` a deadline, `afterMs` from now, unless it has an earlier one. */
  add(item: T, afterMs: number, now = this.#clock.now()): void {
    if (item.deadlineSlot !== null && item.deadlineSlot * SLOT_MS <= now + afterMs) return;
    this.delete(item);
    if (this.#stopTimer === null) {
      this.#nextSlot = Math.floor(now / SLOT_MS);
      this.#stopTimer = this.#clock.every(SLOT_MS, () => this.#expire());
    }
    const slot = Math.max(Math.ceil((now + afterMs) / SLOT_MS), this.#nextSlot);
    this.#slots.getOrInsertComputed(slot, () => new Set()).add(item);
    item.deadlineSlot = slot;
  }

  delete(item: T): void {
    const slot = item.deadlineSlot;
    if (slot === null) return;
    item.deadlineSlot = null;
    const items = this.#slots.get(slot);
    items?.delete(item);
    if (items?.size === 0) this.#slots.delete(slot);
    if (this.#slots.size > 0) return;
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  #expire(): void {
    const current = Math.floor(this.#clock.now() / SLOT_MS);
    const due: T[] = [];
    for (; this.#nextSlot <= current; this.#nextSlot += 1) {
      for (const item of this.#slots.get(this.#nextSlot) ?? []) due.push(item);
    }
    for (const item of due) {
      // The callback of an earlier item may have deleted or renewed this deadline.
      if ((item.deadlineSlot ?? this.#nextSlot) >= this.#nextSlot) continue;
      this.delete(item);
      this.#onExpired(item);
    }
  }
}
