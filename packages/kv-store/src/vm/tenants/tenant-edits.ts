import type { Handovers } from '../../apply/tables/change.ts';
import { networkNameOf } from '../../commands/client.ts';
import type { Grant } from '../../commands/grant.ts';
import { dataPathOf } from '../commands/registry.ts';
import { branchOfRecord, type Exposure, OWNED_AREAS, recordOfBranch } from '../commands/tenants.ts';
import type { HostEdits } from '../hosts/host-edits.ts';
import { exposureText, Readers } from './readers.ts';

const ALL = { limit: Number.MAX_SAFE_INTEGER };

/** What a write has changed about tenants. */
export interface TenantChanges {
  /** The branches that have another tenant now. */
  readonly handovers: Handovers;
  /** The clients, and the networks of the ranges, that may see other tenants' data than before. */
  readonly regranted: readonly string[];
  readonly networks: readonly string[];
}

/**
 * Maintains the records of the kinds `tenant` and `exposure`, and the index `tenants`, during one write or undo. Create it
 * after the other records are planned.
 *
 * It keeps one invariant: data that have a tenant keep it, unless `decide` has said otherwise. Readers enforce the rest.
 */
export class TenantEdits {
  readonly hosts: HostEdits;
  readonly before: Readers;
  readonly after: Readers;
  readonly #decided = new Set<string>();

  /** `grantAfter` returns the grant that a client has after the write. */
  constructor(hosts: HostEdits, grantAfter: (client: string) => Grant) {
    const { records, rows } = hosts;
    this.hosts = hosts;
    this.before = new Readers(
      (kind, name) => records.before(kind, name),
      (client) => rows.grant(client),
      hosts.parse,
    );
    this.after = new Readers((kind, name) => records.get(kind, name), grantAfter, hosts.parse);
  }

  /** Sets the tenant that a branch keeps in spite of its records. With the empty tenant, the records decide. */
  decide(branch: string, tenant: string): void {
    const isKept = tenant !== '' && tenant !== this.after.claimedBy(this.after.owner(branch));
    this.hosts.records.record('tenant', branch, isKept ? tenant : null);
    this.#decided.add(branch);
  }

  /** Changes the paths and tenants that are exposed to a reader. */
  editExposure(
    reader: string,
    edit: (pairs: [path: string, tenant: string][]) => Iterable<readonly [string, string]>,
  ): void {
    const { records } = this.hosts;
    const { paths = {}, unconfirmed }: Partial<Exposure> = JSON.parse(
      records.get('exposure', reader) ?? '{}',
    );
    const pairs = Object.entries(paths).flatMap(([path, all]) =>
      all.map((one): [string, string] => [path, one]),
    );
    records.record('exposure', reader, exposureText(edit(pairs), unconfirmed));
  }

  /** The readers with an exposure that get another tenant. Call it after `decide` for these branches. */
  handedOverReaders(branches: Iterable<string>): string[] {
    const { records } = this.hosts;
    const networks = this.#changedNetworks();
    const inNetworks = (networks.length > 0 ? records.stored.names('exposure', ALL) : []).filter(
      (reader) => !this.after.registered(reader) && networks.includes(networkNameOf(reader)),
    );
    const hosts = Array.from(branches, recordOfBranch)
      .flatMap(([kind, name]) => (kind === 'host' && records.before('exposure', name) ? name : []))
      .filter((name) => this.before.ofReader(name) !== this.after.ofReader(name));
    return [...hosts, ...inNetworks];
  }

