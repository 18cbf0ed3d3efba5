import type { AccessRule, Leaf } from '@metad/kv-store';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { answerKey } from '../../../src/core/read/answer-keys.ts';
import { Access } from '../../../src/core/view/access.ts';
import type { Entitlement } from '../../../src/core/view/entitlements.ts';
import { readMapping } from '../../../src/core/view/mapping.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { readWhole, renderWhole } from '../../support/whole-reads.ts';

const FORM = { format: 'json', pretty: false } as const;

const name = fc.constantFrom('a', 'b', 'self');
const path = fc.array(name, { maxLength: 3 }).map((names) => `/${names.join('/')}`);
const leafPath = fc.array(name, { minLength: 1, maxLength: 4 }).map((names) => `/${names.join('/')}`);
const ruleList = fc.uniqueArray(
  fc.record({
    path: fc.array(fc.oneof(name, fc.constant('*')), { maxLength: 3 }).map((names) => `/${names.join('/')}`),
    mode: fc.constantFrom(0 as const, 1 as const),
  }),
  { selector: (rule) => rule.path, maxLength: 4 },
);
const target = fc.oneof(
  path,
  fc.array(path, { minLength: 2, maxLength: 3 }).map((layers) => JSON.stringify(layers)),
);
const mapping = fc.uniqueArray(fc.tuple(fc.constantFrom('/ip/k', '/ip/l', '/ip/g/x'), target), {
  selector: ([key]) => key,
  maxLength: 3,
});
const client = fc.tuple(fc.option(ruleList), mapping);
const asked = fc.oneof(
  path,
  fc.constantFrom('/', '/self', '/self/k', '/self/l', '/self/k/a', '/self/g', '/self/g/x', '/self/none'),
);

let entitlements = 0;

function entitlementOf(rules: readonly AccessRule[] | null, mapped: readonly Leaf[]): Entitlement {
  entitlements += 1;
  const read = readMapping('/ip', mapped);
  const targets = read?.flatMap((key) => key.targets) ?? null;
  const access = rules ? Access.ofRules(rules) : targets && Access.ofTargets(targets);
  return { id: entitlements, access, mapping: read, hasRules: rules !== null };
}

test('reads with equal keys have equal answers, whichever client sends them', async () => {
  const replica = new InProcessReplica();
  const leaves = fc.array(fc.tuple(leafPath, fc.string({ maxLength: 3 })), { maxLength: 12 });
  const clients = fc.array(client, { minLength: 2, maxLength: 5 });
  let shared = 0;
  await fc.assert(
    fc.property(
      leaves,
      clients,
      fc.array(asked, { minLength: 1, maxLength: 6 }),
      (stored, everybody, paths) => {
        const everything = stored.map(([at, value]): Leaf => [at, value.toWellFormed()]);
        replica.applyAll([{ type: 'replace', tree: 'data', path: '/', leaves: everything }]);
        const answers = new Map<string, string>();
        replica.state.read((view) => {
          for (const [rules, mapped] of everybody) {
            const entitlement = entitlementOf(rules, mapped);
            for (const at of paths) {
              const found = readWhole(view, entitlement, at);
              const answer = found.type === 'missing' ? 'missing' : renderWhole(found, FORM);
              const key = answerKey(entitlement, { path: at, form: FORM });
              const known = answers.get(key);
              if (known !== undefined) shared += 1;
              expect(known ?? answer).toBe(answer);
              answers.set(key, answer);
            }
          }
        });
      },
    ),
    { numRuns: 1500 },
  );
  replica.close();
  expect(shared).toBeGreaterThan(500);
});

test('clients with different rules share the answer for a path that all of them see completely', () => {
  const question = { path: '/self/k', form: FORM };
  const open = (own: string): Entitlement =>
    entitlementOf(
      [
        { path: '/a', mode: 1 },
        { path: own, mode: 1 },
      ],
      [['/ip/k', '/a']],
    );
  expect(answerKey(open('/nodes/1'), question)).toBe(answerKey(open('/nodes/2'), question));
  const closed = entitlementOf(
    [
      { path: '/a', mode: 1 },
      { path: '/a/b', mode: 0 },
    ],
    [['/ip/k', '/a']],
  );
  expect(answerKey(closed, question)).not.toBe(answerKey(open('/nodes/1'), question));
});
