import type { AccessRule, Operations } from '@metad/kv-store';
import { ALLOW, FORBID } from '@metad/kv-store/internal/portable';
import { badRequest, type Problem } from '../../core/http/problem.ts';
import { quote } from '../../core/render/quote.ts';
import { Access, overruledPart } from '../../core/view/access.ts';

/**
 * A forbidding rule with a wildcard that an allowing rule overrules for some paths, because an exact name beats `*`.
 * For example, allowing `/nodes/web-1` overrules forbidding the name `key` below `/nodes/*`, at `/nodes/web-1/key`.
 */
interface LosingRule {
  /** The client, host or range that has the rules. */
  readonly owner: string;
  readonly forbidden: string;
  readonly allowed: string;
  /** The paths that stay readable, in the form of a rule. */
  readonly part: string;
  /** The index of the operation that has the rules. */
  readonly at: number;
}

type RuleList = readonly [owner: string, rules: readonly AccessRule[], at?: number];

/** The search runs in one turn of the event loop, so it stops after this many comparisons of two rules. */
const MAX_COMPARISONS = 50_000;

/** Yields each pair of rules once, with its first owner. */
export function* findLosingRules(lists: Iterable<RuleList>): Iterable<LosingRule> {
  const seen = new Set<string>();
  let comparisonsLeft = MAX_COMPARISONS;
  for (const [owner, rules, at = 0] of lists) {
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
        yield { owner, forbidden, allowed, part, at };
      }
    }
  }
}

export function describeLosingRule({ owner, forbidden, allowed, part }: LosingRule): string {
  return `${owner} can read ${quote(part)}: the rule that forbids ${quote(forbidden)} is overridden by the rule that allows ${quote(allowed)}, because an exact name takes precedence over "*"; add a rule that forbids or allows exactly the readable path`;
}

/** Returns the refusal of the first losing rule, with the index of its operation. */
export function refuseLosingRule(operations: Operations): [Problem, number] | null {
  const [losing] = findLosingRules(listsIn(operations));
  return losing ? [badRequest(`with these rules, ${describeLosingRule(losing)}`), losing.at] : null;
}

export function* listsIn(operations: Operations): Iterable<RuleList> {
  for (const [at, one] of operations.entries()) {
    if (one.type === 'setRules') for (const [client, rules] of one.rules) yield [client, rules, at];
    if (one.type === 'putHost') yield [one.name, one.rules ?? [], at];
    if (one.type === 'setRange') yield [one.name, one.grant?.rules ?? [], at];
  }
}
