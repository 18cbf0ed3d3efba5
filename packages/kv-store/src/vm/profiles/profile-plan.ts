import { clientAt } from '../../commands/client.ts';
import type { ContentCommand } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import { isAtOrBelow } from '../../commands/path.ts';
import { PROFILE_KEY } from '../commands/profile.ts';
import type { HostConflict, HostRecord, ProfileRecord } from '../commands/registry.ts';
import type { HostEdits } from '../hosts/host-edits.ts';
import type { PlannedGrants } from '../hosts/planned-grants.ts';
import { profilesOfNetwork } from '../networks/enrollment.ts';
import { mayHaveProfiles, type RegistryView } from '../registry/registry-view.ts';

// Each profile of a host or a network must exist. And a host reads the data of its profiles at the mapping key `profile`, so no
// write may give a host both profiles and a stored key of that name. Both rules are checked at the end of a write, so
// the order of its operations does not matter.

/** The profiles, hosts and networks that a write or an undo changes, with their new values. Null marks a removed record. */
export interface ChangedRecords {
  readonly profiles: ReadonlyMap<string, ProfileRecord | null>;
  readonly hosts: ReadonlyMap<string, HostRecord | null>;
  /** The networks' records, as stored JSON text. */
  readonly networks: ReadonlyMap<string, string | null>;
}

export function changedRecordsOf(
  rows: readonly { readonly kind: string; readonly name: string; readonly value: string | null }[],
): ChangedRecords {
  const ofKind = (kind: string) =>
    new Map(rows.flatMap((row) => (row.kind === kind ? [[row.name, JSON.parse(row.value ?? 'null')]] : [])));
  const networks = new Map(
    rows.flatMap(({ kind, name, value }) => (kind === 'network' ? [[name, value]] : [])),
  );
  return { profiles: ofKind('profile'), hosts: ofKind('host'), networks };
}

/** Finds a host or a network that would have a profile which does not exist. */
export function findMissingProfile(
  stored: RegistryView,
  { profiles, hosts, networks }: ChangedRecords,
): HostConflict | null {
  const exists = (name: string) => (profiles.has(name) ? profiles.get(name) : stored.row('profile', name));
  for (const [host, record] of hosts) {
    const missing = record?.profiles?.find((name) => !exists(name));
    if (missing !== undefined)
      return { cause: profiles.has(missing) ? 'profileInUse' : 'noProfile', host, address: missing };
  }
  for (const [name, record] of profiles) {
    const users = record === null ? stored.hostsBy('user', name, { limit: hosts.size + 1 }) : [];
    const host = users.find((one) => !hosts.has(one));
    if (host !== undefined) return { cause: 'profileInUse', host, address: name };
  }
  const removesProfile = [...profiles.values()].includes(null);
  const others = removesProfile ? stored.names('network', { limit: Number.MAX_SAFE_INTEGER }) : [];
  for (const network of new Set([...networks.keys(), ...others])) {
    const text = networks.has(network) ? networks.get(network) : stored.row('network', network)?.value;
    const missing = profilesOfNetwork(text ?? null).find((name) => !exists(name));
    if (missing !== undefined)
      return {
        cause: profiles.has(missing) ? 'profileEnrolls' : 'noProfileToEnroll',
        host: network,
        address: missing,
      };
  }
  return null;
}

/** Checks a planned write against the two rules for profiles that are described at the top of this file. */
export function findProfileConflict(edits: HostEdits, grants: PlannedGrants): HostConflict | null {
  const rows = edits.records.changed();
  const isUnused = !edits.records.mayHave('profile');
  if (isUnused && !rows.some(({ kind, value }) => kind === 'network' || mayHaveProfiles(value))) return null;
  // Most writes concern no profile, and a large registration must not parse all its records again.
  const changed = changedRecordsOf(
    rows.filter(
      ({ kind, stored, value }) =>
        kind === 'profile' || kind === 'network' || (kind === 'host' && mayHaveProfiles(stored, value)),
    ),
  );
  const conflict = findMissingProfile(edits.records.stored, changed);
  if (conflict !== null) return conflict;
  const owners = grants.commands
    .flatMap(clientsWithKey)
    .flatMap((client) => edits.records.stored.binding(client)?.host ?? []);
  for (const name of new Set([...changed.hosts.keys(), ...owners])) {
    const stored = edits.records.stored.host(name);
    const host = changed.hosts.has(name) ? changed.hosts.get(name) : stored;
    if (!host?.profiles) continue;
    // An undo can restore such a key. The key is then hidden, and must not block the host's other writes.
    if (stored?.profiles && hasKey(stored, (one) => edits.rows.grant(one))) continue;
    if (hasKey(host, (one) => grants.get(one))) return { cause: 'ownProfileKey', host: name, address: '' };
  }
  return null;
}

function hasKey({ addresses, parked, next = [] }: HostRecord, grantOf: (client: string) => Grant): boolean {
  const grants = [...addresses.map(grantOf), parked, ...next.map(([, grant]) => grant)];
  return grants.some((grant) => grant?.mapping.some(([key]) => isAtOrBelow(key, PROFILE_KEY)));
}

function clientsWithKey(command: ContentCommand): string[] {
  if (!('leaves' in command) || command.tree !== 'mapping') return [];
  return command.leaves.flatMap(([path]) => {
    const client = clientAt(path);
    return isAtOrBelow(path, `/${client}${PROFILE_KEY}`) ? client : [];
  });
}
