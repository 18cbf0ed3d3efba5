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
  'message lost',
  'message held',
  'message duplicated',
  'snapshot sent',
  'snapshot installed',
  'snapshot failed',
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

/** Counts the events of each kind. */
export class Coverage {
  readonly #counts = new Map<Covered, number>(COVERED.map((kind) => [kind, 0]));

  met(kind: Covered, times = 1): void {
    this.#counts.set(kind, this.count(kind) + times);
  }

  count(kind: Covered): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Adds the counts of another run. */
  add(other: Coverage): void {
    for (const kind of COVERED) this.met(kind, other.count(kind));
  }

  counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }

  missing(): Covered[] {
    return COVERED.filter((kind) => this.count(kind) === 0);
  }
}
