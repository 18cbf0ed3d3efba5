import { ALLOW, profilePathOf } from '@metad/kv-store/internal/host-model';
import { hasDotName, isAtOrBelow } from '@metad/kv-store/internal/path';
import type { AccessRule, MetadManageClient } from '@metad/metad-api/client';
import { Access } from '@metad/metad-api/internal/access';
import { withDerivedRules, withoutDerivedRules } from '../../shared/derived-rules.ts';
import { MAX_VALUES } from '../../shared/explanation.ts';
import { type Grant, targetsOf } from '../../shared/grant.ts';
import { withProfileKey } from '../../shared/hosts/profile-changes.ts';
import { findLengthError, MAX_PATH_CHARACTERS } from '../parts/limits.ts';
import type { ReadOptions } from '../state/use-read.ts';

// The logic of the rules editor: the preview of what new rules show and hide, and the merge of concurrent edits. A
// grant is a mapping with its access rules. A target is a path of the data that a key of the mapping leads to.

/** The most branches that the preview checks. Each takes one request. */
const MAX_BRANCHES = 20;

/** Returns why a typed path is not suitable for a rule, or null. */
export function findRulePathFault(path: string): string | null {
  if (!path.startsWith('/')) return 'A path must start with /.';
  if (hasDotName(path)) return 'A name cannot be "." or "..".';
  if (!isAtOrBelow(path, '/self')) return findLengthError(path, MAX_PATH_CHARACTERS);
  return 'Rules apply to the data, not to /self. Enter the path to which the mapping leads, such as /nodes/NAME/key for /self/node/key.';
}

/** The grant of an address before and after an edit, and the profiles of its host. */
export interface RuleChange {
  readonly address: string;
  readonly before: Grant;
  readonly after: Grant;
  readonly profiles: readonly string[];
}

/** The present values that a change of rules would make visible (`gains`) or invisible (`losses`). */
export interface Effect {
  readonly gains: readonly string[];
  readonly losses: readonly string[];
  /** The branches that are too large or too many to be checked in full. */
  readonly unchecked: readonly string[];
}

/**
 * Computes what an address gains and loses by new rules. The node lists the values below each changed rule. The node's
 * own matcher, `Access`, then checks them here in the browser, so the console needs no second implementation of the
 * rules.
 */
export async function readEffect(
  client: MetadManageClient,
  { address, profiles, ...grants }: RuleChange,
  options: ReadOptions,
): Promise<Effect> {
  const [before, after] = [withProfileKey(grants.before, profiles), withProfileKey(grants.after, profiles)];
  const branches = changedBranches(before, after);
  // The mapping's targets are listed separately: in a large branch, their values might not be among the first
  // `MAX_VALUES`.
  const innerTargets = targetsOf(after).filter((target) =>
    branches.some((branch) => branch !== target && isAtOrBelow(target, branch)),
  );
  const asked = [...innerTargets, ...branches];
  const answers = await Promise.all(
    asked
      .slice(0, MAX_BRANCHES)
      .map((path) => client.explain({ ip: address, path, limit: MAX_VALUES }, options)),
  );
  const paths = [
    ...new Set(
      answers.flatMap((answer) => answer.branches.flatMap(({ leaves }) => leaves.map(({ data }) => data))),
    ),
  ].sort();
  const [old, next] = [accessOf(before, profiles), accessOf(after, profiles)];
  return {
    gains: paths.filter((path) => next.allows(path) && !old.allows(path)),
    losses: paths.filter((path) => old.allows(path) && !next.allows(path)),
    unchecked: asked.filter((_, i) => answers[i]?.truncated ?? true),
  };
}

function accessOf(grant: Grant, profiles: readonly string[]): Access {
  return grant.rules === null
    ? Access.ofTargets(targetsOf(grant))
    : Access.ofRules(grant.rules, profiles.map(profilePathOf));
}

/**
 * Returns the branches in which access can differ. A rule can matter only at and below its path, cut off at the first
 * `*`.
 */
function changedBranches(before: Grant, after: Grant): string[] {
  const [old, next] = [rulesOf(before), rulesOf(after)];
  const lacking = (list: readonly AccessRule[], other: readonly AccessRule[]) =>
    list.filter(({ path, mode }) => other.findLast((rule) => rule.path === path)?.mode !== mode);
  // In a target, `*` is a name. In the rule with the same path, it is a wildcard. So when a grant changes between null
  // and a list of rules, access can differ at a rule with `*`, although `rulesOf` shows no change.
  const wildcardRules =
    (before.rules === null) === (after.rules === null) ? [] : next.filter(({ path }) => path.includes('*'));
  const changed = [...lacking(old, next), ...lacking(next, old), ...wildcardRules];
  return [...new Set(changed.map(({ path }) => path.replace(/\/\*(\/.*)?$/s, '') || '/'))];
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
