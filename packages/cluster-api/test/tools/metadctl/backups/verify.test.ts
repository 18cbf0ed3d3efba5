import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSnapshot, encodeCommand, Store, writeOf } from '@metad/kv-store';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { verify } from '../../../../src/tools/metadctl/backups/verify.ts';

// Compares backups of nodes that have applied the same log. A row that was changed outside of the log must be found.

interface Sqlite {
  exec(sql: string): unknown;
  close(): void;
}
const require = createRequire(new URL('../../../../../kv-store/package.json', import.meta.url));
const Database = require('better-sqlite3') as new (file: string) => Sqlite;

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-verify-'));
});

afterEach(() => rmSync(dir, { recursive: true }));

/** Takes a backup of a node after a number of writes. `sql` then changes its rows directly. */
function backup(name: string, writes: number, sql = ''): string {
  const store = Store.open(join(dir, `${name}-data`));
  for (let index = 1; index <= writes; index += 1) {
    const leaves = [[`/a/${index}`, `value ${index}`]] as const;
    const data = encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves }]));
    const payload = { type: 'command', data } as const;
    store.state.apply([{ term: term(1), leader: nodeId(1), index: logIndex(index), payload }]);
  }
  const { stateFile } = store;
  store.close();
  const state = join(dir, `${name}-state.db`);
  copyFileSync(stateFile, state);
  const db = new Database(state);
  db.exec(sql);
  db.close();
  const file = join(dir, name);
  buildSnapshot({ stateFile: state, to: file, cluster: 'one' });
  return file;
}

async function lines(...files: readonly string[]): Promise<string> {
  const printed: string[] = [];
  await verify(
    files,
    {},
    {
      print: (text) => printed.push(text),
      interruption: () => new AbortController().signal,
    },
  );
  return printed.join('\n');
}

test('backups of equal nodes are equal', async () => {
  const output = await lines(backup('one', 3), backup('two', 3), backup('three', 3));
  expect(output).toContain('all 3 backups have the same data');
  expect(new Set(output.match(/content +\w{64}/g)).size).toBe(1);
});

test('a value that was edited in one database is found', async () => {
  const edit = "UPDATE data SET value = 'edited' WHERE path = '/a/2'";
  await expect(lines(backup('one', 3), backup('two', 3, edit))).rejects.toThrow(
    /one and \S+two differ in their content, although both are at index 3 of term 1/,
  );
});

test('backups at different log indexes cannot be compared', async () => {
  await expect(lines(backup('one', 3), backup('two', 4))).rejects.toThrow(
    /index 3 .*index 4 .*while no client writes/,
  );
});
