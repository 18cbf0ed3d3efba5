import { ALLOW, canonicalPath, FORBID, isAtOrBelow } from '@metad/kv-store/internal/portable';
import type { AccessRule } from '@metad/metad-api/client';
import { withDerivedRules, withoutDerivedRules } from './derived-rules.ts';
import { type Grant, type Target, targetsOf } from './grant.ts';

/** Sets one key of a mapping. A null target removes the key. */
export type MappingKeyEdit = readonly [key: string, target: Target | null];

/** The changes of a mapping and its rules, named like the flags of metadctl. */
export interface GrantFlags {
  readonly path?: readonly MappingKeyEdit[];
  /** The paths of the data that get an allowing rule. */
  readonly allow?: readonly string[];
  /** The paths of the data that get a forbidding rule. */
  readonly forbid?: readonly string[];
  readonly remove_rule?: readonly string[];
  /** Removes the allowing rules first, so that the mapping decides again what is allowed. */
  readonly reset_rules?: true | undefined;
}

/**
 * Applies changes to a grant, and lets the rules follow the mapping. A target is a path of the data that a key of the
 * mapping leads to. A new target gets a rule that allows it, unless it has a rule. A target that no key has any more
 * loses the allowing rule. The derived rules (see derived-rules.ts) are generated again, except
 * those that the grant did not have.
 */
export function editGrant(grant: Grant, flags: GrantFlags): Grant {
  if (flags.reset_rules) {
    const forbidden = withoutDerivedRules(grant.rules ?? []).flatMap(({ path, mode }) =>
      mode === FORBID && !flags.remove_rule?.includes(path) ? path : [],
    );
    const reset = editGrant({ mapping: grant.mapping, rules: null }, { forbid: forbidden });
    return editGrant(reset, { ...flags, reset_rules: undefined });
  }
  const { path: keyEdits = [], allow = [], forbid = [], remove_rule: removedRulePaths = [] } = flags;
  const mapping = new Map(grant.mapping);
  if ([keyEdits, allow, forbid, removedRulePaths].every(({ length }) => length === 0))
    return { mapping, rules: grant.rules };
  for (const [key, target] of keyEdits) {
    for (const present of mapping.keys())
      if (present !== key && isAtOrBelow(present, key)) mapping.delete(present);
    if (target === null) mapping.delete(key);
    else mapping.set(key, target);
  }
  // Without rules, a client may read the targets of its mapping. With any rule, it may read only what the
  // rules allow. So when the first rule is added, each target gets an allowing rule too.
  if (grant.rules === null && allow.length + forbid.length === 0) return { mapping, rules: null };
  const oldTargets = new Set(targetsOf(grant).map(canonicalPath));
  const newTargets = new Set(targetsOf({ mapping }).map(canonicalPath));
  const givenTargets = [...new Map(keyEdits).values()].flatMap((target) => target ?? []).map(canonicalPath);
  const current = withoutDerivedRules(
    grant.rules ?? [...oldTargets].map((target) => ({ path: target, mode: ALLOW })),
  );
  const targetsWithoutRule = givenTargets.filter((target) => !current.some((rule) => rule.path === target));
  const addedModes = new Map<string, AccessRule['mode']>([
    ...[...targetsWithoutRule, ...allow].map((allowed) => [allowed, ALLOW] as const),
    ...forbid.map((forbidden) => [forbidden, FORBID] as const),
  ]);
  const allowsRemovedTarget = (rule: AccessRule) =>
    rule.mode === ALLOW && oldTargets.has(rule.path) && !newTargets.has(rule.path);
  const kept = current.filter((rule) =>
    addedModes.has(rule.path) ? addedModes.get(rule.path) === rule.mode : !allowsRemovedTarget(rule),
  );
  // A rule that exists already keeps its position, and is not added a second time.
  for (const rule of kept) addedModes.delete(rule.path);
  const rules = [...kept, ...[...addedModes].map(([to, mode]) => ({ path: to, mode }))];
  const edited = withDerivedRules(rules.filter((rule) => !removedRulePaths.includes(rule.path)));
  // The stored rules may let an allowing rule win on purpose. That stays, unless the flags forbid something again.
  const stored = new Set(grant.rules?.map(({ path }) => path));
  const repeated = current.filter(({ path, mode }) => mode === ALLOW || !forbid.includes(path));
  const omitted = new Set(
    grant.rules
      ? withDerivedRules(repeated).flatMap(({ path }) =>
          stored.has(path) || forbid.includes(path) ? [] : path,
        )
      : [],
  );
  return { mapping, rules: edited.filter(({ path, mode }) => mode === ALLOW || !omitted.has(path)) };
}

/** Reads `KEY=PATH`, `KEY=/A,/B` or `KEY=`. Returns null for any other text. */
export function parseKey(text: string): MappingKeyEdit | null {
  const [, key, target] = /^\/?([^=/]+)=(\/.*|)$/.exec(text) ?? [];
  if (key === undefined || target === undefined) return null;
  // Only a comma before a slash separates layers (the paths that are merged into one key), because names may contain
  // commas.
  const layers = target.split(/,(?=\/)/);
  return [`/${key}`, layers.length > 1 ? layers : target || null];
}