  /** The branches whose tenant may differ after the write: those of changed records, and of hosts that inherit from them. */
  affectedBranches(): Set<string> {
    const { records } = this.hosts;
    const branches = new Set<string>();
    const addHosts = (index: 'member' | 'user', key: string): void => {
      for (const host of records.stored.hostsBy(index, key, ALL)) branches.add(dataPathOf(host));
    };
    for (const { kind, name } of records.changed()) {
      if (kind === 'tenant') branches.add(name);
      if (kind === 'host' || kind === 'profile') branches.add(branchOfRecord(kind, name));
    }
    for (const name of this.#changedProfiles()) addHosts('user', name);
    for (const name of this.#changedNetworks()) addHosts('member', name);
    return branches;
  }

  /** Call it after the rows are written and the hosts have followed their mappings. `clients` have changed grants. */
  finish(clients: readonly string[]): TenantChanges {
    const { records, rows } = this.hosts;
    const handovers = new Map<string, readonly [string, string]>();
    const [regranted, networks]: [string[], string[]] = [[], []];
    for (const branch of this.affectedBranches()) {
      const [was, owner] = [this.before.ofBranch(branch), this.after.owner(branch)];
      const isOwned = owner !== null && owner.isRegistered !== false;
      if (!this.#decided.has(branch))
        this.decide(branch, (isOwned ? !owner.tenant : rows.hasData(branch)) ? was : '');
      const tenant = this.after.ofBranch(branch);
      if (tenant !== '') this.#index(branch.slice(0, branch.lastIndexOf('/')), tenant);
      if (tenant !== was) handovers.set(branch, [was, tenant]);
      const earlier = this.before.owner(branch);
      // The addresses of an unregistered host read as their network, whatever the tenant of its data is.
      if (earlier !== null && (tenant !== was || earlier.isRegistered === false))
        regranted.push(...(owner?.addresses ?? []));
    }
    for (const profile of this.#changedProfiles())
      for (const host of records.stored.hostsBy('user', profile, ALL))
        regranted.push(...(this.after.registered(host)?.addresses ?? []));
    const changedNetworks = this.#changedNetworks();
    for (const name of changedNetworks) {
      if (this.after.ofNetwork(name) !== '') this.#index(OWNED_AREAS[0], this.after.ofNetwork(name));
      networks.push(name);
    }
    if (changedNetworks.length > 0)
      for (const client of records.stored.names('unnamed', ALL))
        if (changedNetworks.includes(networkNameOf(client))) regranted.push(client);
    this.#dropUnusedExposures(clients);
    for (const { kind, name } of records.changed()) {
      if (kind !== 'exposure') continue;
      this.#index('', '');
      if (name.includes('/')) networks.push(networkNameOf(name));
      else regranted.push(...(this.after.registered(name)?.addresses ?? [name]));
    }
    return { handovers, regranted, networks };
  }

  /** An exposure ends with the path that it belongs to, so that the next machine at an address does not inherit it. */
  #dropUnusedExposures(clients: readonly string[]): void {
    const { records, rows } = this.hosts;
    if (!records.mayHave('exposure') || !records.stored.has('exposure')) return;
    const now = new Readers(
      (kind, name) => records.get(kind, name),
      (client) => rows.grant(client),
    );
    const readers = new Set(clients.flatMap((client) => [client, now.readerOf(client)]));
    for (const { kind, name, stored } of records.changed()) {
      if (kind === 'host' || kind === 'range' || kind === 'address' || kind === 'exposure') readers.add(name);
      if (kind === 'host')
        for (const client of JSON.parse(stored ?? '{}').addresses ?? []) readers.add(client);
    }
    for (const reader of readers) {
      if (records.get('exposure', reader) === null) continue;
      const paths = new Set(now.reachOf(reader).map(([path]) => path));
      this.editExposure(reader, (pairs) => pairs.filter(([path]) => paths.has(path)));
    }
  }

  #index(area: string, tenant: string): void {
    this.hosts.records.ensure('tenants', `${area}/${tenant}`);
  }

  /** The profiles whose tenant changes. */
  #changedProfiles(): string[] {
    const tenantIn = (text: string | null): string => JSON.parse(text ?? '{}').tenant ?? '';
    return this.hosts.records
      .changed()
      .flatMap(({ kind, name, stored, value }) =>
        kind === 'profile' && tenantIn(stored) !== tenantIn(value) ? name : [],
      );
  }

  /** The networks whose tenant changes. */
  #changedNetworks(): string[] {
    const { records } = this.hosts;
    const edited = records.changed().flatMap(({ kind, name }) => (kind === 'network' ? name : []));
    const enrolling = this.#changedProfiles().length > 0 ? records.stored.names('network', ALL) : [];
    return [...new Set([...edited, ...enrolling])].filter(
      (name) => this.before.ofNetwork(name) !== this.after.ofNetwork(name),
    );
  }
}
