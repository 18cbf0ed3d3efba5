import type { JobResult } from './seed-pool.ts';

/** The totals of many runs. */
export class Totals {
  readonly #counts = new Map<string, number>();
  readonly #failures: JobResult[] = [];
  seeds = 0;
  nodeTicks = 0;

  add(result: JobResult): void {
    this.seeds += 1;
    this.nodeTicks += result.nodeTicks;
    if (result.failure !== null) this.#failures.push(result);
    for (const [kind, count] of Object.entries(result.counts)) {
      this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + count);
    }
  }

  get failures(): readonly JobResult[] {
    return this.#failures.toSorted((a, b) => a.seed - b.seed);
  }

  counts(): readonly (readonly [kind: string, count: number])[] {
    return [...this.#counts];
  }

  /** The kinds of events that never occurred. */
  missing(): string[] {
    return this.counts().flatMap(([kind, count]) => (count === 0 ? [kind] : []));
  }

  /** The failed checks, with the number of seeds. */
  caughtBy(): ReadonlyMap<string, number> {
    const found = new Map<string, number>();
    for (const { failure } of this.failures) {
      if (failure !== null) found.set(failure.invariant, (found.get(failure.invariant) ?? 0) + 1);
    }
    return found;
  }
}
