import { realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { expect } from 'vitest';
import { Lab, OPERATOR } from './lab.ts';

export const PACKAGE = '--package metad.deb';
export const SHARE = '/var/lib/share/metad';
/** Hosts of two tenants, by their addresses. */
const GUESTS = { red: '10.0.0.46', blue: '10.0.0.47' };

interface Recorded {
  cluster: string;
  nodes: { id: number; address: string }[];
  learners?: { id: number; address: string }[];
}

/** A cluster that `init` has made in a lab, with two guests. */
export class InstalledSite {
  readonly lab: Lab;
  readonly machine: string;
  /** What the guests must read. */
  value = '';
  #writes = 0;

  constructor(lab: Lab, machine = OPERATOR) {
    this.lab = lab;
    this.machine = machine;
  }

  static async open(addresses = '10.0.0.1 10.0.0.2 10.0.0.3', file = 'metad.deb'): Promise<InstalledSite> {
    const site = new InstalledSite(await Lab.open());
    if (file === 'old.deb') {
      site.lab.buildOldRelease();
      await site.ok('apt-get install old.deb');
    }
    await site.ok(`metadctl init ${addresses} --ssh admin --package ${file}`);
    await site.addGuests();
    if (file === 'old.deb') await site.ok('apt-get install metad.deb');
    return site;
  }

  ok(script: string): Promise<string> {
    return this.lab.ok(this.machine, script);
  }

  run(script: string) {
    return this.lab.run(this.machine, script);
  }

  get keys(): string {
    return this.machine === OPERATOR ? 'home/pki' : 'etc/metad/pki';
  }

  get record(): Recorded {
    return JSON.parse(this.lab.read(this.machine, this.keys, 'cluster.json'));
  }

  async addGuests(): Promise<void> {
    for (const [name, address] of Object.entries(GUESTS))
      await this.ok(`metadctl host add ${name} ${address} --tenant ${name}`);
    await this.write();
  }

  async write(): Promise<void> {
    this.value = `value-${++this.#writes}`;
    const data = Object.keys(GUESTS).map((name) => [name, { secret: `${name} ${this.value}` }]);
    await this.ok(`echo '${JSON.stringify(Object.fromEntries(data))}' | metadctl put /nodes -f - --yes`);
  }

  /** Destroys a machine with its disks. */
  async lose(address: string): Promise<void> {
    await this.lab.ok(address, 'systemctl kill');
    this.lab.reinstall(this.machineOf(address));
  }

  machineOf(address: string): string {
    return basename(realpathSync(this.lab.path(address)));
  }

  /** The names and checksums of all keys and settings, and the folders with old data. */
  async files(...machines: string[]): Promise<string> {
    const list =
      'find pki /etc/metad -type f 2> /dev/null | sort | xargs -r sha256sum; ls -d /var/lib/metad/old-* 2> /dev/null; true';
    return (await Promise.all([this.machine, ...machines].map((one) => this.lab.ok(one, list)))).join('');
  }

  /** The cluster has exactly these voters, the keys and the context say so, and each guest reads its own value at each node. */
  async expectWorking(voters: readonly string[]): Promise<void> {
    const { nodes, learners = [] } = this.record;
    const status = await this.ok('metadctl status');
    const members = [...status.matchAll(/^(\d+) +(\S+):21001 +(?:leader|follower)/gm)];
    expect(nodes.toSorted((a, b) => a.id - b.id)).toEqual(
      members.map(([, id, address]) => ({ id: Number(id), address })),
    );
    expect(nodes.map(({ address }) => address).sort()).toEqual(voters.toSorted());
    expect(status.match(/ learner /g) ?? []).toHaveLength(learners.length);
    const contexts = this.lab.read(this.machine, 'home/.config/metadctl.yaml');
    expect(contexts.match(/(?<=https:..)[^:]+/g)?.sort()).toEqual(voters.toSorted());
    for (const { id, address } of nodes)
      expect(this.lab.read(this.machine, this.keys, `setup-${id}.yaml`)).toContain(
        `listen_manage: "${address}:9611"`,
      );
    for (const { address } of [...nodes, ...learners])
      for (const [name, from] of Object.entries(GUESTS)) {
        const url = `http://${this.machineOf(address)}:8000/self/node/secret?consistency=linearizable`;
        expect(await this.ok(`curl -sS --interface ${from} '${url}'`)).toBe(`${name} ${this.value}`);
      }
  }
}
