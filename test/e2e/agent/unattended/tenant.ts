import { isDeepStrictEqual } from 'node:util';
import { type ManagedHost, MetadError, type MetadManageClient } from '@metad/metad-api/client';
import type { Cluster } from '../../../harness/cluster.ts';
import { type Files, Machine, render } from './machine.ts';

export const WRITES = [
  'put',
  'remove values',
  'undo',
  'lock out',
  'lock out of the mapping',
  'forbid a path',
  'release',
  'remove host',
  'register',
  'replace host',
] as const;

export const BRANCHES = ['role', 'keys', 'app', 'pool'] as const;

export interface Write {
  readonly write: (typeof WRITES)[number];
  /** For a change of a host: the index of its machine. */
  readonly machine: number;
  /** For a change of the data. */
  readonly branch: (typeof BRANCHES)[number];
  /** For an undo: counts back from the tenant's last write. */
  readonly back: number;
}

/** The machines that begin with a host. The last machine of a tenant never has one, and follows the range. */
export const MACHINES_WITH_HOST = 3;

/** What plain reads and the list of hosts say of one machine. It uses no envelope. */
export interface View {
  /** What the templates make of plain reads. */
  readonly rendered: Files;
  /** What the files must be: `rendered`, or what they were before the lock-out. */
  readonly expected: Files;
  readonly isLockedOut: boolean;
  /** The version since which the machine has had this owner, and has been locked out or has not been. */
  readonly since: number;
  /** Whether it has a host, or lies in the range. Other machines concern no later version. */
  readonly isListed: boolean;
  /** The hosts that were made for it, and the id of the one that has its address. */
  readonly hosts: readonly ManagedHost[];
  readonly owner: string | undefined;
  /** Of a host without an address: the branches that its rules allow, and those of them that the agent had asked for. */
  readonly withoutAddress: {
    readonly id: string;
    readonly allowed: Branches;
    readonly asked: Branches;
  } | null;
}

/** The content of some branches, by their paths. Missing ones are left out. */
type Branches = Readonly<Record<string, unknown>>;

/**
 * The data, the hosts, the range and the machines of one tenant. Each host maps `role` and `keys`. The branch `app` is
 * read outside `/self`, and the range shows `pool` as its role.
 */
export class Tenant {
  readonly name: string;
  readonly range: string;
  readonly machines: readonly Machine[];
  /** The nodes to ask, and a client of them: see `ask`. */
  nodes: readonly number[] = [];
  client!: MetadManageClient;
  views = new Map<Machine, View>();
  /** The versions that this tenant has made, and that can be undone. */
  versions: number[] = [];
  readonly #cluster: Cluster;
  /** Makes each value and each host name new. */
  #count = 0;

  constructor(cluster: Cluster, name: string, subnet: number) {
    this.#cluster = cluster;
    this.name = name;
    this.ask(cluster.ids);
    this.range = `127.0.${subnet}.128/25`;
    const inSelf = ['role', 'keys'].map((branch) => ({ name: branch, prefix: '/self' }));
    const all = [...inSelf, { name: 'app', prefix: `/${name}/shared` }];
    const layouts = [
      [1, all],
      [2, inSelf],
      [129, all],
      [130, inSelf],
    ] as const;
    this.machines = layouts.map(
      ([last, resources], index) =>
        new Machine({
          name: `${name}-${index}`,
          folder: cluster.scratch('guest'),
          address: `127.0.${subnet}.${last}`,
          resources,
        }),
    );
  }

  /** Sends all further requests to these nodes. */
  ask(nodes: readonly number[]): void {
    this.nodes = nodes;
    this.client?.close();
    this.client = this.#cluster.client(nodes, { author: this.name, timeoutMs: 60_000 });
  }

  viewOf(machine: Machine): View {
    const view = this.views.get(machine);
    if (view === undefined) throw new Error(`${machine.name} was not read yet`);
    return view;
  }

