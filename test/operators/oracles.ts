import { allAddressesOf, allNetworksOf } from '@metad/kv-store/internal/vm';
import type { ManagedHost, ManagedNetwork } from '@metad/metad-api/client';
import { expect } from 'vitest';
import { ADDRESSES, GUARDED } from './random-commands.ts';
import type { InProcessSite } from './site.ts';

interface Grant {
  readonly mapping: object;
  readonly rules: unknown;
}

interface Host extends Grant {
  readonly name: string;
  readonly id: string;
  readonly tenant?: string;
  readonly addresses: readonly string[];
  readonly networks: readonly string[];
  readonly differs: Readonly<Record<string, Grant>>;
  readonly next?: Readonly<Record<string, Grant>>;
}

/** What each machine reads at one moment, and whose it is. */
export interface Sight {
  readonly hosts: readonly Host[];
  readonly texts: ReadonlyMap<string, string>;
}

export const GUARDED_VALUE = 'the-guarded-value';

export async function look(site: InProcessSite): Promise<Sight> {
  const texts = new Map<string, string>();
  const held: string[] = [];
  for (const address of ADDRESSES) {
    const boot = await site.ask(address, '/latest/user-data');
    if (boot.status === 503) held.push(address);
    const parts = ['/nodes', '/roles', '/self'].map((path) => site.read(address, path));
    if (boot.ok) parts.push(boot.text());
    texts.set(address, (await Promise.all(parts)).join('\n'));
  }
  // The rules of the model are the same for both kinds of addresses.
  const hosts = (await site.manage('/v1/hosts')).hosts.map((host: ManagedHost) => ({
    ...host,
    addresses: allAddressesOf(host),
    networks: allNetworksOf(host),
    differs: { ...host.differs, ...host.macsDiffer },
  }));
  expect(held, 'held').toEqual(await addressesToHold(site, hosts));
  return { hosts, texts };
}

/** A booting machine must wait exactly if it has no host, and its network holds unregistered guests. */
async function addressesToHold(site: InProcessSite, hosts: Sight['hosts']): Promise<string[]> {
  const networks: ManagedNetwork[] = (await site.manage('/v1/networks?hold=true')).networks;
  return ADDRESSES.filter(
    (address) =>
      networks.some(({ name, holdUnregistered }) => holdUnregistered && name === networkOf(address)) &&
      !hosts.some((host) => host.addresses.includes(address)),
  );
}

const networkOf = (address: string): string => address.split('@')[1] ?? '';
const ownerOf = ({ hosts }: Sight, address: string) => hosts.find((host) => host.addresses.includes(address));

/** With or without its lease, a host that gets another address leaves the network of the last one. */
export function expectMoved(last: readonly string[] = [], { hosts }: Sight, name: string): void {
  const host = hosts.find((one) => one.name === name);
  const left = last
    .map(networkOf)
    .filter((one) => !host?.addresses.some((address) => networkOf(address) === one));
  expect(
    left.filter((network) => host?.networks.includes(network)),
    `stayed: ${name}`,
  ).toEqual([]);
}

/** Knows whose each secret is, and what the operators have been told. It decides only by what machines read. */
export class Secrets {
  readonly #owners = new Map<string, Host>();
  /** `SECRET PLACE` for each network and tenant that may have the secret, or `HOST PLACE` for all secrets of a name. */
  readonly #allowed = new Set<string>();
  readonly #removed = new Set<string>();
  readonly #erased = new Set<string>();

  add(secret: string, owner: Host): void {
    this.#owners.set(secret, owner);
    for (const place of [...owner.networks, `tenant ${owner.tenant}`])
      this.#allowed.add(`${secret} ${place}`);
  }

