import { unreachable } from '@metad/raft-core';
import type { TreeCommand } from '../commands/combine-commands.ts';
import type { ContentCommand } from '../commands/command.ts';
import { isAdminCommand, isRegistryCommand } from '../commands/command-table.ts';
import type { SettingsCommand } from './settings/settings-table.ts';
import type { RuleCommand } from './tables/rule-table.ts';

/**
 * Groups the operations of a write by the table that they change. Only their order within a table matters. Commands for
 * VMs are left out: `VmFeatures.plan` expands them into operations of these four kinds.
 */
export function byTable(operations: readonly ContentCommand[]) {
  const found = {
    data: [] as TreeCommand[],
    mapping: [] as TreeCommand[],
    rules: [] as RuleCommand[],
    settings: [] as SettingsCommand[],
  };
  for (const operation of operations) {
    if (operation.type === 'setRules' || operation.type === 'deleteRules') found.rules.push(operation);
    else if (operation.type === 'setSettings') found.settings.push(operation);
    else if ('tree' in operation) found[operation.tree].push(operation);
    else if (!isRegistryCommand(operation) && !isAdminCommand(operation)) unreachable(operation);
  }
  return found;
}
