import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { editDistance, suggestionFor } from '../../src/config/source.ts';

test('counts inserted, deleted, replaced and swapped letters', () => {
  expect(editDistance('listen', 'listen')).toBe(0);
  expect(editDistance('listn', 'listen')).toBe(1);
  expect(editDistance('listen', 'listn')).toBe(1);
  expect(editDistance('lixten', 'listen')).toBe(1);
  expect(editDistance('lsiten', 'listen')).toBe(1);
  expect(editDistance('', 'abc')).toBe(3);
  expect(editDistance('kitten', 'sitting')).toBe(3);
});

test('the distance is symmetric, zero only for equal words, and at most the length of the longer word', async () => {
  const word = fc.string({ maxLength: 12, unit: fc.constantFrom('a', 'b', '_') });
  await fc.assert(
    fc.property(word, word, (a, b) => {
      const distance = editDistance(a, b);
      expect(distance).toBe(editDistance(b, a));
      expect(distance === 0).toBe(a === b);
      expect(distance).toBeLessThanOrEqual(Math.max(a.length, b.length));
    }),
  );
});

test('suggests the most similar name, or none', () => {
  const known = ['listen', 'listen_manage', 'listen_cluster', 'id', 'xff'];
  expect(suggestionFor('listen_manager', known)).toBe('listen_manage');
  expect(suggestionFor('lisen', known)).toBe('listen');
  expect(suggestionFor('xf', known)).toBe('xff');
  expect(suggestionFor('backend', known)).toBeNull();
});
