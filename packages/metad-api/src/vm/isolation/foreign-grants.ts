import type { ContentCommand } from '@metad/kv-store';
import {
  clientAt,
  coveringNetworkOf,
  type Grant,
  networkAt,
  networkNameOf,
  parentOf,
  type StateView,
  segmentsOf,
} from '@metad/kv-store/internal';
import {
  allNetworksOf,
  dataPathOf,
  type HostRecord,
  profilePathOf,
  replacesData,
  tenantOfNetwork,
} from '@metad/kv-store/internal/vm';
import { advised, detailed, type Problem } from '../../core/http/problem.ts';
import { quote } from '../../core/render/quote.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { type Network, readNetwork } from '../networks/networks.ts';
import { ANY, accessOf, allowedPaths } from './host-visibility.ts';
import { grantOf, type WideReaders } from './wide-readers.ts';

const PATH_OF = { host: dataPathOf, profile: profilePathOf };
const KINDS = ['host', 'profile'] as const;
type Kind = (typeof KINDS)[number];
type Read = readonly [kind: Kind, name: string];

interface Machine {
  readonly name: string | undefined;
  readonly host: HostRecord | undefined;
  /** The tenant in the host's record, and the tenant that applies. */
  readonly own: string;
  readonly tenant: string;
  /** The machine and its tenant, for a message. */
  readonly reader: string;
}

/** What an operation grants to a host, or to an address or a range. Undefined parts stay as they are. */
type Granted = { readonly [Part in keyof Grant]?: Grant[Part] | undefined } & {
  readonly host?: string | undefined;
  readonly clients: readonly string[];
  readonly profiles?: readonly string[] | undefined;
};

/**
 * Finds a rule, a mapping target, a profile or an address in a write that newly shows one tenant's host or profile to
 * a machine of another tenant, or of none. What the machine had before is accepted again. It also finds a tenant's new
 * host whose name is in such a machine's rules or mapping.
 *
 * This check precedes the proposal, and looks only at what the write specifies. The isolation warnings report the rest.
 */
export class ForeignGrants {
  readonly #operations: readonly ContentCommand[];
  /** The tenants that the write sets, by the path of the data. */
  readonly #tenants = new Map<string, string>();
  /** The hosts and the rules that the write gives to addresses. */
  readonly #hosts = new Map<string, string>();
  readonly #rules = new Map<string, Grant['rules']>();
  /** The paths of the mappings that the write removes or overwrites, and the networks whose mappings it removes. */
  readonly #unmapped = new Set<string>();
  readonly #cleared = new Set<string | null>();
  /** By kind and tenant: the name of a record of another tenant. */
  readonly #others = new Map<string, string | undefined>();

  constructor(operations: readonly ContentCommand[]) {
    this.#operations = operations;
    for (const one of operations) {
      if ((one.type === 'putHost' || one.type === 'putProfile') && one.tenant !== undefined)
        this.#tenants.set(PATH_OF[one.type === 'putHost' ? 'host' : 'profile'](one.name), one.tenant);
      if (one.type === 'putHost' || one.type === 'bindAddress')
        for (const client of addressesIn(one)) this.#hosts.set(client, one.name);
      if (one.type === 'setRules') for (const [client, rules] of one.rules) this.#rules.set(client, rules);
      if (one.type === 'deleteRules') for (const client of one.hosts) this.#rules.set(client, null);
      if (!('tree' in one) || one.tree !== 'mapping') continue;
      const paths =
        'paths' in one ? one.paths : 'path' in one ? [one.path] : one.leaves.map(([path]) => path);
      for (const path of paths) {
        const network = networkAt(path);
        if (network === null) this.#unmapped.add(path);
        else this.#cleared.add(network);
      }
    }
  }

