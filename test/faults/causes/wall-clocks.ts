import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';

/** Sets the wall clocks of running nodes. Their monotonic clocks stay correct. */
export class WallClocks {
  readonly #folder: string;

  /** `library` is the compiled `jumping-clock`. Only nodes that start later are affected. */
  constructor(cluster: Cluster, ids: readonly number[], library: string) {
    this.#folder = cluster.scratch('clocks');
    for (const id of ids) {
      this.set(id, 0);
      cluster.preload(id, library, { FAULT_CLOCK: this.#file(id) });
    }
  }

  /** Makes a node's clock wrong by this many seconds. */
  set(id: number, seconds: number): void {
    writeFileSync(this.#file(id), `${seconds}`);
  }

  #file(id: number): string {
    return join(this.#folder, `${id}`);
  }
}

/**
 * Writes once. Returns the error of the time in the history, in seconds. Negative if the time is too early.
 */
export async function datingError(
  cluster: Cluster,
  id: number,
  write: () => Promise<unknown>,
): Promise<number> {
  const before = Date.now();
  await write();
  const after = Date.now();
  const { changes } = json(await cluster.manage(id, 'GET', '/v1/history?limit=1')) as {
    readonly changes: readonly { readonly time: string }[];
  };
  const [newest] = changes;
  if (newest === undefined) throw new Error('the history is empty');
  const time = Date.parse(newest.time);
  return (time < before ? time - before : Math.max(time - after, 0)) / 1000;
}
