import type { Reasons } from './checker.ts';
import type { ClientTotals } from './client-state.ts';
import type { Outcomes } from './writers.ts';

/** The totals of all rounds. */
export class WaitTotals {
  rounds = 0;
  /** The number of checked answers. */
  observations = 0;
  readonly writes: Outcomes = { acknowledged: 0, repeated: 0, unknown: 0, refused: 0 };
  /** The writes after the faults. */
  readonly probes: Outcomes = { acknowledged: 0, repeated: 0, unknown: 0, refused: 0 };
  reasons: Reasons = { seen: 0, ownAccess: 0, lostTrack: 0 };
  readonly clients: ClientTotals = { woken: 0, timeouts: 0, reads: 0, patches: 0, sentAway: 0, cut: 0 };

  addWrites({ acknowledged, repeated, unknown, refused }: Outcomes): void {
    this.writes.acknowledged += acknowledged;
    this.writes.repeated += repeated;
    this.writes.unknown += unknown;
    this.writes.refused += refused;
  }

  addClients(clients: readonly ClientTotals[]): void {
    for (const { woken, timeouts, reads, patches, sentAway, cut } of clients) {
      this.clients.woken += woken;
      this.clients.timeouts += timeouts;
      this.clients.reads += reads;
      this.clients.patches += patches;
      this.clients.sentAway += sentAway;
      this.clients.cut += cut;
    }
  }

  toString(): string {
    const { writes, probes, clients, reasons } = this;
    return [
      `${this.rounds} rounds; writes: ${writes.acknowledged} acknowledged at once, ${writes.repeated} after a ` +
        `retry, ${writes.unknown} unknown, ${writes.refused} refused; ${probes.acknowledged} after the faults`,
      `clients: ${clients.woken} waits ended by a change, ${clients.timeouts} by their timeout, ` +
        `${clients.reads} reads, ${clients.patches} patches, ${clients.sentAway} refused, ${clients.cut} disconnected; ${this.observations} answers checked`,
      `reasons: ${reasons.seen} changes of visible data, ${reasons.ownAccess} changes of the client's rules or mapping ` +
        `only, ${reasons.lostTrack} nodes without a record of changes`,
    ].join('\n');
  }
}