  /** Returns at most one refusal, with the index of its operation. */
  *find(feed: ChangeFeed, readers: WideReaders): Steps<[Problem, number][]> {
    const meter = new StepMeter();
    for (const [at, one] of this.#operations.entries()) {
      const offer = one.type === 'setNetwork' ? feed.read((view) => this.#findOffer(view, one)) : null;
      if (offer !== null) return [[offer, at]];
      const claimed = one.type === 'putHost' && one.tenant ? one.name : null;
      if (claimed !== null) yield* readers.update();
      for (const granted of grantsIn(one)) {
        const message = feed.read(
          (view) =>
            this.#describe(view, granted) ?? (claimed && this.#describeReader(view, claimed, readers)),
        );
        const advice = 'to allow that, use a batch with "expose": true';
        if (message !== null) return [[advised({ reason: 'conflict', message }, advice, 'exposeTenant'), at]];
        if (meter.shouldYieldAfter(QUERY_COST)) yield;
      }
    }
    return [];
  }

  /** The machine that gets a grant, with the tenant that it has after the write. */
  #machineOf(view: StateView, granted: Granted): Machine {
    const [registry, [client = '']] = [view.registry(), granted.clients];
    const name = granted.host ?? this.#hosts.get(client) ?? registry.binding(client)?.host;
    const host = name === undefined ? undefined : registry.host(name);
    const own = (name && (this.#tenants.get(dataPathOf(name)) ?? host?.tenant)) || '';
    const networks = new Set([...granted.clients.map(networkNameOf), ...(host ? allNetworksOf(host) : [])]);
    const profiles = granted.profiles ?? host?.profiles ?? [];
    // As in `tenantOfHost`, a machine without a tenant has that of its network, or else of its profiles.
    const tenant =
      own ||
      [...networks].map((one) => tenantOfNetwork(registry, one)).find(Boolean) ||
      profiles.map((one) => this.#tenantOf(view, 'profile', one)).find(Boolean) ||
      '';
    const reader = `${name ? `the host ${quote(name)}` : client} has ${tenant ? `the tenant ${quote(tenant)}` : 'no tenant'}`;
    return { name, host, own, tenant, reader };
  }

  /** Describes a machine of another tenant whose earlier grant specifies the name that a tenant's host now takes. */
  #describeReader(view: StateView, name: string, readers: WideReaders): string | null {
    const [tenant, present] = [this.#tenantOf(view, 'host', name), view.registry().host(name)];
    if (present && [tenant, ''].includes(present.tenant)) return null;
    for (const one of readers.naming(name)) {
      const machine = this.#machineOf(view, { clients: [one.name] });
      if (machine.tenant !== tenant)
        return `${machine.reader}, but its existing rules or mapping would show ${quote(dataPathOf(name))} of the tenant ${quote(tenant)}`;
    }
    return null;
  }

  #describe(view: StateView, granted: Granted): string | null {
    const machine = this.#machineOf(view, granted);
    const { host, own, tenant, reader } = machine;
    const [networks, entered] = [host ? allNetworksOf(host) : [], granted.clients.map(networkNameOf)];
    for (const network of own ? entered.filter((one) => !networks.includes(one)) : []) {
      const other = readNetwork(view, network)?.tenant;
      if (other && other !== own)
        return `${reader}, but a machine in the network ${quote(network)} of the tenant ${quote(other)} would read its data`;
    }
    const added = (granted.profiles ?? []).filter((one) => !host?.profiles?.includes(one));
    const profile = added.find((one) => ![tenant, ''].includes(this.#tenantOf(view, 'profile', one)));
    const read: Read | null = profile ? ['profile', profile] : this.#findRead(view, granted, machine);
    return (
      read &&
      `${reader}, but would read ${quote(PATH_OF[read[0]](read[1]))} of the tenant ${quote(this.#tenantOf(view, ...read))}`
    );
  }

  /** Finds a record of another tenant whose data the written mapping or rules newly show. */
  #findRead(view: StateView, granted: Granted, { name, host, tenant }: Machine): Read | null {
    const [client = ''] = granted.clients;
    const addresses = [...(granted.host ? [] : [client]), ...(host?.addresses ?? [])];
    // Without rules, the mapping that they have hidden decides.
    const uncovered = granted.rules === null && !granted.mapping ? (granted.host ? addresses : [client]) : [];
    const mapping = granted.mapping ?? uncovered.flatMap((one) => this.#hiddenMapping(view, one));
    const after = { mapping, rules: granted.rules ?? null };
    // Most writes name no other tenant, so the written grant and the earlier ones are compiled only when needed.
    let grants: Compiled[] | undefined;
    for (const path of allowedPaths(after)) {
      const [top = ANY, other = ANY] = segmentsOf(path);
      for (const kind of KINDS) {
        const target = PATH_OF[kind](other);
        if ((top !== ANY && top !== segmentsOf(target)[0]) || (kind === 'host' && other === name)) continue;
        const found = other === ANY ? this.#ofOtherTenant(view, kind, tenant) : other;
        if (found === undefined || [tenant, ''].includes(this.#tenantOf(view, kind, found))) continue;
        grants ??= [after, ...addresses.map((one) => grantOf(view, one))]
          .concat(host?.parked ?? [])
          .map(compile);
        const keptRules = this.#rules.has(client) ? this.#rules.get(client) : grants[1]?.rules;
        // A mapping grants nothing while there are rules.
        if (granted.rules === undefined && keptRules) return null;
        const [isShown, ...wasShown] = grants.map(
          (one) => one.paths.has(path) && one.access.searchPaths(target).length > 0,
        );
        if (isShown && !wasShown.includes(true)) return [kind, found];
      }
    }
    return null;
  }

  /** Returns the keys of a client with rules that the write leaves as they are. Each key begins with the client. */
  #hiddenMapping(view: StateView, client: string): Grant['mapping'] {
    if (this.#rules.get(client) || this.#cleared.has(coveringNetworkOf(client))) return [];
    const isKept = (path: string | null): boolean =>
      path === null || (!this.#unmapped.has(path) && isKept(parentOf(path)));
    const { mapping, rules } = view.effects().grant(client);
    return rules === null
      ? []
      : mapping
          .map(([key, target]) => [`/${client}${key}`, target] as const)
          .filter(([path]) => isKept(path));
  }

  /** Networks are not written in batches, so this refusal has no override. */
  #findOffer(
    view: StateView,
    { name, value }: Extract<ContentCommand, { type: 'setNetwork' }>,
  ): Problem | null {
    const foreignIn = ({ tenant, enroll = [], enrollChoices = [] }: Partial<Network>) => {
      const ownerOf = (profile: string) => this.#tenantOf(view, 'profile', profile);
      const own = tenant || enroll.map(ownerOf).find(Boolean);
      const offered = enroll.length === 0 ? [] : [...enroll, ...enrollChoices];
      return offered.filter((one) => ownerOf(one) !== '' && ownerOf(one) !== own);
    };
    const before: Partial<Network> = readNetwork(view, name) ?? {};
    const after: Partial<Network> = value ? { ...before, ...JSON.parse(value) } : {};
    const accepted = (before.tenant ?? '') === (after.tenant ?? '') ? foreignIn(before) : [];
    const profile = foreignIn(after).find((one) => !accepted.includes(one));
    if (profile === undefined) return null;
    const message = `any new VM in the network ${quote(name)} could read the profile ${quote(profile)} of the tenant ${quote(this.#tenantOf(view, 'profile', profile))}; offer only profiles of the network's tenant, or without a tenant`;
    return detailed<Problem>({ reason: 'conflict', message }, { path: profilePathOf(profile) });
  }

  /** The tenant of a record, or of the data that a removed record has left. */
  #tenantOf(view: StateView, kind: Kind, name: string): string {
    const [registry, path] = [view.registry(), PATH_OF[kind](name)];
    const known = this.#tenants.get(path);
    if (known !== undefined) return known;
    const record = registry[kind](name);
    if (record && !('isRegistered' in record && !record.isRegistered)) return record.tenant;
    const left = registry.row('left', path)?.value;
    const hasData = left && view.leavesPage('data', path, { after: null, limit: 1 }).length > 0;
    return hasData && !replacesData(this.#operations, path) ? left : '';
  }

  #ofOtherTenant(view: StateView, kind: Kind, tenant: string): string | undefined {
    const [key, start] = [`${kind} ${tenant}`, PATH_OF[kind]('')];
    if (!this.#others.has(key)) {
      const written = [...this.#tenants].find(
        ([path, one]) => path.startsWith(start) && one !== '' && one !== tenant,
      );
      this.#others.set(key, written?.[0].slice(start.length) ?? view.registry().ofOtherTenant(kind, tenant));
    }
    return this.#others.get(key);
  }
}

type Compiled = ReturnType<typeof compile>;

function compile(grant: Grant) {
  return { rules: grant.rules, paths: new Set(allowedPaths(grant)), access: accessOf(grant) };
}

function addressesIn(one: Extract<ContentCommand, { type: 'putHost' | 'bindAddress' }>): string[] {
  return one.type === 'putHost' ? [...(one.addresses ?? []), ...(one.macs ?? [])] : [one.address];
}

function* grantsIn(one: ContentCommand): Iterable<Granted> {
  if (one.type === 'putHost') yield { ...one, host: one.name, clients: addressesIn(one) };
  if (one.type === 'bindAddress') yield { host: one.name, clients: [one.address] };
  if (one.type === 'setRange' && one.grant) yield { ...one.grant, clients: [one.name] };
  if (one.type === 'setRules') for (const [client, rules] of one.rules) yield { rules, clients: [client] };
  if (one.type === 'deleteRules') for (const client of one.hosts) yield { rules: null, clients: [client] };
  if ('leaves' in one && one.tree === 'mapping')
    for (const leaf of one.leaves) yield { mapping: [leaf], clients: [clientAt(leaf[0])] };
}
