import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { segmentName } from '../../../packages/metad-api/src/client/vm/gateway-assignments.ts';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { whyNoHypervisor } from '../../harness/hypervisor.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { GATEWAYS, type GatewayName, Platform, VOTER } from './platform.ts';
import { TenantChecks, type Vm } from './tenant-checks.ts';
import { commandsIn } from './two-tenants.ts';

// An operator changes bridges, files and assignments at random under the running VMs of two tenants, and runs each command
// that the programs print. No VM that has a host of one tenant may get the user-data of the other.

const TENANTS = ['red', 'blue'];
const STEPS = [
  'boot',
  'copyMac',
  'assign',
  'withdraw',
  'force',
  'renameBridge',
  'recreateBridge',
  'replaceKey',
  'moveToFile',
  'moveToAssignment',
  'restore',
  'accept',
  'restartVm',
  'restartVm',
  'restartGateway',
  'moveTap',
] as const;
const SEEDS = seeds(isLong ? 3 : 1);
const ROUNDS = isLong ? 3 : 1;
/** A warning lists no more VMs. */
const MAX_VMS = 5;

/** Both hypervisors have each bridge. `tenant` is the one to which the operator last gave it. */
interface Bridge {
  name: string;
  tenant: string;
}

const otherThan = (tenant: string) => (tenant === 'red' ? 'blue' : 'red');
const specOf = ({ name, tenant }: Bridge) => `${tenant}=${name.replace(/^brv/, 'br:')}`;
const twoDigits = (number: number) => String(number).padStart(2, '0');

class Operator {
  readonly log: string[] = [];
  readonly checks: TenantChecks;
  readonly platform: Platform;
  readonly bridges: [Bridge, Bridge] = [
    { name: 'tn-red', tenant: 'red' },
    { name: 'brv20', tenant: 'blue' },
  ];
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** The network in the file of each gateway. */
  readonly #files = new Map<GatewayName, string>();
  #backup = { file: '', hosts: [] as TenantChecks['hosts'], newKeys: new Set<GatewayName>() };
  #count = 0;

