import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { buildGateway } from '../harness/agent.ts';
import { ALL_FRAMES, HARMLESS, namesIn } from '../harness/frames.ts';
import { METAD, METADCTL, Program } from '../harness/script-process.ts';
import { writeManageCertificate } from '../harness/test-gateway.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { APT_INSTALL } from './debian.ts';
import { commandsIn } from './document.ts';
import { Machines } from './machines.ts';
import { ROOT, sh } from './shell.ts';

// The gateway's units run under systemd, on proxmox-model.sh, in a container on a LAN without a way out. The node listens on
// that container's loopback. VM 113 is the host web-3, and VM 114 is web-4.

const PACKAGES = `${APT_INSTALL} ifupdown bridge-utils iproute2 procps iptables nftables`;
const [OPERATOR, HYPERVISOR] = ['10.0.0.9', '10.0.0.21'];
const [MAC_3, MAC_4] = ['bc:24:11:00:00:13', 'bc:24:11:00:00:14'];
const GUIDE = 'docs/guide/boot-a-vm.md';
const CONFIGS = '/etc/pve/nodes/pve/qemu-server';

const FUNCTIONS = `${readFileSync(join(ROOT, 'test/harness/machines.sh'), 'utf8')}
  # configure ID: gives a running VM its address.
  configure() { ip -n vm$1 address add 10.0.0.\${1#1}/24 dev eth0; ip -n vm$1 route add default dev eth0; }
  # power ID: starts a VM, and gives it the address that its filter allows.
  power() { echo 10.0.0.\${1#1} > /etc/pve/firewall/$1.fw; qm start $1; configure $1; }
  # create ID NIC
  create() { qm destroy $1; qm create $1; qm set $1 --name vm-$1; qm set $1 --net0 $2; power $1; }
`;

const TENANT_VM = `ip link add tn1 up type bridge; create 116 virtio=${MAC_3},bridge=tn1,firewall=1`;

const INTERFACES = `
auto vmbr0
iface vmbr0 inet static
  address ${HYPERVISOR}/24
  bridge_ports eth0
  bridge_fd 0
  pre-up ip address flush eth0; nft list tables > /run/tables-before-bridge`;

let machines: Machines;
let folder: string;
let tls: { flags: string[]; ca: string };
let node: Program | undefined;
let changes = 0;

const run = (script: string): Promise<string> =>
  machines.run(
    OPERATOR,
    `ssh -o ConnectTimeout=20 root@${HYPERVISOR} 'bash -ec "$(cat)"' << 'SCRIPT'\n${FUNCTIONS}${script}\nSCRIPT`,
  );
const besideNode = (...command: string[]): Promise<string> =>
  sh('ip netns exec "$@"', machines.networkOf(HYPERVISOR), ...command);
const metadctl = (...args: string[]): Promise<string> =>
  besideNode(process.execPath, METADCTL, ...args, '--endpoints', 'https://127.0.0.1:9611', '--ca', tls.ca);
const untilMetric = (line: RegExp) =>
  waitUntil(async () => line.test(await besideNode('curl', '-sf', '127.0.0.1:9611/metrics')), `${line}`);
const untilStatus = (line: RegExp) =>
  waitUntil(async () => line.test(await run('metad-gateway status')), `${line}`);

async function stopNode(): Promise<void> {
  await node?.end('SIGKILL');
}

async function untilUp(): Promise<void> {
  const state = (): Promise<string> => run('systemctl is-system-running --wait || true');
  await waitUntil(async () => /running|degraded/.test(await state()), 'the hypervisor', 10 * 60_000);
}

async function startNode(): Promise<void> {
  const flags = ['--id', '1', '--data_dir', join(folder, 'data'), '--listen', '127.0.0.1:8080', ...tls.flags];
  node = new Program('ip', [
    'netns',
    'exec',
    machines.networkOf(HYPERVISOR),
    process.execPath,
    METAD,
    ...flags,
  ]);
  await untilMetric(/^metad_feature_level ([6-9]|\d\d)/m);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
  tls = await writeManageCertificate(folder);
  machines = await Machines.connect(PACKAGES);
  return async () => {
    await stopNode();
    await machines.stop();
    rmSync(folder, { recursive: true });
  };
});

