import { ALLOW, canonicalPath, FORBID, isAtOrBelow, segmentsOf } from '@metad/kv-store/internal/portable';
import { dataPathOf } from '@metad/kv-store/internal/vm/host-model';
import type { AccessRule } from '@metad/metad-api/client';
import { withDerivedRules, withoutDerivedRules } from '../../../operator-shared/src/derived-rules.ts';
import type { Grant } from '../../../operator-shared/src/grant.ts';

/**
 * Copies the grant of the host `original` for the new host `name`. A host's data lie at `/nodes/HOST`, so each path in
 * `/nodes/ORIGINAL` becomes the same path in `/nodes/NAME`.
 *
 * A rule that forbids a part of the original's data is also kept unchanged, if a wider rule would otherwise let the new
 * host read that part. With `allow /nodes`, `forbid /nodes/ORIGINAL/secret` is both copied and kept.
 */
export function copyGrant(
  { mapping, rules }: Grant,
  { original, name }: Readonly<Record<'original' | 'name', string>>,
): Grant {
  const [originalPath, newPath] = [dataPathOf(original), dataPathOf(name)];
  const relocate = (given: string): string => {
    const path = canonicalPath(given);
    return isAtOrBelow(path, originalPath) ? newPath + path.slice(originalPath.length) : given;
  };
  const targets = [...mapping].map(
    ([key, target]) => [key, typeof target === 'string' ? relocate(target) : target.map(relocate)] as const,
  );
  if (rules === null) return { mapping: new Map(targets), rules };
  // Derived rules (see shared/derived-rules.ts) are not copied, but generated again at the end.
  const writtenRules = withoutDerivedRules(rules);
  const copied = writtenRules.map(({ path, mode }) => ({ path: relocate(path), mode }));
  const allowsOriginalData = ({ path, mode }: AccessRule): boolean =>
    mode === ALLOW &&
    segmentsOf(originalPath).every((part, i) => [undefined, '*', part].includes(segmentsOf(path)[i]));
  const keptForbidding = copied.some(allowsOriginalData)
    ? writtenRules.filter(({ path, mode }) => mode === FORBID && isAtOrBelow(path, originalPath))
    : [];
  // Of two rules for one path, the forbidding one stays.
  const byPath = new Map<string, AccessRule>();
  for (const rule of [...copied, ...keptForbidding])
    if (byPath.get(rule.path)?.mode !== FORBID) byPath.set(rule.path, rule);
  return { mapping: new Map(targets), rules: withDerivedRules([...byPath.values()]) };
}
