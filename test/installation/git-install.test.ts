import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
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
