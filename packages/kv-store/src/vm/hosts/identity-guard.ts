import { isDeepStrictEqual } from 'node:util';
import { clearedBy, clearsNetwork } from '../../apply/tables/client-rows.ts';
import { clientAt } from '../../commands/client.ts';
import type { ContentCommand } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import type { HostConflict } from '../commands/registry.ts';
import type { HostEdits } from './host-edits.ts';
import type { PlannedGrants } from './planned-grants.ts';

// Only a write with the mark `isByAdmin` may change a host that has an identity, which lets its guest get identity
// tokens (JWTs). This is checked when the write is applied, because the host may get its identity after the sender's
// scopes were checked. So no race and no route gets around the check, and a sender that forgets the mark is refused.
// RegistryUndo makes the same check for an undo.

export function needsAdmin(host: string): HostConflict {
  return { cause: 'needsAdmin', host, address: '' };
}

/** The first host that a planned write changes, and that has an identity before or after the write. */
export function findGuardedHost(hosts: HostEdits, grants: PlannedGrants): string | null {
  const { records } = hosts;
  const { stored } = records;
  const hasIdentity = (name: string) => stored.host(name)?.identity !== undefined;
  for (const { kind, name, stored: before } of records.changed()) {
    // An address that is released and bound again leaves the host's record unchanged, but has a new address lease.
    const owner = kind === 'address' && before !== null ? stored.binding(name)?.host : undefined;
    if (owner !== undefined && hasIdentity(owner)) return owner;
    if (kind !== 'host' && kind !== 'file' && kind !== 'session') continue;
    const [host = name] = name.split('/', 1);
    if (listsIdentity(records.before('host', host)) || listsIdentity(records.get('host', host))) return host;
  }
  if (!records.mayHave('identity')) return null;
  // The mappings and rules of such a host's addresses are guarded too. A change of them can even release the address.
  const clients = new Set(grants.commands.flatMap(clientsOf));
  if (grants.commands.some((one) => 'tree' in one && one.tree === 'mapping' && clearsNetwork(one)))
    for (const name of stored.names('identity', { limit: Number.MAX_SAFE_INTEGER }))
      for (const client of stored.host(name)?.addresses ?? []) clients.add(client);
  for (const client of clients) {
    const host = stored.binding(client)?.host;
    if (host === undefined || !hasIdentity(host)) continue;
    if (!isSameGrant(hosts.rows.grant(client), grants.get(client))) return host;
  }
  return null;
}

function listsIdentity(record: string | null): boolean {
  return record?.includes('"identity":') === true && JSON.parse(record).identity !== undefined;
}

function clientsOf(command: ContentCommand): readonly string[] {
  if (command.type === 'setRules') return command.rules.map(([client]) => client);
  if (command.type === 'deleteRules') return command.hosts;
  if (!('tree' in command) || command.tree !== 'mapping') return [];
  if (command.type === 'deleteValue') return [clientAt(command.path)];
  const written = 'leaves' in command ? command.leaves.map(([path]) => path) : [];
  return [...clearedBy(command), ...written].map(clientAt);
}

function isSameGrant(one: Grant, other: Grant): boolean {
  return (
    isDeepStrictEqual(one.rules, other.rules) &&
    isDeepStrictEqual(new Map(one.mapping), new Map(other.mapping))
  );
}
