import type { HostEdits } from '../vm/registry/host-edits.ts';
import { findOwnerChanges } from '../vm/registry/owner-changes.ts';
import type { Recording } from './history/prior-values.ts';
import { type ChangedRows, clientsOf, type OwnerChanges } from './tables/change.ts';
import type { ClientRows } from './tables/client-rows.ts';

/** What the operations of one write have changed. */
export interface ContentChange extends ChangedRows {
  /** Whether an undo has moved rows back with their old versions, so that `Position.versionFloor` must rise. */
  readonly hasOldVersions?: boolean;
  readonly owners?: OwnerChanges | undefined;
}

/** Updates the owners of the changed clients, and writes the records. Call it after the mappings and rules are written. */
export function withRecords(
  changed: ContentChange,
  hosts: HostEdits,
  rows: ClientRows,
  recording: Recording,
): ContentChange {
  const { mapping, rules } = changed;
  const clients =
    mapping === 'many'
      ? rows.all()
      : [...new Set([...(mapping ? clientsOf(mapping) : []), ...(rules ?? [])])];
  hosts.follow(clients);
  const owners = findOwnerChanges(hosts, clients, mapping);
  return { ...changed, owners, records: hosts.finish(clients, recording) };
}