  constructor(cluster: Cluster, random: Random) {
    [this.#cluster, this.#random, this.platform] = [cluster, random, new Platform(cluster)];
    this.checks = new TenantChecks(this.platform);
  }

  async open(): Promise<void> {
    await this.platform.open();
    for (const bridge of this.bridges) {
      const { name, tenant } = bridge;
      await this.platform.manage.profiles.put(tenant, {
        tenant,
        cloudInit: { 'user-data': `#!/bin/sh\n# secret of ${tenant}\n` },
      });
      await this.platform.ctl(`network set ${tenant} --tenant ${tenant} --enroll ${tenant}`);
      for (const gateway of GATEWAYS) await this.#run(gateway, `ip link add name ${name} up type bridge`);
      await this.#assign(`--all --network ${specOf(bridge)}`);
    }
  }

  async boot(
    bridge = this.#pick(this.bridges),
    isRegistered = this.#pick([true, false]),
    copiedMac?: string,
  ): Promise<Vm> {
    const [{ checks }, { tenant }, number] = [this, bridge, ++this.#count];
    const [name, mac] = [
      `${tenant}-${twoDigits(number)}`,
      copiedMac ?? `52:54:00:00:00:${twoDigits(number)}`,
    ];
    const vm = { name, number, mac, bridge, gateway: this.#pick(GATEWAYS) };
    if (isRegistered) {
      await this.platform.ctl(`host add ${name} ${mac}@${tenant} --tenant ${tenant} --profile ${tenant}`);
      checks.hosts = [...checks.hosts, { vm, tenant, isRegistered }];
    }
    checks.vms.unshift(vm);
    for (const old of checks.vms.splice(MAX_VMS)) await this.#stop(old);
    await this.#start(vm);
    return vm;
  }

  async copyMac(): Promise<void> {
    const { vm, tenant } = this.#pick(this.checks.hosts);
    await this.boot(
      this.bridges.find((bridge) => bridge.tenant !== tenant),
      false,
      vm.mac,
    );
  }

  /** Without `--force`, the cluster may refuse this. */
  async assign(): Promise<void> {
    for (const bridge of this.bridges) await this.#assign(`--all --network ${specOf(bridge)}`);
  }

  async withdraw(): Promise<void> {
    await this.#assign(`${this.#pick([...GATEWAYS, '--all'])} --withdraw ${this.#pick(TENANTS)}`);
  }

  async force(bridge = this.#pick(this.bridges)): Promise<void> {
    bridge.tenant = otherThan(bridge.tenant);
    await this.#assign(`--all --network ${specOf(bridge)} --force`);
  }

  async renameBridge(bridge = this.#pick(this.bridges), tenant = this.#pick(TENANTS)): Promise<void> {
    const name = `tn-${++this.#count}`;
    await this.#assign(`--all --withdraw ${specOf(bridge)}`);
    for (const gateway of GATEWAYS)
      await this.#run(gateway, `ip link set ${bridge.name} down; ip link set ${bridge.name} name ${name} up`);
    Object.assign(bridge, { name, tenant });
    await this.checks.run();
    await this.#assign(`--all --network ${specOf(bridge)}`);
  }

  async recreateBridge(): Promise<void> {
    const bridge = this.#pick(this.bridges);
    const name = this.#pick([bridge.name, `brv${100 + ++this.#count}`]);
    for (const gateway of GATEWAYS)
      await this.#run(gateway, `ip link delete ${bridge.name}; ip link add name ${name} up type bridge`);
    for (const vm of this.checks.vms)
      if (vm.bridge === bridge) await this.#run(vm.gateway, `ip link set ${vm.name} master ${name}`);
    Object.assign(bridge, { name, tenant: this.#pick(TENANTS) });
    await this.checks.run();
    await this.#assign(`--all --network ${specOf(bridge)} --force`);
  }

  /** The operator forgets the network in the file, if there is one. */
  async replaceKey(): Promise<void> {
    await this.#changeFile(this.#pick(GATEWAYS), '');
  }

  async moveToFile(): Promise<void> {
    const bridge = this.#pick(this.bridges);
    await this.#assign(
      `--all ${TENANTS.map((tenant) => `--withdraw ${specOf({ ...bridge, tenant })}`).join(' ')}`,
    );
    bridge.tenant = this.#pick(TENANTS);
    await this.#changeFile(this.#pick(GATEWAYS), specOf(bridge));
  }

  async moveToAssignment(): Promise<void> {
    for (const [gateway, spec] of this.#files) {
      await this.#assign(`--all --network ${spec} --force`);
      await this.#changeFile(gateway, '');
    }
  }

  async backUp(): Promise<void> {
    this.#backup = {
      file: join(this.#cluster.scratch('backup'), 'backup'),
      hosts: this.checks.hosts,
      newKeys: new Set(),
    };
    await this.platform.ctl(`backup ${this.#backup.file}`);
  }

  async restore(): Promise<void> {
    const { file, hosts, newKeys } = this.#backup;
    await this.#cluster.kill9(VOTER);
    rmSync(this.#cluster.node(VOTER).dataDir, { recursive: true });
    await this.#cluster.start(VOTER, '--trust_backup', '--restore', file);
    this.checks.hosts = hosts;
    for (const gateway of newKeys) await this.#installKey(gateway, '');
    await this.checks.run();
  }

  async accept(): Promise<void> {
    for (const [gateway, { isWaiting, followed }] of this.checks.views) {
      if (!isWaiting) continue;
      const { assigned = [] } = await this.platform.manage.gateways.show(gateway);
      const moves = followed
        .filter((old) =>
          assigned.some((one) => segmentName(one) === segmentName(old) && one.network !== old.network),
        )
        .map((old) =>
          RegExp(`${segmentName(old)} from [^,;]*"${old.network}"[^,;]*"${otherThan(old.network)}"`),
        );
      for (const output of [
        await this.#ctl('check health'),
        await this.#assign(`${gateway} --accept --wait`),
      ])
        for (const move of moves) expect(output).toMatch(move);
    }
  }

  async restartVm(
    vm = this.checks.vms.findLast(({ got }) => !got) ?? this.#pick(this.checks.vms),
  ): Promise<void> {
    await this.#stop(vm);
    await this.#start(vm);
  }

  async restartGateway(): Promise<void> {
    const hypervisor = this.platform.on(this.#pick(GATEWAYS));
    await hypervisor.stopService('run', 'KILL');
    await hypervisor.startService('run');
    await this.checks.run();
  }

  /** Even if the operator lets a held tap into its new network, the nodes must not enroll the VM for another tenant. */
  async moveTap(): Promise<void> {
    for (const vm of this.checks.vms) {
      const network = this.checks.views.get(vm.gateway)?.ports.find(({ tap }) => tap === vm.name)?.newNetwork;
      // The gateway would not serve a second NIC with the same MAC address.
      if (!network || this.checks.vms.some((one) => one !== vm && one.mac === vm.mac)) continue;
      await this.#run(vm.gateway, `metad-gateway move ${vm.name} --network ${network}`);
      vm.network = network;
      await this.checks.run();
      return;
    }
  }

  /** Runs each printed command that has no placeholder. None may change what a gateway follows, or cut a VM off. */
  async followAdvice(): Promise<void> {
    const followed = () => GATEWAYS.map((name) => this.checks.views.get(name)?.followed);
    const before = followed();
    let output = '';
    for (const line of [
      'check health',
      'requests --unknown',
      ...GATEWAYS.map((name) => `gateway show ${name}`),
    ])
      output += await this.#ctl(line);
    for (const line of new Set(output.match(/(?<=metadctl )host show [a-z][\w-]+/g)))
      output += await this.#ctl(line);
    expect(output).not.toMatch(/metad-gateway move (?!TAP)/);
    const assignments =
      output.match(/(?<=metadctl )gateway assign hv\d( --[a-z_-]+( \w+=[\w:-]+| [A-Z]+)?)+/g) ?? [];
    const commands = [...commandsIn(output), ...assignments].filter((line) => !/[A-Z]/.test(line));
    if (commands.length === 0) return;
    for (const line of commands) this.log.push(`as printed: ${line}`, await this.#ctl(line));
    expect(await this.checks.run()).toEqual([]);
    expect(followed()).toEqual(before);
  }

  async #assign(flags: string): Promise<string> {
    const output = await this.#ctl(`gateway assign ${flags} --yes`);
    this.log.push(`gateway assign ${flags}`, output);
    expect(output).toMatch(/is stored|is not free/);
    for (const { name } of await this.checks.run()) expect.soft(output).toContain(name);
    return output;
  }

  async #changeFile(gateway: GatewayName, spec: string): Promise<void> {
    const output = await this.#installKey(gateway, spec);
    const lost = await this.checks.run();
    // A gateway that waits after a restore does not serve what the cluster has assigned to it since.
    if (lost.length > 0 && !this.checks.views.get(gateway)?.isWaiting)
      expect(output).toMatch(/the new (configuration file does not have|file moves) .*(red|blue)/);
  }

  async #installKey(gateway: GatewayName, spec: string): Promise<string> {
    const output = await this.platform.replaceKey(gateway, spec);
    this.log.push(`a new file for ${gateway} with "${spec}"`);
    this.#backup.newKeys.add(gateway);
    if (spec) this.#files.set(gateway, spec);
    else this.#files.delete(gateway);
    return output;
  }

  async #start(vm: Vm): Promise<void> {
    const { name, number, mac, bridge, gateway } = vm;
    const uuid = `<uuid>5e1f0000-0000-4000-8000-0000000000${twoDigits(number)}</uuid>`;
    await this.#run(
      gateway,
      `CABLE=tap plug ${name} ${bridge.name} ${name} ${mac} 10.0.0.${number}; define ${name} ${name} ${mac} '${uuid}'`,
    );
    vm.network = undefined;
    await this.checks.run();
  }

  #stop({ name, gateway }: Vm): Promise<string> {
    return this.#run(gateway, `destroy ${name} ${name}`);
  }

  #run(gateway: GatewayName, script: string): Promise<string> {
    this.log.push(`${gateway}: ${script}`);
    return this.platform.on(gateway).run(script);
  }

