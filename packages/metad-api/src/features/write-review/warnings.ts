import type { Operations } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { quote } from '../../core/render/quote.ts';
import { findLosingRules, type LosingRule } from './losing-rules.ts';

const MAX_WARNINGS = 5;
const BOOT_KEY =
  'a range never serves boot files, so its mapping key "cloud-init" is ordinary data; to serve boot files, register the machines as hosts';

/** Describes mappings and rules that are valid, but probably don't mean what their author thinks. */
export function warningsOf(operations: Operations): string[] {
  const warnings: string[] = [];
  for (const losing of findLosingRules(operations))
    if (warnings.push(describeLosingRule(losing)) >= MAX_WARNINGS) return warnings;
  return operations.some(hasBootKey) ? [...warnings, BOOT_KEY] : warnings;
}

function describeLosingRule({ owner, forbidden, allowed, part }: LosingRule): string {
  return `${owner} can read ${quote(part)}: the rule that forbids ${quote(forbidden)} is overridden by the rule that allows ${quote(allowed)}, because an exact name takes precedence over "*"; add a rule that forbids the readable path`;
}

function hasBootKey(operation: Operations[number]): boolean {
  const mapping = operation.type === 'setRange' ? (operation.grant?.mapping ?? []) : [];
  return mapping.some(([key]) => isAtOrBelow(key, '/cloud-init'));
}
