import { ALLOW, dataPathOf, FORBID } from '@metad/kv-store/internal/host-model';
import { canonicalPath, isAtOrBelow, segmentsOf } from '@metad/kv-store/internal/path';
import type { AccessRule } from '@metad/metad-api/client';
import { ownRules, withDerivedRules } from '../../shared/derived-rules.ts';
import type { Grant } from '../../shared/grant.ts';

/**
 * Copies the mapping and rules of the host `model` for the host `name`. Each path in the model's own data,
 * `/nodes/MODEL`, becomes the same path in `/nodes/NAME`. A rule that forbids a part of the model's data is also kept
 * unchanged, if a wider rule would otherwise let the new host read that part.
 */
export function copyGrant(
  { mapping, rules }: Grant,
  { model, name }: Readonly<Record<'model' | 'name', string>>,
): Grant {
  const [from, to] = [dataPathOf(model), dataPathOf(name)];
  const moved = (given: string): string => {
    const path = canonicalPath(given);
    return isAtOrBelow(path, from) ? to + path.slice(from.length) : given;
  };
  const targets = [...mapping].map(
    ([key, target]) => [key, typeof target === 'string' ? moved(target) : target.map(moved)] as const,
  );
  if (rules === null) return { mapping: new Map(targets), rules };
  const own = ownRules(rules);
  const copied = own.map(({ path, mode }) => ({ path: moved(path), mode }));
  const mayReach = ({ path, mode }: AccessRule): boolean =>
    mode === ALLOW &&
    segmentsOf(from).every((part, i) => [undefined, '*', part].includes(segmentsOf(path)[i]));
  const kept = copied.some(mayReach)
    ? own.filter(({ path, mode }) => mode === FORBID && isAtOrBelow(path, from))
    : [];
  // Of two rules for one path, the forbidding one stays.
  const byPath = new Map<string, AccessRule>();
  for (const rule of [...copied, ...kept])
    if (byPath.get(rule.path)?.mode !== FORBID) byPath.set(rule.path, rule);
  return { mapping: new Map(targets), rules: withDerivedRules([...byPath.values()]) };
}
