import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { commandsIn, GATEWAYS, LEARNER, nicOf, TwoTenants, tenantOf, type Vm } from './two-tenants.ts';

// VMs of two tenants change at random. An operator prunes, and runs each printed command without a thought.

const NAMES = ['web', 'sql', '$(reboot); \u001b[2J\n'];
const CHANGES = [
  'create',
  'clone',
  'rename',
  'stop',
  'start',
  'migrate',
  'newNetwork',
  'newNic',
  'newUuid',
  'delete',
  'remake',
] as const;

class Life {
  readonly counts = { reattach: 0, enroll: 0, pruned: 0 };
  readonly #cluster: Cluster;
  readonly #site: TwoTenants;
  readonly #random: Random;
  readonly #backup: string;
  /** Also has the deleted VMs, until their hosts are pruned. */
  #hosts = new Map<Vm, string>();
  #backedUp = new Map<Vm, string>();

  constructor(cluster: Cluster, site: TwoTenants, seed: number) {
    [this.#cluster, this.#site, this.#random] = [cluster, site, new Random(seed)];
    this.#backup = join(cluster.scratch('backup'), 'metad.backup');
  }

  async change(kind: (typeof CHANGES)[number]): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    const vm = random.pick([...site.vms].filter((one) => this.#hosts.has(one)));
    const name = random.pick(NAMES) ?? '';
    const traits = {
      name,
      network: random.pick(GATEWAYS.get('hv1') ?? []) ?? '',
      tags: random.chance(0.5) ? 'web' : '',
      hasProof: random.chance(0.7),
    };
    if (kind === 'create' || vm === undefined) return void (await site.boot(site.create(traits)));
    const { uuid, mac } = site.fresh();
    if (kind === 'rename') vm.name = name;
    if (kind === 'stop' || kind === 'start') vm.runs = kind === 'start';
    if (kind === 'newNic') vm.mac = mac;
    // Without a proof, a VM that gets both a new NIC and a new UUID is a new VM to everybody.
    if (kind === 'newUuid' && vm.hasProof) vm.uuid = uuid;
    if (kind === 'newNetwork')
      Object.assign(vm, { network: tenantOf(vm) + (vm.network.endsWith('1') ? 2 : 1), gateway: 'hv1' });
    if (kind === 'migrate')
      Object.assign(vm, { network: `${tenantOf(vm)}2`, gateway: vm.gateway === 'hv1' ? 'hv2' : 'hv1' });
    if (kind === 'delete' || kind === 'remake') site.vms.delete(vm);
    if (kind === 'remake') await site.boot(site.create({ ...traits, name: vm.name, network: vm.network }));
    if (kind === 'clone' && (await site.ask(vm, '/self')).status === 200) {
      const copiesMac = random.chance(0.5);
      vm.runs &&= !copiesMac;
      const copy = site.create({
        ...traits,
        name: vm.name,
        ...(copiesMac ? { mac: vm.mac, network: vm.network } : { uuid: vm.uuid }),
      });
      expect(await site.boot(copy)).toBe('');
      await this.followAdvice();
      await this.check();
      Object.assign(copy, { uuid, mac });
    }
    if (site.vms.has(vm) && vm.runs) await site.boot(vm);
  }

  /** The learner misses the writes, and the next check asks it before it has caught up. */
  async followAdvice(): Promise<void> {
    let output = '';
    for (const line of ['requests --unknown', 'check health', 'gateway show hv1', 'host prune --dry-run'])
      output += (await this.#site.run(line)).output;
    expect(output).not.toContain('\u001b');
    this.#cluster.pause(LEARNER);
    for (const command of commandsIn(output)) {
      const { code, output: result } = await this.#site.run(command);
      // The request log also has the NICs of VMs that have stopped since.
      if (code !== 0) expect(result, command).toContain('no gateway reports a running VM');
      else this.counts[command.startsWith('host enroll') ? 'enroll' : 'reattach'] += 1;
    }
    this.#cluster.resume(LEARNER);
  }

  async prune({ undoes = false } = {}): Promise<void> {
    const output = await this.#site.ok('host prune --yes');
    const gone = [...this.#hosts].filter(([vm]) => !this.#site.vms.has(vm));
    expect(output.match(/^vm-\w+(?= )/gm)?.sort() ?? [], output).toEqual(gone.map(([, host]) => host).sort());
    if (undoes && gone.length > 0) return void (await this.#site.ok(`${output.match(/undo \d+/)} --yes`));
    for (const [vm] of gone) this.#hosts.delete(vm);
    this.counts.pruned += gone.length;
  }

  async backup(): Promise<void> {
    await this.#site.ok(`backup ${this.#backup}`);
    this.#backedUp = new Map(this.#hosts);
  }

  async restore(): Promise<void> {
    await this.#site.restore(this.#backup);
    this.#hosts = new Map(this.#backedUp);
  }

  /** No VM has lost its host, or reads another's. Returns the running VMs that are not served. */
  async check(): Promise<Vm[]> {
    const [site, unserved] = [this.#site, [] as Vm[]];
    for (const vm of [...site.vms].filter(({ runs }) => runs)) {
      const lagging = await site.ask(vm, '/self', { at: LEARNER });
      const { status, text, host = '' } = await site.ask(vm, '/self');
      for (const [secret] of (lagging.text + text).matchAll(/secret-\d+/g))
        expect(secret).toBe(`secret-${vm.id}`);
      if (status !== 200) {
        unserved.push(vm);
        continue;
      }
      expect(JSON.parse(text).profile).toEqual({ owner: tenantOf(vm), ...(vm.tags && { role: 'web' }) });
      if (this.#hosts.has(vm)) expect(text).toContain(`secret-${vm.id}`);
      else await this.#cluster.manage(1, 'PUT', `/v1/data/nodes/${host}`, { password: `secret-${vm.id}` });
      this.#hosts.set(vm, host);
    }
    const { items } = await this.#cluster.client([1]).hosts.page();
    const expected = [...this.#hosts].map(([vm, host]) => `${host} ${tenantOf(vm)}`);
    expect(items.map(({ name, tenant }) => `${name} ${tenant}`)).toEqual(expected.sort());
    return unserved;
  }

  /** Only for a VM without a proof does the operator have to name both. */
  async heal(): Promise<void> {
    for (const vm of this.#site.vms) vm.runs = true;
    await this.check();
    await this.followAdvice();
    for (const vm of await this.check()) {
      const host = this.#hosts.get(vm);
      expect(vm).toMatchObject({ hasProof: false });
      expect(await this.#site.ok(`host show ${host}`)).toContain('metadctl host reattach HOST UUID NIC');
      await this.#site.ok(`host reattach ${host} ${vm.uuid} ${nicOf(vm)}`);
    }
    expect(await this.check()).toEqual([]);
  }
}

describe.for(seeds(isLong ? 10 : 1))('seed %i', (seed) => {
  const cluster = useCluster();

  test('each VM keeps its host and its data, and gets no other', { timeout: 300_000 }, async () => {
    const site = new TwoTenants(cluster);
    onTestFinished(() => site.hangUp());
    await site.open();
    const [life, random] = [new Life(cluster, site, seed), new Random(seed + 1)];
    for (const network of ['red1', 'blue1', 'red2', 'blue2']) await site.boot(site.create({ network }));
    await life.check();
    await life.backup();
    await life.change('newUuid');
    await life.heal();
    for (const round of [1, 2, 3]) {
      for (const kind of random.shuffled(CHANGES)) {
        await life.change(kind);
        await life.check();
        if (random.chance(0.25)) await life.prune({ undoes: random.chance(0.5) });
        if (random.chance(0.2)) await life.followAdvice();
        await life.check();
      }
      if (round === 2) await life.restore();
      await life.heal();
    }
    await life.prune();
    expect(await life.check()).toEqual([]);
    expect(Object.values(life.counts)).not.toContain(0);
  });
});
