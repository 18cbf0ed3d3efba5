import { Random } from '@metad/raft-core/simulation';
import { describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { whyNoHypervisor } from '../../harness/hypervisor.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { eventually, GATEWAYS, type GatewayName, NO_ANSWER, Platform, REFUSED } from './platform.ts';

// VLANs change hands while gateways stop and fall behind. After each step, every VM asks, without a retry.

const TENANTS = ['red', 'blue'];
const STEPS = ['boot', 'boot', 'boot', 'assign', 'handOver', 'withdraw', 'fail', 'repair'] as const;
const ROUNDS = isLong ? 12 : 4;
const MAX_VMS = 6;

interface Vlan {
  readonly id: number;
  tenant: string;
  readonly holders: Set<GatewayName>;
  /** The gateways that have applied a revision since its last handover. */
  readonly informed: Set<GatewayName>;
}

interface Vm {
  readonly name: string;
  readonly gateway: GatewayName;
  readonly vlan: Vlan;
  isHeld: boolean;
}

class Story {
  readonly outcomes = new Set<'served' | 'unserved'>();
  readonly #platform: Platform;
  readonly #random: Random;
  readonly #vlans: Vlan[] = TENANTS.map((tenant, i) => ({
    id: 20 + i,
    tenant,
    holders: new Set(),
    informed: new Set(GATEWAYS),
  }));
  readonly #vms: Vm[] = [];
  readonly #faults = new Map<GatewayName, 'stopped' | 'disk'>();
  #boots = 0;

  constructor(platform: Platform, random: Random) {
    [this.#platform, this.#random] = [platform, random];
  }

  async boot(): Promise<void> {
    const [gateway, vlan, number] = [this.#pick(GATEWAYS), this.#pick(this.#vlans), ++this.#boots];
    const name = `${vlan.tenant}-${number}`;
    for (const tenant of TENANTS) await this.#platform.register(tenant, number);
    await this.#platform.boot(gateway, name, `brv${vlan.id}`);
    if (this.#faults.get(gateway) !== 'stopped')
      await this.#platform.on(gateway).untilPort(name, { vm: name });
    this.#vms.unshift({ name, gateway, vlan, isHeld: !vlan.informed.has(gateway) });
    for (const old of this.#vms.splice(MAX_VMS))
      await this.#platform.on(old.gateway).run(`destroy ${old.name} ${old.name}`);
  }

  async assign(vlans = this.#vlans): Promise<void> {
    await this.#platform.assign({ add: vlans.map(entryOf), force: true }, this.#healthy());
    for (const vlan of vlans) for (const name of GATEWAYS) vlan.holders.add(name);
  }

  async handOver(): Promise<void> {
    const vlan = this.#pick(this.#vlans);
    vlan.tenant = vlan.tenant === 'red' ? 'blue' : 'red';
    for (const name of this.#faults.keys()) vlan.informed.delete(name);
    for (const vm of this.#vms) vm.isHeld ||= vm.vlan === vlan;
    await this.assign([vlan]);
  }

  async withdraw(): Promise<void> {
    const [gateway, vlan] = [this.#pick(GATEWAYS), this.#pick(this.#vlans)];
    await this.#platform.assign({ gateways: [gateway], remove: [entryOf(vlan)] }, this.#healthy());
    vlan.holders.delete(gateway);
  }

  async fail(): Promise<void> {
    const [gateway, fault] = [this.#pick(GATEWAYS), this.#pick(['stopped', 'disk'] as const)];
    if (this.#faults.has(gateway)) return;
    this.#faults.set(gateway, fault);
    if (fault === 'stopped') await this.#platform.on(gateway).stopService('run', 'KILL');
    else await this.#platform.setDiskBroken(gateway, true);
  }

  async repair(): Promise<void> {
    for (const [gateway, fault] of this.#faults) {
      if (fault === 'stopped') await this.#platform.on(gateway).startService('run');
      else await this.#platform.setDiskBroken(gateway, false);
      for (const vlan of this.#vlans) vlan.informed.add(gateway);
    }
    this.#faults.clear();
    await this.#platform.assign({ prefer: [] });
  }

  async check(steps: string): Promise<void> {
    const running = this.#vms.filter(({ gateway }) => this.#faults.get(gateway) !== 'stopped');
    const withUnserved = new Set<GatewayName>();
    await Promise.all(
      running.map(async ({ name, gateway, vlan, isHeld }) => {
        const isApplied = (await this.#platform.stateOf(gateway)) === 'applied';
        const isDue = vlan.holders.has(gateway) && !isHeld;
        const got = await this.#platform.ask(gateway, name, isApplied && isDue ? 30 : undefined);
        const allowed = isApplied ? [isDue ? name : NO_ANSWER] : [name, NO_ANSWER, REFUSED];
        expect(allowed, `${name} on ${gateway} after${steps}`).toContain(got);
        if (isApplied) this.outcomes.add(isDue ? 'served' : 'unserved');
        if (got !== name) withUnserved.add(gateway);
      }),
    );
    for (const gateway of this.#healthy())
      await eventually(async () =>
        (await this.#platform.manage.gateways.show(gateway)).problems.some(({ kind }) => kind === 'unserved'),
      ).toBe(withUnserved.has(gateway));
  }

  #pick<T>(items: readonly T[]): T {
    return this.#random.pick(items) as T;
  }

  #healthy(): GatewayName[] {
    return GATEWAYS.filter((name) => !this.#faults.has(name));
  }
}

const entryOf = ({ tenant, id }: Vlan) => ({ network: tenant, bridge: 'br', vlan: id });

describe.each(seeds(isLong ? 3 : 1))('seed %i', (seed) => {
  const cluster = useCluster();
  const options = { ...skipFor(whyNoHypervisor()), timeout: GO_LIMIT_MS };
  test("guests get what the API calls applied, and never another tenant's data", options, async () => {
    const [platform, random] = [new Platform(cluster), new Random(seed)];
    onTestFinished(() => platform.close());
    await platform.open();
    const story = new Story(platform, random);
    await story.assign();
    let steps = '';
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const step of random.shuffled(STEPS)) {
        steps += ` ${step}`;
        await story[step]();
        await story.check(steps);
      }
    }
    expect([...story.outcomes].sort()).toEqual(['served', 'unserved']);
  });
});