  async setUp(): Promise<void> {
    for (const branch of BRANCHES) await this.#put(branch);
    await this.client.data.merge(`/${this.name}/other`, { a: 'other' });
    await this.client.ranges.put(this.range, { mapping: { role: this.#pathOf('pool') } });
    for (const machine of this.machines.slice(0, MACHINES_WITH_HOST)) await this.#register(machine, []);
    await this.look(0);
  }

  /** Makes a write. Returns its version, or null if it changed nothing or was refused as a conflict. */
  async write(write: Write): Promise<number | null> {
    const last = await this.#lastVersion();
    try {
      await this.#send(write);
    } catch (error) {
      const isConflict = error instanceof MetadError && [409, 412].includes(error.status ?? 0);
      if (!isConflict || write.write !== 'undo') throw error;
    }
    const version = await this.#lastVersion();
    if (version === undefined || version === last) return null;
    this.versions.push(version);
    return version;
  }

  /** Renews `views` after a version. */
  async look(version: number): Promise<void> {
    const { items } = await this.client.hosts.page({ prefix: this.name });
    const data = await this.client.data.get(`/${this.name}`);
    const views = await Promise.all(
      this.machines.map(async (machine, index): Promise<[Machine, View]> => {
        const hosts = items.filter(({ name }) => name.startsWith(`${machine.name}-`));
        const host = hosts.find(({ addresses }) => addresses.includes(machine.address));
        const hasUselessRules = [this.#typo, this.#onlyShared].some((one) =>
          isDeepStrictEqual(host?.rules, one),
        );
        const isLockedOut = index < MACHINES_WITH_HOST && (host === undefined || hasUselessRules);
        const [before, rendered] = [this.views.get(machine), await this.#render(machine)];
        const expected = isLockedOut && before ? before.expected : rendered;
        const since =
          before?.isLockedOut === isLockedOut && before.owner === host?.id ? before.since : version;
        const isListed = hosts.length > 0 || Number(machine.address.split('.')[3]) >= 128;
        const idle = hosts.find(({ addresses }) => addresses.length === 0);
        const withoutAddress = idle
          ? this.#branchesOf(idle, machine, data.found ? Object(data.value) : {})
          : null;
        return [
          machine,
          { rendered, expected, isLockedOut, since, isListed, hosts, owner: host?.id, withoutAddress },
        ];
      }),
    );
    this.views = new Map(views);
  }

  #branchesOf({ id, rules, mapping }: ManagedHost, { resources }: Machine, data: Branches) {
    const allowed = Object.entries(data)
      .map(([name, content]) => [`/${this.name}/${name}`, content] as const)
      .filter(([path]) => {
        const ruleAt = (at: string) => rules?.find((rule) => rule.path === at);
        return (ruleAt(path) ?? ruleAt(`/${this.name}`))?.mode === 1;
      });
    const paths = [...Object.values(mapping ?? {}), ...resources.map(({ prefix }) => prefix)];
    const asked = allowed.filter(([path]) => paths.includes(path));
    return { id, allowed: Object.fromEntries(allowed), asked: Object.fromEntries(asked) };
  }

  async #lastVersion(): Promise<number | undefined> {
    return (await this.client.history('/', { limit: 1, author: this.name })).changes[0]?.version;
  }

  get #typo() {
    return [{ path: `/${this.name}/roles`, mode: 1 as const }];
  }

  get #onlyShared() {
    return [{ path: `/${this.name}/shared`, mode: 1 as const }];
  }

  #pathOf(branch: Write['branch']): string {
    return branch === 'app' ? `/${this.name}/shared/app` : `/${this.name}/${branch}`;
  }

  async #send({ write, machine: index, branch, back }: Write): Promise<unknown> {
    const { client } = this;
    const machine = this.machines[index] as Machine;
    const { hosts } = this.viewOf(machine);
    if (write === 'put') return this.#put(branch);
    if (write === 'remove values') return client.data.delete(this.#pathOf(branch));
    if (write === 'register') return this.#register(machine, hosts, hosts[0]?.name);
    if (write === 'replace host') return this.#register(machine, hosts, undefined, `/${this.name}/other`);
    const undone = this.versions.at(-1 - back);
    if (write === 'undo') return undone && client.undo(undone, { expose: true });
    const name = hosts[0]?.name;
    if (name === undefined) return null;
    if (write === 'release') return client.hosts.release(name, machine.address);
    if (write === 'remove host') return client.hosts.delete(name);
    const allButKeys = [
      { path: `/${this.name}`, mode: 1 as const },
      { path: this.#pathOf('keys'), mode: 0 as const },
    ];
    const rules = {
      'lock out': this.#typo,
      'lock out of the mapping': this.#onlyShared,
      'forbid a path': allButKeys,
    };
    return client.hosts.patch(name, { rules: rules[write] });
  }

  #put(branch: Write['branch']): Promise<unknown> {
    this.#count += 1;
    return this.client.data.merge(this.#pathOf(branch), {
      ['ab'.charAt(this.#count % 2)]: `${this.name}${this.#count}`,
    });
  }

  /** Makes `name` the only host of a machine, in one write. */
  #register(
    { name: machine, address }: Machine,
    hosts: readonly ManagedHost[],
    name = `${machine}-${++this.#count}`,
    role = this.#pathOf('role'),
  ): Promise<unknown> {
    const others = hosts
      .filter((host) => host.name !== name)
      .map((host) => ({ delete: `/v1/hosts/${host.name}` }));
    const value = {
      addresses: [address],
      mapping: { role, keys: this.#pathOf('keys') },
      rules: [{ path: `/${this.name}`, mode: 1 }],
    };
    return this.client.batch({ do: [...others, { put: `/v1/hosts/${name}`, value }] });
  }

  /** A preview is a plain read that leaves no trace in the request log, where the gate would find it. */
  async #render({ address, resources }: Machine): Promise<Files> {
    const files = resources.map(async ({ name, prefix }) => {
      const state = await this.client.preview({ ip: address, path: `${prefix}/${name}` });
      return [name, render(state.found ? Object(state.value) : {})];
    });
    return Object.fromEntries(await Promise.all(files));
  }
}
