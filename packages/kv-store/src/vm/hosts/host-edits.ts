import { hash } from 'node:crypto';
import type { Step } from '../../apply/boundary/vm-features.ts';
import type { Recording } from '../../apply/history/prior-values.ts';
import type { ChangedRows } from '../../apply/tables/change.ts';
import type { ClientRows } from '../../apply/tables/client-rows.ts';
import { DEFAULT_NETWORK, networkNameOf } from '../../commands/client.ts';
import { TENANT_DATA_LEVEL, TENANT_RULE_LEVEL } from '../../commands/feature-level.ts';
import { NO_GRANT } from '../../commands/grant.ts';
import type { Version } from '../../commands/version.ts';
import { inHostOrder } from '../commands/host-addresses.ts';
import { hostNamedBy } from '../commands/host-model.ts';
import { fileOwnerOf, PROFILES, profileNameOf } from '../commands/profile.ts';
import { type Binding, type HostRecord, MAX_HOST_ADDRESSES } from '../commands/registry.ts';
import { ownedBranchOf, Tenants } from '../commands/tenants.ts';
import type { RecordEdits } from '../registry/record-edits.ts';
import { type IndexKind, indexName, mayHaveProfiles } from '../registry/registry-view.ts';
import { noteLeftData } from './tenant-data.ts';

/**
 * Changes hosts during one write, together with their indexes and bindings. A binding says which host owns a client,
 * which is an address in a network. Each new binding starts an address lease, whose id is `tenure`.
 *
 * A registered host is one that a host command has created or changed. Mappings also create hosts implicitly: a free
 * address of the default network whose key `node` points to `/nodes/NAME` belongs to the host NAME. Such a host follows
 * its mappings and has no history, until a host command registers it.
 */
export class HostEdits {
  readonly records: RecordEdits;
  readonly rows: ClientRows;
  /** The clients whose owner was set by a host command, regardless of their mappings. */
  readonly decidedClients = new Set<string>();
  readonly #version: Version;
  /** The source of new ids. It is equal on all nodes, and different for every entry. */
  readonly #idSeed: string;
  readonly #featureLevel: number;
  /**
   * Set during an undo. An undo restores the records of registered hosts, so all their addresses are treated as
   * `decidedClients`.
   */
  isUndoing = false;
  #idCount = 0;
  readonly #parsed = new Map<string, HostRecord>();

  constructor(
    records: RecordEdits,
    rows: ClientRows,
    {
      version,
      time,
      before,
    }: Omit<Step, 'before'> & { readonly before: Pick<Step['before'], 'digest' | 'featureLevel'> },
  ) {
    this.records = records;
    this.rows = rows;
    this.#version = version;
    this.#idSeed = `${before.digest.toString('hex')} ${time}`;
    this.#featureLevel = before.featureLevel;
    records.discard();
  }

  /** Parses each text of a record once, however many checks need it. */
  readonly parse = (text: string): HostRecord => this.#parsed.getOrInsertComputed(text, JSON.parse);

  host(name: string): HostRecord | null {
    const text = this.records.get('host', name);
    return text === null ? null : this.parse(text);
  }

  binding(client: string): Binding | null {
    return JSON.parse(this.records.get('address', client) ?? 'null');
  }

  /**
   * Returns a new id in hexadecimal digits. It is a hash of `idSeed`, so it is equal on all nodes and never repeats.
   * The sender can't choose ids, because a retry of its request would have new random ids, and so would not be the same
   * command.
   */
  newId(length: number): string {
    this.#idCount += 1;
    return hash('sha256', `${this.#idSeed} ${this.#idCount}`).slice(0, length);
  }

  /**
   * The record of a new host, with new ids. A life is a host from its creation to its removal, and has its own `id`.
   */
  newLife(): HostRecord {
    // 24 digits for the host's id, and 17 for an instance id like those of EC2.
    const digits = this.newId(41);
    const [id, instanceId] = [`h-${digits.slice(0, 24)}`, `i-${digits.slice(24)}`];
    return {
      id,
      born: this.#version,
      isRegistered: false,
      followsSeed: true,
      instanceId,
      tenant: '',
      addresses: [],
      networks: [],
      parked: null,
    };
  }

  /** Sets or removes a host. Its new addresses must be free. Changes no mapping and no rules. */
  save(name: string, host: HostRecord | null): void {
    const present = this.host(name);
    const [before, after] = [new Set(present?.addresses), new Set(host?.addresses)];
    for (const client of before) if (!after.has(client)) this.#bind(client, null);
    for (const client of after) if (!before.has(client)) this.bind(client, name);
    const born = present !== null && present.id === host?.id ? present.born : this.#version;
    this.records.record('host', name, host && JSON.stringify({ ...host, born }));
  }

  /** Gives the address to the host, with a new address lease. The host's record must have the address. */
  bind(client: string, host: string): void {
    this.#bind(client, { host, since: this.#version, tenure: this.newId(16), bindsTokens: true });
  }

