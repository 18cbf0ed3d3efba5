import { expect, test } from 'vitest';
import { finish } from '../../../packages/metad-api/src/core/steps.ts';
import { bootWarnings } from '../../../packages/metad-api/src/vm/boot-files/warnings.ts';
import { seeds } from '../../runner/effort.ts';
import { consume } from './consume.ts';
import { changedSamples, GOOD_SAMPLES, type Sample } from './samples.ts';

// The cloud-init of Debian 12 and 13 gets the same user-data as our checks.

/** These warnings are about a single value that is lost or changed, which the effects need not show. */
const ABOUT_A_VALUE = /has a key twice|not rendered by jinja|outside of ASCII|no-break space/;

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
    const results = await compare(await changedSamples(seed, 500));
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
