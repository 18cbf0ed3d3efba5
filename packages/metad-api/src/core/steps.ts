/**
 * A long computation that yields about every half millisecond, so that other work can run in between. It holds no
 * resources, so it may be abandoned at any time.
 *
 * Reading and rendering are written as such generators. Their work is measured with a `StepMeter`, in leaves (values of
 * the tree) and characters. Every read that may be large must yield.
 */
export type Steps<T> = Generator<undefined, T, undefined>;

export const MAX_STEP_LEAVES = 512;
/** The number of characters in values, read or rendered, that fill a step. */
export const MAX_STEP_CHARACTERS = 64 * 1024;

/**
 * The fixed cost of one database query, expressed as a number of leaves. The leaves that it returns are added to this
 * cost.
 */
export const QUERY_COST = 4;

/** A read may take this many steps in its first turn: about 2000 leaves, or a few milliseconds including rendering. */
export const MAX_STEPS_AT_ONCE = 4;

/** Measures work, and tells when a step is full. */
export class StepMeter {
  #leaves = 0;
  #characters = 0;
  #fullSteps = 0;

  /** The number of steps so far, with the current step as a fraction. */
  get steps(): number {
    return this.#fullSteps + Math.max(this.#leaves / MAX_STEP_LEAVES, this.#characters / MAX_STEP_CHARACTERS);
  }

  /**
   * Adds work to the current step. Returns true, and starts the next step, if this one is full. The unit of work is the
   * time to read one leaf, about a microsecond. So callers express any other work as a number of leaves, too.
   */
  shouldYieldAfter(leaves: number, characters = 0): boolean {
    this.#leaves += leaves;
    this.#characters += characters;
    if (this.#leaves < MAX_STEP_LEAVES && this.#characters < MAX_STEP_CHARACTERS) return false;
    this.#leaves = 0;
    this.#characters = 0;
    this.#fullSteps += 1;
    return true;
  }
}

/** Runs all steps at once. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Runs up to `maxSteps` steps at once. Returns null if this is not enough. */
export function finishWithin<T extends object>(steps: Steps<T>, maxSteps: number): T | null {
  for (let count = 0; count < maxSteps; count += 1) {
    const step = steps.next();
    if (step.done) return step.value;
  }
  return null;
}

/** Runs `steps`, and calls `onLong` if they yield, before the first pause. */
export function* watched<T>(steps: Steps<T>, onLong: () => void): Steps<T> {
  const first = steps.next();
  if (first.done) return first.value;
  onLong();
  yield;
  return yield* steps;
}
