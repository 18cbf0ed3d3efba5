import type { Grant } from '@metad/kv-store/internal';
import { ALLOW, mappedPaths } from '@metad/kv-store/internal/portable';
import { Access } from '../../core/view/access.ts';

/** A path segment that no real path has. It stands for a wildcard, and for all names that no rule mentions. */
export const ANY = '\0';

/** Compiles what a grant allows. Without rules, the targets of its mapping are readable. */
export function accessOf({ mapping, rules }: Grant, profilePaths: readonly string[] = []): Access {
  return rules === null
    ? Access.ofTargets([...mappedPaths(mapping), ...profilePaths])
    : Access.ofRules(rules, profilePaths);
}

/** Returns the paths of the allowing rules, or the mapping's targets if there are no rules. Wildcards become `ANY`. */
export function allowedPaths({ mapping, rules }: Grant): string[] {
  return rules?.flatMap(({ path, mode }) => (mode === ALLOW ? patternOf(path) : [])) ?? mappedPaths(mapping);
}

/** Replaces each wildcard in the path of a rule by `ANY`. */
export function patternOf(rule: string): string {
  return rule.replaceAll(/(?<=\/)\*(?=\/|$)/g, ANY);
}
