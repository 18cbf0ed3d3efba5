import type { Cluster } from './cluster.ts';
import { stateFileOf } from './disks.ts';

import { Database } from './sqlite.ts';

const READ_RANGES = `SELECT range.value FROM settings, state, json_each(settings.value, '$.ranges') AS range
  WHERE settings.name = 'versions/skipped' AND range.value ->> 1 <= state.version`;

/** Numbers a cluster's versions consecutively, for the models in which each write adds 1. */
export class Ordinals {
  /** The first version after each skip, by the last version before it. */
  readonly #skips = new Map<number, number>();

  /** Reads the skips so far from a node that has applied all writes. */
  update(cluster: Cluster, id: number): void {
    const db = new Database(stateFileOf(cluster, id), { readonly: true });
    for (const range of db.prepare(READ_RANGES).pluck().all()) {
      const [last, next] = JSON.parse(String(range));
      // The node merges old ranges.
      if (!this.#skips.has(last)) this.#skips.set(last, next);
    }
    db.close();
  }

  readonly of = (version: number): number =>
    [...this.#skips].reduce(
      (rest, [last, next]) => (next <= version ? rest - (next - last - 1) : rest),
      version,
    );

  /** Copies an object, and converts the versions among its own properties. */
  readonly in = <T extends object>(object: T): T => {
    const entries = Object.entries(object).map(([name, value]) => [
      name,
      typeof value === 'number' && /^(version|atVersion|after|wokenFrom)$/.test(name)
        ? this.of(value)
        : value,
    ]);
    return Object.fromEntries(entries);
  };
}
