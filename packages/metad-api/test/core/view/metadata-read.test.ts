import type { AccessRule, Command, Leaf } from '@metad/kv-store';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { Access } from '../../../src/core/view/access.ts';
import type { Entitlement } from '../../../src/core/view/entitlements.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { readWhole } from '../../support/whole-reads.ts';

const path = fc
  .array(fc.constantFrom('a', 'b', 'c', 'a-b'), { minLength: 1, maxLength: 4 })
  .map((names) => `/${names.join('/')}`);
const rulePath = fc
  .array(fc.constantFrom('a', 'b', '*'), { maxLength: 3 })
  .map((names) => `/${names.join('/')}`);
const rules: fc.Arbitrary<AccessRule[]> = fc.uniqueArray(
  fc.record({ path: rulePath, mode: fc.constantFrom(0 as const, 1 as const) }),
  { selector: (rule) => rule.path, maxLength: 6 },
);

test('a read returns exactly the readable leaves, in order', async () => {
  const replica = new InProcessReplica();
  onTestFinished(() => replica.close());
  await fc.assert(
    fc.property(
      // Enough leaves for more than one page.
      fc.array(fc.tuple(path, fc.string()), { maxLength: 60, size: 'max' }),
      rules,
      fc.oneof(path, fc.constant('/')),
      (leaves, list, asked) => {
        const command: Command = {
          type: 'replace',
          tree: 'data',
          path: '/',
          leaves: leaves.map(([at, value]): Leaf => [at, value.toWellFormed()]),
        };
        replica.applyAll([command]);
        const access = Access.ofRules(list);
        const entitlement: Entitlement = { id: 1, access, mapping: null, hasRules: true };
        replica.state.read((view) => {
          const expected = view.leaves('data', asked).filter(([leaf]) => access.allows(leaf));
          const found = readWhole(view, entitlement, asked);
          const [first] = expected;
          if (first?.[0] === asked) expect(found).toEqual({ type: 'leaf', value: first[1] });
          else if (first === undefined && asked !== '/') expect(found).toEqual({ type: 'missing' });
          else {
            const relative = expected.map(([leaf, value]) => [
              asked === '/' ? leaf : leaf.slice(asked.length),
              value,
            ]);
            expect(found).toEqual({ type: 'tree', leaves: relative, emptyTrees: [] });
          }
        });
      },
    ),
    { numRuns: 300 },
  );
});