  /** Frees a client for the host `name`, if its current owner is another host that is not registered. */
  takeFromMapped(client: string, name: string): void {
    const owner = this.binding(client)?.host ?? name;
    const host = owner === name ? null : this.host(owner);
    if (host === null || host.isRegistered) return;
    const addresses = host.addresses.filter((one) => one !== client);
    this.#setWithoutHistory(owner, addresses.length === 0 ? null : { ...host, addresses });
    this.#bind(client, null);
  }

  /**
   * Updates the owners of these clients from their stored mappings and rules, which may have changed. A client stays
   * with a registered host, unless `#staysRegistered` releases it. Any other client goes to the host that its key
   * `node` points to, if `#adopt` allows that, and else has no owner.
   */
  follow(clients: readonly string[]): void {
    const formerOwners = new Set<string>();
    for (const client of clients) {
      if (this.#staysRegistered(client)) continue;
      const binding = this.binding(client);
      const owner = binding && this.host(binding.host);
      const mapped = this.#hostByNodeKey(client);
      if (binding !== null && owner !== null) {
        if (mapped?.host === binding.host) continue;
        this.#setWithoutHistory(binding.host, {
          ...owner,
          addresses: owner.addresses.filter((one) => one !== client),
        });
        formerOwners.add(binding.host);
      }
      const isAdopted = mapped !== null && this.#adopt(mapped.host, client);
      // The address keeps its lease: for a client of the Metad API a new target is an ordinary change, and its long
      // polls continue.
      const lease = () => ({
        tenure: binding?.tenure ?? this.newId(16),
        bindsTokens: binding?.bindsTokens ?? false,
      });
      this.#bind(client, isAdopted ? { ...mapped, ...lease() } : null);
    }
    // Hosts without an address are removed last, because a host that moves to another address must keep its record.
    for (const name of formerOwners)
      if (this.host(name)?.addresses.length === 0) this.#setWithoutHistory(name, null);
    for (const name of new Set(clients.map((client) => this.binding(client)?.host)))
      if (name !== undefined) this.#followSeed(name);
  }

  /** Writes the records and their indexes. `clients` are those whose mappings or rules have changed. */
  finish(clients: readonly string[], recording: Recording): NonNullable<ChangedRows['records']> | null {
    const [hosts, affectedClients, networks] = [new Set<string>(), new Set<string>(), new Set<string>()];
    const [profiles, regranted]: [Set<string>, string[]] = [new Set(), []];
    const changed = this.records.changed();
    for (const { kind, name, stored, value } of changed) {
      if (
        stored !== null &&
        (kind === 'host' || kind === 'profile') &&
        this.#featureLevel === TENANT_DATA_LEVEL
      )
        noteLeftData(this, { kind, name, stored, value });
      if (kind === 'tenant' || kind === 'tenants' || kind === 'exposure') continue;
      if (kind === 'address') affectedClients.add(name);
      else if (kind === 'network') networks.add(name);
      else if (kind === 'range') networks.add(networkNameOf(name));
      else if (kind === 'profile') {
        profiles.add(name);
        if (JSON.parse(stored ?? '{}').merge !== JSON.parse(value ?? '{}').merge) networks.add(PROFILES);
      } else {
        const owner = kind === 'file' ? fileOwnerOf(name) : name;
        const profile = profileNameOf(owner);
        if (profile === null) hosts.add(owner);
        else {
          profiles.add(profile);
          networks.add(PROFILES);
        }
      }
      if (kind !== 'host') continue;
      this.#reindex(name, stored, value);
      regranted.push(...clientsWithOtherProfiles(stored, value));
    }
    for (const name of hosts)
      for (const client of this.host(name)?.addresses ?? []) affectedClients.add(client);
    for (const client of new Set([...clients, ...affectedClients])) {
      const binding = this.binding(client);
      if (binding !== null) hosts.add(binding.host);
      const hasRows = this.rows.has(client);
      // The index `unnamed` has the clients with a mapping or rules but no host; `empty` has those with a host only.
      this.records.mark('unnamed', client, binding === null && hasRows);
      // Skips a needless removal: only an address that had an owner can be in the index `empty`.
      if (!hasRows || this.records.wasStored('address', client))
        this.records.mark('empty', client, binding !== null && !hasRows);
    }
    this.records.flush(recording, { host: hosts, profile: profiles });
    return changed.length === 0
      ? null
      : { clients: [...affectedClients], networks: [...networks], regranted };
  }

  /**
   * Replaces `follow` and `finish` for a registration, which is a write that only adds new hosts. Its addresses were
   * free, and now have a host and a mapping or rules. So they belong in neither `unnamed` nor `empty`, and only the
   * hosts need index rows.
   */
  finishNew(recording: Recording): NonNullable<ChangedRows['records']> {
    const clients: string[] = [];
    for (const { kind, name, value } of this.records.changed()) {
      if (kind === 'address') clients.push(name);
      else if (kind === 'host') this.#reindex(name, null, value);
    }
    // `finish` does this too, so both methods produce the same rows even if the state wrongly has such an index row.
    for (const client of clients) this.records.mark('unnamed', client, false);
    this.records.flush(recording, {});
    return { clients, networks: [] };
  }

  /**
   * Whether a registered host keeps the client. The address is released in two cases. Either the address has lost both
   * its mapping and its rules, which is how programs that use the Metad API remove a machine. Or its key `node` now
   * leads to another host, whose guest must not get this host's boot files.
   */
  #staysRegistered(client: string): boolean {
    const name = this.binding(client)?.host;
    const host = name === undefined ? null : this.host(name);
    if (name === undefined || !host?.isRegistered) return false;
    if (this.isUndoing || this.decidedClients.has(client)) return true;
    const mapped = this.#hostByNodeKey(client);
    const isReassigned = mapped?.since === this.#version && mapped.host !== name;
    if (!isReassigned && (this.rows.has(client) || this.records.stored.row('empty', client))) return true;
    const addresses = host.addresses.filter((one) => one !== client);
    this.save(name, { ...host, addresses, parked: addresses.length === 0 ? NO_GRANT : null });
    return false;
  }

  /**
   * Stores the instance id of the `cloud-init` branch that the host's mapping now leads to, for the index. So the index
   * has that id as of the last write to the host or its mappings. A write of data changes no index.
   */
  #followSeed(name: string): void {
    const host = this.host(name);
    if (!host?.followsSeed) return;
    const shows = (client: string, leaf: string) => this.#shows(host.isRegistered ? name : client, leaf);
    const instanceId = this.records.stored.seededInstanceId(host.addresses, shows) ?? host.instanceId;
    if (instanceId !== host.instanceId) this.#setWithoutHistory(name, { ...host, instanceId });
  }

  /** Whether a reader may see a leaf after this write. */
  #shows(reader: string, leaf: string): boolean {
    const branch = ownedBranchOf(leaf);
    if (branch === null || this.#featureLevel < TENANT_RULE_LEVEL) return true;
    const planned = new Tenants((kind, name) => this.records.get(kind, name));
    // The tenant that data keeps after the removal of its host is planned later, so the stored state supplies it.
    const tenant = planned.ofBranch(branch) || this.records.stored.tenants().ofBranch(branch);
    return planned.showsLeaf(reader, leaf, tenant);
  }

  /**
   * Adds a mapped client to a host, and returns whether it did. A registered host is refused: a mapping alone must not
   * give an address the boot files of such a host.
   */
  #adopt(name: string, client: string): boolean {
    const host = this.host(name) ?? { ...this.newLife(), networks: [DEFAULT_NETWORK] };
    if (host.isRegistered || host.addresses.length >= MAX_HOST_ADDRESSES) return false;
    this.#setWithoutHistory(name, { ...host, addresses: inHostOrder([...host.addresses, client]) });
    return true;
  }

  /**
   * The host NAME if the client's key `node` points to `/nodes/NAME`, and the version that set the key. Null otherwise,
   * and outside the default network.
   */
  #hostByNodeKey(client: string): { readonly host: string; readonly since: Version } | null {
    const row = client.includes('@') ? undefined : this.rows.key(client, '/node');
    const host = row && hostNamedBy(row.value);
    return row && host ? { host, since: row.version } : null;
  }

  /** Sets or removes a host's record without history, because the change follows from the mappings. */
  #setWithoutHistory(name: string, host: HostRecord | null): void {
    this.records.set('host', name, host && JSON.stringify(host));
  }

  #bind(client: string, binding: Binding | null): void {
    this.records.set('address', client, binding && JSON.stringify(binding));
  }

  #reindex(name: string, before: string | null, after: string | null): void {
    if (before !== null)
      for (const [kind, row] of indexRows(name, this.parse(before))) this.records.mark(kind, row, false);
    if (after !== null)
      for (const [kind, row] of indexRows(name, this.parse(after))) this.records.mark(kind, row, true);
  }
}

