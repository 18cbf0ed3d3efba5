import type { Operations } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { describeLosingRule, findLosingRules, listsIn } from '../isolation/losing-rules.ts';

const MAX_WARNINGS = 5;
const BOOT_KEY =
  'a range never serves boot files, so its mapping key "cloud-init" is ordinary data; to serve boot files, register the machines as hosts';

/** Describes mappings and rules that are valid, but probably don't mean what their author thinks. */
export function warningsOf(operations: Operations): string[] {
  const warnings: string[] = [];
  for (const losing of findLosingRules(listsIn(operations)))
    if (warnings.push(describeLosingRule(losing)) >= MAX_WARNINGS) return warnings;
  return operations.some(hasBootKey) ? [...warnings, BOOT_KEY] : warnings;
}

function hasBootKey(operation: Operations[number]): boolean {
  const mapping = operation.type === 'setRange' ? (operation.grant?.mapping ?? []) : [];
  return mapping.some(([key]) => isAtOrBelow(key, '/cloud-init'));
}
