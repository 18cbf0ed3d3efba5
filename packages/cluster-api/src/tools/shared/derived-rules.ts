// An exact name beats `*`, so `allow /roles/web` beats `forbid /roles/*/secret`. To make the forbidding rule work,
// metadctl and the console add the derived rule `forbid /roles/web/secret`. A stored rule has no field that could mark
// it as derived, but the order of rules has no meaning. So a rule counts as derived if it comes after the rule that it
// can be derived from. In a rule, `mode` 1 allows and 0 forbids.

import { ALLOW, FORBID } from '@metad/kv-store/internal/host-model';
import { segmentsOf } from '@metad/kv-store/internal/path';
import type { AccessRule } from '@metad/metad-api/client';
import { overruledPart } from '@metad/metad-api/internal/access';

/**
 * Wildcards at many levels have very many combinations. Beyond this limit, the node warns of a forbidding rule that
 * still loses.
 */
const MAX_DERIVED = 10_000;

/** Returns the rules that the user has written: those that are not derived. */
export function ownRules(rules: readonly AccessRule[]): AccessRule[] {
  const partsOf = overruledParts(rules);
  const derivable = new Set<string>();
  return rules.filter(({ path, mode }) => {
    if (mode === ALLOW) return true;
    for (const part of partsOf(path)) derivable.add(part);
    return !derivable.has(path);
  });
}

/** Adds the rules that make each forbidding rule work. `ownRules` reverses this. */
export function withDerivedRules(own: readonly AccessRule[]): AccessRule[] {
  // A derived rule has more exact names than its origin. So in this order, no rule looks derived.
  const rank = ({ path, mode }: AccessRule) =>
    mode === ALLOW ? Number.MAX_SAFE_INTEGER : segmentsOf(path).filter((name) => name !== '*').length;
  const rules = ownRules(own).length === own.length ? [...own] : own.toSorted((a, b) => rank(b) - rank(a));
  const partsOf = overruledParts(own);
  const paths = new Set(own.map(({ path }) => path));
  // The loop also visits the rules that it adds, as an allowing rule can beat those too.
  for (const { path, mode } of rules) {
    for (const part of mode === ALLOW ? [] : partsOf(path)) {
      if (paths.has(part) || rules.length >= own.length + MAX_DERIVED) continue;
      paths.add(part);
      rules.push({ path: part, mode: FORBID });
    }
  }
  return rules;
}

/** Returns a function that lists the paths at which these allowing rules beat a forbidding rule. */
function overruledParts(rules: readonly AccessRule[]): (forbidden: string) => string[] {
  const allowing = rules.filter(({ mode }) => mode === ALLOW);
  return (forbidden) =>
    forbidden.includes('*')
      ? allowing.flatMap(({ path }) => overruledPart({ forbidden, allowed: path }) ?? [])
      : [];
}
