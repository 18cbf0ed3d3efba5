import type { Grant } from '@metad/kv-store/internal';
import { FORBID, isSameGrant, mappedPaths, segmentsOf } from '@metad/kv-store/internal/portable';
import { ANY, accessOf, allowedPaths, patternOf } from './grant-paths.ts';

/** Maximum pairs of a removed rule and an allowed path to compare. With more, the first removed rule is reported. */
const MAX_PAIRS = 2000;

/**
 * Compares two grants. Returns a path that the rules of `before` have hidden, and at which `after` shows something;
 * null if there is none. A new rule that makes an exception to a forbidding rule does not count, because the
 * restriction is still there. `profilePaths` are readable without a rule.
 */
export function findLostRestriction(
  before: Grant,
  after: Grant,
  profilePaths: readonly string[] = [],
): string | null {
  if (before.rules === null || isSameGrant(before, after)) return null;
  const modesAfter = new Map(after.rules?.map(({ path, mode }) => [path, mode]));
  const removed = before.rules.filter(({ path, mode }) => mode === FORBID && modesAfter.get(path) !== FORBID);
  if (removed.length === 0 && after.rules !== null) return null;
  const [accessBefore, accessAfter] = [accessOf(before, profilePaths), accessOf(after, profilePaths)];
  const allowed = [...allowedPaths(after), ...profilePaths];
  const isGained = (path: string | null): boolean =>
    path !== null && accessAfter.allows(path) && !accessBefore.allows(path);
  if (removed.length * allowed.length > MAX_PAIRS) return removed[0]?.path ?? null;
  const lost = removed.find(({ path }) => allowed.some((one) => isGained(overlap(patternOf(path), one))));
  if (lost !== undefined || after.rules !== null) return lost?.path ?? null;
  // The whole list of rules is gone, so all targets of the mapping are readable. Find one that the list has hidden.
  const targets = new Set(mappedPaths(before.mapping));
  return allowed.find((target) => targets.has(target) && isGained(target)) ?? null;
}

/** Returns the shortest path that is at or below both patterns; null if there is none. */
function overlap(one: string, other: string): string | null {
  const [first, second] = [segmentsOf(one), segmentsOf(other)];
  const names: string[] = [];
  for (let i = 0; i < Math.max(first.length, second.length); i += 1) {
    const [a = ANY, b = ANY] = [first[i], second[i]];
    if (a !== b && a !== ANY && b !== ANY) return null;
    names.push(a === ANY ? b : a);
  }
  return `/${names.join('/')}`;
}
