import { readFile, writeFile } from 'node:fs/promises';
import { beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { commandsIn } from './document.ts';
import { BOOT_LIMIT_MS, emulated, HYPERVISOR, HYPERVISOR_PACKAGES, Lan, NODES } from './hypervisor.ts';
import { Machines } from './machines.ts';

// VMs with a static address boot again and again behind a gateway, on the LAN of gateway-libvirt.test.ts. What metadctl says of
// their reboots is compared with what becomes of them. The tests of a file continue from each other.

const GUIDE = 'docs/guide/register-a-host.md';
const PAGE = 'docs/operations/reboots.md';
const CONSOLE = '/var/log/libvirt/qemu/console.log';
const LIMIT = { timeout: 3 * BOOT_LIMIT_MS };

let machines: Machines;
let lan: Lan;

function inGuest(script: string, address = '10.0.0.13'): Promise<string> {
  const options = '-o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null';
  return lan.remotely(`${options} debian@${address}`, 'sudo bash', script);
}

const consoleFile = (): string => machines.rootOf(HYPERVISOR) + CONSOLE;

/** Returns the line. */
const untilConsoleHas = (pattern: RegExp): Promise<string> =>
  waitUntil(
    async () => pattern.exec(await readFile(consoleFile(), 'utf8'))?.[0],
    String(pattern),
    BOOT_LIMIT_MS,
  );

/** Runs what starts a boot, and waits for the end of cloud-init. Returns its last line. */
async function boot(start: () => Promise<unknown>): Promise<string> {
  await writeFile(consoleFile(), '');
  await start();
  const line = await untilConsoleHas(/Cloud-init .* finished at .* seconds/);
  console.log(line);
  return line;
}

/** Everything that a reboot must keep. */
const identity = (address?: string): Promise<string> =>
  inGuest(
    'hostname; cat /etc/ssh/ssh_host_*.pub /etc/passwd /etc/shadow; ip -4 -brief address; ip -4 route',
    address,
  );
const hostKeys = (address?: string): Promise<string> => inGuest('cat /etc/ssh/ssh_host_*.pub', address);

async function expectVerdict(host: string, state: string): Promise<void> {
  const list = (): Promise<string> => lan.operate(`metadctl host list --reboot ${state}`);
  await waitUntil(async () => (await list()).includes(host), `${host} to be ${state}`);
  expect(await lan.operate(`metadctl host show ${host}`)).toMatch(
    new RegExp(`^ +reboot: +${state.replace('-', ' ')}`, 'm'),
  );
}

async function setNodes(action: 'start' | 'stop'): Promise<void> {
  for (const node of NODES) await lan.onMachine(node, `systemctl ${action} metad`);
}

/** Cuts the VM's power, and starts it with the nodes and the gateway stopped. It must ask for nothing. */
async function expectToWithstandPowerCut(): Promise<void> {
  const before = await identity();
  await inGuest(': > /var/log/cloud-init.log; sync');
  await lan.onHypervisor('virsh destroy web-3; systemctl stop metad-gateway');
  await setNodes('stop');
  await boot(() => lan.onHypervisor('virsh start web-3'));
  expect(await identity()).toBe(before);
  const log = await inGuest('cat /var/log/cloud-init.log');
  expect.soft(log).toMatch(/restored from (checked )?cache/);
  expect.soft(log.match(/.*(?:url_helper|dhcp\.py).*/g)).toBeNull();
  await setNodes('start');
  await lan.onHypervisor('systemctl start metad-gateway');
  await waitUntil(() => lan.operate('metadctl status --wait'), 'the cluster', BOOT_LIMIT_MS);
}

/** Follows the guide up to a booted VM whose user has a password. `adapt` changes its commands. */
function bootByGuide(
  suite: string,
  { adapt = (commands: string): string => commands, dhcp = '' } = {},
): void {
  beforeAll(async () => {
    machines = await Machines.connect(HYPERVISOR_PACKAGES);
    return () => machines.stop();
  });

  beforeAll(async () => {
    lan = new Lan(machines);
    await lan.build('br0');
    await lan.addCloudImage(suite);
    await lan.serveDhcp(dhcp);
    await lan.start();
    await lan.follow('docs/guide/boot-a-vm.md', '## Install the gateway', adapt);
    for (const heading of ['## Register the host', '## Give it a static address'])
      await lan.follow(GUIDE, heading, adapt);
  });

  beforeEach(() =>
    onTestFailed(async () =>
      console.log(await lan.onHypervisor(`tail -n 80 ${CONSOLE}; metad-gateway status || true`)),
    ),
  );

  test('boots for the first time', LIMIT, async () => {
    const withConsole = (commands: string): string =>
      emulated(adapt(commands)).replace(
        '--import',
        `--import --serial pty,log.file=${CONSOLE},log.append=on`,
      );
    await boot(() => lan.follow(GUIDE, '## Start the VM', withConsole));
    await inGuest('echo debian:secret | chpasswd; useradd ann; echo ann:secret | chpasswd');
    expect(await identity()).toMatch(/^web-3\n.*^debian:\$.* 10\.0\.0\.13\/24/ms);
  });
}

/** `suite` is a release of Debian. */
export function testGuideReboots(suite: string): void {
  bootByGuide(suite);

  test('keeps everything in a reboot while all is well', LIMIT, async () => {
    await expectVerdict('web-3', 'safe');
    const before = await identity();
    await boot(() => lan.onHypervisor('virsh reboot web-3'));
    expect(await identity()).toBe(before);
    expect(await inGuest('ip route')).toMatch(/^default via 10\.0\.0\.254 .*proto static/m);
  });

  test('keeps everything in a power cut, and waits for nothing', LIMIT, expectToWithstandPowerCut);

  test('applies new user-data only when it is set up again, as the write says', LIMIT, async () => {
    await expectVerdict('web-3', 'safe');
    const edit =
      'sed -i s/WORKERS=4/WORKERS=8/ user-data; metadctl host edit web-3 --cloud-init user-data 2>&1';
    expect(await lan.operate(edit)).toContain('cloud-init clean --reboot');
    const [clean = ''] = commandsIn(PAGE, '## Set a VM up again');
    await boot(() => inGuest(`systemd-run ${clean}`));
    expect(await inGuest('cat /etc/shop.env')).toBe('WORKERS=8');
  });

  test('is set up anew while the cluster has no quorum', LIMIT, async () => {
    await lan.operate(
      'sed -i s/WORKERS=8/WORKERS=9/ user-data; metadctl host edit web-3 --cloud-init user-data',
    );
    await lan.operate('metadctl status --wait');
    for (const node of NODES.slice(1)) await lan.onMachine(node, 'systemctl stop metad');
    await boot(() => inGuest('systemd-run cloud-init clean --reboot'));
    expect(await inGuest('cat /etc/shop.env')).toBe('WORKERS=9');
    await setNodes('start');
    await waitUntil(() => lan.operate('metadctl status --wait'), 'the cluster', BOOT_LIMIT_MS);
  });

  test('has a clone that sets itself up anew, by the command that metadctl suggests', LIMIT, async () => {
    const keys = await hostKeys();
    await inGuest('sync');
    await lan.onHypervisor(`
      virsh destroy web-3; : > ${CONSOLE}
      virt-clone --original web-3 --name web-4 --mac 52:54:00:00:00:14 --auto-clone
      virsh start web-4`);
    const suggest = (): Promise<string> =>
      lan.operate('sleep 5; metadctl requests --unknown | grep "host add"');
    const command = await waitUntil(suggest, 'its request', BOOT_LIMIT_MS);
    expect(command).toContain(`--instance-id ${(await lan.onHypervisor('virsh domuuid web-4')).trim()}`);
    const waits = suite !== 'bookworm';
    if (!waits) await untilConsoleHas(/finished at.*DataSourceNone/);
    const registered = await lan.operate(`
      mkdir web-4; cp user-data web-4; sed 's/:13"/:14"/; s/\\.13\\//.14\\//' network-config > web-4/network-config
      ${command.trim().replace('FILE', 'web-4')} 2>&1`);
    expect(registered).toContain('reboot it');
    if (waits) await untilConsoleHas(/finished at/);
    else await boot(() => lan.onHypervisor('virsh reboot web-4'));
    expect(await inGuest('hostname', '10.0.0.14')).toBe('web-4\n');
    expect(await hostKeys('10.0.0.14')).not.toBe(keys);
    await expectVerdict('web-4', 'safe');
  });
}

/** Turns the guide's VM into one with NoCloud. */
function withNoCloud(commands: string): string {
  return commands
    .replace(/ --instance-id \S+/, '')
    .replace(
      'system.product=OpenStack Nova',
      'system.serial=ds=nocloud-net;s=http://169.254.169.254/nocloud/',
    );
}

export function testNoCloudReboots(suite: string): void {
  // Debian 12 does not read its network from NoCloud, so it gets the same address as a lease.
  const dhcp = suite === 'bookworm' ? '--dhcp-host=52:54:00:00:00:13,id:*,10.0.0.13' : '';
  bootByGuide(suite, { adapt: withNoCloud, dhcp });

  if (suite === 'bookworm')
    test('keeps everything in an outage of two minutes', LIMIT, async () => {
      await expectVerdict('web-3', 'at-risk');
      const before = await identity();
      await setNodes('stop');
      await boot(async () => {
        await lan.onHypervisor('virsh reboot web-3');
        const isHeld = (): Promise<string> =>
          lan.onHypervisor('sleep 5; metad-gateway status | grep " 503, "');
        await waitUntil(isHeld, 'its first request', BOOT_LIMIT_MS);
        await lan.onHypervisor('sleep 120');
        await setNodes('start');
      });
      expect(await identity()).toBe(before);
    });
  else
    test('withstands a power cut once it trusts its disk', LIMIT, async () => {
      await inGuest(commandsIn(PAGE, '## Protect a VM without a restart').join(''));
      await expectToWithstandPowerCut();
      await inGuest('rm /etc/cloud/cloud.cfg.d/99-keep-instance.cfg /var/lib/cloud/instance/manual-clean');
    });

  test('is protected as the page says, and keeps everything', LIMIT, async () => {
    await expectVerdict('web-3', 'at-risk');
    const before = await identity();
    const [inside = '', atCluster = '', atHypervisor = ''] = commandsIn(PAGE, '## Protect existing VMs');
    expect(atCluster).toContain((await inGuest(inside)).trim());
    await lan.operate(atCluster);
    await lan.onHypervisor(atHypervisor);
    await waitUntil(
      () => lan.onHypervisor('virsh domstate web-3 | grep "shut off"'),
      'its end',
      BOOT_LIMIT_MS,
    );
    expect(await boot(() => lan.onHypervisor('virsh start web-3'))).toContain('OpenStack');
    expect(await identity()).toBe(before);
    await expectVerdict('web-3', 'safe');
    await expectToWithstandPowerCut();
  });
}
