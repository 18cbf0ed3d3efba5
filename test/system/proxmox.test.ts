import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { APT_INSTALL } from './debian.ts';
import { commandsIn } from './document.ts';
import { HYPERVISOR, Lan, RECIPE, ROUTER } from './hypervisor.ts';
import { Machines } from './machines.ts';
import { ROOT, sh } from './shell.ts';

// The recipe's page runs against proxmox-model.sh, in a container on a LAN without a way out. VM 113 is the host web-3, and VM 114 is
// web-4. As a control, an attempt must succeed without our guard, unless a filter of Proxmox stops it as well.

const PACKAGES = `
  ${APT_INSTALL} ifupdown bridge-utils iproute2 procps isc-dhcp-client iptables
  ${APT_INSTALL} --download-only haproxy nftables dnsmasq-base
`;

const MAC = '52:54:00:00:00:13';
const IP = '10.0.0.13';
const NAMESPACE_MAC = '02:00:a9:fe:a9:fe';
const PIN = '/etc/metad-guests/pin-guests.sh';
const HOOK = '--hookscript metad:snippets/pin-guests.sh';
const MOTD = 'http://169.254.169.254/self/node/motd';

/** A guest needs no ARP: it can assume any MAC address for its router. */
const withoutArp = (vm: string, mac = '02:00:00:00:00:fe'): string =>
  `ip -n ${vm} neighbour replace ${ROUTER} lladdr ${mac} dev eth0`;
const takeMac = (vm: string): string => `ip -n ${vm} link set eth0 address ${MAC}; ${withoutArp(vm)}`;
const takeIp = (vm: string): string => `
  ip -n ${vm} address flush eth0; ip -n ${vm} address add ${IP}/24 dev eth0
  ip -n ${vm} route add default via ${ROUTER}; ${withoutArp(vm)}
  ip -n vmbr0 neighbour flush all`;
/** The control: pins the addresses of web-3 to VM 114 as well. */
const LEND = `
  for port in $(ls /sys/class/net | grep -E '^(tap|fwpr)114'); do
    nft "add element bridge metad macs { $port . ${MAC} }; add element bridge metad addresses { $port . ${IP} }"
  done`;

let machines: Machines;
let lan: Lan;
const onHypervisor = (script: string): Promise<string> => lan.onHypervisor(script);
const nameOf = (vm: string, before = ''): Promise<string> =>
  onHypervisor(`${before}\nask ${vm} || printf nothing`);

const onProxmox = (commands: string): string => commands.replaceAll('br0', 'vmbr0');
const forWeb4 = (commands: string): string =>
  commands.replaceAll('web-3', 'web-4').replaceAll(/(?<=[.:]|\b1)13\b/g, '14');
const [SET_UP = ''] = commandsIn(RECIPE, '## Set up the hypervisor');
const [REGISTER = ''] = commandsIn(RECIPE, '## Boot a VM');
const [ADD_STORAGE = '', START_VM = ''] = commandsIn(RECIPE, '## Proxmox');

interface Platform {
  readonly backend: 'pve-firewall' | 'proxmox-firewall' | 'none';
  /** The NIC's flag `firewall`. */
  readonly flag: 0 | 1;
}

/** Replaces both VMs with new ones that have their leases. */
async function startVms({ backend, flag }: Platform): Promise<void> {
  await onHypervisor(`
    echo ${backend} > /etc/pve/firewall/backend
    for id in 113 114; do qm destroy $id; qm create $id; echo 10.0.0.\${id#1} > /etc/pve/firewall/$id.fw; done
    ss -N vmbr0 -K dst 10.0.0.0/24; ip -n vmbr0 neighbour flush all`);
  const start = START_VM.replace('firewall=1', `firewall=${flag}`);
  await lan.operate(start + forWeb4(start));
  await onHypervisor('lease vm113 20; lease vm114 20');
}

/** Opens a long poll of VM 113. The returned function changes the value, and waits until the namespace has sent it. */
async function openPoll(): Promise<(value: string) => Promise<void>> {
  await onHypervisor(`
    version=$(on vm113 curl -sf -o /dev/null -w '%header{x-metad-version}' '${MOTD}?consistency=linearizable')
    on vm113 curl -sf "${MOTD}?wait=true&prev_version=$version" &> /tmp/poll < /dev/null &`);
  const connection = (): Promise<string> => onHypervisor(`ss -N vmbr0 -Htni state established dst ${IP}`);
  await waitUntil(async () => (await connection()).includes('bytes_received'), 'the long poll');
  return async (value) => {
    await lan.operate(`metadctl put /nodes/web-3/motd ${value}`);
    await waitUntil(async () => !/^\d(?!.*bytes_sent)/s.test(await connection()), 'the response');
  };
}

let changes = 0;
const newValue = (): string => `secret-${++changes}`;
const polled = (): Promise<string> =>
  waitUntil(async () => (await onHypervisor('cat /tmp/poll')) || null, 'the value');

