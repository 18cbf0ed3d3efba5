import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { whyNoHypervisor } from '../../harness/hypervisor.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { skipFor } from '../../runner/skips.ts';
import { eventually, GATEWAYS, type GatewayName, Platform, VOTER } from './platform.ts';

// Real gateways, taps and metadctl go through the kinds of sequences that test/tenants enumerates. Each test has its own VLANs.

const cluster = useCluster();
let platform: Platform;

const macOf = (number: number) => `52:54:00:00:00:${number}`;
const health = async () => (await metadctl('check', 'health', ...cluster.endpoints(VOTER))).output;
const ctl = async (line: string) => (await metadctl(...line.split(' '), ...cluster.endpoints(VOTER))).output;

/** Creates a network. Unless it is static, it enrolls with the profile of its tenant. */
async function addNetwork(name: string, tenant: string, vlan: number): Promise<void> {
  await platform.ctl(
    `network set ${name} --tenant ${tenant}${name.startsWith('static') ? '' : ` --enroll ${tenant}`}`,
  );
  await platform.ctl(`gateway assign --all --network ${name}=br:${vlan} --force --yes --wait`);
}

class Vm {
  readonly name: string;
  readonly #number: number;
  readonly #macs: readonly string[];
  #gateway: GatewayName = 'hv1';