  /** A warning counts for the places that it names, and for the hosts that it names. */
  noteWarning(warning: string): void {
    const places = [
      ...(warning.match(/(?<=network |, |@)(red|blue)\b/g) ?? []),
      ...(warning.match(/(?<=tenant ")\w+/g) ?? []).map((tenant) => `tenant ${tenant}`),
    ];
    for (const [, name] of warning.matchAll(/(?:host "|"\/nodes\/)(\w+)"/g))
      for (const place of places) this.#allowed.add(`${name} ${place}`);
  }

  /** The operator has taken the responsibility for the secrets of these hosts, or of all. */
  noteExposure(names?: readonly string[]): void {
    const secrets = [...this.#owners].filter(([, owner]) => names?.includes(owner.name) ?? true);
    for (const [secret] of secrets)
      for (const place of ['red', 'blue', 'tenant red', 'tenant blue'])
        this.#allowed.add(`${secret} ${place}`);
  }

  noteChanges(changes: readonly { from?: unknown; to?: unknown }[]): void {
    for (const { from, to } of changes) {
      this.#removed.add(String(from));
      this.#removed.delete(String(to));
    }
  }

  /** `paths` has the place of each secret that is a value. */
  noteErase(path: string, paths: ReadonlyMap<string, string>): void {
    for (const secret of this.#removed) if (paths.get(secret) === path) this.#erased.add(secret);
  }

  /** `peer` is a host without a tenant, to which the last command has given `subject` its first key. */
  check(sight: Sight, { subject, peer }: { subject?: Host | undefined; peer?: Host | undefined }): void {
    for (const [address, text] of sight.texts) {
      const reader = ownerOf(sight, address);
      for (const [secret] of text.matchAll(/secret-\d+/g)) {
        expect(this.#erased.has(secret), `erased: ${address} reads ${secret}`).toBe(false);
        const owner = this.#owners.get(secret);
        if (owner === undefined) continue;
        const places = [
          // Only tenants keep hosts apart. A host that enters another network causes a warning, as does a new key to it.
          ...(reader?.id === owner.id || (reader?.id === subject?.id && owner.id === peer?.id)
            ? [networkOf(address)]
            : []),
          ...(reader?.tenant && owner.tenant ? [`tenant ${reader.tenant}`] : []),
        ];
        const silent = places.filter(
          (place) => !this.#allowed.has(`${secret} ${place}`) && !this.#allowed.has(`${owner.name} ${place}`),
        );
        expect(silent, `crossed: ${address} reads ${secret} of ${owner.name}`).toEqual([]);
      }
    }
  }
}

/** Knows to which hosts an operator has forbidden the guarded value, in which networks. */
export class Restrictions {
  /** By `ID NETWORK`: the addresses that could still read it then. No other one may. */
  readonly #exempt = new Map<string, Set<string>>();

  /** A command has forbidden it to these addresses, or to the whole host. */
  noteForbid(sight: Sight, host: Host, address: string | null): void {
    for (const network of address === null ? host.networks : [networkOf(address)]) {
      const others = address === null ? [] : host.addresses.filter((one) => one !== address);
      const known = this.#exempt.get(`${host.id} ${network}`);
      this.#exempt.set(`${host.id} ${network}`, new Set(others.filter((one) => known?.has(one) ?? true)));
    }
    this.check(sight);
  }

  /** A warning ends the restrictions of the host that it names. So does `--allow`, which no command here has. */
  noteWarning(warning: string, { hosts }: Sight): void {
    const name = /host "(\w+)".* which was forbidden/.exec(warning)?.[1];
    const isGeneral = /forbid/.test(warning) && name === undefined && !/which was forbidden/.test(warning);
    for (const host of hosts.filter((one) => isGeneral || one.name === name))
      for (const network of ['red', 'blue']) this.#exempt.delete(`${host.id} ${network}`);
  }

  check(sight: Sight): void {
    for (const key of this.#exempt.keys()) {
      const [id, network = ''] = key.split(' ');
      const host = sight.hosts.find((one) => one.id === id && one.networks.includes(network));
      // A rule that hides nothing may go without a warning.
      const rules =
        host?.next?.[network] ??
        host?.differs[host.addresses.find((one) => networkOf(one) === network) ?? ''] ??
        host;
      if (!JSON.stringify(rules?.rules ?? rules?.mapping ?? null).includes('"/roles/web"'))
        this.#exempt.delete(key);
    }
    for (const [address, text] of sight.texts) {
      const exempt = this.#exempt.get(`${ownerOf(sight, address)?.id} ${networkOf(address)}`);
      if (exempt === undefined || exempt.has(address)) continue;
      expect(text.includes(GUARDED_VALUE), `dropped: ${address} reads ${GUARDED}`).toBe(false);
    }
  }
}
