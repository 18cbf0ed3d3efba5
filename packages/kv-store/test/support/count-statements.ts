import Database from 'better-sqlite3';
import { vi } from 'vitest';

/** Counts the SQL statements that all connections of this thread run during `act`. */
export async function countStatements(act: () => Promise<unknown>): Promise<number> {
  const db = new Database(':memory:');
  const prototype: Database.Statement = Object.getPrototypeOf(db.prepare('SELECT 1'));
  db.close();
  const spies = (['run', 'get', 'all', 'iterate'] as const).map((method) => vi.spyOn(prototype, method));
  try {
    await act();
    return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}
