import type { AccessRule, Operations } from '@metad/kv-store';
import { Access, overruledPart } from '../../view/access.ts';

/** A forbidding rule that does not work for all that it names. */
export interface Loss {
  /** The client, host or range that has the rules. */
  readonly owner: string;
  readonly forbidden: string;
  readonly allowed: string;
  /** The paths that stay readable, in the form of a rule. */
  readonly part: string;
}

/** The search takes one turn, so it ends after this many comparisons of two rules. */
const MAX_COMPARISONS = 50_000;

/** Finds the losing rules of a write. Yields each pair of rules once, with its first owner. */
export function* findLosses(operations: Operations): Iterable<Loss> {
  const seen = new Set<string>();
  let left = MAX_COMPARISONS;
  for (const [owner, rules] of listsIn(operations)) {
    const forbidding = rules.filter(({ path, mode }) => mode === 0 && path.includes('*'));
    const allowing = forbidding.length === 0 ? [] : rules.filter(({ mode }) => mode === 1);
    let access: Access | undefined;
    for (const { path: forbidden } of forbidding) {
      for (const { path: allowed } of allowing) {
        if (--left < 0) return;
        const part = overruledPart({ forbidden, allowed });
        if (part === null) continue;
        // A ruling may visit every rule.
        left -= rules.length;
        access ??= Access.ofRules(rules);
        // As a path, the part has `*` in place of a name that no rule mentions. A third rule may decide there.
        const key = JSON.stringify([forbidden, allowed]);
        if (access.ruling(part)?.path !== allowed || seen.has(key)) continue;
        seen.add(key);
        yield { owner, forbidden, allowed, part };
      }
    }
  }
}

function* listsIn(operations: Operations): Iterable<readonly [owner: string, rules: readonly AccessRule[]]> {
  for (const operation of operations) {
    if (operation.type === 'setRules') yield* operation.rules;
    if (operation.type === 'putHost') yield [operation.name, operation.rules ?? []];
    if (operation.type === 'setRange') yield [operation.name, operation.grant?.rules ?? []];
  }
}
