import type { AccessRule, ContentCommand } from '@metad/kv-store';
import { findRuleFault } from '@metad/kv-store/internal/portable';
import { z } from 'zod';
import type { AccessRule as ClientRule } from '../../../client/documents.ts';
import { badRequest, type Checked, invalidJson, ok, refuse } from '../../http/problem.ts';
import { badPath, type PathLimits, readPath } from '../../http/target.ts';
import type { WideShapeOf } from '../../routing/client-types.ts';
import { isJsonArray, isJsonObject, type JsonValue } from '../../routing/json-body.ts';
import { parseTyped } from '../../routing/typed-numbers.ts';
import type { StepMeter, Steps } from '../../steps.ts';
import { clientIn, type NamedNetwork, notAClient } from './named-network.ts';

const MODE = z.literal([0, 1], {
  error: ({ input }) => `expected 0 or 1, not ${JSON.stringify(input)}`,
});
/** The OpenAPI library would describe only the first value of the literal. */
const MODE_DESCRIPTION = {
  type: 'integer',
  enum: [0, 1],
  description: '1 allows reading the path; 0, null or an omitted mode forbids it',
};
export const RULE = z
  .strictObject(
    { path: z.string(), mode: MODE.nullish().meta(MODE_DESCRIPTION) } satisfies WideShapeOf<ClientRule>,
    {
      error: ({ code }) =>
        code === 'unrecognized_keys'
          ? 'a rule has only "path" and "mode"; remove the other fields'
          : undefined,
    },
  )
  .meta({ id: 'Rule' });

/** Lists of rules by client address. */
export const RULES = z.record(z.string(), z.array(RULE).nullable()).meta({ id: 'Rules' });

export type RuleCommand = Extract<ContentCommand, { type: 'setRules' | 'deleteRules' }>;

/** Returns the command that replaces the list of rules of each client in the document `{address: [{path, mode}]}`. */
export function* setRules(
  document: JsonValue,
  limits: PathLimits,
  steps: StepMeter,
  network: NamedNetwork = null,
): Steps<Checked<RuleCommand>> {
  if (!isJsonObject(document))
    return refuse(invalidJson('expected an object with a list of rules for each IP address'));
  const ruleSets = new Map<string, readonly AccessRule[]>();
  for (const spelling of Object.keys(document)) {
    const address = clientIn(network, spelling);
    if (address === null) return refuse(notAClient(network, spelling));
    if (ruleSets.has(address)) return refuse(badRequest(`the IP address ${address} occurs twice`));
    const rules = yield* readRules(address, document[spelling] ?? [], limits, steps);
    if (rules.type === 'problem') return rules;
    ruleSets.set(address, rules.value);
    if (steps.shouldYieldAfter(1)) yield;
  }
  return ok({ type: 'setRules', rules: [...ruleSets] });
}

/** Returns the command that deletes the rules of these clients. Empty names are skipped, as in `?hosts=`. */
export function* deleteRules(
  names: readonly string[],
  steps: StepMeter,
  network: NamedNetwork = null,
): Steps<Checked<RuleCommand>> {
  const clients = new Set<string>();
  for (const name of names) {
    const client = clientIn(network, name.trim());
    if (client !== null) clients.add(client);
    else if (name.trim() !== '') return refuse(notAClient(network, name.trim()));
    if (steps.shouldYieldAfter(1, name.length)) yield;
  }
  return ok({ type: 'deleteRules', hosts: [...clients] });
}

/**
 * Checks one list of rules. A rule without a mode denies access. `client` identifies the owner of the list in messages;
 * it is null if the request has only one list.
 */
export function* readRules(
  client: string | null,
  list: JsonValue,
  limits: PathLimits,
  steps: StepMeter,
): Steps<Checked<AccessRule[]>> {
  const name = client === null ? 'rules' : `rules of ${client}`;
  if (!isJsonArray(list)) return refuse(invalidJson(`${name}: expected a list of rules`));
  const rules = new Map<string, AccessRule>();
  const withSlash: AccessRule[] = [];
  for (const [i, item] of list.entries()) {
    const rule = parseTyped(RULE, item);
    if (!rule.success) return refuse(invalidJson(`${name}[${i}]${describe(rule.error)}`));
    const read = readPath(rule.data.path, limits, { mayEndInSlash: true });
    if (read.type === 'problem') return read;
    const path = read.value;
    if (rules.has(path))
      return refuse(badRequest(`${client ?? 'the list'} has two rules for the path ${path}; keep one`));
    const mode = rule.data.mode ?? 0;
    rules.set(path, { path, mode });
    if (rule.data.path.endsWith('/')) withSlash.push({ path: rule.data.path, mode });
    if (steps.shouldYieldAfter(1, rule.data.path.length)) yield;
  }
  const all = [...rules.values()];
  for (const rule of withSlash) {
    const fault = findRuleFault(rule, all);
    if (fault !== null) return refuse(badPath(rule.path, fault));
    if (steps.shouldYieldAfter(all.length)) yield;
  }
  return ok(all);
}

function describe({ issues: [issue] }: z.ZodError): string {
  const position = (issue?.path ?? []).map((step) => `[${String(step)}]`).join('');
  return `${position}: ${issue?.message ?? 'expected a rule'}`;
}
