import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../harness/cluster.ts';

/** The numbers in a node's file: see drifting-clock.ts. */
type Drift = [since: number, errorMs: number, slew: number, suspendedMs: number];

/** Slews the clocks of running nodes, and simulates suspends. Timers are not affected. */
export class DriftingClocks {
  readonly #cluster: Cluster;
  readonly #folder: string;
  readonly #drifts = new Map<number, Drift>();

  /** Only nodes that start later are affected. */
  constructor(cluster: Cluster, ids: readonly number[]) {
    this.#cluster = cluster;
    this.#folder = cluster.scratch('clocks');
    const NODE_OPTIONS = `--import=${new URL('drifting-clock.ts', import.meta.url)}`;
    for (const id of ids) {
      this.#write(id, [0, 0, 0, 0], 'w');
      cluster.setEnvironment(id, { NODE_OPTIONS, FAULT_DRIFT: this.#file(id) });
    }
  }

  /** Makes both clocks of a node gain this fraction of the real time. */
  slew(id: number, fraction: number): void {
    const [since, errorMs, slew, suspendedMs] = this.#drifts.get(id) ?? [0, 0, 0, 0];
    const now = Date.now();
    this.#write(id, [now, errorMs + (now - since) * slew, fraction, suspendedMs]);
  }

  /** Pauses a node until the returned function is called. Its monotonic clock misses that time. */
  suspend(id: number): () => void {
    this.#cluster.pause(id);
    const pausedAt = performance.now();
    return () => {
      const [since, errorMs, slew, suspendedMs] = this.#drifts.get(id) ?? [0, 0, 0, 0];
      this.#write(id, [since, errorMs, slew, suspendedMs + performance.now() - pausedAt]);
      this.#cluster.resume(id);
    };
  }

  #write(id: number, drift: Drift, flag = 'r+'): void {
    this.#drifts.set(id, drift);
    writeFileSync(this.#file(id), new Float64Array(drift), { flag });
  }

  #file(id: number): string {
    return join(this.#folder, `${id}`);
  }
}
