import { unreachable } from '@metad/raft-core';
import type { SettingsTable } from '../../apply/settings/settings-table.ts';
import { DEFAULT_NETWORK, networkNameOf } from '../../commands/client.ts';
import type { ContentCommand, WriteCommand } from '../../commands/command.ts';
import { isRegistryCommand } from '../../commands/command-table.ts';
import { NEXT_GRANTS_LEVEL, TENANT_DATA_LEVEL } from '../../commands/feature-level.ts';
import { type Grant, NO_GRANT, narrowest } from '../../commands/grant.ts';
import { byKind, inHostOrder } from '../commands/host-addresses.ts';
import { defaultGrant, type HostGrants, nextGrant } from '../commands/host-model.ts';
import { profilePathOf } from '../commands/profile.ts';
import {
  CLIENT_MODE_SETTING,
  type EnrollHost,
  type HostConflict,
  type HostRecord,
  MAX_HOST_ADDRESSES,
  MAX_HOST_CHARACTERS,
  MAX_HOST_ROWS,
  ownNetworksOf,
  type ProfileCommand,
  type ProfileRecord,
  type PutHost,
  type ReattachHost,
  type RegistryCommand,
  SESSION_STAMP_SETTING,
} from '../commands/registry.ts';
import type { HostEdits } from '../hosts/host-edits.ts';
import { findGuardedHost, needsAdmin } from '../hosts/identity-guard.ts';
import { leftNetworks, nextGrants, sortedGrant, withParts } from '../hosts/next-grants.ts';
import { PlannedGrants } from '../hosts/planned-grants.ts';
import { findTenantConflict } from '../hosts/tenant-data.ts';
import {
  enrolledNameOf,
  enrolledParts,
  findEnrollmentObstacle,
  hostsWithUuid,
} from '../networks/enrollment.ts';
import { networkRecord } from '../networks/network-record.ts';
import { findProfileConflict } from '../profiles/profile-plan.ts';

/** Unlike in PutHost, `addresses` has both the IP addresses and the MAC addresses. */
type HostChange = Omit<PutHost, 'type' | 'name' | 'creates' | 'takesOver' | 'macs'> & {
  readonly takesOver?: boolean;
  /** The subset of `networks` that the host is in regardless of its MAC addresses. Defaults to the current subset. */
  readonly ownNetworks?: readonly string[] | undefined;
};

/**
 * Turns the registry commands of one write (those on hosts, address ranges and networks) into edits of records, and
 * into ordinary commands on the mappings, rules and settings of each address. The plan is made in memory. So a
 * conflict, such as a taken address, refuses the whole write before a row changes.
 *
 * A host without an address keeps a `parked` grant for its next address. From `NEXT_GRANTS_LEVEL` on, a host also
 * remembers in `next` the grants of its released addresses, so that a new address sees no more than they did.
 */
export class HostPlan {
  readonly grants: PlannedGrants;
  readonly #hosts: HostEdits;
  readonly #storedSettings: SettingsTable;
  readonly #settings = new Map<string, string>();
  /** The file names that this write has set, by host or profile. */
  readonly #files = new Map<string, readonly string[]>();
  readonly #size = { rows: 0, characters: 0 };
  readonly #keepsNextGrants: boolean;
  readonly #featureLevel: number;

  constructor(hosts: HostEdits, settings: SettingsTable, featureLevel: number) {
    this.#keepsNextGrants = featureLevel >= NEXT_GRANTS_LEVEL;
    this.#featureLevel = featureLevel;
    this.#hosts = hosts;
    this.grants = new PlannedGrants(hosts.rows);
    this.#storedSettings = settings;
  }

