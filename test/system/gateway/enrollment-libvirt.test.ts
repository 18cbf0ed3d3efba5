import { beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { waitUntil } from '../../harness/wait-until.ts';
import { commandsIn } from '../document.ts';
import { BOOT_LIMIT_MS, emulated, HYPERVISOR, HYPERVISOR_PACKAGES, Lan } from '../hypervisor.ts';
import { Machines } from '../machines.ts';
import { RELEASE, sh } from '../shell.ts';

// The guide's main path on one machine with libvirt. Its three VMs boot at the same time: app-1 is the first, app-2 is a clone,
// and app-3 has a tag. The tests continue from each other.

const GUIDE = 'docs/guide/boot-a-vm.md';
const VMS = ['app-1', 'app-2', 'app-3'];

let machines: Machines;
let lan: Lan;
const run = (script: string): Promise<string> => lan.onMachine(HYPERVISOR, script);
const section = (heading: string, page = GUIDE): string => emulated(commandsIn(page, heading).join(''));
const hostsOf = async (vm: string): Promise<string[]> =>
  (await run(`metadctl host list --search ${vm}`)).match(/^vm-[\da-f]{12}/gm) ?? [];

/** Runs a script in each VM, once its cloud-init has ended. */
async function inEachVm(script: string): Promise<string[]> {
  const outputs: string[] = [];
  for (const vm of VMS) {
    const login = await lan.untilBooted(await lan.macOf(vm));
    outputs.push(await lan.remotely(login, 'bash', script));
  }
  return outputs;
}

beforeAll(async () => {
  machines = await Machines.connect(HYPERVISOR_PACKAGES);
  return () => machines.stop();
});

beforeAll(async () => {
  lan = new Lan(machines);
  await lan.build('br0');
  await lan.addCloudImage();
  await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(HYPERVISOR)}/root`);
  machines.start(HYPERVISOR);
  await lan.untilHypervisorIsUp();
  // Unlike a real cloud image, this one has a machine id, so all VMs send the same client id.
  await lan.serveDhcp('--dhcp-ignore-clid');
});

beforeEach(() =>
  onTestFailed(async () =>
    console.log(await run('virsh list --all; metadctl requests || true; metad-gateway status || true')),
  ),
);

test('the first VM, a clone and a VM with a tag boot, with no command of metad for any of them', async () => {
  await run(section('## One machine'));
  await run(section('## Turn on enrollment') + section('## Start a VM'));
  await run(section('## Start more VMs') + section('## Choose a profile by a tag'));
  await run(section('## Start a VM').replace('app-1', 'app-3').replace('--import', '--import --noreboot'));
  await run(`${section('## Tags', 'docs/operations/enrollment.md')} virsh start app-3`);

  expect(await inEachVm('hostname; cat /etc/shop.env; echo; ls /srv')).toEqual([
    'app-1\nWORKERS=4\n',
    'app-2\nWORKERS=4\n',
    'app-3\nWORKERS=4\ndb\n',
  ]);
});

test('each has its own host and its own host keys', async () => {
  expect(new Set(await inEachVm('cut -d " " -f 2 /etc/ssh/ssh_host_ed25519_key.pub')).size).toBe(VMS.length);
  const list = await run(section('## List the hosts'));
  expect(list.match(/^vm-/gm)).toHaveLength(VMS.length);
  for (const vm of VMS) expect(await hostsOf(vm)).toHaveLength(1);
});

test('each reboots with the node stopped, and keeps its name and its keys', async () => {
  const IDENTITY = 'hostname; cat /etc/ssh/ssh_host_*.pub';
  const before = await inEachVm(`sudo touch /run/first-boot; ${IDENTITY}`);
  await run(`systemctl stop metad; for vm in ${VMS.join(' ')}; do virsh reboot $vm; done`);
  const afterReboot = (): Promise<string[]> => inEachVm(`test ! -e /run/first-boot; ${IDENTITY}`);
  expect(await waitUntil(afterReboot, 'the reboots', BOOT_LIMIT_MS)).toEqual(before);
});

test('pruning removes the host of an undefined VM, and keeps that of a stopped one', async () => {
  await run('virsh destroy app-1; virsh destroy app-3; systemctl start metad; metadctl status --wait');
  await waitUntil(() => run('metad-gateway status | grep " is current$"'), 'the gateway');
  expect(await run(section('## Remove the hosts of deleted VMs'))).toContain('gone: 1 of 3');
  expect(await hostsOf('app-2')).toEqual([]);
  for (const vm of ['app-1', 'app-3']) expect(await hostsOf(vm)).toHaveLength(1);
});
