import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Groups } from '../../src/core/compact-set.ts';

const ITEMS = [{ id: 0 }, { id: 1 }, { id: 2 }];

test('groups behave like a map of sets, and keep no empty one', async () => {
  const step = fc.tuple(
    fc.constantFrom('add', 'delete'),
    fc.constantFrom('a', 'b'),
    fc.constantFrom(...ITEMS),
  );
  const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
    const groups = new Groups<string, object>();
    const model = { a: new Set(), b: new Set() };
    for (const [action, key, item] of steps) {
      groups[action](key, item);
      model[key][action](item);
      expect([...groups.get(key)]).toEqual([...model[key]]);
      const filled = (['a', 'b'] as const).filter((name) => model[name].size > 0);
      expect([[...groups.keys()].sort(), groups.isEmpty]).toEqual([filled, filled.length === 0]);
    }
  });
  await fc.assert(property);
});

test.for([1, 3])('each of %d items is visited once, although the visit removes it', (count) => {
  const groups = new Groups<string, object>();
  for (const item of ITEMS.slice(0, count)) groups.add('a', item);
  const visited = [];
  for (const item of groups.get('a')) {
    visited.push(item);
    groups.delete('a', item);
  }
  expect([visited, groups.isEmpty]).toEqual([ITEMS.slice(0, count), true]);
});
