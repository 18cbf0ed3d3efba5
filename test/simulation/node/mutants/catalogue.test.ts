import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { patched } from '../../mutants/patch.ts';
import { NODE, NODE_MUTANTS } from './catalogue.ts';

test('the mutants have unique names', () => {
  expect(new Set(NODE_MUTANTS.map(({ name }) => name)).size).toBe(NODE_MUTANTS.length);
});

// If this fails, a line that the mutant replaces has changed. Adapt the mutant to it.
test.each(NODE_MUTANTS.map((mutant) => [mutant.name, mutant] as const))('%s can be applied', (_, mutant) => {
  const source = readFileSync(new URL(mutant.file, NODE), 'utf8');
  expect(patched(mutant, source)).not.toBe(source);
});