  /** Returns the commands to apply in place of the operations. Changes no row. */
  expand(
    operations: readonly ContentCommand[],
    { isByAdmin }: Pick<WriteCommand, 'isByAdmin'>,
  ): readonly ContentCommand[] | HostConflict {
    for (const operation of operations) {
      if (!isRegistryCommand(operation)) {
        this.grants.commands.push(operation);
        continue;
      }
      const conflict = this.#plan(operation);
      if (conflict !== null) return conflict;
    }
    const guardedHost = isByAdmin ? null : findGuardedHost(this.#hosts, this.grants);
    if (guardedHost !== null) return needsAdmin(guardedHost);
    const conflict =
      findProfileConflict(this.#hosts, this.grants) ??
      (this.#featureLevel === TENANT_DATA_LEVEL ? findTenantConflict(operations, this.#hosts) : null);
    return conflict ?? [...this.grants.commands, { type: 'setSettings', settings: [...this.#settings] }];
  }

  #plan(command: RegistryCommand): HostConflict | null {
    const { records } = this.#hosts;
    switch (command.type) {
      case 'putHost':
        return this.#put(command);
      case 'enrollHost':
        return this.#enroll(command);
      case 'reattachHost':
        return this.#reattach(command);
      case 'bindAddress':
        return this.#bind(command);
      case 'releaseAddress':
        return this.#release(command.name, command.address);
      case 'deleteHost':
        return this.#delete(command.name);
      case 'setNextGrant':
        return this.#setNext(command);
      case 'putProfile':
      case 'deleteProfile':
        this.#setProfile(command);
        return null;
      case 'setRange':
        records.record('range', command.name, command.grant && JSON.stringify(sortedGrant(command.grant)));
        return null;
      case 'setNetwork':
        records.record(
          'network',
          command.name,
          networkRecord(command.value, records.get('network', command.name), this.#featureLevel),
        );
        return null;
      case 'initSettings':
        if (command.settings.every(([name]) => this.#setting(name) === ''))
          for (const [name, value] of command.settings) this.#settings.set(name, value);
        return null;
      // `TenantPlan` has the first two. VmApplier applies the others without a plan.
      case 'setExposure':
      case 'exposeGrants':
      case 'addReport':
      case 'deleteReport':
        return null;
      default:
        return unreachable(command);
    }
  }

  #setProfile(command: ProfileCommand): void {
    const [{ name }, { records }] = [command, this.#hosts];
    const present: ProfileRecord = JSON.parse(records.get('profile', name) ?? '{"tenant":""}');
    const isPut = command.type === 'putProfile';
    records.record(
      'profile',
      name,
      isPut
        ? JSON.stringify({
            tenant: command.tenant ?? present.tenant,
            merge: (command.merge ?? present.merge) || undefined,
          })
        : null,
    );
    const files = isPut ? command.files : [];
    if (files !== undefined) this.#setFiles(profilePathOf(name), files);
  }

  #put(command: PutHost): HostConflict | null {
    const { name } = command;
    const found = this.#hosts.host(name);
    if (found === null && !command.creates) return { cause: 'noHost', host: name, address: '' };
    const host = found ?? { ...this.#hosts.newLife(), parked: defaultGrant(name) };
    const present = byKind(host.addresses);
    const addresses = [...(command.addresses ?? present.addresses), ...(command.macs ?? present.macs)];
    const given = [...(command.addresses ?? []), ...(command.macs ?? [])];
    // A host that moves out of a network must not be bound there again by that network's DHCP hook.
    const networksToLeave = new Set(given.length > 0 ? host.addresses.map(networkNameOf) : []);
    if (this.#keepsNextGrants) for (const network of leftNetworks(host, given)) networksToLeave.add(network);
    const isNewWithoutAddress = found === null && given.length === 0;
    const networks =
      command.networks ??
      (isNewWithoutAddress ? [DEFAULT_NETWORK] : host.networks.filter((one) => !networksToLeave.has(one)));
    const ownNetworks = command.networks ?? ownNetworksOf(host).filter((one) => networks.includes(one));
    return this.#change(name, host, { ...command, addresses, networks, ownNetworks });
  }

  #enroll(command: EnrollHost): HostConflict | null {
    const { stored } = this.#hosts.records;
    if (findEnrollmentObstacle(stored, command, new Map(), this.#featureLevel) !== null) return null;
    let life = this.#hosts.newLife();
    while (stored.row('host', enrolledNameOf(life.id))) life = this.#hosts.newLife();
    const name = enrolledNameOf(life.id);
    const { enrolled, ...parts } = enrolledParts(stored, name, command, this.#featureLevel);
    return this.#change(name, { ...life, parked: NO_GRANT, enrolled }, parts);
  }

  #reattach({ name, uuid, proof }: ReattachHost): HostConflict | null {
    const host = this.#hosts.host(name);
    if (!host?.enrolled) return { cause: host ? 'notEnrolled' : 'noHost', host: name, address: '' };
    const other = hostsWithUuid(this.#hosts.records.stored, uuid).find((one) => one !== name);
    if (other !== undefined) return { cause: 'uuidTaken', host: other, address: uuid };
    const { proof: _, ...before } = host.enrolled;
    // The host counts against the limit of a network that its VM is in.
    const networks = byKind(host.addresses).macs.map(networkNameOf);
    const [network = before.network] = networks.includes(before.network) ? [] : networks;
    this.#hosts.save(name, { ...host, enrolled: { ...before, network, uuid, ...(proof && { proof }) } });
    return null;
  }

  #bind({
    name,
    address,
    takesOver,
    addsNetwork,
  }: Extract<RegistryCommand, { type: 'bindAddress' }>): HostConflict | null {
    const host = this.#hosts.host(name);
    if (host === null) return { cause: 'noHost', host: name, address };
    if (host.addresses.includes(address)) return null;
    if (!addsNetwork && !host.networks.includes(networkNameOf(address)))
      return { cause: 'foreignNetwork', host: name, address };
    return this.#change(name, host, { addresses: [...host.addresses, address], takesOver });
  }

  #release(name: string, address: string): HostConflict | null {
    const host = this.#hosts.host(name);
    if (!host?.addresses.includes(address)) return null;
    return this.#change(name, host, { addresses: host.addresses.filter((one) => one !== address) });
  }

  #setNext({
    name,
    network,
    grant,
  }: Extract<RegistryCommand, { type: 'setNextGrant' }>): HostConflict | null {
    const host = this.#hosts.host(name);
    if (!host?.isRegistered || !host.networks.includes(network)) return null;
    if (!this.#fitsLimits(grant)) return { cause: 'tooManyRows', host: name, address: '' };
    const next = new Map(host.next).set(network, sortedGrant(grant));
    this.#hosts.save(name, { ...host, next: [...next].sort(([a], [b]) => (a < b ? -1 : 1)) });
    return null;
  }

  #delete(name: string): HostConflict | null {
    const host = this.#hosts.host(name);
    if (host === null) return null;
    const conflict = this.#change(name, host, { addresses: [], files: [], session: null });
    this.#hosts.save(name, null);
    return conflict;
  }

  /**
   * Plans any change of one host, and registers the host. All commands on a host's addresses end here. The steps are:
   *
   * 1. Free the added addresses, or report a conflict.
   * 2. Give each added address a grant that is derived from the host's other grants. An address that stays gets only
   *    the mapping or rules that the change has. A removed address loses both.
   * 3. Carry over the session modes, set the boot files, and save the record.
   */
  #change(name: string, host: HostRecord, change: HostChange): HostConflict | null {
    const addresses = inHostOrder(change.addresses ?? host.addresses);
    const networks = [
      ...new Set([...(change.networks ?? host.networks), ...addresses.map(networkNameOf)]),
    ].sort();
    if (Math.max(addresses.length, networks.length) > MAX_HOST_ADDRESSES)
      return { cause: 'tooManyAddresses', host: name, address: '' };
    const added = addresses.filter((one) => !host.addresses.includes(one));
    const removed = host.addresses.filter((one) => !addresses.includes(one));
    for (const address of added) {
      const conflict = this.#free(address, change.takesOver ?? false);
      if (conflict !== null) return conflict;
    }
    const needsAllGrants =
      added.length + removed.length > 0 || addresses.length === 0 || host.next !== undefined;
    const grants = this.#keepsNextGrants && needsAllGrants ? this.#grantsOf(host, change) : null;
    const grantFor = (address: string): Grant =>
      grants === null ? this.#copyFor(address, host, change) : nextGrant(grants, networkNameOf(address));
    const grantToPark = grants && (grants.parked ?? narrowest(grants.addresses.map(([, grant]) => grant)));
    // Below `NEXT_GRANTS_LEVEL`, the parked grant is the grant of a new address in the default network ('').
    const parked = addresses.length === 0 ? sortedGrant(grantToPark ?? grantFor('')) : null;
    const next = grants === null ? [] : nextGrants(grants, { addresses, networks });
    // Each remembered grant gets a copy of the change's mapping and rules, so each counts against the limits.
    if (!next.every(() => this.#fitsLimits(change))) return { cause: 'tooManyRows', host: name, address: '' };
    for (const address of addresses) {
      const grant = added.includes(address) ? grantFor(address) : change;
      if (!this.#fitsLimits(grant)) return { cause: 'tooManyRows', host: name, address };
      this.grants.set(address, grant);
      if (grant.mapping !== undefined || grant.rules !== undefined) this.#hosts.decidedClients.add(address);
    }
    for (const address of removed) this.grants.set(address, NO_GRANT);
    this.#moveModes(name, host, { added, removed, session: change.session });
    const instanceId = change.instanceId ?? this.#presentInstanceId(name, host);
    if (change.files !== undefined) this.#setFiles(name, change.files);
    const identity = change.identity === undefined ? host.identity : (change.identity ?? undefined);
    // With `followsSeed`, the instance id is read from the data. OpenStack's Neutron finds a host by its instance id,
    // so a write of data could then decide which guest gets the host's identity tokens. A host with an identity
    // therefore never follows its seed. Neither does a host with profiles, which may get boot files at any time.
    const profiles = change.profiles ?? host.profiles ?? [];
    const followsSeed =
      host.followsSeed &&
      change.instanceId === undefined &&
      !change.files?.length &&
      identity === undefined &&
      profiles.length === 0;
    const tenant = change.tenant ?? host.tenant;
    this.#hosts.save(name, {
      ...host,
      isRegistered: true,
      instanceId,
      followsSeed,
      tenant,
      addresses,
      networks,
      parked,
      identity,
      next: next.length === 0 ? undefined : next,
      macNetworks: macNetworksOf(addresses, change.ownNetworks ?? ownNetworksOf(host)),
      texts: textsAfter(host, change),
      profiles: profiles.length === 0 ? undefined : profiles,
      merge: (change.merge ?? host.merge) || undefined,
    });
    return null;
  }

  /**
   * Makes an address available. If it has an owner, a mapping or rules, that is a conflict unless `takesOver` is set.
   */
  #free(address: string, takesOver: boolean): HostConflict | null {
    const owner = this.#hosts.binding(address)?.host;
    if (owner !== undefined)
      return takesOver ? this.#release(owner, address) : { cause: 'taken', host: owner, address };
    const { mapping, rules } = this.grants.get(address);
    if (mapping.length === 0 && rules === null) return null;
    this.#setMode(address, '');
    return takesOver ? null : { cause: 'taken', host: '', address };
  }

  /** The grants before the change of addresses, with the parts that the change gives to the whole host. */
  #grantsOf({ addresses, parked, next = [] }: HostRecord, change: HostChange): HostGrants {
    return {
      addresses: addresses.map((address) => [address, withParts(this.grants.get(address), change)]),
      parked: parked && withParts(parked, change),
      next: next.map(([network, grant]) => [network, withParts(grant, change)]),
    };
  }

  /** The grant of a new address below `NEXT_GRANTS_LEVEL`: a copy of the grant of one other address, or the parked grant. */
  #copyFor(address: string, host: HostRecord, change: HostChange): Grant {
    const source = addressToCopy(address, host.addresses);
    return withParts(source === undefined ? (host.parked ?? NO_GRANT) : this.grants.get(source), change);
  }

  /**
   * Adds the size of a grant to the totals, and returns whether the write stays within its limits. Each address gets a
   * copy of the grant, which can produce many rows.
   */
  #fitsLimits({ mapping = [], rules }: HostChange): boolean {
    const size = this.#size;
    size.rows += mapping.length + (rules?.length ?? 0);
    for (const [key, value] of mapping) size.characters += key.length + value.length;
    for (const { path } of rules ?? []) size.characters += path.length;
    return size.rows <= MAX_HOST_ROWS && size.characters <= MAX_HOST_CHARACTERS;
  }

  /**
   * The instance id that the host's guest has now. A guest that boots from a branch of the data (its seed) has the id
   * in that branch. If it got another id, cloud-init would set the guest up again.
   */
  #presentInstanceId(name: string, host: HostRecord): string {
    const { stored } = this.#hosts.records;
    const storedAddresses = host.addresses.filter((address) => stored.binding(address)?.host === name);
    return (host.followsSeed ? stored.seededInstanceId(storedAddresses) : undefined) ?? host.instanceId;
  }

  #filesOf(owner: string): readonly string[] {
    const { records } = this.#hosts;
    return (
      this.#files.get(owner) ??
      (records.mayHave('file') ? records.stored.files(owner).map(({ name }) => name) : [])
    );
  }

