import { ALLOW, FORBID } from '@metad/kv-store/internal/host-model';
import { canonicalPath, isAtOrBelow } from '@metad/kv-store/internal/path';
import type { AccessRule } from '@metad/metad-api/client';
import { ownRules, withDerivedRules } from './derived-rules.ts';
import { type Grant, type Target, targetsOf } from './grant.ts';

/** Sets one key of a mapping. A null target removes the key. */
export type MappingKeyEdit = readonly [key: string, target: Target | null];

/** The changes of a mapping and its rules, named like the flags of metadctl. */
export interface GrantFlags {
  /** The keys of the mapping to set or remove. */
  readonly path?: readonly MappingKeyEdit[];
  readonly allow?: readonly string[];
  readonly forbid?: readonly string[];
  readonly remove_rule?: readonly string[];
}

/**
 * Applies changes to a grant (a mapping with its access rules), and lets the rules follow the mapping. A target is a
 * path of the data that a key of the mapping leads to. A new target gets a rule that allows it, unless it has a rule. A
 * target that no key has any more loses the allowing rule. The derived rules (see derived-rules.ts) are made anew.
 */
export function editGrant(grant: Grant, flags: GrantFlags): Grant {
  const { path = [], allow = [], forbid = [], remove_rule: removed = [] } = flags;
  const mapping = new Map(grant.mapping);
  if ([path, allow, forbid, removed].every(({ length }) => length === 0))
    return { mapping, rules: grant.rules };
  for (const [key, target] of path) {
    for (const present of mapping.keys())
      if (present !== key && isAtOrBelow(present, key)) mapping.delete(present);
    if (target === null) mapping.delete(key);
    else mapping.set(key, target);
  }
  // Without rules, a client may read the targets of its mapping. The first rule ends that, so the targets then get
  // rules too.
  if (grant.rules === null && allow.length + forbid.length === 0) return { mapping, rules: null };
  const oldTargets = new Set(targetsOf(grant).map(canonicalPath));
  const newTargets = new Set(targetsOf({ mapping }).map(canonicalPath));
  const givenTargets = [...new Map(path).values()].flatMap((target) => target ?? []).map(canonicalPath);
  const current = ownRules(grant.rules ?? [...oldTargets].map((target) => ({ path: target, mode: ALLOW })));
  const targetsWithoutRule = givenTargets.filter((target) => !current.some((rule) => rule.path === target));
  const added = new Map<string, AccessRule['mode']>([
    ...[...targetsWithoutRule, ...allow].map((allowed) => [allowed, ALLOW] as const),
    ...forbid.map((forbidden) => [forbidden, FORBID] as const),
  ]);
  const allowsRemovedTarget = (rule: AccessRule) =>
    rule.mode === ALLOW && oldTargets.has(rule.path) && !newTargets.has(rule.path);
  const kept = current.filter((rule) =>
    added.has(rule.path) ? added.get(rule.path) === rule.mode : !allowsRemovedTarget(rule),
  );
  for (const rule of kept) added.delete(rule.path);
  const rules = [...kept, ...[...added].map(([to, mode]) => ({ path: to, mode }))];
  return { mapping, rules: withDerivedRules(rules.filter((rule) => !removed.includes(rule.path))) };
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
