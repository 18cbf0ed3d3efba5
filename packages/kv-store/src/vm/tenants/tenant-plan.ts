import { clientAt, networkNameOf } from '../../commands/client.ts';
import type { ContentCommand } from '../../commands/command.ts';
import { type Crossing, dataPathOf, type HostConflict } from '../commands/registry.ts';
import {
  branchOfRecord,
  EVERY_TENANT,
  includesTenant,
  ownedBranchOf,
  type Reach,
  recordOfBranch,
} from '../commands/tenants.ts';
import { replacesData } from '../hosts/tenant-data.ts';
import { exposureText, type Readers } from './readers.ts';
import type { TenantEdits } from './tenant-edits.ts';

/**
 * Plans what a write means for tenants, or refuses it. The result depends on the end of the write, not on the order of
 * its operations.
 *
 * Two refusals protect data, because they decide who a machine is: a host, a profile or their data must not pass to
 * another tenant, and a host must not enter another tenant's network. The refusal of a grant only tells the operator
 * early that its reader would not see what it leads to.
 */
export class TenantPlan {
  readonly #edits: TenantEdits;
  readonly #operations: readonly ContentCommand[];
  readonly #tenantsIn: (area: string, own: string) => Iterable<string>;
  readonly #exposes: boolean;

  /** `tenantsIn` lists the tenants that have branches in `/nodes` or `/profiles` before the write. It may omit `own`. */
  constructor(
    edits: TenantEdits,
    operations: readonly ContentCommand[],
    tenantsIn: (area: string, own: string) => Iterable<string>,
  ) {
    this.#edits = edits;
    this.#operations = operations;
    this.#tenantsIn = tenantsIn;
    this.#exposes = operations.some(({ type }) => type === 'exposeGrants');
  }

