import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { replayDirectory } from '../src/replay-directory.ts';
import { Store } from '../src/store.ts';
import { openStore, temporaryDirectory } from './support/fixtures.ts';
import { appendUpTo, copyOf, member } from './support/repairs.ts';

// A data directory whose files are elsewhere, and programs that use SQLite or the directory in other ways too.

/** Opens the directory in a new process, after `before`. Returns `opened`, or the code and the message of the error. */
function openElsewhere(directory: string, before = ''): string {
  const script = `${before}
    const { Store } = await import('../src/store.ts');
    try {
      Store.open(process.argv[1]).close();
      console.log('opened');
    } catch (error) {
      console.log(error.code, error.message);
    }`;
  const args = ['--input-type=module', '--eval', script, directory];
  const { stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  });
  return stdout + stderr;
}

test.for(['log.db', 'state.db'])(
  '%s is refused as a symbolic link, and opens once it is moved back',
  (name) => {
    const source = temporaryDirectory();
    member(30, { directory: source });
    const [directory, otherDisk] = [copyOf(source), temporaryDirectory()];
    const [file, target] = [join(directory, name), join(otherDisk, name)];
    for (const suffix of ['', '-wal']) renameSync(file + suffix, target + suffix);
    symlinkSync(target, file);

    const refusal = new RegExp(`${file} is a symbolic link.* If ${target}-wal exists`);
    expect(() => Store.open(directory, { repairs: true })).toThrow(refusal);
    expect(() => replayDirectory(directory, temporaryDirectory())).toThrow(refusal);
    for (const suffix of ['', '-wal']) renameSync(target + suffix, file + suffix);
    expect(openStore(directory).state.applied.index).toBe(30);
  },
);

test('the directory itself may be a symbolic link', () => {
  const [directory, link] = [temporaryDirectory(), join(temporaryDirectory(), 'link')];
  symlinkSync(directory, link);
  member(30, { directory: link });
  expect(openStore(copyOf(directory)).log.lastLog.index).toBe(30);
});

test('a directory stays locked after its program has tried to open it again', () => {
  const directory = temporaryDirectory();
  member(30, { directory });
  expect(() => Store.open(directory)).toThrow(expect.objectContaining({ code: 'locked' }));
  expect(openElsewhere(directory)).toMatch(/^locked /);
});

test('a stale write-ahead log is refused in a program that has already used better-sqlite3', () => {
  const before = "new (await import('better-sqlite3')).default(':memory:').close();";
  const directory = temporaryDirectory();
  const store = member(30, { directory });
  const crashed = copyOf(directory);
  const oldWal = join(copyOf(directory), 'state.db-wal');
  store.state.apply(appendUpTo(store, 40));
  store.close();
  copyFileSync(oldWal, join(directory, 'state.db-wal'));

  expect(openElsewhere(directory, before)).toMatch(/^damaged .*state\.db-wal/);
  expect(existsSync(join(directory, 'state.db-wal'))).toBe(true);
  expect(openElsewhere(crashed, before)).toBe('opened\n');
  expect(readdirSync(directory).filter((name) => name.includes('.part'))).toEqual([]);
});