beforeAll(async () => {
  for (const address of [OPERATOR, HYPERVISOR]) await machines.add(address);
  const root = machines.rootOf(HYPERVISOR);
  await sh(`
    cd ${root}; mkdir -p etc/pve/firewall .${CONFIGS}
    echo '${INTERFACES}' > etc/network/interfaces.d/vmbr0; echo none > etc/pve/firewall/backend
    install ${ROOT}/test/system/proxmox-model.sh usr/local/bin/qm
    install ${await buildGateway()} usr/bin; cp ${ROOT}/release/gateway/*.service lib/systemd/system`);
  machines.start(HYPERVISOR);
  await untilUp();
  await startNode();
  const flags = ['--network', 'lan', '--managed_bridges', 'tn*', '--out', `${root}/root/pve.gateway.yaml`];
  await metadctl('gateway', 'add', 'pve', ...flags);
  for (const [name, mac] of Object.entries({ 'web-3': MAC_3, 'web-4': MAC_4 })) {
    await metadctl('host', 'add', name, `${mac}@lan`);
    for (const key of ['name', 'secret']) await metadctl('put', `/nodes/${name}/${key}`, name);
  }
});

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.log(await run("journalctl -n 40 -u 'metad-gateway*'"));
});

test("setup finds the bridge behind pve-firewall's, and serves the running VM", async () => {
  await run(`create 113 virtio=${MAC_3},bridge=vmbr0,firewall=1`);
  expect(await run('metad-gateway setup pve.gateway.yaml')).toContain('The network lan is on vmbr0.');
  expect(await run('ask vm113')).toBe('web-3');
  expect(await run('stat -c %a /etc/metad-gateway/gateway.yaml')).toBe('600\n');
  // Only CAP_NET_ADMIN, in every thread.
  const capabilities =
    'grep -h CapPrm /proc/$(systemctl show -P MainPID metad-gateway)/task/*/status | sort -u';
  expect(await run(capabilities)).toBe('CapPrm:\t0000000000001000\n');
});

describe.each([
  { backend: 'pve-firewall', flag: 1 },
  { backend: 'proxmox-firewall', flag: 1 },
  { backend: 'none', flag: 1 },
  { backend: 'none', flag: 0 },
])('with the firewall $backend and firewall=$flag', ({ backend, flag }) => {
  const nic = (mac: string, bridge = 'vmbr0'): string => `virtio=${mac},bridge=${bridge},firewall=${flag}`;

  beforeEach(async () => {
    await run(
      `echo ${backend} > /etc/pve/firewall/backend; create 113 ${nic(MAC_3)}; create 114 ${nic(MAC_4)}`,
    );
    await untilStatus(/^tap113i0 +vm-113 .* web-3 +none yet\ntap114i0 +vm-114 .* web-4 +none yet$/m);
  });

  test("a guest gets a change, and one with the guest's addresses gets only its own data", async () => {
    await run(`
      poll vm113
      ip -n vm114 link set eth0 address ${MAC_3}; ip -n vm114 address add 10.0.0.13/24 dev eth0`);
    await untilMetric(/^metad_waiters 1$/m);
    expect(await run('ask vm114 --interface 10.0.0.13')).toBe('web-4');
    const value = `secret-${++changes}`;
    await metadctl('put', '/nodes/web-3/secret', value);
    expect(await waitUntil(() => run('cat /run/vm113.poll'), 'the change')).toBe(value);
  });

  test('a clone, and a new VM with the id of a deleted one, are other hosts', async () => {
    await run(`poll vm113; qm clone 113 115; power 115; create 113 ${nic('bc:24:11:00:00:99')}`);
    await untilStatus(/^tap115i0 +Copy-of-VM-113 +bc:24:11:00:00:73@lan +- +none yet$/m);
    await untilStatus(/^tap113i0 +vm-113 +bc:24:11:00:00:99@lan +- +none yet$/m);
    await untilMetric(/^metad_waiters 0$/m);
    const status = (vm: string): string => `ask ${vm} -w '%{http_code} ' -o /dev/null || true`;
    expect(await run(`${status('vm115')}; ${status('vm113')}; qm destroy 115`)).toMatch(/^((404|503) ){2}$/);
  });

  test('a NIC that moves to another bridge is left alone, until it comes back', async () => {
    await run(`ip link add vmbr1 up type bridge; qm set 113 --net0 ${nic(MAC_3, 'vmbr1')}`);
    await untilStatus(/^tap113i0 .* ignored: the gateway has no network on vmbr1$/m);
    await run(`qm set 113 --net0 ${nic(MAC_3)}; ip link delete vmbr1`);
    await untilStatus(/^tap113i0 .* web-3 +none yet$/m);
    expect(await run('ask vm113')).toBe('web-3');
  });
});