/** The addresses whose list of profiles differs between two texts of a host's record. */
function clientsWithOtherProfiles(before: string | null, after: string | null): string[] {
  if (!mayHaveProfiles(before, after)) return [];
  const [one, other] = [before, after].map((text): Partial<HostRecord> => JSON.parse(text ?? '{}'));
  const listOf = (host: typeof one, client: string) =>
    String((host?.addresses?.includes(client) && host.profiles) || '');
  const clients = new Set([...(one?.addresses ?? []), ...(other?.addresses ?? [])]);
  return [...clients].filter((client) => listOf(one, client) !== listOf(other, client));
}

function indexRows(name: string, host: HostRecord): (readonly [IndexKind, string])[] {
  const { id, instanceId, networks, identity, profiles = [], enrolled } = host;
  return [
    ['id', indexName(id, name)],
    ['instance', indexName(instanceId, name)],
    ...networks.map((network) => ['member', indexName(network, name)] as const),
    ...profiles.map((profile) => ['user', indexName(profile, name)] as const),
    ...(enrolled === undefined ? [] : [['enrolled', indexName(enrolled.network, name)] as const]),
    ...(enrolled && enrolled.uuid !== instanceId ? [['vm', indexName(enrolled.uuid, name)] as const] : []),
    ...(enrolled?.proof ? [['vm', indexName(enrolled.proof, name)] as const] : []),
    ...(identity === undefined ? [] : [['identity', name] as const]),
  ];
}
