import { isDeepStrictEqual } from 'node:util';
import { FORBID, isMacClient, networkNameOf } from '@metad/kv-store/internal/portable';
import { allAddressesOf, allNetworksOf, byKind, defaultGrant } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedHost } from '@metad/metad-api/client';
import { PrefixSet } from '@metad/metad-api/internal/vm';
import { mapMembers } from '@metad/metad-api/internal/vm/host-members';
import {
  fromStored,
  type Grant,
  grantForNewAddress,
  grantOf,
  isEmpty,
  NO_GRANT,
} from '../../../operator-shared/src/grant.ts';
import {
  type AddressGrant,
  firstGrant,
  type Host,
  hostOf,
  nameIn,
} from '../../../operator-shared/src/hosts/host.ts';
import { type BootChange, planChange, planRemoval } from '../../../operator-shared/src/hosts/host-changes.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import {
  CLOUD_INIT,
  type DesiredHost,
  type DesiredState,
  mergeGrant,
} from '../desired-state/desired-state.ts';
import { type HostSettings, settingsOfHost } from '../desired-state/setting-schemas.ts';
import { MAX_REFUSALS, refusalOf } from '../desired-state/source-locations.ts';
import { EXIT } from '../framework/command-error.ts';
import type { PlannedWrite } from '../framework/write.ts';
import { planBootFiles } from '../hosts/cloud-init.ts';
import { addressesToReach } from '../hosts/unreached-networks.ts';
import type { ActualState } from './actual-state.ts';
import { PHASE, type Step, unchanged, VERSION_PLACEHOLDER } from './steps.ts';

// An address with its grant is an `AddressGrant`. A host "releases" an address when it gives it up. "The files" are the
// input of `metadctl apply`. A "table" is an input in CSV.

export interface HostOptions {
  /** The networks whose hosts and addresses are removed if the files omit them. */
  readonly prune: ReadonlySet<string>;
  /** `--take-over`: whether a host may get an address that has another owner, or move to another network. */
  readonly takesOver: boolean;
  readonly takeData?: true | undefined;
}

/**
 * Plans the changes of hosts for `metadctl apply`, and those of the addresses that belong to no host. It compares the
 * desired state with the actual one. It collects all refusals, so that one error can list them.
 */
export class HostPlanner {
  /** Complete after `plan`. */
  readonly warnings: string[] = [];
  /** New addresses of hosts, to be checked for whether their requests can reach a node. Complete after `plan`. */
  readonly addressesToReach: string[] = [];
  /** The names of the hosts that `--prune` removes. Complete after `plan`. */
  readonly pruned = new Set<string>();
  readonly #desired: DesiredState;
  readonly #actual: ActualState;
  readonly #options: HostOptions;
  /** By address: the host that has it in the cluster. */
  readonly #actualOwners = new Map<string, ManagedHost>();
  /** By address: the name of the host that the files give it to. */
  readonly #desiredOwners = new Map<string, string>();
  /** The names of the hosts that the planned mappings create. */
  readonly #mapped = new Set<string>();
  readonly #refusals: string[] = [];
  readonly #isInAnyRange: (address: string) => boolean;

  constructor(desired: DesiredState, actual: ActualState, options: HostOptions) {
    this.#desired = desired;
    this.#actual = actual;
    this.#options = options;
    this.#isInAnyRange = rangeMatcherOf([...desired.ranges.keys(), ...actual.ranges.keys()]);
    for (const host of actual.hosts.values())
      for (const address of allAddressesOf(host)) this.#actualOwners.set(address, host);
    for (const [name, { addresses = [], macs = [] }] of desired.hosts)
      for (const address of [...addresses, ...macs]) {
        const other = this.#desiredOwners.get(address);
        if (other !== undefined)
          this.#refuse(
            name,
            `the files give ${address} to ${other} and to ${name}; remove the address from one of these hosts`,
          );
        this.#desiredOwners.set(address, name);
      }
    if (this.#refusals.length > 0) throw refusalOf(this.#refusals, EXIT.failed);
  }

