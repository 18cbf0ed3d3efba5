import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PidFile, PidFileError } from '../../src/process/pid-file.ts';

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'metad-pid-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('contains the process id until it is removed, and replaces an old file', () => {
  const file = join(scratch(), 'metad.pid');
  writeFileSync(file, '123456789\n');
  const pidFile = new PidFile(file);
  pidFile.reserve();
  expect(readFileSync(file, 'utf8')).toBe(`${process.pid}\n`);
  pidFile.remove();
  expect(existsSync(file)).toBe(false);
});

test('a link is not followed', () => {
  const directory = scratch();
  const victim = join(directory, 'victim');
  writeFileSync(victim, 'precious');
  symlinkSync(victim, join(directory, 'metad.pid'));
  expect(() => new PidFile(join(directory, 'metad.pid')).reserve()).toThrow(PidFileError);
  expect(readFileSync(victim, 'utf8')).toBe('precious');
});

test.for([
  ['another running process', process.ppid, process.ppid],
  ['the same id, as in another container', process.pid, null],
] as const)('a file that names %s is replaced only by a node that is up', ([, pid, named]) => {
  const file = join(scratch(), 'metad.pid');
  writeFileSync(file, `${pid}`);
  const pidFile = new PidFile(file);
  pidFile.reserve();
  pidFile.remove();
  expect(readFileSync(file, 'utf8')).toBe(`${pid}`);
  expect(pidFile.acquire()).toBe(named);
  expect(readFileSync(file, 'utf8')).toBe(`${process.pid}\n`);
});
