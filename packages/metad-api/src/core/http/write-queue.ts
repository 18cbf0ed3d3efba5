/** Ends the turn of a write. It must be called once. */
export type EndTurn = () => void;

export interface WriteQueueOptions {
  /** The total cost of the large writes in progress. A write that costs more runs alone. */
  readonly capacity: number;
  /** A write up to this cost never waits, and is not charged. The number of open requests bounds these writes. */
  readonly freeCost: number;
  readonly maxWaitMs: number;
  readonly after: (ms: number, action: () => void) => { cancel(): void };
}

/** A write is small up to this part of the capacity. */
const SMALL_WRITE_PART = 1 / 16;
/** Small writes have this much capacity of their own, so that they never wait behind large ones. */
const SMALL_CAPACITY_PART = 1 / 2;

interface Lane {
  readonly capacity: number;
  used: number;
  /** In the order of arrival. */
  readonly waiting: Set<{ readonly cost: number; readonly begin: () => void }>;
}

const FREE: EndTurn = () => undefined;

/**
 * Admits writes only as fast as earlier ones finish. A write waits for a short time, so that a burst is not refused.
 * Unlike with a `Budget`, writes are admitted in order, so a stream of cheaper writes can't starve an expensive one.
 */
export class WriteQueue {
  readonly #options: WriteQueueOptions;
  readonly #small: Lane;
  readonly #large: Lane;

  constructor(options: WriteQueueOptions) {
    this.#options = options;
    this.#small = { capacity: options.capacity * SMALL_CAPACITY_PART, used: 0, waiting: new Set() };
    this.#large = { capacity: options.capacity, used: 0, waiting: new Set() };
  }

  /**
   * Begins the turn of a write. Returns a promise only if the write must wait. That promise resolves to null if the
   * time is up, or if the listener that was given to `onGone` is called first.
   */
  enter(fullCost: number, onGone?: (listener: () => void) => void): EndTurn | Promise<EndTurn | null> {
    const { capacity, freeCost, maxWaitMs, after } = this.#options;
    if (fullCost <= freeCost) return FREE;
    const cost = Math.min(fullCost, capacity);
    const lane = cost <= capacity * SMALL_WRITE_PART ? this.#small : this.#large;
    if (lane.waiting.size === 0 && lane.used + cost <= lane.capacity) return charge(lane, cost);
    return new Promise((resolve) => {
      const leave = (turn: EndTurn | null) => {
        lane.waiting.delete(waiter);
        timer.cancel();
        resolve(turn);
      };
      const giveUp = () => {
        leave(null);
        admitWaiting(lane);
      };
      const waiter = { cost, begin: () => leave(charge(lane, cost)) };
      const timer = after(maxWaitMs, giveUp);
      lane.waiting.add(waiter);
      onGone?.(giveUp);
    });
  }
}

function charge(lane: Lane, cost: number): EndTurn {
  lane.used += cost;
  return () => {
    lane.used -= cost;
    admitWaiting(lane);
  };
}

function admitWaiting(lane: Lane): void {
  for (const { cost, begin } of lane.waiting) {
    if (lane.used + cost > lane.capacity) return;
    begin();
  }
}
