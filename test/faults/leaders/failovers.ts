import type { Exchange } from '../load/strict-load.ts';

/** The totals of the rounds with one kind of fault. They depend on the machine, so no test asserts them. */
export class Failovers {
  /** For each round, the time from the fault until a write that was sent after it is acknowledged. */
  readonly #resumeMs: number[] = [];
  readonly #counts = { acknowledged: 0, refused: 0, reads: 0, tokens: 0, reports: 0, hit: 0, terms: 0 };
  #slowestMs = 0;

  add(round: {
    exchanges: readonly Exchange[];
    faultAt: number;
    tokens: number;
    reports: number;
    terms: number;
  }): void {
    const { exchanges, faultAt, tokens, reports, terms } = round;
    const counts = this.#counts;
    counts.tokens += tokens;
    counts.reports += reports;
    counts.terms += terms;
    let resumedAt = Number.POSITIVE_INFINITY;
    for (const { isWrite, status, sentAt, answeredAt } of exchanges) {
      this.#slowestMs = Math.max(this.#slowestMs, answeredAt - sentAt);
      if (!isWrite) counts.reads += 1;
      else counts[status === 200 ? 'acknowledged' : 'refused'] += 1;
      if (isWrite && sentAt < faultAt && answeredAt > faultAt) counts.hit += 1;
      if (isWrite && sentAt > faultAt) resumedAt = Math.min(resumedAt, answeredAt);
    }
    this.#resumeMs.push(Math.round(resumedAt - faultAt));
  }

  toString(): string {
    const { acknowledged, refused, reads, tokens, reports, hit, terms } = this.#counts;
    const times = this.#resumeMs.toSorted((a, b) => a - b);
    if (times.length === 0) return 'no round has passed';
    return [
      `rounds passed: ${times.length}; the term rose by ${terms}`,
      `writes: ${acknowledged} acknowledged, ${refused} refused with 412; ${hit} were in flight at a fault`,
      `${reads} linearizable reads, ${tokens} identity tokens, ${reports} reports`,
      `writes resumed after ${times[Math.floor(times.length / 2)]} ms (median), ${times.at(-1)} ms (worst)`,
      `the slowest read or write took ${Math.round(this.#slowestMs)} ms`,
    ].join('\n');
  }
}
