import { Access } from '@metad/metad-api/internal/access';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Grant, NO_GRANT } from '../src/grant.ts';
import { editGrant, type GrantFlags } from '../src/grant-edit.ts';
import { ruleText } from '../src/text.ts';

const ROLE: GrantFlags = { path: [['/role', '/roles/web']] };
const SECRETS: GrantFlags = { forbid: ['/roles/*/secret'] };
const WEB_SECRET = '/roles/web/secret';

const edited = (...edits: readonly GrantFlags[]): Grant => edits.reduce(editGrant, NO_GRANT);
const rulesAfter = (...edits: readonly GrantFlags[]) => edited(...edits).rules?.map(ruleText);
const mayRead = (path: string, ...edits: readonly GrantFlags[]) =>
  Access.ofRules(edited(...edits).rules ?? []).allows(path);

test('a forbidding rule with a wildcard works, in any order', () => {
  for (const edits of [[{ ...ROLE, ...SECRETS }], [ROLE, SECRETS], [SECRETS, ROLE]])
    expect(rulesAfter(...edits)?.sort()).toEqual([
      'allow /roles/web',
      'forbid /roles/*/secret',
      'forbid /roles/web/secret',
    ]);
});

test('an added rule goes with the key or the rule that it was added for', () => {
  expect(rulesAfter(ROLE, SECRETS, { path: [['/role', null]] })).toEqual(['forbid /roles/*/secret']);
  expect(rulesAfter(ROLE, SECRETS, { remove_rule: ['/roles/*/secret'] })).toEqual(['allow /roles/web']);
  expect(edited(ROLE, SECRETS, { remove_rule: [WEB_SECRET] })).toEqual(edited(ROLE, SECRETS));
});

test("the operator's own rule stays, although it equals an added one", () => {
  const own = { forbid: [WEB_SECRET] };
  for (const edits of [
    [ROLE, own, SECRETS],
    [ROLE, SECRETS, own],
    [SECRETS, own, ROLE],
  ])
    expect(mayRead(WEB_SECRET, ...edits, { remove_rule: ['/roles/*/secret'] })).toBe(false);
});

test('only --allow overturns the rule that forbids the same path', () => {
  expect(mayRead(WEB_SECRET, { forbid: [WEB_SECRET] }, { path: [['/key', WEB_SECRET]] })).toBe(false);
  expect(mayRead(WEB_SECRET, ROLE, SECRETS, { allow: [WEB_SECRET] })).toBe(true);
  expect(mayRead(WEB_SECRET, ROLE, SECRETS, { allow: [WEB_SECRET] }, { remove_rule: [WEB_SECRET] })).toBe(
    false,
  );
});

test('an edit of something else leaves the rules alone', () => {
  const rules = [
    { path: '/roles/web', mode: 1 },
    { path: '/roles/*/secret', mode: 0 },
  ] as const;
  expect(editGrant({ ...NO_GRANT, rules }, {}).rules).toEqual(rules);
});

const pathOf = (...names: string[]) =>
  fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 3 }).map((some) => `/${some.join('/')}`);
const [TARGET, PATTERN] = [pathOf('a', 'b'), pathOf('a', 'b', '*', '*')];
const KEY = fc.tuple(fc.constantFrom('/x', '/y'), fc.option(fc.oneof(TARGET, fc.tuple(TARGET, TARGET))));
const EDIT = fc.record(
  {
    path: fc.array(KEY, { maxLength: 2 }),
    allow: fc.array(PATTERN, { maxLength: 1 }),
    forbid: fc.array(PATTERN, { maxLength: 2 }),
    remove_rule: fc.array(PATTERN, { maxLength: 2 }),
  },
  { requiredKeys: [] },
);
const below = (paths: string[]) => paths.flatMap((path) => ['a', 'b', 'c'].map((name) => `${path}/${name}`));
const LEAVES = [below(['']), below(below([''])), below(below(below([''])))].flat();

function covers(pattern: string, path: string): boolean {
  const names = path.split('/');
  return pattern.split('/').every((name, at) => at < names.length && (name === '*' || name === names[at]));
}

test('after any edits, only an exception shows a forbidden path, and nothing is left over', async () => {
  const property = fc.property(fc.array(EDIT, { maxLength: 8 }), (edits) => {
    let grant: Grant = { ...NO_GRANT, rules: [] };
    const forbidden = new Set<string>();
    for (const edit of edits) {
      grant = editGrant(grant, edit);
      for (const path of edit.allow ?? []) forbidden.delete(path);
      for (const path of edit.forbid ?? []) forbidden.add(path);
      for (const path of edit.remove_rule ?? []) forbidden.delete(path);
      const rules = grant.rules ?? [];
      expect(new Set(rules.map(({ path }) => path)).size).toBe(rules.length);
      const allowed = rules.filter(({ mode }) => mode === 1).map(({ path }) => path);
      const access = Access.ofRules(rules);
      const wrong = LEAVES.filter((leaf) => {
        const against = [...forbidden].filter((path) => covers(path, leaf));
        const inFavour = allowed.filter((path) => covers(path, leaf));
        if (against.length === 0) return access.allows(leaf) !== inFavour.length > 0;
        const isExcepted = against.every((path) => inFavour.some((exception) => covers(path, exception)));
        return access.allows(leaf) && !isExcepted;
      });
      expect(wrong).toEqual([]);
    }
    const forbidsIn = (flags: GrantFlags) =>
      editGrant(grant, flags).rules?.flatMap(({ path, mode }) => (mode === 0 ? [path] : []));
    expect(forbidsIn({ remove_rule: [...forbidden] })).toEqual([]);
    const allowing = (grant.rules ?? []).filter(({ mode }) => mode === 1).map(({ path }) => path);
    expect(new Set(forbidsIn({ remove_rule: allowing }))).toEqual(forbidden);
  });
  await fc.assert(property, { numRuns: 1500 });
});
