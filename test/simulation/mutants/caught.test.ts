import { expect, test } from 'vitest';
import { loadMutant, MUTANTS } from './catalogue.ts';
import { failsScenario } from './scenario.ts';

/** The seeds that seeds.test.ts runs in `npm test`. */
const SEEDS = Array.from({ length: 40 }, (_, i) => i + 1);

test.for(MUTANTS.filter(({ scenario }) => scenario !== undefined))(
  '$name fails its scenario',
  async (mutant) => {
    expect(await failsScenario(mutant)).toBe(true);
  },
);

test.for(MUTANTS.filter(({ scenario }) => scenario === undefined))('$name fails a seed', async (mutant) => {
  const { simulate } = await loadMutant(mutant);
  expect(SEEDS.some((seed) => simulate({ seed }).failure !== null)).toBe(true);
});

test('a scenario passes if the patch is no bug', async () => {
  const harmless = { name: 'no-bug', file: 'vote.ts', edits: [], scenario: 'divided-vote' };
  expect(await failsScenario(harmless)).toBe(false);
});
