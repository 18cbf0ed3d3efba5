import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeSet } from '../../harness/node-set.ts';

/** Delays every fsync of running nodes. */
export class SlowDisks {
  readonly #folder: string;

  /** `library` is the compiled `slow-disk`. Only nodes that start later are affected. */
  constructor(cluster: NodeSet, ids: readonly number[], library: string) {
    this.#folder = cluster.scratch('sync-delays');
    for (const id of ids) cluster.preload(id, library, { FAULT_SYNC_DELAY: join(this.#folder, `${id}`) });
  }

  /** 0 ends the fault. An fsync that has already started keeps its delay. */
  set(id: number, ms: number): void {
    writeSyncDelay(join(this.#folder, `${id}`), ms);
  }
}

/** Replaces the file atomically, so that no fsync finds it empty. */
export function writeSyncDelay(file: string, ms: number): void {
  writeFileSync(`${file}.new`, `${ms}`);
  renameSync(`${file}.new`, file);
}
