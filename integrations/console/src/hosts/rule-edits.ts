import { ALLOW, FORBID, findRuleFault, isAtOrBelow } from '@metad/kv-store/internal/portable';
import type { AccessRule } from '@metad/metad-api/client';
import { withDerivedRules, withoutDerivedRules } from '../../../operator-shared/src/derived-rules.ts';
import { type Grant, targetsOf } from '../../../operator-shared/src/grant.ts';
import { findLengthError, MAX_PATH_CHARACTERS } from '../parts/limits.ts';

/** Returns why a typed path is not suitable for a rule with this mode beside the other `rules`, or null. */
export function findRulePathFault(
  path: string,
  mode: AccessRule['mode'] = FORBID,
  rules: readonly AccessRule[] = [],
): string | null {
  if (!path.startsWith('/')) return 'A path must start with /.';
  const fault = findRuleFault({ path, mode }, rules);
  if (fault !== null) return `The path ${fault}.`;
  if (!isAtOrBelow(path, '/self')) return findLengthError(path, MAX_PATH_CHARACTERS);
  return 'Rules apply to the data, not to /self. Enter the path to which the mapping leads, such as /nodes/NAME/key for /self/node/key.';
}

/**
 * Returns the rules of a grant. A grant without rules may read the targets of its mapping, so it gets a rule for each.
 */
function rulesOf(grant: Grant): readonly AccessRule[] {
  return grant.rules ?? targetsOf(grant).map((path) => ({ path, mode: ALLOW }));
}

/**
 * A three-way merge of rules. `mine` is the user's edit of `base`, and `theirs` is the present grant. Where both
 * changed the rule of a path, `mine` wins.
 */
export function mergeRules(
  { base, mine }: Readonly<Record<'base' | 'mine', Grant['rules']>>,
  theirs: Grant,
): Grant['rules'] {
  if (mine === null) return base === null ? theirs.rules : null;
  const modesOf = (rules: Grant['rules']) =>
    new Map(withoutDerivedRules(rulesOf({ ...theirs, rules })).map(({ path, mode }) => [path, mode]));
  const [old, next] = [modesOf(base), modesOf(mine)];
  const isChangedByMe = ({ path }: AccessRule): boolean => old.get(path) !== next.get(path);
  const kept = withoutDerivedRules(rulesOf(theirs)).filter((rule) => !isChangedByMe(rule));
  return withDerivedRules([...kept, ...withoutDerivedRules(mine).filter(isChangedByMe)]);
}
