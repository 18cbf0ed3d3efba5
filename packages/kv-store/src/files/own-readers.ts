/** For each database that another thread of this process is reading, a promise that resolves when all have ended. */
const readers = new Map<string, Promise<unknown>>();

/** Call this for a long job that reads `database`, such as a backup or a consistency check. `ended` must not reject. */
export function noteReader(database: string, ended: Promise<unknown>): void {
  const all = Promise.all([readers.get(database), ended]).then(() => {
    if (readers.get(database) === all) readers.delete(database);
  });
  readers.set(database, all);
}

export function hasOwnReader(database: string): boolean {
  return readers.has(database);
}

/** Resolves when the jobs that are reading `database` now have ended. */
export function ownReadersEnded(database: string): Promise<unknown> {
  return readers.get(database) ?? Promise.resolve();
}
