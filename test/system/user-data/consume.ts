import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { CLOUD_IMAGE, debianRoot } from '../debian.ts';
import { sh } from '../shell.ts';

const CONSUME = readFileSync(join(import.meta.dirname, 'consume.py'), 'utf8');
/** cloud-init and its scripts get a read-only root, an empty /run, and no network. */
const ISOLATED = `
  mount --bind -o ro "$0" "$0"
  mount -t tmpfs tmpfs "$0/run"
  mount -t proc proc "$0/proc"
  exec chroot "$0" env LANG=C.UTF-8 python3 -B -c "$1"`;

interface Outcome {
  readonly effects: readonly string[];
  /** The merged cloud-config. */
  readonly config: unknown;
  /** Its warnings and exceptions. */
  readonly complaints: readonly string[];
}

/** Gives each file to the cloud-init of a Debian release. */
export async function consume(
  suite: string,
  samples: readonly { readonly bytes: Buffer }[],
): Promise<Outcome[]> {
  const folder = mkdtempSync(join(tmpdir(), 'user-data-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const input = join(folder, 'files.json');
  writeFileSync(input, JSON.stringify(samples.map(({ bytes }) => bytes.toString('base64'))));
  const root = await debianRoot(suite, CLOUD_IMAGE);
  const script = 'unshare --net --mount --pid --fork bash -ec "$1" "$2" "$3" < "$4"';
  const lines = (await sh(script, ISOLATED, root, CONSUME, input)).trim().split('\n');
  expect(lines).toHaveLength(samples.length);
  return lines.map((line) => JSON.parse(line));
}
