import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ROOT } from './parts.ts';

// Runs .ci/find-programs with a PATH of its own, and a stand-in for micromamba.

const INSTALLS_WEED = `while [ "$1" != --prefix ]; do shift; done
  /bin/mkdir -p "$2/bin"; /bin/cp "$0" "$2/bin/weed"`;

let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'metad-programs-'));
  mkdirSync(join(folder, 'bin'));
  for (const name of ['rm', 'touch']) symlinkSync(`/bin/${name}`, join(folder, 'bin', name));
  return () => rmSync(folder, { recursive: true });
});

function addProgram(name: string, script = ''): void {
  writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}`, { mode: 0o755 });
}

function find(...parts: string[]) {
  const env = { PATH: join(folder, 'bin'), METAD_TEST_PROGRAMS: folder };
  return spawnSync('/bin/bash', [join(ROOT, '.ci/find-programs'), ...parts], { env, encoding: 'utf8' });
}

test.for(['off-site', 'off-site-servers', 'first-year'])('%s gets SeaweedFS, once', (part) => {
  const found = { status: 0, stdout: `:${folder}/seaweedfs-4.18/bin\n` };
  addProgram('micromamba', INSTALLS_WEED);
  expect(find('runbooks', part)).toMatchObject(found);
  addProgram('micromamba', 'exit 1');
  expect(find(part)).toMatchObject(found);
});

test('nothing is installed that is on the PATH, or that no chosen part needs', () => {
  addProgram('weed');
  expect(find('off-site', 'runbooks')).toMatchObject({ status: 0, stdout: '\n' });
});

test('a program that cannot be installed fails the run, and is tried again by the next one', () => {
  expect(find()).toMatchObject({ status: 1, stderr: expect.stringContaining('weed is missing') });
  addProgram('micromamba');
  expect(find('off-site')).toMatchObject({ status: 1, stderr: expect.stringContaining('has no weed') });
  addProgram('micromamba', `${INSTALLS_WEED}; exit 3`);
  expect([find('off-site').status, find('off-site').status]).toEqual([3, 3]);
});
