import type { ContentCommand, Operations } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import { defaultGrant } from '../commands/host-model.ts';
import type { PutHost } from '../commands/registry.ts';
import { sortedGrant, withParts } from '../hosts/next-grants.ts';
import type { RecordEdits } from '../registry/record-edits.ts';
import { mapsSeed } from '../registry/registry-view.ts';

/*
 * A registration is a write that only adds new hosts (records of VMs), with any data. It is planned like any other
 * write, so it is refused for the same reasons. The plan then allows these shortcuts:
 *
 * - Its addresses were free, so no other host can lose an address by the new mappings (`HostEdits.finishNew`).
 * - Its changes of access come from its operations, not from the history (`VersionEffects.accessChangesBy`).
 * - If its data fill the empty branches of its hosts, its preview comes from the plan too (`planPreview`).
 *
 * The rows must equal those of the general code, which may apply the same entry on another node. That includes the order
 * of the records in the history. The tests of this file compare the two code paths, and so does a test of metad-api.
 */

/** Maximum number of keys in the mapping of a registration, because `firstGrantOf` sorts them without yielding. */
const MAX_KEYS = 100;

export interface Registration {
  readonly hosts: readonly PutHost[];
  /** The commands on data, mappings, rules and settings that the write expands to. */
  readonly commands: readonly ContentCommand[];
  readonly records: ReturnType<RecordEdits['changed']>;
}

/**
 * Whether a write is a registration. Call this only after `HostPlan` has filled `records`. The history lists records in
 * the order of their first use, and this check reads records, so an earlier call would change that order.
 */
export function isRegistration(operations: Operations, records: RecordEdits): boolean {
  return hostsToRegister(operations)?.every(({ name }) => !records.wasStored('host', name)) ?? false;
}

/**
 * Returns the hosts that a write puts if the write has the form of a registration, and otherwise null. The caller must
 * still check that none of these hosts exists.
 */
export function hostsToRegister(operations: Operations): readonly PutHost[] | null {
  const hosts = new Map<string, PutHost>();
  for (const operation of operations) {
    if (operation.type === 'putHost') {
      if (hosts.has(operation.name) || !isSelfContained(operation)) return null;
      hosts.set(operation.name, operation);
    } else if (operation.type !== 'initSettings' && !('leaves' in operation && operation.tree === 'data'))
      return null;
  }
  return hosts.size === 0 ? null : [...hosts.values()];
}

/**
 * Whether the command alone determines the new host. Returns false if the command takes addresses over, if it gives its
 * addresses neither a mapping nor rules (they then need rows in the index `empty`), or if the data may decide its
 * instance id.
 */
function isSelfContained({ creates, takesOver, mapping, rules }: PutHost): boolean {
  if (!creates || takesOver || (mapping?.length === 0 && rules == null)) return false;
  return mapping === undefined || (mapping.length <= MAX_KEYS && !mapsSeed(mapping));
}

/** The grant of each address of a new host, as it would be read from the rows. */
export function firstGrantOf(host: PutHost): Grant {
  const { mapping, rules } = withParts(defaultGrant(host.name), host);
  return mapping.length <= 1 ? { mapping, rules } : sortedGrant({ mapping: [...new Map(mapping)], rules });
}
