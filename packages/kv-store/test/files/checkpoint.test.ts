import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { Checkpoints } from '../../src/files/checkpoint.ts';

test('a connection that runs checkpoints asks macOS for F_FULLFSYNC', () => {
  const db = new Database(':memory:');
  new Checkpoints(db);
  expect(db.pragma('checkpoint_fullfsync', { simple: true })).toBe(1);
  db.close();
});
