import type { AccessRule, Leaf, Operations } from '@metad/kv-store';
import { isMacClient, segmentsOf, targetsOf } from '@metad/kv-store/internal';
import { ALLOW } from '@metad/kv-store/internal/host-model';
import { addressOf } from '../../core/http/client-name.ts';
import { advised } from '../../core/http/problem.ts';
import { canonicalRange } from '../../core/http/range.ts';
import { textOf, type Warning } from '../../core/http/warning-list.ts';
import { quote } from '../../core/render/quote.ts';
import { findLosingRules, type LosingRule } from './losing-rules.ts';

const MAX_WARNINGS = 5;
/** The checks run in one turn of the event loop, so they cover only the first keys and rules of a large write. */
const MAX_CHECKS = 2000;
/** The smallest mapping key that looks like a prefix length. Smaller numbers are usually the keys of a numbered group. */
const MIN_USUAL_PREFIX = 8;

/** One item for each check: its warning, or null. */
type Checks = Iterable<Warning | null>;

/** Describes mappings and rules that are valid, but probably don't mean what their author thinks. */
export function warningsOf(operations: Operations): Warning[] {
  const warnings: Warning[] = [];
  for (const losing of findLosingRules(operations))
    if (warnings.push(describeLosingRule(losing)) >= MAX_WARNINGS) return warnings;
  let checks = 0;
  for (const operation of operations) {
    if ('tree' in operation && operation.tree === 'data') continue;
    for (const warning of checkOperation(operation)) {
      if (warning !== null && !warnings.some((one) => textOf(one) === textOf(warning)))
        warnings.push(warning);
      checks += 1;
      if (warnings.length >= MAX_WARNINGS || checks >= MAX_CHECKS) return warnings;
    }
  }
  return warnings;
}

function describeLosingRule({ owner, forbidden, allowed, part }: LosingRule): string {
  return `${owner} can read ${quote(part)}: the rule that forbids ${quote(forbidden)} is overridden by the rule that allows ${quote(allowed)}, because an exact name takes precedence over "*"; add a rule that forbids the readable path`;
}

function* checkOperation(operation: Operations[number]): Checks {
  if ('leaves' in operation) yield* checkMapping(operation.leaves, findPrefixKey);
  if (operation.type === 'setRules') for (const [, rules] of operation.rules) yield* checkRules(rules);
  if (operation.type === 'putHost') {
    yield* checkRules(operation.rules ?? []);
    yield* checkMapping(operation.mapping ?? [], () => null);
  }
  if (operation.type === 'setRange' && operation.grant !== null) {
    yield* checkRules(operation.grant.rules ?? []);
    yield* checkMapping(operation.grant.mapping, findBootKey);
  }
}

function* checkMapping(leaves: readonly Leaf[], checkKey: (path: string) => Warning | null): Checks {
  for (const [path, value] of leaves) yield checkKey(path) ?? findStarredTarget(value);
}

function* checkRules(rules: readonly AccessRule[]): Checks {
  // An empty list must count against the limit, too.
  yield null;
  for (const rule of rules) yield findPartialWildcard(rule) ?? findSelfRule(rule);
}

function findPartialWildcard({ path }: AccessRule): string | null {
  if (!path.includes('*') || !segmentsOf(path).some((name) => name !== '*' && name.includes('*')))
    return null;
  return `the rule ${quote(path)} matches only a name with a literal "*"; a wildcard must be a whole path segment, as in /nodes/*/key`;
}

function findSelfRule({ path, mode }: AccessRule): string | null {
  if (mode === ALLOW || !path.startsWith('/self/')) return null;
  return `the rule that forbids ${quote(path)} does not hide mapped values: rules apply to paths in the data, not to paths below /self; forbid the mapping's target path instead`;
}

function findStarredTarget(value: string): string | null {
  const target = value.includes('*') ? targetsOf(value).find((path) => path.includes('*')) : undefined;
  if (target === undefined) return null;
  return `the mapping target ${quote(target)} has a literal "*"; only rules have wildcards`;
}

/** Warns of `/v1/mapping/10.0.8.0/24`, which looks like a range but is the key `24` of one address. */
function findPrefixKey(path: string): Warning | null {
  const [, client, key = '', digits] = /^\/([^/]+)\/((\d{1,3})(?:@[^/]*)?)(?:\/|$)/.exec(path) ?? [];
  if (client === undefined || isMacClient(client)) return null;
  const length = Number(digits);
  const isPrefix =
    length < MIN_USUAL_PREFIX
      ? canonicalRange(`${addressOf(client)}/${length}`) !== null
      : length <= (client.includes(':') ? 128 : 32);
  if (!isPrefix) return null;
  const message = `${quote(key)} is a mapping key of the single address ${client}, not a prefix length`;
  return advised({ message }, 'for a range, use /v1/ranges', 'useRange');
}

function findBootKey(path: string): string | null {
  if (segmentsOf(path)[0] !== 'cloud-init') return null;
  return 'a range never serves boot files, so its mapping key "cloud-init" is ordinary data; to serve boot files, register the machines as hosts';
}
