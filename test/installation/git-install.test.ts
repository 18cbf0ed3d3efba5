import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

// Preconditions of an installation from a Git URL. system/packages.test.ts does the installation.

const ROOT = join(import.meta.dirname, '../..');
const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

test('package.json has no dependencies: they belong in pnpm-workspace.yaml', () => {
  expect(Object.keys(manifest).filter((key) => /dependencies$/i.test(key))).toEqual([]);
});

test.each(['metad', 'metadctl'])('package.json offers the command %s', (name) => {
  const help = execFileSync(join(ROOT, manifest.bin[name]), ['--help'], { encoding: 'utf8' });
  expect(help).toContain(`Usage: ${name} `);
});

test('the build announces itself on the terminal, and also runs without one', () => {
  const dir = mkdtempSync(join(tmpdir(), 'metad-prepare-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const clone = join(dir, 'tmp/git-clone');
  mkdirSync(clone, { recursive: true });
  // This stand-in ends the script where the build would begin.
  writeFileSync(join(dir, 'npm'), '#!/bin/sh\nexit 42\n', { mode: 0o755 });
  const env = { PATH: `${dir}:${process.env.PATH}`, npm_package_name: 'metad', npm_package_resolved: clone };
  const options = { cwd: clone, env, encoding: 'utf8' } as const;
  const prepare = join(ROOT, 'release/git/prepare');

  const onTerminal = spawnSync('script', ['-qec', `sh '${prepare}' > /dev/null 2>&1`, '/dev/null'], options);
  expect(onTerminal).toMatchObject({ status: 42, stdout: expect.stringContaining('Building metad') });
  expect(spawnSync('setsid', ['--wait', 'sh', prepare], options)).toMatchObject({ status: 42, stderr: '' });
});

test('the program can be packaged, with the console and a notice for each bundled library', () => {
  const dir = mkdtempSync(join(tmpdir(), 'metad-staged-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const stage = "await (await import('./release/program.mjs')).stageProgram(process.argv[1])";
  execFileSync(process.execPath, ['--input-type=module', '--eval', stage, dir], { cwd: ROOT });
  const notices = readFileSync(join(dir, 'THIRD-PARTY-NOTICES.txt'), 'utf8');
  expect(notices).toMatch(/^@hono\/zod-openapi \S+ \(MIT\)\n\nMIT License/m);
  for (const name of ['preact', 'uplot', 'diff', '@tanstack/virtual-core'])
    expect(notices).toMatch(new RegExp(`^${name} \\d`, 'm'));
  expect(readFileSync(join(dir, 'dist/console/index.html'), 'utf8')).toContain('./console.js');
});