beforeAll(async () => {
  machines = await Machines.connect(PACKAGES);
  return () => machines.stop();
});

beforeAll(async () => {
  lan = new Lan(machines);
  await lan.build('vmbr0');
  await sh(`
    cd ${machines.rootOf(HYPERVISOR)}
    mkdir -p etc/pve/{firewall,nodes/pve/qemu-server}
    for command in qm pvesm; do install ${ROOT}/test/system/proxmox-model.sh usr/local/bin/$command; done`);
  await lan.start();
  await lan.operate(onProxmox(SET_UP + REGISTER + forWeb4(REGISTER)) + ADD_STORAGE);
  await lan.operate('metadctl put /nodes/web-3/motd hello');
});

describe.each<Platform>([
  { backend: 'pve-firewall', flag: 1 },
  { backend: 'proxmox-firewall', flag: 1 },
  { backend: 'none', flag: 1 },
  { backend: 'none', flag: 0 },
])('with the firewall $backend and firewall=$flag', (platform) => {
  beforeEach(() => startVms(platform));

  test('a guest gets its lease, its data and a change', async () => {
    expect(await onHypervisor('ip -n vm113 -4 -brief address show eth0')).toContain(`${IP}/24`);
    expect([await nameOf('vm113'), await nameOf('vm114')]).toEqual(['web-3', 'web-4']);
    const change = await openPoll();
    const value = newValue();
    await change(value);
    expect(await polled()).toBe(value);
  });

  test("a guest with another's IP address, or both addresses, gets no answer", async () => {
    await onHypervisor('ip -n vm113 link set eth0 down');
    expect(await nameOf('vm114', takeIp('vm114'))).toBe('nothing');
    expect(await nameOf('vm114', takeMac('vm114'))).toBe('nothing');
    if (platform.backend === 'none') expect(await nameOf('vm114', LEND)).toBe('web-3');
  });

  test("a guest with another's MAC address does not get its long poll", async () => {
    // pve-firewall passes the frames of a known connection, whatever their MAC address.
    const steal = async (before = ''): Promise<string> => {
      const change = await openPoll();
      await onHypervisor(`
        ${before}
        # Any frame of VM 113 would win its MAC address back.
        on vm113 nft 'table netdev idle { chain out { type filter hook egress device eth0 priority 0; drop; }; }'
        ip -n vm114 link set eth0 address 52:54:00:00:00:14
        sniff vm114 'ip daddr ${IP} tcp sport 80'
        on vm114 bash -ec 'exec 3<> /dev/tcp/169.254.169.254/80; ${takeMac('vm114')}; printf GET >&3'`);
      await change(newValue());
      return onHypervisor('on vm113 nft flush ruleset; sniffed vm114 && printf stolen || printf nothing');
    };
    expect(await steal()).toBe('nothing');
    expect(await polled()).toMatch(/^secret-/);
    if (platform.backend !== 'proxmox-firewall') expect(await steal(LEND)).toBe('stolen');
  });

  test('a guest neither sends nor gets IPv6', async () => {
    const passes = (before = ''): Promise<string> =>
      onHypervisor(`
        ${before}
        trap 'unplug outsider tap200i0' EXIT
        plug outsider vmbr0 tap200i0 52:54:00:00:02:00
        ip -n outsider address add fe80::200/64 dev eth0 nodad
        ip -n vm114 address replace fe80::5054:ff:fe00:13/64 dev eth0 nodad
        for machine in vmbr0 outsider; do sniff $machine 'ether saddr 52:54:00:00:00:14 ether type ip6'; done
        sniff vm114 'ether type ip6'
        knock vm114 '[fe80::a9fe:a9fe%25eth0]' & knock outsider '[fe80::5054:ff:fe00:13%25eth0]'; wait
        for machine in vmbr0 outsider vm114; do ! sniffed $machine || echo $machine; done
        on vmbr0 nft flush ruleset`);
    expect(await passes()).toBe('');
    expect(await passes('nft flush table bridge metad')).toBe('vmbr0\noutsider\nvm114\n');
  });

  test('a new VM with the id and the addresses of a deleted one gets nothing of it', async () => {
    const change = await openPoll();
    await onHypervisor(`
      ip -n vm113 link set eth0 down
      qm destroy 113; qm create 113
      qm set 113 --net0 virtio=bc:24:11:00:00:01,bridge=vmbr0,firewall=${platform.flag}
      qm start 113
      sniff vm113 'ether saddr ${NAMESPACE_MAC}'
      ${takeIp('vm113')}; ${takeMac('vm113')}`);
    // No hook has run, so the pins of the deleted VM are still loaded.
    expect(await nameOf('vm113')).toBe('nothing');
    await change(newValue());
    expect(await nameOf('vm113', withoutArp('vm113', NAMESPACE_MAC))).toBe('nothing');
    expect(await nameOf('vm113', PIN)).toBe('nothing');
    expect(await onHypervisor('sniffed vm113 || printf nothing')).toBe('nothing');

    const configured = `sed -i 's/BC:24:11:00:00:01/${MAC}/' /etc/pve/nodes/pve/qemu-server/113.conf; ${PIN}`;
    expect(await nameOf('vm113', configured)).toBe('web-3');
    await onHypervisor(`ss -N vmbr0 -K dst ${IP}`);
    expect(await onHypervisor(`ss -N vmbr0 -Htn state established dst ${IP}`)).toBe('');
  });
});