  /**
   * Returns the steps that remove the pruned hosts and addresses, then one step for each changed host, then those for
   * single addresses. Throws a CommandError with all refusals.
   */
  plan(): Step[] {
    const { hosts, addresses } = this.#desired;
    const steps: Step[] = [];
    for (const host of this.#actual.hosts.values())
      if (this.#isPruned(host)) {
        this.#desired.expectSafeToPrune(`/hosts/${host.name}`, `the host ${host.name}`);
        this.pruned.add(host.name);
        steps.push(stepOf(PHASE.removal, planRemoval(hostOf(host, VERSION_PLACEHOLDER))));
      }
    for (const address of this.#actual.addressesWithoutHost.keys())
      if (this.#isPrunedAddress(address)) {
        this.#desired.expectSafeToPrune(`/addresses/${address}`, `the mapping and rules of ${address}`);
        steps.push(
          stepOf(PHASE.removal, planChange({ before: this.#addressAsHost(address), addressGrants: [] })),
        );
      }
    for (const name of this.#desired.mustExist)
      if (!this.#actual.hosts.has(name))
        this.#refuse(
          name,
          `there is no host ${name}, and a table without an address column cannot create hosts; correct the name, or add an address column`,
        );
    for (const [name, host] of hosts) {
      const step = this.#isUnchanged(name, host) ? null : this.#planHost(name, host);
      this.#checkTenant(name, host);
      this.#warnOfMerge(name, host);
      this.#warnOfOtherMachine(name, host);
      if (step !== null && step.differences.length > 0) steps.push({ ...step, subject: `hosts/${name}` });
    }
    for (const address of addresses.keys()) {
      const step = this.#planAddress(address);
      if (step !== null && step.differences.length > 0)
        steps.push({ ...step, subject: `addresses/${address}` });
    }
    this.#checkLeftOutRows();
    if (this.#refusals.length > 0) throw refusalOf(this.#refusals, EXIT.conflict);
    return steps;
  }

  #refuse(host: string, reason: string): void {
    if (this.#refusals.length <= MAX_REFUSALS)
      this.#refusals.push(this.#desired.locations.locate(`hosts/${host}`, reason));
  }

  /**
   * Refuses to release an address that stands in a skipped row of a table. A cleared or merged name cell must not cost
   * a host its address.
   */
  #checkLeftOutRows(): void {
    for (const [address, where] of this.#desired.leftOut) {
      const owner = this.#desiredOwners.has(address) ? undefined : this.#actualOwners.get(address);
      if (owner !== undefined && this.#isReleased(address, owner))
        this.#refusals.push(
          `${where}: this row is skipped, so ${owner.name} would lose ${address}; correct or remove the row`,
        );
    }
  }

  /** Whether `--prune` removes the host: the files omit it, it is not enrolled, and `--prune` names all its networks. */
  #isPruned(host: ManagedHost): boolean {
    const { name } = host;
    // A mapping whose key `node` leads to /nodes/NAME creates the host NAME. So the files keep a host without listing
    // it if they list one of its addresses, and that address keeps such a mapping.
    const isImplied = (address: string): boolean => {
      const wanted = this.#desiredOwners.has(address) ? undefined : this.#desired.addresses.get(address);
      return wanted !== undefined && (wanted.mapping === undefined || nameIn(wanted.mapping) === name);
    };
    return (
      !this.#desired.hosts.has(name) &&
      host.enrolled === undefined &&
      this.#areAllPruned(allNetworksOf(host)) &&
      !allAddressesOf(host).some(isImplied)
    );
  }

  /** Whether the list has networks, and `--prune` names all of them. */
  #areAllPruned(networks: readonly string[]): boolean {
    return networks.length > 0 && networks.every((network) => this.#options.prune.has(network));
  }

  /** Whether `--prune` removes the grant of an address that has no host. */
  #isPrunedAddress(address: string): boolean {
    const { addresses, isTable } = this.#desired;
    return !isTable && !addresses.has(address) && this.#areAllPruned([networkNameOf(address)]);
  }

  /** Whether the present host gives the address up: it is pruned, or the files list its addresses without this one. */
  #isReleased(address: string, owner: ManagedHost): boolean {
    const listed = this.#desired.hosts.get(owner.name)?.[isMacClient(address) ? 'macs' : 'addresses'];
    return this.#isPruned(owner) || listed?.includes(address) === false;
  }

  /**
   * Represents one address with its actual grant as a host without a name, so that `planChange` can change it alone.
   */
  #addressAsHost(address: string): Host {
    const owner = this.#actualOwners.get(address);
    const found =
      owner === undefined
        ? this.#actual.addressesWithoutHost.get(address)
        : (owner.differs[address] ?? owner.macsDiffer?.[address] ?? owner);
    const grant = found === undefined ? NO_GRANT : grantOf(found);
    const conditions = [
      unchanged('mapping', `/${address}`, grant.mapping.size > 0),
      unchanged('rule', `/${address}`, grant.rules !== null),
    ];
    return {
      name: null,
      addressGrants: [{ address, ...grant }],
      record: null,
      conditions,
    };
  }

  /** Plans the grant of an address that the files list on its own. Returns null if the step of a host covers it. */
  #planAddress(address: string): Step | null {
    const owner = this.#actualOwners.get(address);
    const isReleased = owner !== undefined && this.#isReleased(address, owner);
    if (this.#desiredOwners.has(address) || (owner && !isReleased && this.#desired.hosts.has(owner.name)))
      return null;
    const found = this.#addressAsHost(address);
    const before = isReleased
      ? { ...found, addressGrants: [{ address, ...NO_GRANT }], conditions: [] }
      : found;
    const grant = mergeGrant(firstGrant(before), this.#desired.addresses.get(address));
    const phase = isEmpty(firstGrant(before)) && !forbidsAnything(grant) ? PHASE.addition : PHASE.access;
    const step = stepOf(phase, planChange({ before, addressGrants: [{ address, ...grant }] }));
    // The first mapping to /nodes/NAME creates the host NAME.
    const name = phase === PHASE.addition ? nameIn(grant.mapping) : null;
    if (name === null || [this.#actual.hosts, this.#desired.hosts, this.#mapped].some((all) => all.has(name)))
      return step;
    this.#mapped.add(name);
    return { ...step, createdHost: name };
  }

  /**
   * Whether the files state only the addresses of a host, and the host already has exactly these. This shortcut covers
   * most rows of a table.
   */
  #isUnchanged(name: string, { addresses, network: _, ...others }: DesiredHost): boolean {
    const record = this.#actual.hosts.get(name);
    return (
      addresses !== undefined &&
      addresses.length > 0 &&
      addresses.join() === record?.addresses.join() &&
      Object.values(others).every((field) => field === undefined) &&
      !allAddressesOf(record).some((address) => this.#desired.addresses.has(address)) &&
      !record.macs?.some((mac) => this.#desiredOwners.has(mac)) &&
      !this.#areAllPruned(allNetworksOf(record))
    );
  }

  /** Plans the addresses, grants, settings and boot files of one host as one step. */
  #planHost(name: string, wanted: DesiredHost): Step {
    const record = this.#actual.hosts.get(name) ?? null;
    const before: Host = record
      ? hostOf(record, VERSION_PLACEHOLDER)
      : {
          name,
          addressGrants: [],
          record,
          conditions: [unchanged('host', `/${name}`, false)],
        };
    const initialGrant = record ? undefined : fromStored(defaultGrant(name));
    const edit = (grant: Grant) => mergeGrant(grant, wanted);
    const staysWithHost = (address: string) =>
      !this.#desiredOwners.has(address) && !this.#desired.sharedAddresses.has(address);
    const addresses = (['addresses', 'macs'] as const).flatMap(
      (kind) => wanted[kind] ?? record?.[kind]?.filter(staysWithHost) ?? [],
    );
    const added = addresses.filter((address) => this.#actualOwners.get(address)?.name !== name);
    this.addressesToReach.push(...addressesToReach(added, addresses));
    // Each address starts from its present grant, or from the default of a new host, or from the grant that the cluster
    // would give the host's next address. The files' entry for the host overrides that, and then their entry for the
    // address.
    const addressGrants = addresses.map((address) => {
      const unedited =
        before.addressGrants.find((one) => one.address === address) ??
        initialGrant ??
        grantForNewAddress(before, networkNameOf(address));
      return {
        address,
        ...mergeGrant(edit(unedited), this.#desired.addresses.get(address)),
      };
    });
    const { owners, releases } = this.#takeAddresses(name, addresses);
    const boot = this.#planBoot(name, wanted, record);
    const { instanceId, ...settings } = changedSettings(
      { ...wanted.settings, ...this.#enterNetwork(wanted, record) },
      { record, addresses },
    );
    // The API refuses to create a host whose instance id contradicts its meta-data file. But an edited host can have
    // both, so such a host is created first, and gets its instance id in a second operation.
    const setsIdSeparately = instanceId !== undefined && boot !== null && record === null;
    // With boot files, even an unchanged id is sent, so that the node refuses a meta-data file with another one.
    const id = boot === null ? instanceId : wanted.settings?.instanceId;
    const { takeData } = this.#options;
    const plan = planChange({
      before,
      addressGrants,
      edit,
      initialGrant,
      owners,
      boot,
      takeData,
      settings: { ...settings, ...(!setsIdSeparately && { instanceId: id }) },
    });
    const idPatch = setsIdSeparately
      ? [{ patch: targetOf('/v1/hosts', `/${name}`), value: { instanceId, ...(takeData && { takeData }) } }]
      : [];
    const onlyAdds =
      record === null && owners.size === 0 && releases.length === 0 && !this.#restrictsRange(addressGrants);
    return {
      phase: onlyAdds ? PHASE.addition : PHASE.access,
      differences: record
        ? plan.differences
        : [
            { kind: 'record', place: `host ${name}`, from: null, to: addresses.join(' ') },
            ...plan.differences,
          ],
      conditions: plan.batch.if ?? [],
      operations: [...releases, ...plan.batch.do, ...idPatch],
      ...(onlyAdds && { createdHost: name }),
    };
  }

  /** Without `--take-data`, refuses a row with the name of another tenant's host, whose data the machine would read. */
  #checkTenant(name: string, { settings }: DesiredHost): void {
    const tenant = this.#actual.hosts.get(name)?.tenant;
    if (!this.#desired.tableHosts.has(name) || this.#options.takeData) return;
    if (tenant && settings?.tenant !== undefined && settings.tenant !== tenant)
      this.#refuse(
        name,
        `${name} belongs to the tenant ${tenant}; choose another name, or add --take-data to change the tenant of that host`,
      );
  }

  /**
   * Warns if several rows of a table become one host. `host list` prints one row for each address, and its output must
   * apply without warnings. So there is no warning if the rows differ only in addresses that the host already has.
   */
  #warnOfMerge(name: string, { addresses = [] }: DesiredHost): void {
    const merge = this.#desired.merges.get(name);
    if (merge === undefined) return;
    const addsNoAddress =
      merge.differOnlyInAddresses && addresses.every((one) => this.#actualOwners.get(one)?.name === name);
    if (!addsNoAddress) this.warnings.push(merge.warning);
  }

  /**
   * Warns if a row replaces all addresses of an existing host. Another table, such as another tenant's, may have used
   * this name for another machine.
   */
  #warnOfOtherMachine(name: string, { addresses }: DesiredHost): void {
    if (!this.#desired.tableHosts.has(name) || addresses === undefined) return;
    const actual =
      this.#actual.hosts.get(name)?.addresses.filter((one) => !this.#desired.sharedAddresses.has(one)) ?? [];
    if (actual.length === 0 || actual.some((one) => addresses.includes(one))) return;
    const text = `${name} exists with the address ${actual[0]}, and this row replaces all its addresses; if the row describes a different machine, change the name in the row, or else that machine will be able to read the existing host's data`;
    this.warnings.push(this.#desired.locations.locate(`hosts/${name}`, text));
  }

  /**
   * Returns the settings that put a host into the network of its table. Without `--take-over`, it refuses a host that
   * exists in another network: tenants use the same names, so that host may be another machine.
   */
  #enterNetwork({ network, addresses, macs = [] }: DesiredHost, record: ManagedHost | null): HostSettings {
    if (network === undefined) return {};
    const wantedNetworks = new Set([network, ...[...(addresses ?? []), ...macs].map(networkNameOf)]);
    const networks = record === null ? [] : allNetworksOf(record);
    if (networks.some((one) => wantedNetworks.has(one))) return {};
    if (record !== null && !this.#options.takesOver)
      this.#refuse(
        record.name,
        `${record.name} exists in the network ${networks.join(', ')}; choose another name, or add --take-over to move that host to ${network}, if it is the same machine`,
      );
    // `networks` lists where a DHCP hook may later give the host an address. That is not needed if the file gives the
    // addresses, or if the host is new and has a MAC address, by which a gateway finds it.
    return addresses === undefined && (macs.length === 0 || record !== null) ? { networks: [network] } : {};
  }

  /**
   * Whether a new host forbids something to an address that lies in a range. Until the host is written, the range
   * serves the address without the host's rules. So the host must be written before new data, or the address could read
   * them through the range.
   */
  #restrictsRange(addressGrants: readonly AddressGrant[]): boolean {
    return addressGrants.some((one) => forbidsAnything(one) && this.#isInAnyRange(one.address));
  }

  /**
   * Finds the addresses that the host gets from another owner. There are three cases:
   * - The files take the address from its owner anyway. `releases` gets the operation that frees it.
   * - Otherwise, with `--take-over`, `owners` gets the present owner.
   * - Otherwise the address is refused.
   */
  #takeAddresses(name: string, addresses: readonly string[]) {
    const owners = new Map<string, Host>();
    const releases: Step['operations'][number][] = [];
    for (const address of addresses) {
      const owner = this.#actualOwners.get(address);
      if (owner?.name === name) continue;
      if (
        owner === undefined &&
        (!this.#actual.addressesWithoutHost.has(address) || this.#isPrunedAddress(address))
      )
        continue;
      // The release is harmless if an earlier part of the plan has already freed the address.
      if (owner !== undefined && this.#isReleased(address, owner))
        releases.push({ delete: targetOf('/v1/hosts', `/${owner.name}/addresses/${address}`) });
      else if (this.#options.takesOver)
        owners.set(address, owner ? hostOf(owner, VERSION_PLACEHOLDER) : this.#addressAsHost(address));
      else {
        const holder = owner === undefined ? 'has a mapping or rules already' : `belongs to ${owner.name}`;
        this.#refuse(name, `${address} ${holder}; to give it to ${name}, add --take-over`);
      }
    }
    return { owners, releases };
  }

  /** Plans the host's files for cloud-init. Returns null if they stay as they are. */
  #planBoot(name: string, wanted: DesiredHost, record: ManagedHost | null): BootChange | null {
    const { cloudInit, meta, keepsOtherFiles = false } = wanted;
    const isPruned =
      !this.#desired.exclude.includes(CLOUD_INIT) &&
      record !== null &&
      this.#areAllPruned(allNetworksOf(record));
    if ((cloudInit ?? meta) === undefined && !isPruned) return null;
    const change = planBootFiles(
      name,
      { record, stored: this.#actual.bootFiles.get(name) ?? new Map() },
      { content: cloudInit ?? new Map(), keepsOtherFiles: cloudInit ? keepsOtherFiles : !isPruned, meta },
    );
    for (const { place: label, to } of change.differences)
      if (to === null && cloudInit === undefined)
        this.#desired.expectSafeToPrune(`/${CLOUD_INIT}/${name}`, `the ${label}`);
    return change.differences.length === 0 ? null : change;
  }
}

/** Whether the rules deny anything: by a forbidding rule, or by an empty list, which allows nothing. */
function forbidsAnything({ rules }: Grant): boolean {
  return rules !== null && (rules.length === 0 || rules.some(({ mode }) => mode === FORBID));
}

function rangeMatcherOf(ranges: readonly string[]): (address: string) => boolean {
  const withoutNetwork = (name: string) => name.replace(/@.*/, '');
  const byNetwork = new Map<string, PrefixSet>();
  for (const range of ranges) {
    byNetwork.getOrInsertComputed(networkNameOf(range), () => new PrefixSet()).add(withoutNetwork(range));
  }
  return (address) => byNetwork.get(networkNameOf(address))?.covers(withoutNetwork(address)) ?? false;
}

/**
 * Returns only the changed settings, because writing some of them needs more rights. `networks` is always included if
 * the files state it: otherwise a new address would reset the host's networks.
 */
function changedSettings(
  { networks, ...others }: HostSettings,
  { record, addresses }: { readonly record: ManagedHost | null; readonly addresses: readonly string[] },
): HostSettings {
  const actual = new Map(
    Object.entries({
      ...mapMembers(({ type }) => (type === 'switch' ? false : '')),
      ...settingsOfHost(record),
    }),
  );
  return {
    ...Object.fromEntries(
      Object.entries(others).filter(([field, value]) => !isDeepStrictEqual(value, actual.get(field))),
    ),
    ...(networks && {
      networks: [...new Set([...networks, ...byKind(addresses).addresses.map(networkNameOf)])].sort(),
    }),
  };
}

export function stepOf(phase: Step['phase'], { differences, batch }: PlannedWrite): Step {
  return { phase, differences, conditions: batch.if ?? [], operations: batch.do };
}
