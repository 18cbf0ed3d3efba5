import { expect, test } from 'vitest';
import { describeUnlisted } from '../src/differences.ts';

test('a version without a list of changes is described with the reason', () => {
  const entry = { version: 7, time: '', author: '', undo: true, changed: null };
  expect(describeUnlisted(entry)).toBe('too many changes to list');
  expect(describeUnlisted({ ...entry, trimmed: true })).toBe('changes that the history no longer lists');
  expect(describeUnlisted({ ...entry, undo: false })).toBe('changes that the history did not keep');
});
