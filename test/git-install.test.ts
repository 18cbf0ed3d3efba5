import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

// Preconditions of an installation from a Git URL. system/packages.test.ts does the installation.

const ROOT = join(import.meta.dirname, '..');
const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

test('package.json has no dependencies: they belong in pnpm-workspace.yaml', () => {
  expect(Object.keys(manifest).filter((key) => /dependencies$/i.test(key))).toEqual([]);
});

test.each(['metad', 'metadctl'])('package.json offers the command %s', (name) => {
  const help = execFileSync(join(ROOT, manifest.bin[name]), ['--help'], { encoding: 'utf8' });
  expect(help).toContain(`Usage: ${name} `);
});
