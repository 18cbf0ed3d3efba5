import { ALLOW, isAtOrBelow } from '@metad/kv-store/internal/portable';
import type { ExplainedLeaf, Refusal } from '@metad/metad-api/client';
import { type Grant, targetsOf } from './grant.ts';
import { printable, ruleText } from './text.ts';

// Texts for the API's explanation of what a client sees and why. `metadctl explain` and the console's host page show
// them.

/** The most values that the API explains in one response. */
export const MAX_VALUES = 1000;

/** Returns the highest branches that a client's rules allow, except those that its mapping shows at `/self`. */
export function allowedOutsideSelf({ mapping, rules }: Grant): string[] {
  const targets = targetsOf({ mapping });
  const allowed = (rules ?? [])
    .filter(({ mode }) => mode === ALLOW)
    .map(({ path }) => path.replace(/\/\*(\/.*)?$/, '') || '/');
  return [...new Set(allowed)].filter(
    (path) =>
      !targets.some((target) => isAtOrBelow(path, target)) &&
      !allowed.some((other) => other !== path && isAtOrBelow(path, other)),
  );
}

/** Describes the rule or the key of the mapping that decides whether a value is visible. */
export function reasonOf({ rule, target, reason }: ExplainedLeaf): string {
  if (rule !== undefined) return `rule ${rule.index + 1}: ${ruleText(rule)}`;
  if (target !== undefined) return `mapping: ${pathText(`/self${target.key}`, target.path)}`;
  return reason ?? '';
}

/** Says in one sentence with which status the node refuses the client, and why. */
export function describeClientRefusal({ cause, status, certain, reason }: Refusal): string {
  // Its requests may not even reach a node.
  if (cause === 'network' && certain) return printable(`The client gets none of its metadata: ${reason}.`);
  return printable(`The client gets ${status}${certain ? ' for each request:' : ''} ${reason}.`);
}

/** Formats the path that a client reads, with the path of the data behind it if that differs. */
export function pathText(path: string, data: string): string {
  return printable(path === data ? path : `${path} → ${data}`);
}
