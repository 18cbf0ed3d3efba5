import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { combineCommands, type TreeCommand } from '../../src/commands/combine-commands.ts';

test('replacements have the same net change with and without the shortcut for siblings', async () => {
  const branch = fc.constantFrom('/n/a', '/n/b', '/n/c', '/n/d', '/n/ab', '/n/a/x', '/n');
  const replace = branch.chain((path) => {
    const leaf = fc.oneof({ arbitrary: fc.constantFrom(`${path}/x`, `${path}/y`, path), weight: 8 }, branch);
    const leaves = fc.array(fc.tuple(leaf, fc.constantFrom('1', '2')), { maxLength: 3 });
    return leaves.map((leaves): TreeCommand => ({ type: 'replace', tree: 'data', path, leaves }));
  });
  const NO_SHORTCUT: TreeCommand = { type: 'merge', tree: 'data', leaves: [] };
  const property = fc.property(fc.array(replace, { minLength: 2, maxLength: 3 }), (commands) => {
    expect(combineCommands(commands)).toEqual(combineCommands([...commands, NO_SHORTCUT]));
  });
  await fc.assert(property, { numRuns: 1000 });
});
