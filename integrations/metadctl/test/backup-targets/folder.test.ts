import fs, { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Folder } from '../../src/backup-targets/folder.ts';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-folder-'));
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(dir, { recursive: true });
});

/** Only folders are synced by this function. */
function failSyncs(code: string): void {
  vi.spyOn(fs, 'fsyncSync').mockImplementation(() => {
    throw Object.assign(new Error(code), { code, syscall: 'fsync' });
  });
  syncBuiltinESMExports();
}

test("a share that can't sync a folder takes backups, but an I/O error is a failure", async () => {
  const folder = new Folder(join(dir, 'new', 'backups'));
  const store = (name: string) => folder.store(name, Readable.from([Buffer.from('abc')]));
  failSyncs('EINVAL');
  folder.create();
  expect([await store('one'), readdirSync(folder.location)]).toEqual([3, ['one']]);
  failSyncs('EIO');
  await expect(store('two')).rejects.toThrow(/backups: EIO; check this disk/);
});

test('a name that a crash has left empty is replaced, and then stays', async () => {
  writeFileSync(join(dir, '.metad-place'), '');
  const name = await new Folder(dir).placeName([]);
  expect([name.startsWith(`${dir}/@`), await new Folder(dir).placeName([name])]).toEqual([true, name]);
});
