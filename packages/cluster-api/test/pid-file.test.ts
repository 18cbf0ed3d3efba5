import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PidFileError, writePidFile } from '../src/base/process/text-file.ts';

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'metad-pid-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('contains the process id until it is removed, and replaces an old file', () => {
  const file = join(scratch(), 'metad.pid');
  writeFileSync(file, '123456789\n');
  const remove = writePidFile(file);
  expect(readFileSync(file, 'utf8')).toBe(`${process.pid}\n`);
  remove();
  expect(existsSync(file)).toBe(false);
});

test('a link is not followed', () => {
  const directory = scratch();
  const victim = join(directory, 'victim');
  writeFileSync(victim, 'precious');
  symlinkSync(victim, join(directory, 'metad.pid'));
  expect(() => writePidFile(join(directory, 'metad.pid'))).toThrow(PidFileError);
  expect(readFileSync(victim, 'utf8')).toBe('precious');
});
