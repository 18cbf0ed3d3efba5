import { basename } from 'node:path';
import { onTestFinished } from 'vitest';
import { Database } from './sqlite.ts';

export interface Executed {
  readonly sql: string;
  /** The name of the database file. */
  readonly file: string;
  readonly isReader: boolean;
}

/** Lists the SQL statements that this thread executes, until the test ends. The caller may empty the list. */
export function recordStatements(): Executed[] {
  const db = new Database(':memory:');
  const prototype = Object.getPrototypeOf(db.prepare('SELECT 1'));
  db.close();
  const executed: Executed[] = [];
  for (const method of ['run', 'get', 'all', 'iterate']) {
    const original = prototype[method];
    prototype[method] = function (...values: unknown[]) {
      const { name, readonly } = this.database;
      executed.push({ sql: this.source, file: basename(name), isReader: readonly });
      return original.apply(this, values);
    };
    onTestFinished(() => {
      prototype[method] = original;
    });
  }
  return executed;
}
