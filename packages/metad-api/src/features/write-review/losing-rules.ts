import type { AccessRule, Operations } from '@metad/kv-store';
import { ALLOW, FORBID } from '@metad/kv-store/internal/host-model';
import { Access, overruledPart } from '../../core/view/access.ts';

/**
 * A forbidding rule with a wildcard that an allowing rule overrules for some paths, because an exact name beats `*`.
 * For example, allowing `/nodes/web-1` overrules forbidding the name `key` below `/nodes/*`, at `/nodes/web-1/key`.
 */
export interface LosingRule {
  /** The client, host or range that has the rules. */
  readonly owner: string;
  readonly forbidden: string;
  readonly allowed: string;
  /** The paths that stay readable, in the form of a rule. */
  readonly part: string;
}

/** The search runs in one turn of the event loop, so it stops after this many comparisons of two rules. */
const MAX_COMPARISONS = 50_000;

/** Finds the losing rules of a write. Yields each pair of rules once, with its first owner. */
export function* findLosingRules(operations: Operations): Iterable<LosingRule> {
  const seen = new Set<string>();
  let comparisonsLeft = MAX_COMPARISONS;
  for (const [owner, rules] of listsIn(operations)) {
    const forbidding = rules.filter(({ path, mode }) => mode === FORBID && path.includes('*'));
    const allowing = forbidding.length === 0 ? [] : rules.filter(({ mode }) => mode === ALLOW);
    let access: Access | undefined;
    for (const { path: forbidden } of forbidding) {
      for (const { path: allowed } of allowing) {
        if (--comparisonsLeft < 0) return;
        const part = overruledPart({ forbidden, allowed });
        if (part === null) continue;
        // The call of `decidingRule` below may visit every rule.
        comparisonsLeft -= rules.length;
        access ??= Access.ofRules(rules);
        // Read as a path, `part` has `*` for any name that no rule mentions. Skip it if a third rule decides there.
        const key = JSON.stringify([forbidden, allowed]);
        if (access.decidingRule(part)?.path !== allowed || seen.has(key)) continue;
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
