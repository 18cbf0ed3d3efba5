import type { AccessRule, ContentCommand, Operations } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { ALLOW, FORBID } from '@metad/kv-store/internal/portable';
import { badRequest, type Problem } from '../../core/http/problem.ts';
import { quote } from '../../core/render/quote.ts';
import { Access } from '../../core/view/access.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { overruledPart } from './overruled-part.ts';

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
export function* findLosingRules(
  lists: Iterable<RuleList>,
  isWanted = (_: LosingRule) => true,
): Iterable<LosingRule> {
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
        const losing = { owner, forbidden, allowed, part, at };
        if (!isWanted(losing)) continue;
        seen.add(key);
        yield losing;
      }
    }
  }
}

export function describeLosingRule({ owner, forbidden, allowed, part }: LosingRule): string {
  return `${owner} can read ${quote(part)}: the rule that forbids ${quote(forbidden)} is overridden by the rule that allows ${quote(allowed)}, because an exact name takes precedence over "*"; add a rule that forbids or allows exactly the readable path`;
}

/** Returns the refusal of the first losing rule that its owner does not have yet, with the index of its operation. */
export function refuseLosingRule(
  operations: readonly ContentCommand[],
  feed: ChangeFeed,
): [Problem, number] | null {
  const isNew = (losing: LosingRule): boolean =>
    !feed
      .read((view) => storedRules(view, losing.owner, operations[losing.at]))
      .some(
        (rules) =>
          rules.some(({ path, mode }) => path === losing.forbidden && mode === FORBID) &&
          Access.ofRules(rules).allows(losing.part),
      );
  const [losing] = findLosingRules(listsIn(operations), isNew);
  return losing ? [badRequest(`with these rules, ${describeLosingRule(losing)}`), losing.at] : null;
}

/** The rule lists that an operation replaces. */
function storedRules(
  view: StateView,
  owner: string,
  operation: ContentCommand | undefined,
): (readonly AccessRule[])[] {
  if (operation?.type === 'setRange') return [view.registry().range(owner)?.rules ?? []];
  if (operation?.type !== 'putHost') return [view.rules(owner) ?? []];
  const host = view.registry().host(owner);
  const clients = [...(host?.addresses ?? []), ...(operation.addresses ?? []), ...(operation.macs ?? [])];
  return [host?.parked?.rules ?? [], ...clients.map((client) => view.rules(client) ?? [])];
}

export function* listsIn(operations: Operations): Iterable<RuleList> {
  for (const [at, one] of operations.entries()) {
    if (one.type === 'setRules') for (const [client, rules] of one.rules) yield [client, rules, at];
    if (one.type === 'putHost') yield [one.name, one.rules ?? [], at];
    if (one.type === 'setRange') yield [one.name, one.grant?.rules ?? [], at];
  }
}