describe('pins', () => {
  const CONFIG = '/etc/pve/nodes/pve/qemu-server';

  beforeEach(() => startVms({ backend: 'none', flag: 0 }));

  test('follow the NIC of a VM that is migrating here, and not that of a snapshot', async () => {
    await onHypervisor(`
      printf '[before]\\nnet0: virtio=${MAC},bridge=vmbr0\\n' >> ${CONFIG}/114.conf
      mkdir -p /etc/pve/nodes/other/qemu-server; mv ${CONFIG}/114.conf /etc/pve/nodes/other/qemu-server`);
    expect(await nameOf('vm114', PIN)).toBe('web-4');
    expect(await nameOf('vm114', `${takeIp('vm114')}; ${takeMac('vm114')}`)).toBe('nothing');
  });

  test('allow a further address, until its line is removed', async () => {
    const edit = (command: string): string =>
      `sed -i '${command}' /etc/metad-guests/vmbr0.conf; systemctl restart metad-guests@vmbr0`;
    await onHypervisor(`ip -n vm113 link set eth0 down; ${takeIp('vm114')}`);
    expect(await nameOf('vm114', edit(`$a #address=52:54:00:00:00:14,${IP}`))).toBe('web-3');
    expect(await nameOf('vm114', edit('/^#address/d'))).toBe('nothing');
  });

  test("do not hold for the namespace of another tenant's bridge", async () => {
    const reaches = (before: string): Promise<string> =>
      onHypervisor(`${before}\nknock vm113 169.254.169.254; sniffed red && printf yes || printf no`);
    await onHypervisor(`
      ip link add red up type bridge; touch /etc/metad-guests/red.conf; systemctl start metad-guests@red
      sniff red 'tcp dport 80'; ${withoutArp('vm113')}`);
    expect(await reaches(`qm set 113 --net0 virtio=${MAC},bridge=red`)).toBe('no');
    expect(await reaches(`reserve red ${MAC} ${IP}; ${PIN}`)).toBe('yes');
  });

  test('pass no frame with a VLAN tag', async () => {
    // An ARP request with the guest's own addresses, on VLAN 5.
    const frame =
      'ffffffffffff525400000014 81000005 0806 0001080006040001 5254000000140a00000e 0000000000000a0000c8';
    const passes = (before = ''): Promise<string> =>
      onHypervisor(`
        ${before}
        trap 'unplug outsider tap200i0' EXIT
        plug outsider vmbr0 tap200i0 52:54:00:00:02:00 10.0.0.200; sniff outsider 'vlan id 5'
        on vm114 perl -e 'socket(S, 17, 3, 0); send(S, pack("H*", $ARGV[0]), 0, pack("S n i x12", 17, 0, $ARGV[1])) or die $!' \
          ${frame.replaceAll(' ', '')} $(on vm114 cat /sys/class/net/eth0/ifindex)
        knock vm114 10.0.0.200
        sniffed outsider && printf yes || printf no`);
    expect(await passes()).toBe('no');
    expect(await passes('nft flush table bridge metad')).toBe('yes');
  });

  test.each([0, 1])('can be required of every VM, with firewall=%i', async (flag) => {
    // The VM also learns of the router from its broadcasts. Only a reply to the VM's own request makes it reachable.
    const reachesLan = (guests: string): Promise<string> =>
      onHypervisor(`
        sed -i 's/^define guests = .*/define guests = "${guests}"/' /etc/metad-guests/rules.nft; ${PIN}
        ip -n vm114 neighbour flush all; knock vm114 ${ROUTER}
        ip -n vm114 neighbour show ${ROUTER} | grep REACHABLE > /dev/null && printf yes || printf no`);
    await onHypervisor(`
      qm set 113 --net0 virtio=${MAC},bridge=vmbr0,firewall=${flag}
      qm destroy 114; qm create 114; qm set 114 ${HOOK}
      qm set 114 --net0 virtio=bc:24:11:00:00:02,bridge=vmbr0,firewall=${flag}; qm start 114
      ip -n vm114 address add 10.0.0.99/24 dev eth0`);
    expect(await reachesLan('tap*')).toBe('no');
    expect(await nameOf('vm113')).toBe('web-3');
    expect(await reachesLan('vm-*')).toBe('yes');
  });
});
