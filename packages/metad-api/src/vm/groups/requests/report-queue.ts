import type { Freshness } from '../../../core/read/freshness.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { type GroupMessage, type GroupReply, MAX_BATCH_REPORTS, replyOf } from '../group-call.ts';
import { LOST_MS } from '../leader/node-contacts.ts';

/** A node without recent reports sends its empty batches only this often. */
const IDLE_INTERVAL_MS = 500;
const IDLE_AFTER_MS = 60_000;

interface QueuedReport {
  readonly leaseId: string;
  readonly isUp: boolean;
  readonly at: number;
}

interface QueueParts {
  readonly clock: Clock;
  readonly freshness: Freshness;
  readonly send: (message: GroupMessage) => Promise<GroupReply>;
}

/** Collects the latest report of each client of this node, and passes them to the leader in batches. */
export class ReportQueue {
  readonly #parts: QueueParts;
  #reports = new Map<string, QueuedReport>();
  #nextFlush = Promise.withResolvers<GroupReply>();
  #isFlushing = false;
  #flushedAt = -Infinity;
  #confirmedAt = -Infinity;
  #reportedAt = -Infinity;

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  /**
   * Returns null if the guest need not wait for the leader, because it is up and the last batch has arrived. This code
   * runs for every report.
   */
  add(client: string, leaseId: string, isUp: boolean): Promise<GroupReply> | null {
    const at = this.#parts.clock.now();
    this.#reports.set(client, { leaseId, isUp, at });
    this.#reportedAt = at;
    return isUp && at - this.#confirmedAt < LOST_MS ? null : this.#nextFlush.promise;
  }

  /** Call it several times a second. An empty batch tells the leader that this node would accept reports. */
  async flush(): Promise<void> {
    const { clock, freshness } = this.#parts;
    const now = clock.now();
    const isIdle = now - this.#reportedAt > IDLE_AFTER_MS && this.#reports.size === 0;
    if (this.#isFlushing || (isIdle && now - this.#flushedAt < IDLE_INTERVAL_MS)) return;
    const waiting = this.#nextFlush;
    this.#nextFlush = Promise.withResolvers();
    this.#flushedAt = now;
    this.#isFlushing = true;
    try {
      const isServing = !freshness.isStale && (freshness.findProblem() ?? freshness.findLostRows()) === null;
      const reply = isServing ? await this.#sendAll() : replyOf('failed');
      this.#confirmedAt = reply.status === 'done' ? clock.now() : -Infinity;
      waiting.resolve(reply);
    } finally {
      waiting.resolve(replyOf('failed'));
      this.#isFlushing = false;
    }
  }

  /** Drops the reports, and fails the requests that wait. */
  stop(): void {
    this.#reports.clear();
    this.#confirmedAt = -Infinity;
    this.#nextFlush.resolve(replyOf('failed'));
    this.#nextFlush = Promise.withResolvers();
  }

  async #sendAll(): Promise<GroupReply> {
    const { clock, send } = this.#parts;
    const all = [...this.#reports];
    this.#reports = new Map();
    for (let from = 0; ; from += MAX_BATCH_REPORTS) {
      const now = clock.now();
      const reports = all
        .slice(from, from + MAX_BATCH_REPORTS)
        .map(([client, { leaseId, isUp, at }]): [string, string, boolean, number] => [
          client,
          leaseId,
          isUp,
          Math.round(now - at),
        ]);
      const isComplete = from + MAX_BATCH_REPORTS >= all.length;
      const reply = await send({ kind: 'reports', reports, isComplete });
      if (reply.status === 'failed') for (const one of all.slice(from)) this.#reports.getOrInsert(...one);
      if (isComplete || reply.status !== 'done') return reply;
    }
  }
}
