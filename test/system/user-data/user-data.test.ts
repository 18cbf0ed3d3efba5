import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bootWarnings } from '../../../packages/metad-api/src/boot/warnings.ts';
import { finish } from '../../../packages/metad-api/src/steps.ts';
import { seeds } from '../../effort.ts';
import { CLOUD_IMAGE, debianRoot } from '../debian.ts';
import { sh } from '../shell.ts';
import { changedSamples, GOOD_SAMPLES, type Sample } from './samples.ts';

// The cloud-init of Debian 12 and 13 gets the same user-data as our checks.

const CONSUME = readFileSync(join(import.meta.dirname, 'consume.py'), 'utf8');
/** cloud-init and its scripts get a read-only root, an empty /run, and no network. */
const ISOLATED = `
  mount --bind -o ro "$0" "$0"
  mount -t tmpfs tmpfs "$0/run"
  mount -t proc proc "$0/proc"
  exec chroot "$0" env LANG=C.UTF-8 python3 -B -c "$1"`;

/** These warnings are about a single value that is lost or changed, which the effects need not show. */
const ABOUT_A_VALUE = /has a key twice|not rendered by jinja|outside of ASCII|no-break space/;

interface Outcome {
  readonly effects: readonly string[];
  /** Its warnings and exceptions. */
  readonly complaints: readonly string[];
}

async function consume(suite: string, samples: readonly Sample[]): Promise<Outcome[]> {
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

async function compare(samples: readonly Sample[]) {
  const releases = [await consume('bookworm', samples), await consume('trixie', samples)];
  return samples.map(({ bytes, changed, effects }, i) => {
    const outcomes = releases.flatMap((release) => release[i] ?? []);
    return {
      changed,
      warnings: finish(bootWarnings((name) => (name === 'user-data' ? bytes : undefined))),
      lost: effects.filter((effect) => outcomes.some((outcome) => !outcome.effects.includes(effect))),
      complaints: outcomes.flatMap(({ complaints }) => complaints),
    };
  });
}

test('cloud-init uses each part of the good files, and they get no warning', async () => {
  for (const result of await compare(GOOD_SAMPLES))
    expect(result).toEqual({ changed: [], warnings: [], lost: [], complaints: [] });
});

test.for(seeds(4))(
  'a changed file gets a warning if cloud-init loses a part of it (seed %i)',
  async (seed) => {
    const results = await compare(changedSamples(seed, 500));
    const [harmed, whole] = [
      results.filter(({ lost }) => lost.length > 0),
      results.filter(({ lost, complaints }) => lost.length + complaints.length === 0),
    ];
    const missed = harmed.filter(({ warnings }) => warnings.length === 0);
    const falseAlarms = whole.filter(({ warnings }) => warnings.some((one) => !ABOUT_A_VALUE.test(one)));
    expect({ missed, falseAlarms }).toEqual({ missed: [], falseAlarms: [] });
    expect(Math.min(harmed.length, whole.length)).toBeGreaterThan(100);
  },
);
