import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SEED } from '../../effort.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../skips.ts';
import { Hypervisor, MANAGE, whyNoHypervisor } from './hypervisor.ts';

// Two tenants have VMs with the same MAC addresses. The node's word on each VM is compared with what its guest really gets
// through the gateway, by cloud-init's rule. test/system/reboots.ts checks that rule with cloud-init itself.

const VMS = ['lan', 'blue'].flatMap((network, bridge) =>
  [1, 2, 3].map((n) => ({
    name: `${network}-${n}`,
    network,
    bridge: `br${bridge}`,
    mac: `52:54:00:00:00:0${n}`,
  })),
);
const UUIDS = ['a', 'b'].map((digit) => `${digit.repeat(8)}-7425-40de-944b-e07fc1f90ae7`);

const FIRMWARE = fc.record({
  uuid: fc.constantFrom(...UUIDS),
  product: fc.constantFrom('OpenStack Nova', 'OpenStack Nova', 'OpenStack Nova', 'Standard PC'),
  serial: fc.constantFrom('1', '2', '3', 'ds=nocloud;s=http://169.254.169.254/nocloud/'),
});
const INSTANCE_ID = fc.constantFrom('i-1', ...UUIDS, ...UUIDS.map((uuid) => uuid.toUpperCase()));
const ROUND = fc.record({
  vms: fc.array(fc.record({ firmware: FIRMWARE, instanceId: INSTANCE_ID }), { minLength: 6, maxLength: 6 }),
  event: fc.constantFrom('none', 'undo', 'restart'),
});

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string): Promise<string> => hypervisor.run(script);
const manage = (target: string, options = ''): Promise<string> =>
  run(`curl -sS --fail-with-body -H 'Accept: application/json' ${options} '${MANAGE}/v1/${target}'`);

async function hostsThatAre(state: string): Promise<string[]> {
  const { hosts } = JSON.parse(await manage(`roster?reboot=${state}`));
  return hosts.map(({ name }: { name: string }) => name);
}

describe('reboots behind a gateway', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0', 'blue=br1']);
    await run('for bridge in br0 br1; do ip link add $bridge up type bridge; done');
    for (const { name, bridge, mac } of VMS) await run(`boot ${name} ${bridge} ${name} ${mac} 10.0.0.5`);
    await hypervisor.startService('run');
  }, GO_LIMIT_MS);

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('a NoCloud guest gets one answer, after its registration', async () => {
    await run(`on lan-1 curl -sf http://169.254.169.254/nocloud/user-data &> /run/user-data &`);
    await waitUntil(
      async () => (await hypervisor.untilPort('lan-1', {}))?.lastAnswer?.status === 503,
      'its request',
    );
    for (const { name, network, mac } of VMS)
      await hypervisor.put(`hosts/${name}`, {
        macs: [`${mac}@${network}`],
        tenant: network,
        cloudInit: { 'user-data': '#!/bin/sh' },
      });
    await waitUntil(() => run('grep -x "#!/bin/sh" /run/user-data'), 'its user-data');
  });

  test('a VM is safe exactly if its guest gets its UUID from OpenStack', async () => {
    const counts = { safe: 0, 'at-risk': 0 };
    for (const [round, { vms, event }] of fc.sample(ROUND, { seed: SEED, numRuns: 5 }).entries()) {
      const firmwares = VMS.map((vm, at) => ({ ...vm, ...vms[at]?.firmware }));
      const edits = VMS.map(({ name }, at) => ({
        patch: `/v1/hosts/${name}`,
        value: { instanceId: vms[at]?.instanceId },
      }));
      const version = await manage(
        'batch',
        `-o /dev/null -w '%header{x-metad-version}' -d '${JSON.stringify({ do: edits })}'`,
      );
      for (const { name, mac, uuid, product, serial } of firmwares)
        await run(`define ${name} ${name} ${mac} "<uuid>${uuid}</uuid><os><smbios mode='sysinfo'/></os><sysinfo><system>
          <entry name='product'>${product}</entry><entry name='serial'>${serial}</entry></system></sysinfo>"`);
      if (event === 'undo') await manage('undo', `-d '{"version": ${version}}'`);
      if (event === 'restart') {
        await hypervisor.stopService('run');
        await hypervisor.startService('run');
      }

      const expected = { safe: [] as string[], 'at-risk': [] as string[] };
      for (const { name, uuid, product, serial } of firmwares) {
        const fetch = `on ${name} curl -sf -m 5 http://169.254.169.254/openstack/latest/meta_data.json`;
        const got = JSON.parse(await waitUntil(() => run(fetch), 'its meta-data')).uuid;
        const trustsDisk =
          product === 'OpenStack Nova' && !serial?.includes('nocloud') && got.toLowerCase() === uuid;
        expected[trustsDisk ? 'safe' : 'at-risk'].push(name);
      }
      for (const state of ['safe', 'at-risk'] as const) {
        counts[state] += expected[state].length;
        await waitUntil(async () => {
          expect(await hostsThatAre(state)).toEqual(expected[state].toSorted());
          return true;
        }, `the hosts that are ${state} in round ${round}`);
      }
    }
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(0);
  });

  test('a VM that stops is unknown', async () => {
    await run('destroy blue-2 blue-2');
    await waitUntil(async () => String(await hostsThatAre('unknown')) === 'blue-2', 'the next report');
  });
});