test('a VM that is migrating here is served under its NIC, not that of a snapshot', async () => {
  await run(`
    systemctl stop metad-gateway
    printf '[before]\\nnet0: virtio=${MAC_3},bridge=vmbr0\\n' >> ${CONFIGS}/114.conf
    mkdir -p /etc/pve/nodes/other/qemu-server; mv ${CONFIGS}/114.conf /etc/pve/nodes/other/qemu-server
    systemctl start metad-gateway`);
  expect(await run('ask vm114')).toBe('web-4');
});

test("a VM that starts while the gateway is stopped does not reach the LAN, also after nftables' own service", async () => {
  await run(`
    systemctl stop metad-gateway; systemctl restart nftables; systemctl stop nftables
    create 113 virtio=${MAC_3},bridge=vmbr0,firewall=1; plug outsider vmbr0 uplink 52:54:00:00:00:fe 10.0.0.254`);
  const passing = async () => namesIn(await run(`listen outsider; send vm113 ${ALL_FRAMES}; heard outsider`));
  await expect.poll(passing, { timeout: 60_000 }).toEqual(HARMLESS);
  expect(await run('systemctl start metad-gateway; ask vm113')).toBe('web-3');
});

test('an assigned bridge is guarded, served, and handed to the next tenant without its old VM', async () => {
  const assign = (...args: string[]) => metadctl('gateway', 'assign', 'pve', '--yes', '--wait', ...args);
  for (const name of ['red', 'blue']) {
    await metadctl('host', 'add', name, `${MAC_3}@${name}`);
    await metadctl('put', `/nodes/${name}/name`, name);
  }
  await run(`${TENANT_VM}; plug stranger tn1 stranger 52:54:00:00:00:fd 10.0.0.253`);
  const passing = async () => namesIn(await run(`listen stranger; send vm116 ${ALL_FRAMES}; heard stranger`));
  await expect.poll(passing, { timeout: 60_000 }).toEqual(HARMLESS);
  await assign('--network', 'red=tn1');
  expect(await run('ask vm116')).toBe('red');
  await assign('--network', 'blue=tn1', '--force');
  await run('systemctl restart metad-gateway');
  await untilStatus(/^tap116i0 .* stop and start the VM/m);
  expect(await run('qm stop 116; power 116; ask vm116')).toBe('blue');
});

test('after a reboot, the guard is there before the bridge, and the assignment before a node', async () => {
  await run('sync');
  await stopNode();
  await machines.powerCycle(HYPERVISOR);
  // The machine has a new MAC address.
  await sh(`ip -n ${machines.networkOf(OPERATOR)} neighbour flush all`);
  await untilUp();
  expect(await run('cat /run/tables-before-bridge')).toContain('table bridge metad-gateway');
  await run(TENANT_VM);
  await untilStatus(/^tap116i0 .*@blue .* none yet$/m);
  await startNode();
  await run('qm destroy 116; power 113');
  expect(await waitUntil(() => run('ask vm113'), 'an answer')).toBe('web-3');
});

test('a VM whose cloud-init drive lacks the snippet is shown with the remedy', async () => {
  const untilShown = (lines: RegExp) =>
    waitUntil(async () => lines.test(await metadctl('host', 'show', 'web-3')), `${lines}`);
  await run('qm stop 113; qm set 113 --ide2 local:vm-113-cloudinit,media=cdrom; power 113');
  await untilStatus(/^tap113i0 .* will never request .*drives\.md/m);
  await untilShown(/drive: +does not have the metad snippet.*drives\.md/);
  await run(commandsIn('docs/operations/drives.md', '## On Proxmox').join('').replace('9000', '113'));
  await untilShown(/drive: +has the metad snippet.*\n +reboot: +safe/);
});

