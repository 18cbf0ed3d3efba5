import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../cells.mjs';
import type { Node } from './products.ts';

export const WRITERS = 6;
export const PAUSE_MS = 25;
export const PROBE_EVERY_MS = 10;
/** The wait for open requests at the end. etcd needs 7 s to give up a lost write, too long for every round. */
export const GRACE_MS = 2000;
const MAX_OPEN_REQUESTS = 800;
const KEYS = 1000;

/** The client of one round, the same for both products. It never retries a write. */
export class Load {
  readonly #nodes: readonly Node[];
  readonly #agent = new http.Agent({ keepAlive: true });
  readonly #open = new Set<Promise<void>>();
  #sent = 0;
  #acknowledged = 0;
  #isStopped = false;
  /** Only writes that are sent from this time on can end the outage. */
  #probingSince = Number.POSITIVE_INFINITY;
  #recoveredAt: number | undefined;

  /** Starts steady writes through `nodes`. */
  constructor(nodes: readonly Node[]) {
    this.#nodes = nodes;
    for (let writer = 0; writer < WRITERS; writer += 1) void this.#writeSteadily(writer);
  }

  /**
   * Returns the time of the first acknowledgement of a write that is sent after this call. The steady writers
   * may all be stuck in lost requests, so probes are sent that do not wait for each other.
   */
  probe(): Promise<number> {
    this.#probingSince = performance.now();
    let turn = 0;
    const look = (): number | undefined => {
      if (this.#recoveredAt === undefined && this.#open.size < MAX_OPEN_REQUESTS) void this.#write(turn++);
      return this.#recoveredAt;
    };
    return until(look, { everyMs: PROBE_EVERY_MS, what: 'an acknowledged write after the fault' });
  }

  /** Stops writing and waits for open requests. Returns the number of writes without a 2xx response. */
  async stop(): Promise<number> {
    this.#isStopped = true;
    await Promise.race([Promise.all(this.#open), sleep(GRACE_MS, undefined, { ref: false })]);
    this.#agent.destroy();
    return this.#sent - this.#acknowledged;
  }

  async #writeSteadily(writer: number): Promise<void> {
    while (!this.#isStopped) {
      await this.#write(writer);
      await sleep(PAUSE_MS);
    }
  }

  async #write(turn: number): Promise<void> {
    const node = this.#nodes[turn % this.#nodes.length] as Node;
    const { body, ...target } = node.write(`failover/${this.#sent++ % KEYS}`);
    const sentAt = performance.now();
    const ended = new Promise<void>((resolve) => {
      const request = http.request({ ...target, host: '127.0.0.1', agent: this.#agent }, (response) => {
        const { statusCode = 0 } = response.resume();
        if (statusCode < 200 || statusCode > 299) return;
        this.#acknowledged += 1;
        if (sentAt >= this.#probingSince) this.#recoveredAt ??= performance.now();
      });
      // The close event follows.
      request.on('error', () => undefined);
      request.on('close', resolve).end(body);
    });
    this.#open.add(ended);
    await ended;
    this.#open.delete(ended);
  }
}
