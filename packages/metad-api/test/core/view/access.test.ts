import type { AccessRule } from '@metad/kv-store';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Access } from '../../../src/core/view/access.ts';

const names = fc.constantFrom('a', 'b', 'c');
const paths = fc.array(names, { maxLength: 4 }).map((segments) => `/${segments.join('/')}`);
const rulePaths = fc
  .array(fc.constantFrom('a', 'b', '*'), { maxLength: 4 })
  .map((segments) => `/${segments.join('/')}`);
const ruleLists = fc.uniqueArray(
  fc.record({ path: rulePaths, mode: fc.constantFrom(0 as const, 1 as const) }),
  { selector: (rule) => rule.path, maxLength: 8 },
);

/** A naive model of access rules: compares all matching rules in pairs. */
function naive(rules: readonly AccessRule[], path: string): AccessRule | null {
  const names = split(path);
  let best: AccessRule | null = null;
  for (const rule of rules) {
    const pattern = split(rule.path);
    const matches =
      pattern.length <= names.length && pattern.every((name, i) => name === '*' || name === names[i]);
    if (matches && (best === null || beats(split(rule.path), split(best.path)))) best = rule;
  }
  return best;
}

function beats(a: string[], b: string[]): boolean {
  for (let level = 0; level < Math.min(a.length, b.length); level += 1) {
    if (a[level] !== b[level]) return b[level] === '*';
  }
  return a.length > b.length;
}

const split = (path: string): string[] => path.split('/').filter((name) => name !== '');
const isBelow = (path: string, ancestor: string): boolean =>
  ancestor === '/' || path === ancestor || path.startsWith(`${ancestor}/`);

describe('the winning rule', () => {
  test('agrees with a naive model, for any rules and paths', async () => {
    await fc.assert(
      fc.property(ruleLists, paths, (rules, path) => {
        const expected = naive(rules, path);
        const access = Access.ofRules(rules);
        expect(access.allows(path)).toBe(expected?.mode === 1);
        const index = expected === null ? -1 : rules.indexOf(expected);
        const ruling = expected && { path: expected.path, allows: expected.mode === 1, index };
        expect(access.decidingRule(path)).toEqual(ruling);
      }),
      { numRuns: 5000 },
    );
  });

  test('is the same for one path as in a walk of the tree, with profiles and names that begin alike', async () => {
    const pathsOf = (...names: string[]) =>
      fc.array(fc.constantFrom(...names), { maxLength: 4 }).map((segments) => `/${segments.join('/')}`);
    const anyPath = pathsOf('a', 'ab', 'b', '*');
    const rules = fc.array(fc.record({ path: anyPath, mode: fc.constantFrom(0, 1) }), { maxLength: 8 });
    const profiles = fc.array(
      anyPath.filter((path) => path !== '/'),
      { maxLength: 2 },
    );
    await fc.assert(
      fc.property(rules, profiles, anyPath, (rules, profiles, path) => {
        const access = Access.ofRules(rules, profiles);
        expect(access.decidingRule(path)).toBe(access.match(path).rule);
      }),
      { numRuns: 5000 },
    );
  });

  test('is found among any number of neighbours', () => {
    const all = Array.from({ length: 20 }, (_, n) => ({ path: `/a/${n}`, mode: n % 2 ? 0 : 1 }) as const);
    for (let count = 0; count <= all.length; count += 1) {
      const rules = all.slice(0, count);
      const access = Access.ofRules([...rules, ...rules]);
      const allowed = rules.filter(({ mode }) => mode === 1).map(({ path }) => path);
      expect(all.map(({ path }) => path).filter((path) => access.allows(path))).toEqual(allowed);
      expect(access.searchPaths('/')).toEqual(allowed);
    }
  });

  test('does not depend on the order of the list', async () => {
    await fc.assert(
      fc.property(ruleLists, paths, (rules, path) => {
        expect(Access.ofRules([...rules].reverse()).allows(path)).toBe(Access.ofRules(rules).allows(path));
      }),
    );
  });

  test('a wildcard in a target is an ordinary name', () => {
    const access = Access.ofTargets(['/nodes/*']);
    expect(access.allows('/nodes/*/x')).toBe(true);
    expect(access.allows('/nodes/1')).toBe(false);
  });

  test('names such as __proto__ are ordinary names', () => {
    const access = Access.ofRules([{ path: '/a', mode: 1 }]);
    expect(access.allows('/__proto__')).toBe(false);
    expect(Access.ofRules([{ path: '/__proto__', mode: 1 }]).allows('/__proto__/x')).toBe(true);
  });
});

describe('results for whole subtrees', () => {
  test('allowsAllBelow is right for every path in the subtree', async () => {
    await fc.assert(
      fc.property(ruleLists, paths, fc.array(paths), (rules, top, leaves) => {
        const access = Access.ofRules(rules);
        const common = access.allowsAllBelow(top);
        for (const leaf of leaves.filter((path) => isBelow(path, top))) {
          if (common !== null) expect(access.allows(leaf)).toBe(common);
        }
      }),
      { numRuns: 2000 },
    );
  });

  test('every readable leaf is at or below a search path, and all search paths are below the requested path', async () => {
    await fc.assert(
      fc.property(ruleLists, paths, fc.array(paths), (rules, top, leaves) => {
        const access = Access.ofRules(rules);
        const searched = access.searchPaths(top);
        for (const one of searched) {
          expect(isBelow(one, top)).toBe(true);
          expect(searched.filter((other) => isBelow(one, other))).toEqual([one]);
        }
        for (const leaf of leaves.filter((path) => isBelow(path, top) && access.allows(path))) {
          expect(searched.some((one) => isBelow(leaf, one))).toBe(true);
        }
      }),
      { numRuns: 2000 },
    );
  });

  test('only branches with readable leaves are searched', () => {
    const access = Access.ofRules([
      { path: '/', mode: 0 },
      { path: '/nodes/7', mode: 1 },
      { path: '/apps/*/env', mode: 1 },
    ]);
    expect([...access.searchPaths('/')].sort()).toEqual(['/apps', '/nodes/7']);
    expect(access.searchPaths('/nodes/8')).toEqual([]);
  });

  test('the search scales with the number of rules', () => {
    const rules = Array.from({ length: 3000 }, (_, i): AccessRule => ({ path: `/n/${i}/x`, mode: 1 }));
    expect(Access.ofRules(rules).searchPaths('/n')).toEqual(rules.map(({ path }) => path));
  });

  test('rules that change nothing do not make a branch look mixed', () => {
    expect(Access.ofTargets(['/hosts', '/hosts/i-7']).allowsAllBelow('/hosts')).toBe(true);
  });
});