  constructor(number: number, macs = [macOf(number)]) {
    [this.name, this.#number, this.#macs] = [`vm${number}`, number, macs];
  }

  /** Each NIC is a machine with a tap of the same name, such as `vm11-0`. */
  async start(vlans: readonly number[], gateway = this.#gateway): Promise<this> {
    const [{ name }, macs] = [this, this.#macs];
    const plugs = vlans.map(
      (vlan, i) => `CABLE=tap plug ${name}-${i} brv${vlan} ${name}-${i} ${macs[i]} 10.0.0.5`,
    );
    const second = `<interface type='bridge'><mac address='${macs[1]}'/><target dev='${name}-1'/></interface>`;
    const uuid = `<uuid>5e1f0000-0000-4000-8000-0000000000${this.#number}</uuid>`;
    this.#gateway = gateway;
    await this.run(
      `${plugs.join('\n')}\ndefine ${name} ${name}-0 ${macs[0]} '${uuid}' "${macs[1] ? second : ''}"`,
    );
    await eventually(async () => (await platform.manage.gateways.show(gateway)).nics).toContainEqual(
      expect.objectContaining({ vm: name }),
    );
    return this;
  }

  async stop(): Promise<void> {
    await this.run(`destroy ${this.name}-0 ${this.name}-0; rm /run/libvirt/qemu/${this.name}.xml`);
    await eventually(
      async () => (await platform.manage.gateways.show(this.#gateway)).nics,
    ).not.toContainEqual(expect.objectContaining({ vm: this.name }));
  }

  run(script: string): Promise<string> {
    return platform.on(this.#gateway).run(script);
  }

  async read(path: string, nic = 0): Promise<string> {
    const tap = `${this.name}-${nic}`;
    await platform.on(this.#gateway).untilPort(tap, { state: 'served' });
    return this.run(
      `ip -n ${tap} neighbour flush all; on ${tap} curl -s --max-time 60 http://169.254.169.254${path}`,
    );
  }

  /** The tenant whose user-data the VM gets, or null. */
  async tenant(nic = 0): Promise<string | null> {
    return /secret of (\w+)/.exec(await this.read('/nocloud/user-data', nic))?.[1] ?? null;
  }

  instanceId(): Promise<string> {
    return this.read('/latest/meta-data/instance-id');
  }

  /** Runs the command that `metadctl check health` prints for this VM. */
  async followAdvice(command: 'bind' | 'reattach'): Promise<void> {
    const pattern = RegExp(`"${this.name}" is not enrolled.*?metadctl (host ${command} [^@]+@[\\w-]+)`, 's');
    await eventually(health).toMatch(pattern);
    await platform.ctl(pattern.exec(await health())?.[1]?.replace(/\s+/g, ' ') ?? '');
  }
}

const register = (number: number, network: string) =>
  platform.ctl(`host add host${number} ${macOf(number)}@${network} --tenant red --profile red`);

describe('a VM keeps its tenant and its host', {
  ...skipFor(whyNoHypervisor()),
  timeout: GO_LIMIT_MS,
}, () => {
  beforeAll(async () => {
    platform = new Platform(cluster);
    await platform.open();
    for (const tenant of ['red', 'blue'])
      await platform.manage.profiles.put(tenant, {
        tenant,
        cloudInit: { 'user-data': `#!/bin/sh\n# secret of ${tenant}\n` },
      });
    for (const name of GATEWAYS)
      await platform
        .on(name)
        .run(
          'for vlan in {10,20,30,40,50,60,70}; do for i in 0 1; do ip link add name brv$((vlan + i)) up type bridge; done; done',
        );
  }, GO_LIMIT_MS);

  afterAll(() => platform?.close());

  test('when the VLAN of its second NIC gets a network of another tenant', async () => {
    await addNetwork('static1', 'red', 10);
    await register(11, 'static1');
    const registered = await new Vm(11, [macOf(11), macOf(12)]).start([10, 11]);
    const withoutHost = await new Vm(13, [macOf(13), macOf(14)]).start([10, 11]);
    expect(await registered.tenant()).toBe('red');
    await platform.ctl('gateway assign --all --withdraw static1 --force --yes --wait');
    await addNetwork('blue1', 'blue', 11);
    expect([await registered.tenant(1), await withoutHost.tenant(1)]).toEqual([null, null]);
    await eventually(health).toMatch(/"vm11" is not enrolled: .*host11, which belongs to another tenant/);
    await eventually(health).toMatch(/"vm13" is not enrolled: the VM has no host/);
  });

  test('when its network passes to another tenant', async () => {
    await addNetwork('static2', 'red', 20);
    for (const number of [21, 22]) await register(number, 'static2');
    await platform.ctl('put /nodes/host22/password of-red');
    const [registered, withoutHost] = [await new Vm(21).start([20]), await new Vm(23).start([20])];
    for (const flag of [' --dry-run', ''])
      expect(await ctl(`network set static2 --tenant blue --enroll blue${flag}`)).toMatch(
        /leaves behind the hosts "host21", "host22".*leaves behind the running VMs "vm23" on hv1/s,
      );
    const ofBlue = await new Vm(24, [macOf(22)]).start([20]);
    expect(await ofBlue.read('/self/node/password')).not.toContain('of-red');
    expect([await registered.tenant(), await withoutHost.tenant(), await ofBlue.tenant()]).toEqual([
      'red',
      null,
      null,
    ]);
    expect(await (await new Vm(25).start([20])).tenant()).toBe('blue');
    await platform.ctl(`host enroll ${macOf(23)}@static2`);
    expect(await withoutHost.tenant()).toBe('blue');
    await platform.ctl('host edit host22 --tenant blue --take-data');
    expect(await ofBlue.read('/self/node/password')).toBe('of-red');
  });

  test('when it moves to a network of its tenant that enrolls', async () => {
    await addNetwork('static3', 'red', 30);
    await addNetwork('red3', 'red', 31);
    await register(31, 'static3');
    const vm = await new Vm(31).start([30]);
    const instanceId = await vm.instanceId();
    await vm.stop();
    await vm.start([31]);
    expect(await vm.tenant()).toBeNull();
    await vm.followAdvice('bind');
    expect([await vm.tenant(), await vm.instanceId()]).toEqual(['red', instanceId]);
  });

  test('when its tap moves to a network of its tenant that does not enroll', async () => {
    await addNetwork('red4', 'red', 40);
    await addNetwork('static4', 'red', 41);
    await register(41, 'red4');
    for (const [number, command] of [
      [41, 'bind'],
      [42, 'reattach'],
    ] as const) {
      const vm = await new Vm(number).start([40]);
      const instanceId = await vm.instanceId();
      await vm.run(
        `ip link set vm${number}-0 master brv41; metad-gateway move vm${number}-0 --network static4`,
      );
      expect(await vm.tenant()).toBeNull();
      await vm.followAdvice(command);
      expect([await vm.tenant(), await vm.instanceId()]).toEqual(['red', instanceId]);
    }
  });

  test('when it migrates to a hypervisor that gets its VLAN only after a handover', async () => {
    for (const tenant of ['red', 'blue'])
      await platform.ctl(`network set ${tenant}5 --tenant ${tenant} --enroll ${tenant}`);
    await platform.ctl('gateway assign hv1 --network red5=br:50 --wait');
    const older = await new Vm(52).start([50], 'hv2');
    await platform.ctl('gateway assign hv1 --network blue5=br:50 --force --yes --wait');
    const vm = await new Vm(51).start([50]);
    const instanceId = await vm.instanceId();
    const revisionOn = async (name: GatewayName) =>
      JSON.parse(await platform.on(name).run('metad-gateway status -o json || true')).assignment.revision;
    await eventually(() => revisionOn('hv2')).toBe(await revisionOn('hv1'));
    await vm.stop();
    await vm.start([50], 'hv2');
    const output = await ctl('gateway assign hv2 --network blue5=br:50 --force --yes --wait');
    expect(output).toContain(`without metadata: "${older.name}" on hv2`);
    expect(output).not.toContain(vm.name);
    expect([await vm.tenant(), await vm.instanceId()]).toEqual(['blue', instanceId]);
  });

  test('until the operator removes its host, with the data', async () => {
    await addNetwork('red6', 'red', 60);
    await addNetwork('blue6', 'blue', 61);
    const vm = await new Vm(61).start([60]);
    expect(await vm.tenant()).toBe('red');
    const { host = '' } = await platform.on('hv1').untilPort('vm61-0', { state: 'served' });
    await platform.ctl(`put /nodes/${host}/password of-red`);
    await vm.stop();
    await vm.start([61]);
    expect(await vm.tenant()).toBeNull();
    const [, command = ''] = /metadctl (host remove HOST.*)/.exec(await ctl(`host show ${host}`)) ?? [];
    await platform.ctl(command.replace('HOST', host));
    expect(await ctl('get /nodes')).not.toContain(host);
    expect(await vm.tenant()).toBe('blue');
  });

  test('when a restore returns its network to the previous tenant', async () => {
    await addNetwork('red7', 'red', 70);
    await register(71, 'red7');
    const backup = join(cluster.scratch('backup'), 'metad.backup');
    await platform.ctl(`backup ${backup}`);
    const giveToBlue = () => platform.ctl('network set red7 --tenant blue --enroll blue');
    await giveToBlue();
    const vms = [await new Vm(72).start([70]), await new Vm(73, [macOf(71)]).start([70])];
    const tenants = () => Promise.all(vms.map((vm) => vm.tenant()));
    expect(await tenants()).toEqual(['blue', null]);
    await eventually(() =>
      platform
        .on('hv1')
        .run(
          'for tap in vm72-0 vm73-0; do ip -o link show $tap | cut -d: -f1; done; cat /run/metad-gateway/pins.json',
        ),
    ).toMatch(/^(\d+)\s+(\d+)\s(?=.*"\1":[^}]*"mark")(?=.*"\2":[^}]*"mark")/s);

    await cluster.kill9(VOTER);
    await platform.on('hv1').stopService('run', 'KILL');
    rmSync(cluster.node(VOTER).dataDir, { recursive: true });
    await cluster.start(VOTER, '--trust_backup', '--restore', backup);
    await platform.on('hv1').startService('run');
    await eventually(health).toMatch(/"vm72" is not enrolled: the VM has no host.*"vm73" is not enrolled/s);
    expect(await tenants()).toEqual([null, null]);
    await eventually(async () => (await platform.manage.gateways.show('hv2')).nics).not.toEqual([]);
    await giveToBlue();
    expect(await tenants()).toEqual(['blue', null]);
  });
});