  run(): HostConflict | null {
    const { hosts, after } = this.#edits;
    const [branches, taken, put] = [new Set<string>(), new Set<string>(), new Set<string>()];
    for (const { kind, name } of hosts.records.changed())
      if (kind === 'host' || kind === 'profile') branches.add(branchOfRecord(kind, name));
    for (const one of this.#operations) {
      if (one.type !== 'putHost' && one.type !== 'putProfile') continue;
      const branch = branchOfRecord(one.type === 'putHost' ? 'host' : 'profile', one.name);
      put.add(branch);
      if (one.takesData) taken.add(branch);
    }
    for (const branch of branches.union(put)) {
      const conflict =
        this.#planOwner(branch, taken.has(branch)) ?? this.#checkNetworks(branch, put.has(branch));
      if (conflict !== null) return conflict;
    }
    // The operator has exposed data to the earlier tenant, not to the next one.
    for (const reader of this.#exposes ? [] : this.#edits.handedOverReaders(branches))
      hosts.records.record('exposure', reader, null);
    const listed = new Set<string>();
    for (const one of this.#operations) {
      if (one.type !== 'setExposure') continue;
      const reader = after.readerOf(one.name);
      const granted = new Set(after.reachOf(reader).map(([path]) => path));
      const [unused] = one.exposed.find(([path]) => !granted.has(path)) ?? [];
      if (unused !== undefined) return { cause: 'notGranted', host: reader, address: unused };
      hosts.records.record('exposure', reader, exposureText(one.exposed));
      listed.add(reader);
    }
    const readers = new Set(this.#operations.flatMap((one) => grantedBy(one, after)));
    for (const reader of readers.difference(listed)) {
      const conflict = this.#planGrant(reader, branches);
      if (conflict !== null) return conflict;
    }
    return null;
  }

  #planOwner(branch: string, takesData: boolean): HostConflict | null {
    const edits = this.#edits;
    const [old, owner] = [edits.before.owner(branch), edits.after.owner(branch)];
    if (owner === null) return null;
    const [kind, name] = recordOfBranch(branch);
    const isSameLife =
      old !== null &&
      (kind === 'host'
        ? old.isRegistered && old.id === owner.id
        : !this.#operations.some((one) => one.type === 'deleteProfile' && one.name === name));
    const was = edits.before.ofBranch(branch);
    const passes = was !== '' && was !== edits.after.claimedBy(owner) && !takesData;
    if (passes && isSameLife && owner.tenant !== old.tenant)
      return { cause: 'otherTenant', host: branch, address: was };
    if (passes && !isSameLife && edits.hosts.rows.hasData(branch) && !replacesData(this.#operations, branch))
      return { cause: 'tenantLeftData', host: branch, address: was };
    edits.decide(branch, passes && isSameLife ? was : '');
    if (kind === 'profile' || old === null || isSameLife) return null;
    // A host that gets registered takes over what was exposed to its addresses. A new life of a name starts with nothing.
    const addresses = old.id === owner.id ? (old.addresses ?? []) : [];
    const pairs = addresses
      .flatMap((client) => Object.entries(edits.before.exposedTo(client)))
      .flatMap(([path, tenants]) => tenants.map((tenant) => [path, tenant] as const));
    edits.editExposure(name, () => pairs);
    return null;
  }

  /** A DHCP hook may bind addresses in a network that the host is in already. */
  #checkNetworks(branch: string, isPut: boolean): HostConflict | null {
    const { before, after } = this.#edits;
    const owner = after.owner(branch);
    if (this.#exposes || owner?.addresses === undefined) return null;
    const found = before.owner(branch);
    const old = found?.id === owner.id ? found : null;
    const entered = [
      ...(owner.networks ?? []).filter((one) => !old?.networks?.includes(one)),
      ...owner.addresses.filter((one) => isPut && !old?.addresses?.includes(one)).map(networkNameOf),
    ];
    const own = after.ofBranch(branch);
    const network = entered.find((one) => ![own, ''].includes(after.ofNetwork(one)));
    if (network === undefined) return null;
    return crossing('entersTenant', recordOfBranch(branch)[1], {
      own,
      at: network,
      tenant: after.ofNetwork(network),
    });
  }

  /** Refuses or exposes the paths that the write adds to a reader. It never exposes a path that the reader had before. */
  #planGrant(reader: string, written: ReadonlySet<string>): HostConflict | null {
    const { before, after } = this.#edits;
    const reach = after.reachOf(reader);
    if (reach.length === 0) return null;
    const [own, exposed] = [after.ofReader(reader), after.exposedTo(reader)];
    let known: Set<string> | undefined;
    for (const [path, target] of reach) {
      known ??= new Set(this.#reachBefore(reader, before.owner(dataPathOf(reader))?.addresses).map(String));
      if (known.has(String([path, target]))) continue;
      const isWide = ownedBranchOf(target) === null;
      const tenant =
        isWide && this.#exposes
          ? EVERY_TENANT
          : this.#tenantsAt(target, own, written).find(
              (one) => one !== '' && one !== own && !includesTenant(exposed[path], one),
            );
      if (tenant === undefined) continue;
      if (!this.#exposes) return crossing('readsTenant', reader, { own, at: target, tenant });
      this.#edits.editExposure(reader, (pairs) => [...pairs, [path, tenant]]);
    }
    return null;
  }

  /** `addresses` are those of the host with the reader's name, if there was one. */
  #reachBefore(reader: string, addresses: readonly string[] = []): Reach[] {
    const { before, after } = this.#edits;
    const host = after.registered(reader);
    if (host === null) return before.reachOf(reader);
    if (host.id !== before.owner(dataPathOf(reader))?.id) return [];
    return [reader, ...addresses].flatMap((one) => before.reachOf(one));
  }

  *#tenantsAt(target: string, own: string, written: ReadonlySet<string>): Generator<string> {
    const { after } = this.#edits;
    if (ownedBranchOf(target) !== null) {
      if (after.owner(target) !== null || !replacesData(this.#operations, target))
        yield after.ofBranch(target);
      return;
    }
    yield* this.#tenantsIn(target, own);
    for (const branch of written) if (branch.startsWith(target)) yield after.ofBranch(branch);
  }
}

export function crossing(cause: HostConflict['cause'], reader: string, details: Crossing): HostConflict {
  return { cause, host: reader, address: JSON.stringify(details) };
}

/** The readers whose grants an operation may widen. */
function grantedBy(one: ContentCommand, readers: Readers): readonly string[] {
  const ofClients = (clients: readonly string[]) => clients.map((client) => readers.readerOf(client));
  if (one.type === 'putHost' || one.type === 'setRange' || one.type === 'setNextGrant') return [one.name];
  if (one.type === 'setRules') return ofClients(one.rules.map(([client]) => client));
  if (one.type === 'deleteRules') return ofClients(one.hosts);
  return 'leaves' in one && one.tree === 'mapping'
    ? ofClients(one.leaves.map(([path]) => clientAt(path)))
    : [];
}
