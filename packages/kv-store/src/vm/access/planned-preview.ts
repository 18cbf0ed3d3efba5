import { holdsNewNames } from '../../apply/history/kept-values.ts';
import { encodeRules } from '../../apply/tables/rule-table.ts';
import { eachOnce } from '../../commands/combine-commands.ts';
import type { ChangeKind } from '../../commands/command.ts';
import { isAtOrBelow } from '../../commands/path.ts';
import type { PreviewedChange } from '../../state/preview.ts';
import { dataPathOf, isRecordKind } from '../commands/registry.ts';
import { ownedBranchOf } from '../commands/tenants.ts';
import type { Registration } from '../planning/registration.ts';
import type { AccessChange, VersionEffects } from './version-effects.ts';

/**
 * Previews a registration (a write that only adds new hosts) from its plan alone, without writing a row. Returns null
 * if the effects can be determined only by applying the write. That is the case if the write changes a setting, if it
 * changes data outside the still empty branches `/nodes/NAME` of its hosts, or if it is too large to be undone.
 */
export function planPreview(
  { hosts, commands, records }: Registration,
  undoBytes: number | null,
  effects: VersionEffects,
): { readonly changes: readonly PreviewedChange[]; readonly access: readonly AccessChange[] } | null {
  const plannedRecords = new Map(
    records.filter(({ kind }) => kind === 'host').map(({ name, value }) => [name, value]),
  );
  const access = hosts.map((put) => effects.accessOfNew(put, JSON.parse(plannedRecords.get(put.name) ?? '')));
  const emptyBranches = new Set(
    hosts.map(({ name }) => dataPathOf(name)).filter((one) => !effects.hasData(one)),
  );
  const found: ChangesByKind = { rules: [], records: [], mapping: [], file: [], data: [] };
  for (const command of commands) {
    if (command.type === 'setSettings' && command.settings.length > 0) return null;
    if (command.type === 'setRules')
      for (const [client, rules] of command.rules)
        found.rules.push(added('rules', client, encodeRules(rules)));
    if (!('leaves' in command)) continue;
    const { tree, leaves } = command;
    if (tree === 'data') {
      // Allows one data command for each host, so that no command overwrites or removes the values of another.
      const branch = ownedBranchOf(command.type === 'replace' ? command.path : (leaves[0]?.[0] ?? '')) ?? '';
      if (!emptyBranches.delete(branch) || !leaves.every(([path]) => isAtOrBelow(path, branch))) return null;
    }
    for (const [path, value] of eachOnce(leaves)) found[tree].push(added(tree, path, value));
  }
  for (const { kind, name, value } of records)
    if (isRecordKind(kind)) found[kind === 'file' ? kind : 'records'].push(added(kind, name, value));
  const changes = found.rules.concat(found.records, found.mapping, found.file, found.data);
  const names = changes.map(({ path }) => path);
  return holdsNewNames(undoBytes ?? 0, names) ? { changes, access } : null;
}

type ChangesByKind = Record<'rules' | 'records' | 'mapping' | 'file' | 'data', PreviewedChange[]>;

function added(kind: ChangeKind, path: string, after: string | null): PreviewedChange {
  return { kind, path, before: null, after };
}
