import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '..');

export const { version: VERSION } = readManifest('packages/cluster-api/package.json');

/** By the names that Node.js uses, with those of Debian and GCC. */
export const ARCHITECTURES = {
  x64: { debian: 'amd64', triplet: 'x86_64-linux-gnu' },
  arm64: { debian: 'arm64', triplet: 'aarch64-linux-gnu' },
};

export function readManifest(path) {
  return JSON.parse(readFileSync(join(ROOT, path), 'utf8'));
}

/** Runs a program to its end and returns its output. Throws if it fails. */
export function run(command, args, options = {}) {
  return execFileSync(command, args, {
    cwd: ROOT,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    ...options,
  });
}

/** Lets everybody read the files, and only their owner write them, whatever the umask of the checkout. */
export function normalizeModes(dir) {
  run('chmod', ['-R', 'u=rwX,go=rX', dir]);
}
