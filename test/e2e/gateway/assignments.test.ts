import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { HARMLESS } from '../../harness/frames.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { send } from '../../harness/http.ts';
import { FILE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { skipFor } from '../../runner/skips.ts';
import {
  eventually,
  GATEWAYS,
  type GatewayName,
  INVITED,
  LEARNER,
  NO_ANSWER,
  Platform,
  REFUSED,
  VOTER,
} from './platform.ts';

// Nobody changes a gateway's file or key here. The tests build on each other.

const NEIGHBOURS = ['lan-1', 'green-1'];

const cluster = useCluster();
const platform = new Platform(cluster);

const onVlan = (network: string, vlan: number) => [{ network, bridge: 'br', vlan }];
const status = (name: GatewayName) => platform.on(name).run('metad-gateway status');
const untilWaiting = (id: number, count: number) =>
  eventually(
    async () => (await send({ port: cluster.node(id).ports.manage, path: '/metrics' })).text,
  ).toContain(`\nmetad_waiters ${count}\n`);

async function expectHeld(name: GatewayName, vm: string): Promise<void> {
  const { nics } = await platform.manage.gateways.show(name);
  expect(nics.find(({ tap }) => tap === vm)).toMatchObject({
    state: 'unserved',
    reason: expect.stringContaining('stop and start the VM'),
  });
  expect(await platform.ask(name, vm)).toBe(NO_ANSWER);
}

async function expectPollToEnd(name: GatewayName, vm: string, secret: string): Promise<void> {
  await cluster.manage(VOTER, 'PUT', `/v1/data/nodes/${vm}`, { secret });
  await eventually(() => platform.on(name).run(`cat /run/${vm}.poll`)).toBe(secret);
}

describe('gateways with managed bridges', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    await platform.open();
    for (const tenant of ['lan', 'green', 'red', 'blue']) await platform.register(tenant, 1, 2, 3, 4, 5, 6);
  }, GO_LIMIT_MS);

  afterAll(() => platform.close());

  test('serve a bridge that appears later', async () => {
    await platform.assign({ add: [{ network: 'green', bridge: 'tn-green' }] });
    expect((await platform.manage.gateways.status()).gateways).toMatchObject([
      { problems: [] },
      { problems: [] },
    ]);
    for (const vm of NEIGHBOURS) {
      await platform.boot('hv1', vm, `tn-${vm.slice(0, -2)}`);
      await platform.untilServed('hv1', vm);
      await platform.on('hv1').run(`poll ${vm}`);
    }
    expect(await platform.on('hv1').run('ip -details link show green-1')).toContain('tun type tap');
    await untilWaiting(VOTER, NEIGHBOURS.length);
  });

  test('guard a VLAN before its tenant is added, and then serve the VMs on it', async () => {
    await platform.boot('hv1', 'red-1', 'brv20');
    await platform.boot('hv2', 'red-2', 'brv20');
    await platform.on('hv1').run('plug stranger brv20 stranger 52:54:00:00:01:01 10.0.0.99');
    await platform.on('hv1').untilPort('red-1', { state: 'ignored' });
    expect(await platform.on('hv1').passing('stranger', 'red-1')).toEqual(HARMLESS);
    await platform.assign({ add: onVlan('red', 20) });
    expect(await platform.ask('hv1', 'red-1', 30)).toBe('red-1');
    expect(await platform.ask('hv2', 'red-2', 30)).toBe('red-2');
    expect(await status('hv2')).toMatch(/^managed: +br, tn-\*$.*^assigned: +red on br:20$/ms);
    expect(await platform.on('hv2').run(`metad-gateway setup ${FILE} --dry-run`)).toMatch(
      /may assign networks on br, tn-\*.*@red +red-2 +served/s,
    );
  });

  test('attach a tap only to the assigned network of its bridge', async () => {
    const attach = (more: string) =>
      platform.on('hv1').run(`metad-gateway attach tap9 --mac 52:54:00:00:00:06 ${more}`);
    await platform.on('hv1').run('ip tuntap add tap9 mode tap');
    await expect(attach('--network red')).rejects.toThrow('no network red in its configuration file');
    await platform.on('hv1').run('ip link set tap9 master brv20');
    await expect(attach('--network green')).rejects.toThrow('its bridge belongs to the network red');
    await eventually(() => attach('')).toContain('served as 52:54:00:00:00:06@red');
    await platform.on('hv1').run('ip link delete tap9');
  });

  test("refuse the bridge of the file's own network", async () => {
    const taken = [{ network: 'red', bridge: 'tn-lan' }];
    await platform.assign({ add: taken, force: true });
    expect((await platform.manage.gateways.show('hv1')).problems).toMatchObject([
      {
        kind: 'assignment',
        message: expect.stringContaining('file already has the network lan on this bridge or VLAN'),
      },
    ]);
    await platform.untilServed('hv1', 'lan-1');
    await platform.assign({ remove: taken });
  });

  test('keep two tenants apart when a VLAN changes hands while a gateway is cut off', async () => {
    // Both keys go on reading red, so only the segment can tell a node that hv2 is behind.
    await platform.assign({ add: onVlan('red', 21) });
    await platform.on('hv1').run('poll red-1');
    await platform.setCutOff('hv2', true);
    await platform.assign({ remove: onVlan('red', 20) }, ['hv1']);
    await eventually(() => platform.on('hv1').run('cat /run/red-1.poll')).toBe('ended');
    await expect(platform.assign({ add: onVlan('blue', 20) })).rejects.toThrow(/not confirmed by hv2;/);
    await platform.assign({ add: onVlan('blue', 20), force: true }, ['hv1']);
    await platform.boot('hv1', 'blue-1', 'brv20');
    await platform.untilServed('hv1', 'blue-1');
    await expectHeld('hv1', 'red-1');
    expect(await platform.on('hv1').passing('stranger', 'red-1')).toEqual(HARMLESS);

    await platform.boot('hv2', 'blue-3', 'brv20');
    await platform.setDiskBroken('hv2', true);
    await platform.setCutOff('hv2', false);
    await eventually(() => status('hv2')).toContain("can't load or save the gateway's assignment");
    await platform.on('hv2').untilPort('blue-3', { state: 'served', network: 'red' });
    for (const vm of ['red-2', 'blue-3']) expect(await platform.ask('hv2', vm, 30)).toBe(REFUSED);
    expect(await platform.stateOf('hv2')).toBe('pending');

    await platform.setDiskBroken('hv2', false);
    await eventually(() => platform.stateOf('hv2')).toBe('applied');
    await platform.on('hv2').stopService('run', 'KILL');
    await platform.on('hv2').startService('run');
    for (const vm of ['red-2', 'blue-3']) await expectHeld('hv2', vm);
    await platform.on('hv2').run('destroy blue-3 blue-3');
    await platform.boot('hv2', 'blue-3', 'brv20');
    await platform.untilServed('hv2', 'blue-3');
  });

  test('keep them apart when a VLAN returns to its first tenant, and a gateway has missed both handovers', async () => {
    await platform.setDiskBroken('hv2', true);
    await platform.assign({ add: onVlan('blue', 21), force: true }, ['hv1']);
    await platform.boot('hv2', 'blue-6', 'brv21');
    await platform.assign({ add: onVlan('red', 21), force: true }, ['hv1']);
    await platform.on('hv2').untilPort('blue-6', { state: 'served', network: 'red' });
    expect(await platform.ask('hv2', 'blue-6', 30)).toBe(REFUSED);
    await eventually(async () => (await platform.manage.gateways.show('hv2')).nics).toContainEqual(
      expect.objectContaining({
        state: 'unserved',
        reason: expect.stringContaining('is not allowed to serve'),
      }),
    );
    await platform.untilServed('hv2', 'blue-3');
    await platform.setDiskBroken('hv2', false);
    await eventually(() => platform.stateOf('hv2')).toBe('applied');
    await expectHeld('hv2', 'blue-6');
  });

  test('move guests to an invited learner, and back in the middle of a long poll', async () => {
    await cluster.addInvited(INVITED, await platform.ctl('member invite -o value'));
    await cluster.start(INVITED);
    await platform.assign({ prefer: [platform.urlOf(INVITED)] });
    for (const name of GATEWAYS)
      await eventually(() => status(name)).toContain(`${platform.urlOf(INVITED)} is current`);
    await platform.on('hv1').run('poll blue-1');
    await platform.on('hv2').run('poll blue-3');
    await untilWaiting(INVITED, 2);
    await expectPollToEnd('hv1', 'blue-1', 'there');
    await platform.assign({ prefer: [] });
    await untilWaiting(INVITED, 0);
    await expectPollToEnd('hv2', 'blue-3', 'back');
    await cluster.kill9(INVITED);
  });

  test('serve a new tenant although the preferred node lags', async () => {
    await platform.addLearner();
    await platform.assign({ prefer: [platform.urlOf(LEARNER)] });
    await platform.boot('hv1', 'green-2', 'brv30');
    await eventually(() => status('hv1')).toContain(`${platform.urlOf(LEARNER)} is current`);
    platform.network.lag(LEARNER, 2000);
    await platform.assign({ add: onVlan('green', 30) }, ['hv1']);
    expect(await platform.ask('hv1', 'green-2', 30)).toBe('green-2');
    expect(await platform.on('hv1').run('cat /run/run.log')).not.toContain('a node is refusing');
    platform.network.heal();
    await platform.assign({ prefer: [] });
    await cluster.kill9(LEARNER);
  });

  test("have not disturbed the neighbours' long polls", async () => {
    for (const vm of NEIGHBOURS) await expectPollToEnd('hv1', vm, 'at last');
  });

  test('guard and serve the assigned networks after a reboot in an outage', async () => {
    await cluster.kill9(VOTER);
    await platform.reboot('hv2');
    for (const vm of ['blue-3', 'blue-4']) await platform.boot('hv2', vm, 'brv20');
    expect(await platform.on('hv2').passing('blue-3', 'blue-4')).toEqual(HARMLESS);
    await platform.on('hv2').startService('run');
    await platform.on('hv2').untilPort('blue-3', { state: 'served', network: 'blue' });
    expect(await platform.ask('hv2', 'blue-3', 30)).toBe(REFUSED);
    await cluster.start(VOTER);
    await platform.untilServed('hv2', 'blue-3');
  });

  test('wait for an admin if a restored assignment differs', async () => {
    const backup = join(cluster.scratch('backup'), 'metad.backup');
    await platform.assign({ gateways: ['hv1'], add: onVlan('red', 40) });
    await platform.ctl(`backup ${backup}`);
    await platform.assign({ gateways: ['hv1'], remove: onVlan('red', 40) });
    await platform.assign({ gateways: ['hv1'], add: onVlan('blue', 40) });
    await platform.boot('hv1', 'blue-5', 'brv40');
    await platform.untilServed('hv1', 'blue-5');
    await cluster.kill9(VOTER);
    rmSync(cluster.node(VOTER).dataDir, { recursive: true });
    await cluster.start(VOTER, '--restore', backup);
    expect(await platform.ask('hv1', 'blue-1', 30)).toBe(REFUSED);
    await eventually(() => status('hv1')).toContain('metadctl confirm-restore');
    await platform.ctl('confirm-restore --yes');

    await eventually(() => Promise.all(GATEWAYS.map((name) => platform.stateOf(name)))).toEqual([
      'waiting',
      'applied',
    ]);
    expect(await status('hv1')).toMatch(/lacks blue on br:40\n.*adds red on br:40\n/);
    expect(await platform.ask('hv1', 'blue-5', 30)).toBe(REFUSED);
    await platform.untilServed('hv1', 'blue-1');
    await platform.untilServed('hv2', 'blue-3');

    await platform.ctl('gateway assign hv1 --accept --wait --yes');
    for (const vm of ['blue-5', 'red-1']) await expectHeld('hv1', vm);
    await platform.boot('hv1', 'red-5', 'brv40');
    for (const vm of ['red-5', 'blue-1']) await platform.untilServed('hv1', vm);
  });

  test('forget the assignment at an uninstall, but not the held taps', async () => {
    const hypervisor = platform.on('hv1');
    for (const service of ['run', 'guard'] as const) await hypervisor.stopService(service);
    expect(await hypervisor.run('metad-gateway uninstall; ls /run/state')).not.toContain('assignment.json');
    await hypervisor.startService('run');
    await platform.untilServed('hv1', 'blue-1');
    await hypervisor.untilPort('blue-5', { state: 'unserved' });
  });
});
