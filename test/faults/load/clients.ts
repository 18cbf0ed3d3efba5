import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import type { Node } from '../../harness/node-set.ts';
import { CLIENT_PAUSE_MS } from '../../runner/effort.ts';
import type { History } from './history.ts';
import { del, put, read, type Written } from './requests.ts';

export interface ClientOptions {
  readonly nodes: readonly Node[];
  readonly keys: readonly string[];
  readonly history: History;
  readonly seed: number;
  readonly count?: number;
}

/** The pause after a refused request. The node is stopping, or has no leader. */
const REFUSED_PAUSE_MS = (CLIENT_PAUSE_MS * 2) / 3;

/**
 * Clients that continuously write, delete and read the same few keys through random nodes, and record the
 * results.
 */
export class Clients {
  readonly tally: Record<Written, number> = { ok: 0, failed: 0, unknown: 0 };
  /** The number of answered reads. */
  reads = 0;
  /** The longest time between two acknowledged writes of any clients. */
  longestGapMs = 0;
  /** Multiplies the pauses between requests. */
  slowness = 1;
  #lastWrite = performance.now();
  readonly #options: ClientOptions;
  readonly #running: Promise<unknown>;
  #stopped = false;

  constructor(options: ClientOptions) {
    this.#options = options;
    const count = options.count ?? 10;
    const clients = Array.from({ length: count }, (_, index) => this.#run(index + 1));
    this.#running = Promise.all(clients);
  }

  /** Stops the clients. Resolves once the result of each operation is known. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(client: number): Promise<void> {
    const { nodes, keys, seed } = this.#options;
    const random = new Random(seed * 1000 + client);
    for (let number = 0; !this.#stopped; number += 1) {
      const node = random.pick(nodes);
      const key = random.pick(keys);
      if (node === undefined || key === undefined) throw new Error('there are no nodes or no keys');
      const api = random.below(6);
      const isAnswered = random.chance(0.5)
        ? await this.#read(client, api, node, key)
        : await this.#write(client, number, { api, node, key, isDelete: random.chance(0.2) });
      await sleep(this.slowness * (isAnswered ? CLIENT_PAUSE_MS : REFUSED_PAUSE_MS));
    }
  }

  async #read(client: number, api: number, node: Node, key: string): Promise<boolean> {
    const { history } = this.#options;
    const call = history.moment();
    const value = await read(api, node, key);
    if (value === undefined) return false;
    this.reads += 1;
    history.record({ type: 'read', client, key, call, outcome: { type: 'ok', at: history.moment(), value } });
    return true;
  }

  async #write(
    client: number,
    number: number,
    { api, node, key, isDelete }: { api: number; node: Node; key: string; isDelete: boolean },
  ): Promise<boolean> {
    const { history } = this.#options;
    const value = `${client}.${number}`;
    const call = history.moment();
    const written = isDelete ? await del(node, key) : await put(api, node, key, value);
    this.#count(written);
    const outcome = written === 'ok' ? { type: written, at: history.moment() } : { type: written };
    history.record(
      isDelete
        ? { type: 'delete', client, key, call, outcome }
        : { type: 'put', client, key, call, value, outcome },
    );
    return written === 'ok';
  }

  #count(written: Written): void {
    this.tally[written] += 1;
    if (written !== 'ok') return;
    const now = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastWrite);
    this.#lastWrite = now;
  }
}
