import { createRequire } from 'node:module';

/** The part of better-sqlite3 that the tests use. */
export interface Sqlite {
  prepare(sql: string): {
    run(...values: unknown[]): unknown;
    all(...values: unknown[]): unknown[];
    pluck(): { get(): unknown; all(): unknown[] };
  };
  close(): void;
}

// better-sqlite3 is a dependency of kv-store.
const kvStore = createRequire(new URL('../../packages/kv-store/package.json', import.meta.url));

/**
 * Opens the state of a node, even while it runs. Never open its log this way: closing it would release the
 * node's lock.
 */
export const Database = kvStore('better-sqlite3') as new (
  file: string,
  options?: { readonly readonly: boolean; readonly timeout?: number },
) => Sqlite;
