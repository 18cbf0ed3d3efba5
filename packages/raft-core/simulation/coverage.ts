/** The kinds of events that a batch of runs must include. Without them, it would not test their handling. */
export const COVERED = [
  'election',
  'failed election',
  'membership change',
  'joint membership',
  'change reverted',
  'crash',
  'crash within a Ready',
  'power loss',
  'crash noticed',
  'false alarm',
  'pause',
  'slow disk',
  'skewed clock',
  'leader hidden',
  'partition: halves',
  'partition: isolated leader',
  'partition: one way',
  'partition: ring',
  'partition: flapping',
  'lasting faults',
  'message lost',
  'message held',
  'message duplicated',
  'snapshot sent',
  'snapshot installed',
  'snapshot failed',
  'snapshot lost after its transfer',
  'compaction',
  'log truncated',
  'applied late',
  'transfer started',
  'disk wiped',
  'disk set back',
  'set-back disk detected',
  'write acknowledged',
  'write refused',
  'write superseded',
  'write unknown',
  'read answered',
  'read dropped',
  'read unknown',
] as const;
export type Covered = (typeof COVERED)[number];

/** Counts the events of each of the given kinds. */
export class Counter<Kind extends string> {
  readonly #counts: Map<Kind, number>;

  constructor(kinds: readonly Kind[]) {
    this.#counts = new Map(kinds.map((kind) => [kind, 0]));
  }

  met(kind: Kind, times = 1): void {
    this.#counts.set(kind, this.count(kind) + times);
  }

  count(kind: Kind): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Adds the counts of another run. */
  add(other: Counter<Kind>): void {
    for (const [kind, count] of other.#counts) this.met(kind, count);
  }

  counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }

  missing(): Kind[] {
    return [...this.#counts.keys()].filter((kind) => this.count(kind) === 0);
  }
}

/** Counts the events of the core's simulation. */
export class Coverage extends Counter<Covered> {
  constructor() {
    super(COVERED);
  }
}
