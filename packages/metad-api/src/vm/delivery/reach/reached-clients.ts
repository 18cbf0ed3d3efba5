import { isDeepStrictEqual } from 'node:util';
import { type Grant, isMacClient, networkNameOf, type Preview } from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/portable';
import { type AccessChange, fileOwnerOf, profileNameOf, type RecordPage } from '@metad/kv-store/internal/vm';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { tenantsAround } from '../../exposures/tenant-fence.ts';
import { Candidates, entitlementOfGrant } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Guest } from '../scan/admission.ts';
import type { Scan } from '../scan/scans.ts';
import type { BeforeAndAfter } from './access-state.ts';
import type { TenantChanges } from './tenant-changes.ts';

const PAGE_NAMES = 128;

/** The hosts, addresses and ranges for which a write changes something. */
export class ReachedClients {
  readonly hosts = new Set<string>();
  readonly addresses = new Set<string>();
  readonly ranges = new Set<string>();
  readonly #scan: Scan;
  readonly #states: BeforeAndAfter;

  constructor(scan: Scan, states: BeforeAndAfter) {
    this.#scan = scan;
    this.#states = states;
  }

  /** Adds the hosts, addresses and ranges whose record, mapping, rules or boot files change. */
  *addChanged({ access, changes }: Preview): Steps<void> {
    for (const change of access) {
      if (change.type === 'host' && this.#isNoticed(change)) this.hosts.add(change.name);
      if (change.type === 'client' && grantsDiffer(change.before, change.after)) this.#addClient(change.name);
      if (change.type === 'range' && grantsDiffer(change.before, change.after)) this.ranges.add(change.name);
      if (this.#scan.meter.shouldYieldAfter(4 * QUERY_COST)) yield;
    }
    for (const { kind, path } of changes)
      if (kind === 'file' && profileNameOf(fileOwnerOf(path)) === null) this.hosts.add(fileOwnerOf(path));
    for (const { path } of changes.filter(({ kind }) => kind === 'exposure'))
      if (path.includes('/')) this.ranges.add(path);
      else if (this.#states.after.host(path) === null && this.#states.before.host(path) === null)
        this.#addClient(path);
      else this.hosts.add(path);
    // A file of a profile does not reach a host that gets another one in its place.
    const { before, after } = this.#states;
    const addIfFilesChange = (host: string): void => {
      if (!isDeepStrictEqual(before.bootFiles(host), after.bootFiles(host))) this.hosts.add(host);
    };
    for (const { kind, path } of changes) {
      if (kind !== 'host' || this.hosts.has(path)) continue;
      if (before.host(path)?.merge !== after.host(path)?.merge) addIfFilesChange(path);
      if (this.#scan.meter.shouldYieldAfter(4 * QUERY_COST)) yield;
    }
    const registry = this.#scan.view.registry();
    for (const name of after.changedProfiles)
      yield* this.#each((page) => registry.hostsBy('user', name, page), addIfFilesChange, 8 * QUERY_COST);
  }

  /** Adds the hosts, addresses and ranges that get another session mode, or whose network gets other settings. */
  *addChangedSettings({ access }: Preview): Steps<void> {
    const { before, after } = this.#states;
    const registry = this.#scan.view.registry();
    const networks = access.flatMap((change) => (change.type === 'network' ? change.name : []));
    const addHost = (host: string): void => this.#addIfSettingsChange(host);
    if (before.policy !== after.policy) yield* this.#each((page) => registry.names('host', page), addHost);
    else if (networks.length === 0) return;
    // The index `member` lists the hosts of each network.
    else
      for (const name of networks)
        yield* this.#each((page) => registry.hostsBy('member', name, page), addHost);
    // The addresses that have a mapping or rules, but no host.
    yield* this.#each(
      (page) => registry.names('unnamed', page),
      (client) => {
        if (this.#hasOtherSettings({ client, host: null })) this.addresses.add(client);
      },
    );
    yield* this.#each(
      (page) => registry.names('range', page),
      (range) => {
        if (this.#hasOtherSettings({ client: range, host: null })) this.ranges.add(range);
      },
    );
    // An address in a range can have a session mode of its own.
    for (const client of new Set([...before.policy.clients.keys(), ...after.policy.clients.keys()])) {
      const hasNoHost = before.hostOf(client) === null && after.hostOf(client) === null;
      const hasOtherSettings = hasNoHost && this.#hasOtherSettings({ client, host: null });
      if (hasOtherSettings && before.grantSourceOf(client) !== null) this.addresses.add(client);
      if (this.#scan.meter.shouldYieldAfter(8 * QUERY_COST)) yield;
    }
  }

  /** Adds the hosts, addresses and ranges whose rules allow one of the values at these paths. */
  *addReaders(paths: readonly string[]): Steps<void> {
    const leaves = yield* ChangedLeaves.of(paths, this.#scan.meter);
    if (leaves.isEmpty) return;
    const candidates = new Candidates(this.#scan, leaves);
    // Each visitor returns true to go on.
    for (const kind of ['address', 'unnamed'] as const)
      yield* candidates.eachClient(
        kind,
        '',
        (client, isCandidate) => !isCandidate || this.#addReader(client, leaves),
      );
    yield* candidates.eachHostLackingAddress('', (host, entitlements) => {
      if (entitlements.length > 0) this.hosts.add(host);
      return true;
    });
    yield* candidates.eachRange('', (range) => {
      this.ranges.add(range);
      return true;
    });
  }

  *addTenantChanges({ clients, ranges }: TenantChanges): Steps<void> {
    for (const range of ranges) this.ranges.add(range);
    for (const client of clients) {
      this.#addClient(client);
      if (this.#scan.meter.shouldYieldAfter(QUERY_COST)) yield;
    }
  }

  /** A candidate's rules allow one of the leaves, but its tenant may still hide them. */
  *#addReader(client: string, leaves: ChangedLeaves): Steps<boolean> {
    const { before, after } = this.#states;
    const ofData = before.tenants && after.tenants && tenantsAround(before.tenants, after.tenants);
    const { grant = null, ...origin } = (ofData && after.grantSourceOf(client)) ?? {};
    const access = ofData && entitlementOfGrant(grant, origin, ofData).access;
    if (access === null || (yield* leaves.mayBeAllowed(access))) this.#addClient(client);
    if (this.#scan.meter.shouldYieldAfter(QUERY_COST)) yield;
    return true;
  }

  /** Adds the host that has this address before or after the write. Without such a host, adds the address. */
  #addClient(client: string): void {
    const host = this.#states.before.hostOf(client) ?? this.#states.after.hostOf(client);
    if (host === null) this.addresses.add(client);
    else this.hosts.add(host);
  }

  /** Whether the guest of a changed host can notice the change, now or when it gets its next address. */
  #isNoticed({ name, before, after }: Extract<AccessChange, { type: 'host' }>): boolean {
    if (before === null || after === null) return true;
    // All grants of the host: by address, by network for its next address there, and under '' the grant that it keeps
    // while it has no address at all.
    const [old, next] = [before, after].map(
      ({ addresses, parked, next: others }) =>
        new Map([...addresses, ...others, ...(parked === null ? [] : [['', parked] as const])]),
    );
    const [facts, newFacts] = [this.#states.before, this.#states.after].map((state) => {
      const { id, instanceId, tenant, identity, profiles } = state.host(name) ?? {};
      return JSON.stringify([id, instanceId, tenant, identity, profiles, state.record('session', name)]);
    });
    const keys = [...(old?.keys() ?? []), ...(next?.keys() ?? [])];
    return facts !== newFacts || keys.some((key) => grantsDiffer(old?.get(key), next?.get(key)));
  }

  #addIfSettingsChange(host: string): void {
    const { addresses = [], networks = [] } = this.#states.before.host(host) ?? {};
    // The host may get an address in each of its networks. `@NETWORK` stands for such a future address.
    const networksWithoutAddress = networks.filter(
      (name) => !addresses.some((one) => networkNameOf(one) === name),
    );
    const clients = [...addresses, ...networksWithoutAddress.map((name) => `@${name}`)];
    if (clients.some((client) => this.#hasOtherSettings({ client, host }))) this.hosts.add(host);
  }

  /** Whether the write changes a setting of sessions or of the network that matters for this guest. */
  #hasOtherSettings(guest: Guest): boolean {
    const { before, after } = this.#states;
    const mode = after.admission.modeOf(guest);
    if (mode !== before.admission.modeOf(guest)) return true;
    if (mode === 'required' && this.#hasNewSessionKey()) return true;
    const name = networkNameOf(guest.client);
    const [old, next] = [before.admission.network(name), after.admission.network(name)];
    if (old.maxLag !== next.maxLag) return true;
    // A NIC sends requests only through a gateway, so proxies and Neutron don't matter for it.
    const isNic = isMacClient(guest.client);
    if (!isNic && old.proxies.toSorted().join() !== next.proxies.toSorted().join()) return true;
    // Only hosts have an instance id, and only they can report.
    return guest.host !== null && ((!isNic && old.neutron !== next.neutron) || old.reports !== next.reports);
  }

  /** Whether the write replaces the key of the session tokens, which makes all present tokens invalid. */
  #hasNewSessionKey(): boolean {
    const [old, next] = [this.#states.before.policy.key, this.#states.after.policy.key];
    return old !== null && next !== null && !old.equals(next);
  }

  *#each(
    read: (page: RecordPage) => string[],
    visit: (name: string) => void,
    cost = 4 * QUERY_COST,
  ): Steps<void> {
    const { meter } = this.#scan;
    for (let after: string | undefined = ''; after !== undefined;) {
      const page = read({ after, limit: PAGE_NAMES });
      for (const name of page) {
        visit(name);
        if (meter.shouldYieldAfter(cost)) yield;
      }
      after = page[PAGE_NAMES - 1];
    }
  }
}

/** Whether two grants differ. A missing grant equals only another missing one. */
export function grantsDiffer(one: Grant | null | undefined, other: Grant | null | undefined): boolean {
  return one == null || other == null ? (one ?? null) !== (other ?? null) : !isSameGrant(one, other);
}
