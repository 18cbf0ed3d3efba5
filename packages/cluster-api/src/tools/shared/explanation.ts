import { isAtOrBelow } from '@metad/kv-store/internal/path';
import type { ExplainedLeaf, Refusal } from '@metad/metad-api/client';
import { type Grant, targetsOf } from './grant.ts';
import { printable, ruleText } from './text.ts';

/** The most values that the API explains in one answer. */
export const MAX_VALUES = 1000;

/** The branches that rules allow, except those that the host sees at `/self`. */
export function allowedOutsideSelf({ mapping, rules }: Grant): string[] {
  const targets = targetsOf({ mapping });
  const allowed = (rules ?? [])
    .filter(({ mode }) => mode === 1)
    .map(({ path }) => path.replace(/\/\*(\/.*)?$/, '') || '/');
  return [...new Set(allowed)].filter(
    (path) =>
      !targets.some((target) => isAtOrBelow(path, target)) &&
      !allowed.some((other) => other !== path && isAtOrBelow(path, other)),
  );
}

export function reasonOf({ rule, target, reason }: ExplainedLeaf): string {
  if (rule !== undefined) return `rule ${rule.index + 1}: ${ruleText(rule)}`;
  if (target !== undefined) return `mapping: ${pathText(`/self${target.key}`, target.path)}`;
  return reason ?? '';
}

/** One sentence. */
export function refusalText({ status, certain, reason }: Refusal): string {
  return printable(`It gets ${status}${certain ? ' for each request:' : ''} ${reason}.`);
}

export function pathText(path: string, data: string): string {
  return printable(path === data ? path : `${path} → ${data}`);
}
