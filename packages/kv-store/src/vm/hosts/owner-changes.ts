import type { OwnerChanges, TreeChange } from '../../apply/tables/change.ts';
import { clientAt } from '../../commands/client.ts';
import type { Binding } from '../commands/registry.ts';
import type { HostEdits } from './host-edits.ts';

/**
 * Finds the clients that a write gives to another owner, or to none. Call it between `HostEdits.follow` and `finish`,
 * with the clients whose mappings or rules have changed. It changes no row.
 *
 * Without a registered host, only the mapping shows whose address a client is. A key that is removed or gets another
 * target may therefore mean a new owner, and is treated as a release.
 */
export function findOwnerChanges(
  hosts: HostEdits,
  clients: readonly string[],
  mapping: TreeChange | null,
): OwnerChanges | undefined {
  const changed = hosts.records.changed();
  if (mapping === 'many' || changed.some(({ kind }) => kind === 'range')) return 'any';
  const { stored } = hosts.records;
  const remapped = new Set(mapping?.paths.slice(mapping.appeared).map(clientAt));
  const rebound = new Map(
    changed.filter(({ kind }) => kind === 'address').map((edit) => [edit.name, edit.stored]),
  );
  const [released, claimed]: [string[], string[]] = [[], []];
  for (const client of new Set([...clients, ...rebound.keys()])) {
    const after = hosts.binding(client);
    const before: Binding | null = rebound.has(client) ? JSON.parse(rebound.get(client) ?? 'null') : after;
    const keepsOwner = (): boolean => {
      if (before === null)
        return !remapped.has(client) && (after === null ? hosts.rows.has(client) : !after.bindsTokens);
      if (before.tenure !== after?.tenure) return false;
      return !remapped.has(client) || stored.host(before.host)?.isRegistered === true;
    };
    const wasUnnamed = () => hosts.records.mayHave('unnamed') && stored.row('unnamed', client) !== undefined;
    if (before === null && !wasUnnamed()) claimed.push(client);
    else if (!keepsOwner()) released.push(client);
  }
  return ownerChanges(released, claimed);
}

export function ownerChanges(
  released: readonly string[],
  claimed: readonly string[],
): OwnerChanges | undefined {
  return released.length + claimed.length === 0 ? undefined : { released, claimed };
}