describe('with enrollment', () => {
  const get = (id: number, path: string): Promise<string> =>
    run(`on vm${id} curl -sS --fail-with-body -m 60 http://169.254.169.254${path}`);
  const hostsOf = async (vm: string): Promise<string[]> =>
    (await metadctl('host', 'list', '--search', vm)).match(/^vm-[\da-f]{12}/gm) ?? [];
  const untilServed = (id: number) => untilStatus(new RegExp(`^tap${id}i0 .* none yet`, 'm'));
  /** Returns all that cloud-init reads from OpenStack's data source, but the network. */
  async function boot(id: number): Promise<string> {
    await untilServed(id);
    let files = '';
    for (const file of ['meta_data.json', 'user_data', 'vendor_data.json'])
      files += await get(id, `/openstack/2018-08-27/${file}`);
    return files;
  }

  beforeAll(async () => {
    await sh(`
      cd ${folder}; HOME=${machines.rootOf(OPERATOR)}/root
      metadctl() {
        ip netns exec ${machines.networkOf(HYPERVISOR)} ${process.execPath} ${METADCTL} "$@" --endpoints https://127.0.0.1:9611 --ca ${tls.ca}
      }
      ${commandsIn(GUIDE, '## Turn on enrollment').join('')}
      ${commandsIn(GUIDE, '## Choose a profile by a tag').join('')}
      echo '#!/bin/unlisted' | metadctl profile set unlisted --cloud-init -`);
    await run('qm create 9000; qm set 9000 --net0 virtio=bc:24:11:00:90:00,bridge=vmbr0,firewall=1');
  });

  test("the guide's clone gets the profile of its tag", async () => {
    await machines.run(OPERATOR, commandsIn(GUIDE, '## Clone a template on Proxmox').join(''));
    await run('configure 120');
    expect(await boot(120)).toMatch(/"db-1".*mkdir \/srv\/db.*WORKERS=4/s);
  });

  test('a tag that the network does not list gets nothing', async () => {
    await run('qm clone 9000 122 --name other; qm set 122 --tags unlisted; power 122');
    const files = await boot(122);
    expect(files).toMatch(/"other".*WORKERS=4/s);
    expect(files).not.toMatch(/unlisted|mkdir/);
  });

  test('a new VM with the name of a deleted one boots, and sees nothing of it', async () => {
    const [old] = await hostsOf('db-1');
    await metadctl('put', `/nodes/${old}/secret`, 'of-the-old-vm');
    expect(await get(120, '/self')).toContain('of-the-old-vm');
    await run('qm destroy 120; qm clone 9000 123 --name db-1; power 123');
    const files = await boot(123);
    expect(files).toMatch(/"db-1".*WORKERS=4/s);
    expect(files).not.toContain('mkdir');
    for (const path of ['/', '/self', `/nodes/${old}`])
      expect(await run(`on vm123 curl -sS -m 60 http://169.254.169.254${path}`)).not.toContain(
        'of-the-old-vm',
      );
    expect(await hostsOf('db-1')).toHaveLength(2);
  });

  test('a migrated VM, a stopped one and a restored one survive pruning', async () => {
    await run('qm clone 9000 124 --name restored; power 124');
    await boot(124);
    const [restored] = await hostsOf('restored');
    await metadctl('put', `/nodes/${restored}/secret`, 'kept');
    // A restore keeps the UUID and the MAC address, also under another id.
    await run(`
      qm stop 122; mkdir -p /etc/pve/nodes/other/qemu-server; mv ${CONFIGS}/122.conf /etc/pve/nodes/other/qemu-server
      qm stop 123
      qm config 124 > backup; qm destroy 124; cp backup ${CONFIGS}/125.conf`);
    const [migrated, named] = [await hostsOf('other'), await hostsOf('db-1')];
    const pruned = await metadctl('host', 'prune', '--yes');
    expect(pruned).toContain('gone: 1 of 4');
    expect(await hostsOf('other')).toEqual(migrated);
    await run('power 123; power 125');
    await untilServed(125);
    expect(await get(125, '/self/node/secret')).toBe('kept');
    const left = await hostsOf('db-1');
    expect(named).toEqual(expect.arrayContaining(left));
    await untilStatus(new RegExp(`^tap123i0 .* ${left[0]} `, 'm'));
  });
});

test('uninstall stops both units, and removes their tables', async () => {
  await run('metad-gateway uninstall');
  expect(await run('nft list tables; ip -brief link')).not.toMatch(/metad-gateway|mdgw/);
  const states = 'for verb in enabled active; do systemctl is-$verb metad-gateway{,-guard} || true; done';
  expect(await run(states)).toBe('disabled\ndisabled\ninactive\ninactive\n');
});