  #setFiles(owner: string, files: NonNullable<PutHost['files']>): void {
    const { records } = this.#hosts;
    for (const name of this.#filesOf(owner)) records.record('file', `${owner}/${name}`, null);
    for (const [name, base64] of files) records.record('file', `${owner}/${name}`, base64);
    this.#files.set(
      owner,
      files.map(([name]) => name),
    );
  }

  /**
   * Carries session modes that were set by address over to the host's new addresses. A mode that all its addresses
   * share becomes the mode of the host. The empty mode means that none is set.
   */
  #moveModes(
    name: string,
    { addresses }: HostRecord,
    {
      added,
      removed,
      session,
    }: {
      readonly added: readonly string[];
      readonly removed: readonly string[];
      readonly session: PutHost['session'];
    },
  ): void {
    if (added.length + removed.length === 0 && session === undefined) return;
    const { records } = this.#hosts;
    const modeOf = (address: string | undefined) =>
      address === undefined ? '' : this.#setting(CLIENT_MODE_SETTING + address);
    const first = modeOf(addresses[0]);
    const haveSameMode = first !== '' && addresses.every((address) => modeOf(address) === first);
    // This change is not recorded in the history. The modes of the addresses are settings, which an undo does not
    // restore. So an undo must leave the host with this mode.
    if (haveSameMode) records.set('session', name, first);
    if (session !== undefined) records.record('session', name, session);
    if (haveSameMode || session !== undefined) for (const address of addresses) this.#setMode(address, '');
    for (const address of added) {
      const mode = modeOf(addressToCopy(address, [...removed, ...addresses]));
      if (mode !== '' || records.get('session', name) !== null) this.#setMode(address, mode);
    }
    for (const address of removed) this.#setMode(address, '');
  }

  #setMode(address: string, mode: string): void {
    if (this.#setting(CLIENT_MODE_SETTING + address) === mode) return;
    this.#settings.set(CLIENT_MODE_SETTING + address, mode).set(SESSION_STAMP_SETTING, this.#hosts.newId(32));
  }

  #setting(name: string): string {
    return this.#settings.get(name) ?? this.#storedSettings.get(name);
  }
}

function textsAfter(host: HostRecord, { texts }: HostChange): HostRecord['texts'] {
  if (texts === undefined) return host.texts;
  const after = [...new Map([...Object.entries(host.texts ?? {}), ...texts])].filter(
    ([, text]) => text !== '',
  );
  return after.length === 0 ? undefined : Object.fromEntries(after.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Returns `HostRecord.macNetworks` for a host with these addresses. `own` lists the networks that the host is in
 * regardless of them.
 */
function macNetworksOf(clients: readonly string[], own: readonly string[]): string[] | undefined {
  const { addresses, macs } = byKind(clients);
  const others = new Set([...own, ...addresses.map(networkNameOf)]);
  const networks = new Set(macs.map(networkNameOf).filter((network) => !others.has(network)));
  return networks.size === 0 ? undefined : [...networks].sort();
}

/** Returns the address that a new address is copied from: the first address in the same network, or else the first of all. */
function addressToCopy(address: string, others: readonly string[]): string | undefined {
  return others.find((one) => networkNameOf(one) === networkNameOf(address)) ?? others[0];
}
