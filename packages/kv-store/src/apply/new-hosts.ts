import type { Operations } from '../commands/command.ts';
import { unruledGrant } from '../commands/host-model.ts';
import type { Grant, PutHost } from '../commands/registry.ts';
import { sorted, withParts } from './leases.ts';
import { mapsSeed } from './registry-view.ts';

// A registration is a write that adds hosts, and changes no other mapping, rule or record. Its operations say all that it
// does to access, so nothing needs to be read back. Any other write takes the full way, with the same outcome.

/** `firstGrantOf` sorts the keys of a mapping in one step. */
const MAX_KEYS = 100;

/** The hosts of a write that is a registration if none of them exists; null for other writes. */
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

/** Not if it takes addresses, if their empty grant needs a mark, or if the data may decide its instance id. */
function isSelfContained({ creates, takesOver, mapping, rules }: PutHost): boolean {
  if (!creates || takesOver || (mapping?.length === 0 && rules == null)) return false;
  return mapping === undefined || (mapping.length <= MAX_KEYS && !mapsSeed(mapping));
}

/** The grant of each address of a new host, as its rows would give it. */
export function firstGrantOf(host: PutHost): Grant {
  const { mapping, rules } = withParts(unruledGrant(host.name), host);
  return mapping.length <= 1 ? { mapping, rules } : sorted({ mapping: [...new Map(mapping)], rules });
}
