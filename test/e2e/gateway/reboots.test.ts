import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RebootState } from '@metad/metad-api/client';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// Two tenants have VMs with the same MAC addresses. The node's word on each VM is compared with what its guest really gets
// through the gateway, by cloud-init's rule. test/system/reboots.ts checks that rule with cloud-init itself.
// One tenant uses libvirt, and the other Proxmox. Their VMs gain and lose cloud-init drives.

const VMS = ['lan', 'blue'].flatMap((network, bridge) =>
  [1, 2, 3].map((n) => ({
    name: `${network}-${n}`,
    network,
    id: 100 + n,
    tap: network === 'lan' ? `lan-${n}` : `tap${100 + n}i0`,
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
const GENERATED = 'ide2: local:vm-100-cloudinit,media=cdrom';
/** Proxmox's settings for each drive. With libvirt, each is an ISO. */
const DRIVES = {
  none: 'ide2: none,media=cdrom',
  plain: GENERATED,
  snippet: `${GENERATED}\ncicustom: vendor=local:snippets/metad.py`,
  unknown: `${GENERATED}\ncicustom: user=local:snippets/own.yaml`,
};
const DRIVE = fc.constantFrom('none', 'none', 'none', 'plain', 'snippet', 'unknown');
const ROUND = fc.record({
  vms: fc.array(fc.record({ firmware: FIRMWARE, drive: DRIVE, instanceId: INSTANCE_ID }), {
    minLength: 6,
    maxLength: 6,
  }),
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

type Vm = (typeof VMS)[number] &
  Record<'uuid' | 'product' | 'serial', string> & { drive: keyof typeof DRIVES };

function defineInLibvirt({ name, tap, mac, uuid, product, serial, drive }: Vm): Promise<string> {
  const disk = `<disk device='cdrom'>${drive === 'none' ? '' : "<source file='/a.iso'/>"}</disk>`;
  return run(`define ${name} ${tap} ${mac} "<uuid>${uuid}</uuid><os><smbios mode='sysinfo'/></os><sysinfo><system>
    <entry name='product'>${product}</entry><entry name='serial'>${serial}</entry></system></sysinfo>" "${disk}"`);
}

/** Such settings take effect at a start, so the VM gets a new tap. */
function restartInProxmox({ name, id, tap, bridge, mac, uuid, product, serial, drive }: Vm): Promise<string> {
  const smbios = `base64=1,uuid=${uuid},product=${btoa(product)},serial=${btoa(serial)}`;
  return run(`destroy ${name} ${tap}
    printf '%s\\n' 'net0: virtio=${mac},bridge=${bridge}' 'smbios1: ${smbios}' '${DRIVES[drive]}' > /etc/pve/nodes/pve/qemu-server/${id}.conf
    plug ${name} ${bridge} ${tap} ${mac} 10.0.0.5`);
}

function reportedDrive({ drive, network, serial }: Vm) {
  if (drive === 'none') return undefined;
  return network === 'lan' || serial.includes('nocloud') ? 'unknown' : drive;
}

/** `instanceId` is the one that the guest gets. */
function verdictOn(vm: Vm, instanceId: string): RebootState {
  if (vm.serial.includes('nocloud')) return 'at-risk';
  if (vm.product === 'OpenStack Nova' && instanceId.toLowerCase() === vm.uuid) return 'safe';
  if (vm.drive === 'none') return 'at-risk';
  return reportedDrive(vm) === 'unknown' ? 'unknown' : 'safe';
}

describe('reboots behind a gateway', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0', 'blue=br1']);
    await run('for bridge in br0 br1; do ip link add $bridge up type bridge; done');
    await hypervisor.imitateProxmox();
    for (const { name, network, bridge, tap, mac } of VMS)
      await run(`${network === 'lan' ? 'boot' : 'plug'} ${name} ${bridge} ${tap} ${mac} 10.0.0.5`);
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

  test('a VM is safe exactly if its guest gets its UUID from OpenStack, or boots from a known drive', async () => {
    const seen = new Set<RebootState>();
    for (const [round, { vms, event }] of (await fc.sample(ROUND, { seed: SEED, numRuns: 5 })).entries()) {
      const defined = vms.map(({ firmware, drive }, at) => ({ ...VMS[at], ...firmware, drive }) as Vm);
      const edits = VMS.map(({ name }, at) => ({
        patch: `/v1/hosts/${name}`,
        value: { instanceId: vms[at]?.instanceId },
      }));
      const version = await manage(
        'batch',
        `-o /dev/null -w '%header{x-metad-version}' -d '${JSON.stringify({ do: edits })}'`,
      );
      for (const vm of defined) await (vm.network === 'lan' ? defineInLibvirt : restartInProxmox)(vm);
      if (event === 'undo') await manage('undo', `-d '{"version": ${version}}'`);
      if (event === 'restart') {
        await hypervisor.stopService('run');
        await hypervisor.startService('run');
      }

      const expected: Record<RebootState, string[]> = { safe: [], 'at-risk': [], unknown: [] };
      for (const vm of defined) {
        const fetch = `on ${vm.name} curl -sf -m 5 http://169.254.169.254/openstack/latest/meta_data.json`;
        const verdict = verdictOn(vm, JSON.parse(await waitUntil(() => run(fetch), 'its meta-data')).uuid);
        expected[verdict].push(vm.name);
        seen.add(verdict);
      }
      await waitUntil(async () => {
        for (const [state, names] of Object.entries(expected))
          expect(await hostsThatAre(state), state).toEqual(names.toSorted());
        const nics: { host: string; drive?: string }[] = JSON.parse(await manage('gateway-status/hv1')).nics;
        const drives = new Map(nics.map(({ host, drive }) => [host, drive]));
        expect(drives).toEqual(new Map(defined.map((vm) => [vm.name, reportedDrive(vm)])));
        return true;
      }, `the verdicts and drives of round ${round}`);
    }
    expect(seen).toEqual(new Set(['safe', 'at-risk', 'unknown']));
  });

  test('a VM that stops is unknown', async () => {
    const before = await hostsThatAre('unknown');
    const { name, tap } = VMS.find((vm) => !before.includes(vm.name)) ?? {};
    await run(`destroy ${name} ${tap}`);
    const after = String([...before, name].sort());
    await waitUntil(async () => String(await hostsThatAre('unknown')) === after, 'the next report');
  });
});
