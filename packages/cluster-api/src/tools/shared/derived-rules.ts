// An exact name beats `*`, so `allow /roles/web` beats `forbid /roles/*/secret`. Our tools then derive the rule
// `forbid /roles/web/secret`. Rules have no place for a mark, but their order is free: a rule counts as derived if it comes
// after the rule that it can be derived from.

import { segmentsOf } from '@metad/kv-store/internal/path';
import type { AccessRule } from '@metad/metad-api/client';
import { overruledPart } from '@metad/metad-api/internal/access';

/** Wildcards at many levels have very many combinations. The node warns of a rule that still loses. */
const MAX_DERIVED = 10_000;

/** Returns the rules that are not derived. */
export function ownRules(rules: readonly AccessRule[]): AccessRule[] {
  const partsOf = overruledParts(rules);
  const derivable = new Set<string>();
  return rules.filter(({ path, mode }) => {
    if (mode === 1) return true;
    for (const part of partsOf(path)) derivable.add(part);
    return !derivable.has(path);
  });
}

/** Adds the rules that make each forbidding rule work. `ownRules` reverses this. */
export function withDerivedRules(own: readonly AccessRule[]): AccessRule[] {
  // A derived rule has more exact names than its origin. So in this order, no rule looks derived.
  const rank = ({ path, mode }: AccessRule) =>
    mode === 1 ? Number.MAX_SAFE_INTEGER : segmentsOf(path).filter((name) => name !== '*').length;
  const rules = ownRules(own).length === own.length ? [...own] : own.toSorted((a, b) => rank(b) - rank(a));
  const partsOf = overruledParts(own);
  const paths = new Set(own.map(({ path }) => path));
  // The loop also visits the rules that it adds, as they can lose in turn.
  for (const { path, mode } of rules) {
    for (const part of mode === 1 ? [] : partsOf(path)) {
      if (paths.has(part) || rules.length >= own.length + MAX_DERIVED) continue;
      paths.add(part);
      rules.push({ path: part, mode: 0 });
    }
  }
  return rules;
}

/** Returns a function that lists where a forbidding rule loses to these rules. */
function overruledParts(rules: readonly AccessRule[]): (forbidden: string) => string[] {
  const allowing = rules.filter(({ mode }) => mode === 1);
  return (forbidden) =>
    forbidden.includes('*')
      ? allowing.flatMap(({ path }) => overruledPart({ forbidden, allowed: path }) ?? [])
      : [];
}
