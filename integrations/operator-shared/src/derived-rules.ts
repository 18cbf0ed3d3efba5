// In access rules, a literal path segment beats `*`, so `allow /roles/web` beats `forbid /roles/*/secret`. To make the
// forbidding rule work, metadctl and the console add the derived rule `forbid /roles/web/secret`. A stored rule has no
// field that could mark it as derived, but the node ignores the order of rules, so the order can serve as the mark: a
// rule is considered derived if it comes after the rule that it can be derived from. In a rule, `mode` 1 allows and 0
// forbids.

import { ALLOW, FORBID, segmentsOf } from '@metad/kv-store/internal/portable';
import type { AccessRule } from '@metad/metad-api/client';
import { overruledPart } from '@metad/metad-api/internal/vm/overruled-part';

/**
 * Wildcards at many levels have very many combinations. Beyond this limit, the node refuses a forbidding rule that an
 * allowing rule still beats.
 */
const MAX_DERIVED = 10_000;

export function withoutDerivedRules(rules: readonly AccessRule[]): AccessRule[] {
  const overruledPathsOf = overruledPathFinder(rules);
  const derivable = new Set<string>();
  return rules.filter(({ path, mode }) => {
    if (mode === ALLOW) return true;
    for (const overruled of overruledPathsOf(path)) derivable.add(overruled);
    return !derivable.has(path);
  });
}

/** Adds the rules that make each forbidding rule work. `withoutDerivedRules` reverses this. */
export function withDerivedRules(written: readonly AccessRule[]): AccessRule[] {
  // A derived rule has more literal segments (those other than `*`) than its origin. So if a written rule would look
  // derived, the rules with the most literal segments go first. Then none comes after a rule from which it can be
  // derived.
  const rank = ({ path, mode }: AccessRule) =>
    mode === ALLOW ? Number.MAX_SAFE_INTEGER : segmentsOf(path).filter((segment) => segment !== '*').length;
  const rules =
    withoutDerivedRules(written).length === written.length
      ? [...written]
      : written.toSorted((a, b) => rank(b) - rank(a));
  const overruledPathsOf = overruledPathFinder(written);
  const paths = new Set(written.map(({ path }) => path));
  // The loop also visits the rules that it adds, as an allowing rule can beat an added rule too.
  for (const { path, mode } of rules) {
    for (const overruled of mode === ALLOW ? [] : overruledPathsOf(path)) {
      if (paths.has(overruled) || rules.length >= written.length + MAX_DERIVED) continue;
      paths.add(overruled);
      rules.push({ path: overruled, mode: FORBID });
    }
  }
  return rules;
}

/** Returns a function that lists the paths at which these allowing rules beat a forbidding rule. */
function overruledPathFinder(rules: readonly AccessRule[]): (forbidden: string) => string[] {
  const allowing = rules.filter(({ mode }) => mode === ALLOW);
  return (forbidden) =>
    forbidden.includes('*')
      ? allowing.flatMap(({ path }) => overruledPart({ forbidden, allowed: path }) ?? [])
      : [];
}
