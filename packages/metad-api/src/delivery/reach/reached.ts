import {
  type AccessChange,
  type Grant,
  networkNameOf,
  type Preview,
  type RecordPage,
} from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/host-model';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { Candidates } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Guest } from '../scan/admission.ts';
import type { Scan } from '../scan/scans.ts';
import type { Sides } from './access-state.ts';

const PAGE_NAMES = 128;

/** The hosts, addresses and ranges for which a write changes something. */
export class Reached {
  readonly hosts = new Set<string>();
  /** Those without a host. */
  readonly addresses = new Set<string>();
  readonly ranges = new Set<string>();
  readonly #scan: Scan;
  readonly #sides: Sides;

  constructor(scan: Scan, sides: Sides) {
    this.#scan = scan;
    this.#sides = sides;
  }

  /** Adds those whose own record, mapping, rules or boot files change. */
  *addChanged({ access, changes }: Preview): Steps<void> {
    for (const change of access) {
      if (change.type === 'host' && this.#isNoticed(change)) this.hosts.add(change.name);
      if (change.type === 'client' && differ(change.before, change.after)) this.#addClient(change.name);
      if (change.type === 'range' && differ(change.before, change.after)) this.ranges.add(change.name);
      if (this.#scan.meter.isFullWith(4 * LOOK_LEAVES, 0)) yield;
    }
    for (const { kind, path } of changes)
      if (kind === 'file') this.hosts.add(path.slice(0, path.indexOf('/')));
  }

  /** Adds those that get another session mode, or whose network gets other settings. */
  *addSettled({ access }: Preview): Steps<void> {
    const { before, after } = this.#sides;
    const registry = this.#scan.view.registry();
    const networks = access.flatMap((change) => (change.type === 'network' ? change.name : []));
    const addHost = (host: string): void => this.#addIfResettled(host);
    if (before.policy !== after.policy) yield* this.#each((page) => registry.names('host', page), addHost);
    else if (networks.length === 0) return;
    else
      for (const name of networks)
        yield* this.#each((page) => registry.hostsBy('member', name, page), addHost);
    yield* this.#each(
      (page) => registry.names('unnamed', page),
      (client) => {
        if (this.#isResettled({ client, host: null })) this.addresses.add(client);
      },
    );
    yield* this.#each(
      (page) => registry.names('range', page),
      (range) => {
        if (this.#isResettled({ client: range, host: null })) this.ranges.add(range);
      },
    );
    // An address in a range can have a mode of its own.
    for (const client of new Set([...before.policy.clients.keys(), ...after.policy.clients.keys()])) {
      const isFree = before.hostOf(client) === null && after.hostOf(client) === null;
      const isResettled = isFree && this.#isResettled({ client, host: null });
      if (isResettled && before.sourceOf(client) !== null) this.addresses.add(client);
      if (this.#scan.meter.isFullWith(8 * LOOK_LEAVES, 0)) yield;
    }
  }

  /** Adds those that may read one of these values. */
  *addReaders(paths: readonly string[]): Steps<void> {
    const leaves = yield* ChangedLeaves.of(paths, this.#scan.meter);
    if (leaves.isEmpty) return;
    const candidates = new Candidates(this.#scan, leaves);
    for (const kind of ['address', 'unnamed'] as const)
      yield* candidates.eachClient(
        kind,
        '',
        (client, isCandidate) => !isCandidate || this.#addReader(client),
      );
    yield* candidates.eachUnbound(
      '',
      (host, profiles) => profiles.length === 0 || this.hosts.add(host).size > 0,
    );
    yield* candidates.eachRange('', (range) => this.ranges.add(range).size > 0);
  }

  *#addReader(client: string): Steps<boolean> {
    this.#addClient(client);
    if (this.#scan.meter.isFullWith(LOOK_LEAVES, 0)) yield;
    return true;
  }

  /** The address of a new, changed or removed host is counted with that host. */
  #addClient(client: string): void {
    const host = this.#sides.before.hostOf(client) ?? this.#sides.after.hostOf(client);
    if (host === null) this.addresses.add(client);
    else this.hosts.add(host);
  }

  /** Whether a machine can notice the change, now or at its next address. */
  #isNoticed({ name, before, after }: Extract<AccessChange, { type: 'host' }>): boolean {
    if (before === null || after === null) return true;
    const [old, next] = [before, after].map(
      ({ addresses, parked, next: others }) =>
        new Map([...addresses, ...others, ...(parked === null ? [] : [['', parked] as const])]),
    );
    const [facts, newFacts] = [this.#sides.before, this.#sides.after].map((side) => {
      const { id, instanceId, tenant, identity } = side.host(name) ?? {};
      return JSON.stringify([id, instanceId, tenant, identity, side.record('session', name)]);
    });
    const keys = [...(old?.keys() ?? []), ...(next?.keys() ?? [])];
    return facts !== newFacts || keys.some((key) => differ(old?.get(key), next?.get(key)));
  }

  #addIfResettled(host: string): void {
    const { addresses = [], networks = [] } = this.#sides.before.host(host) ?? {};
    // The host may get an address in each of its networks.
    const waiting = networks.filter((name) => !addresses.some((one) => networkNameOf(one) === name));
    const clients = [...addresses, ...waiting.map((name) => `@${name}`)];
    if (clients.some((client) => this.#isResettled({ client, host }))) this.hosts.add(host);
  }

  #isResettled(guest: Guest): boolean {
    const { before, after } = this.#sides;
    const mode = after.admission.modeOf(guest);
    if (mode !== before.admission.modeOf(guest)) return true;
    if (mode === 'required' && this.#hasNewKey()) return true;
    const name = networkNameOf(guest.client);
    const [old, next] = [before.admission.network(name), after.admission.network(name)];
    if (old.maxLag !== next.maxLag || old.proxies.toSorted().join() !== next.proxies.toSorted().join())
      return true;
    // Only hosts have an instance id, and only they can report.
    return guest.host !== null && (old.neutron !== next.neutron || old.reports !== next.reports);
  }

  #hasNewKey(): boolean {
    const [old, next] = [this.#sides.before.policy.key, this.#sides.after.policy.key];
    return old !== null && next !== null && !old.equals(next);
  }

  *#each(read: (page: RecordPage) => string[], visit: (name: string) => void): Steps<void> {
    const { meter } = this.#scan;
    for (let after: string | undefined = ''; after !== undefined; ) {
      const page = read({ after, limit: PAGE_NAMES });
      for (const name of page) {
        visit(name);
        if (meter.isFullWith(4 * LOOK_LEAVES, 0)) yield;
      }
      after = page[PAGE_NAMES - 1];
    }
  }
}

export function differ(one: Grant | null | undefined, other: Grant | null | undefined): boolean {
  return one == null || other == null ? (one ?? null) !== (other ?? null) : !isSameGrant(one, other);
}
