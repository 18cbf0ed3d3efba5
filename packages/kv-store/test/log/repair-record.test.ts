import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { encodeRepairRecord, readRepairRecord } from '../../src/log/repair-record.ts';

test.each([
  ['state.db was deleted or replaced while the node ran', 'deletedFile'],
  ['its rows differ', undefined],
])('a repair that release 0.7.0 recorded as "%s" has the cause %s', (reason, cause) => {
  const db = new Database(':memory:').exec('CREATE TABLE repair (record TEXT, checksum INTEGER)');
  const record = { ...readRepairRecord('log.db', db), lastRepair: { time: 1, reason } };
  db.prepare('INSERT INTO repair VALUES (?, ?)').run(...encodeRepairRecord(record));
  expect(readRepairRecord('log.db', db).lastRepair).toEqual({ time: 1, reason, cause });
  db.close();
});
