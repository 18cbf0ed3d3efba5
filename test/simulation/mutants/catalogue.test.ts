import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { CORE, loadMutant, MUTANTS } from './catalogue.ts';
import type { Mutant } from './mutant.ts';
import { patched } from './patch.ts';

const [first] = MUTANTS;
if (first === undefined) throw new Error('there are no mutants');

describe('the catalogue', () => {
  test('contains at least 24 bugs with unique names', () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(24);
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });

  test.each(MUTANTS.map((mutant) => [mutant.name, mutant] as const))(
    '%s can be applied and is described',
    (_, mutant) => {
      const source = readFileSync(new URL(`src/${mutant.file}`, CORE), 'utf8');
      expect(patched(mutant, source)).not.toBe(source);
      expect(mutant.name).toMatch(/^[a-z]+(-[a-z]+)+$/);
      for (const text of [mutant.story, mutant.breaks, mutant.seen, mutant.noticedBy]) {
        expect(text.length).toBeGreaterThan(10);
      }
    },
  );
});

// caught.test.ts runs all mutants.
test('a mutant does not affect the real core', async () => {
  const real = await import('@metad/raft-core/simulation');
  const { simulate } = await loadMutant(first);
  expect(simulate({ seed: 1 }).failure).not.toBeNull();
  expect(real.simulate({ seed: 1 }).failure).toBeNull();
});

describe('an invalid patch is refused:', () => {
  const broken = (name: string, edits: Mutant['edits']): Mutant => ({ ...first, name, edits });

  test('its text is missing', async () => {
    const mutant = broken('text-is-gone', [{ from: 'no such text', to: '' }]);
    await expect(loadMutant(mutant)).rejects.toThrow('found 0 times');
  });

  test('its text occurs twice', async () => {
    const mutant = broken('text-is-there-twice', [{ from: 'state', to: 'estate' }]);
    await expect(loadMutant(mutant)).rejects.toThrow('expected once');
  });

  test('its result is not a valid program', async () => {
    const edits = first.edits.map(({ from }) => ({ from, to: '}' }));
    await expect(loadMutant(broken('no-program', edits))).rejects.toThrow('mutant no-program does not load');
  });
});