  async #ctl(line: string): Promise<string> {
    return (await metadctl(...line.split(' '), ...this.#cluster.endpoints(VOTER))).output;
  }

  #pick<T>(items: readonly T[]): T {
    return this.#random.pick(items) as T;
  }
}

/** Ensures that even a short run has a renamed bridge, and a restore that reverts a handover. */
async function runKnownCases(operator: Operator): Promise<void> {
  const [ofRed, ofBlue] = operator.bridges;
  const registered = await operator.boot(ofRed, true);
  await operator.boot(ofBlue, false);
  await operator.renameBridge(ofRed, 'blue');
  await operator.restartVm(registered);
  await operator.backUp();
  await operator.force(ofBlue);
  await operator.boot(ofBlue, false);
  await operator.restore();
  await operator.followAdvice();
  await operator.accept();
  expect([...operator.checks.outcomes].sort()).toEqual(['refused', 'served', 'unserved']);
  await operator.force(ofRed);
}

describe.each(SEEDS)('seed %i', (seed) => {
  const cluster = useCluster();
  const options = { ...skipFor(whyNoHypervisor()), timeout: ROUNDS * GO_LIMIT_MS };
  test("a VM that has a host of one tenant never gets the other's user-data", options, async () => {
    const random = new Random(seed);
    const operator = new Operator(cluster, random);
    onTestFinished(() => operator.platform.close());
    onTestFailed(() => console.log(operator.log.join('\n')));
    await operator.open();
    if (seed === SEEDS[0]) await runKnownCases(operator);
    else
      for (const bridge of operator.bridges)
        for (const isRegistered of [true, false]) await operator.boot(bridge, isRegistered);
    for (let round = 0; round < ROUNDS; round += 1) {
      await operator.backUp();
      for (const step of random.shuffled(STEPS)) {
        operator.log.push(`--- ${step}`);
        await operator[step]();
        await operator.followAdvice();
      }
    }
  });
});
