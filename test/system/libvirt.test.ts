import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFailed, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { commandsIn } from './document.ts';
import {
  BOOT_LIMIT_MS,
  emulated,
  HYPERVISOR,
  HYPERVISOR_PACKAGES,
  Lan,
  RECIPE,
  ROUTER,
} from './hypervisor.ts';
import { Machines } from './machines.ts';
import { ROOT } from './shell.ts';

// The recipe's page runs on the machine of an operator. The hypervisor is a container with systemd and libvirt's daemon, on a LAN
// without a way out.

let machines: Machines;
let lan: Lan;
const operate = (commands: string): Promise<string> => lan.operate(commands);
const onHypervisor = (script: string): Promise<string> => lan.onHypervisor(script);
const inGuest = (address: string, script: string): Promise<string> =>
  lan.remotely(`-o UserKnownHostsFile=known_hosts debian@${address}`, 'sudo bash', script);

beforeAll(async () => {
  machines = await Machines.connect(HYPERVISOR_PACKAGES);
  return () => machines.stop();
});

beforeAll(async () => {
  lan = new Lan(machines);
  await lan.build('br0');
  await lan.addCloudImage();
  await lan.start();
  await lan.follow(RECIPE, '## Set up the hypervisor');
});

test('a VM boots from its user-data', async () => {
  onTestFailed(async () =>
    console.log(await onHypervisor('journalctl -u metad-guests@br0 -u haproxy -u libvirtd')),
  );
  expect(await lan.follow(RECIPE, '## Boot a VM', emulated)).toMatch(/\nWORKERS=4$/);
  const [hostname, result = ''] = (
    await inGuest(
      '10.0.0.13',
      'hostname; cloud-init status --wait > /dev/null || true; cat /run/cloud-init/result.json',
    )
  ).split(/(?<=^.*)\n/);
  expect(hostname).toBe('web-3');
  expect(JSON.parse(result).v1).toMatchObject({
    datasource: expect.stringContaining('NoCloudNet'),
    errors: [],
  });
});

test("a second VM that takes the first one's addresses gets nothing, also without libvirt's filter", async () => {
  await lan.follow(RECIPE, '## Boot a VM', (commands) =>
    emulated(commands)
      .replaceAll('web-3', 'web-4')
      .replaceAll(/(?<=[.:])13\b/g, '14'),
  );
  const ask = (): Promise<string> =>
    inGuest(
      '10.0.0.14',
      `ask() {
         "\${@:2}" python3 -c "if True:
           import http.client
           metad = http.client.HTTPConnection('169.254.169.254', timeout=5, source_address=('$1', 0))
           metad.request('GET', '/latest/meta-data/local-hostname')
           print(metad.getresponse().read().decode())" 2> /tmp/error || tail -1 /tmp/error
       }
       nic=$(ls /sys/class/net | grep ^en)
       echo own: $(ask 10.0.0.14)

       ip address add 10.0.0.13/32 dev $nic
       ip route add 169.254.169.254 dev $nic
       echo IP: $(ask 10.0.0.13)
       ip route delete 169.254.169.254
       ip address delete 10.0.0.13/32 dev $nic
       ip neighbour flush to 169.254.169.254

       ip netns add twin
       ip link add twin link $nic address 52:54:00:00:00:13 netns twin type macvlan
       ip -n twin address add 10.0.0.13/24 dev twin
       ip -n twin link set twin up
       ip -n twin route add default dev twin
       echo IP and MAC: $(ask 10.0.0.13 ip netns exec twin)
       ip -n twin link delete twin
       ip netns delete twin`,
    );
  const nothing = '(TimeoutError: timed out|OSError: .* No route to host)';
  const onlyItsOwn = new RegExp(`^own: web-4\nIP: ${nothing}\nIP and MAC: ${nothing}\n$`);
  expect(await ask()).toMatch(onlyItsOwn);

  await onHypervisor('virsh nwfilter-binding-delete vm-web-4');
  expect(await ask()).toMatch(onlyItsOwn);

  await onHypervisor(`
    nft add element bridge metad macs '{ "vm-web-4" . 52:54:00:00:00:13 }'
    nft add element bridge metad addresses '{ "vm-web-4" . 10.0.0.13 }'`);
  expect(await ask()).toBe('own: web-4\nIP: web-3\nIP and MAC: web-3\n');
  await onHypervisor('virsh destroy web-4; virsh undefine web-4');
});

describe('on the bridge', () => {
  const GUEST_MAC = '52:54:00:00:00:15';
  const OUTSIDER_MAC = '52:54:00:00:00:17';
  const WITHOUT_FILTERS =
    'for port in vm-guest vm-rogue; do virsh --quiet nwfilter-binding-delete $port > /dev/null; done';
  const WITHOUT_RULES = 'nft flush table bridge metad; nft flush table ip metad';
  const NAME_AT_NODE = `curl -sf --max-time 3 -H 'X-Metad-Network: lan' -H 'X-Forwarded-For: 10.0.0.15' \
    http://10.0.0.1/latest/meta-data/local-hostname`;

  /** Runs a script beside two guests with filters and a machine without one. Only `guest` is a host in metad. */
  const withMachines = (script: string): Promise<string> =>
    onHypervisor(`
      trap 'unplug guest vm-guest; unplug rogue vm-rogue; unplug outsider vnet9; nft -f /etc/metad-guests/rules.nft' EXIT
      reserve br0 ${GUEST_MAC} 10.0.0.15; reserve br0 52:54:00:00:00:16 10.0.0.16
      plug guest br0 vm-guest ${GUEST_MAC} 10.0.0.15; filter vm-guest ${GUEST_MAC} 10.0.0.15
      plug rogue br0 vm-rogue 52:54:00:00:00:16 10.0.0.16; filter vm-rogue 52:54:00:00:00:16 10.0.0.16
      plug outsider br0 vnet9 ${OUTSIDER_MAC} 10.0.0.17
      ip -n br0 neighbour flush all
      ${script}`);

  beforeAll(async () => {
    await operate('metadctl host add guest 10.0.0.15@lan --cloud-init web-3');
    await waitUntil(() => withMachines('ask guest'), 'the host');
  });

  /** The last command of each script succeeds if the attempt does. */
  const ATTEMPTS: readonly (readonly [string, string])[] = [
    [
      'a guest sends IPv6',
      `sniff outsider 'ip6 saddr fd00::16'
       ip -n rogue address add fd00::16/64 dev eth0 nodad; knock rogue '[fd00::17]'
       sniffed outsider`,
    ],
    [
      "a guest claims the router's address by ARP",
      `sniff guest 'ether saddr 52:54:00:00:00:16 arp saddr ip ${ROUTER}'
       ip -n rogue address add ${ROUTER} dev eth0; knock rogue 10.0.0.15 --interface ${ROUTER}
       sniffed guest`,
    ],
    [
      'a guest listens for flooded responses',
      `sniff rogue 'tcp sport 80'
       bridge link set dev vm-guest learning off; bridge fdb flush dev br0 brport vm-guest dynamic
       ask guest > /dev/null
       sniffed rogue`,
    ],
    [
      'a guest sends DHCP replies to the LAN',
      `sniff outsider 'udp dport 68'
       on rogue bash -c 'echo > /dev/udp/10.0.0.17/68'; knock rogue 10.0.0.17
       sniffed outsider`,
    ],
    [
      'another machine sends DHCP replies to a guest',
      `sniff guest 'udp dport 68'
       on outsider bash -c 'echo > /dev/udp/10.0.0.15/68'; knock outsider 10.0.0.15
       sniffed guest`,
    ],
    [
      'another machine claims the metadata address by ARP',
      `sniff guest 'ether saddr ${OUTSIDER_MAC} arp saddr ip 169.254.169.254'
       ip -n outsider address add 169.254.169.254 dev eth0; knock outsider 10.0.0.15 --interface 169.254.169.254
       sniffed guest`,
    ],
    [
      'another machine sends packets from the metadata address',
      `sniff guest 'ether saddr ${OUTSIDER_MAC} ip saddr 169.254.169.254'
       ip -n outsider neighbour add 10.0.0.15 lladdr ${GUEST_MAC} dev eth0
       ip -n outsider address add 169.254.169.254 dev eth0; knock outsider 10.0.0.15 --interface 169.254.169.254
       sniffed guest`,
    ],
    [
      "another machine takes the namespace's MAC address",
      `ip -n outsider link set eth0 address 02:00:a9:fe:a9:fe; knock outsider 10.0.0.15
       bridge fdb show brport vnet9 | grep 02:00:a9:fe:a9:fe > /dev/null`,
    ],
    [
      "another machine asks the namespace from a guest's address",
      `ip -n outsider address add 10.0.0.15 dev eth0
       [ "$(ask outsider --interface 10.0.0.15)" = guest ]`,
    ],
    [
      "another machine reports to the namespace blindly, from a guest's address",
      `on br0 nft flush ruleset; sniff br0 'ether saddr ${OUTSIDER_MAC} tcp dport 80'
       ip -n outsider neighbour add 169.254.169.254 lladdr 02:00:a9:fe:a9:fe dev eth0
       ip -n outsider address add 10.0.0.15 dev eth0; knock outsider 169.254.169.254 --interface 10.0.0.15
       sniffed br0`,
    ],
    [
      "a machine behind the hypervisor's NAT poses as the proxy",
      `ip link set vnet9 nomaster; ip address add 192.168.122.1/24 dev vnet9
       ip -n outsider address flush eth0; ip -n outsider address add 192.168.122.2/24 dev eth0
       ip -n outsider route replace default via 192.168.122.1
       sysctl -qw net.ipv4.ip_forward=1
       nft 'table ip lend { chain out { type nat hook postrouting priority srcnat; ip saddr 192.168.122.2 masquerade; }; }'
       [ "$(on outsider ${NAME_AT_NODE})" = guest ]`,
    ],
  ];

  test.each(ATTEMPTS)('%s: only without the rules', async (_, attempt) => {
    const outcome = (before = ''): Promise<string> =>
      withMachines(`${WITHOUT_FILTERS}\n${before}\n${attempt} && echo succeeded || echo stopped`);
    expect(await outcome()).toBe('stopped\n');
    expect(await outcome(WITHOUT_RULES)).toBe('succeeded\n');
  });

  test('neither headers nor a request to a node give a machine the data of another', async () => {
    const seen = await withMachines(`
      ask guest -H 'X-Forwarded-For: 10.0.0.13' -H 'X-Metad-Network: default'; echo
      ip -n guest link set eth0 down
      ip -n outsider address add 10.0.0.15 dev eth0
      on outsider ${NAME_AT_NODE} --interface 10.0.0.15 -w '%{http_code}' || true`);
    expect(seen).toBe('guest\n404');
  });

  test("the LAN's DHCP server hears other machines, but no guest", async () => {
    const seen = await withMachines(`
      sniff outsider 'udp dport 67'
      lease rogue 2 || true; sniffed outsider && echo guest
      ip link set vm-rogue down name vnet8 address fe:00:00:00:00:01 up; /etc/metad-guests/pin-guests.sh
      lease rogue 2 || true; sniffed outsider && echo other
      ip link set vnet8 down name vm-rogue`);
    expect(seen).toBe('other\n');
  });

  test('the command of the page puts the filters back after a flush', async () => {
    const [, repair] =
      /`(systemctl restart libvirtd .*?)`/.exec(readFileSync(join(ROOT, RECIPE), 'utf8')) ?? [];
    const rules = (): Promise<string> => onHypervisor('nft list table bridge metad; ebtables -t nat -L');
    await onHypervisor(`nft flush ruleset; ${repair}; virsh list`);
    expect(await rules()).toMatch(/chain forward.*I-vm-web-3-ipv4-ip.*--ip-src 10\.0\.0\.13/s);
  });

  test('a hypervisor that is taken off gets no data', async () => {
    await operate(`metadctl network set lan --remove_proxies ${HYPERVISOR}`);
    const status = (): Promise<string> => withMachines("ask guest -o /dev/null -w '%{http_code}' || true");
    await waitUntil(async () => (await status()) === '404', 'a refusal');
    await operate(`metadctl network set lan --add_proxies ${HYPERVISOR}`);
    await waitUntil(async () => (await status()) === '200', 'an answer');
  });
});

describe('tenants whose subnets overlap', () => {
  const withGuests = (script: string): Promise<string> =>
    onHypervisor(`
      trap 'unplug red-db vm-red-db; unplug blue-db vm-blue-db' EXIT
      plug red-db red vm-red-db 52:54:00:00:01:05; filter vm-red-db 52:54:00:00:01:05 10.0.0.5; lease red-db
      plug blue-db blue vm-blue-db 52:54:00:00:02:05; filter vm-blue-db 52:54:00:00:02:05 10.0.0.5; lease blue-db
      ${script}`);
  const NAMES = "echo $(ask red-db) $(ask blue-db) $(ask red-db -H 'X-Metad-Network: blue')";

  test('get their own data at the same address', async () => {
    await lan.follow(RECIPE, '## Tenants whose subnets overlap');
    expect(await withGuests(NAMES)).toBe('red-db blue-db red-db\n');
  });

  test('boot a VM without a router', async () => {
    const [, domain = ''] = commandsIn(RECIPE, '## Boot a VM');
    await operate(
      emulated(domain)
        .replace("bridge='br0'", "bridge='red'")
        .replaceAll('web-3', 'red-db')
        .replace('52:54:00:00:00:13', '52:54:00:00:01:05')
        .replace('10.0.0.13', '10.0.0.5'),
    );
    expect(await operate('metadctl host wait red-db')).toMatch(/hostname: +red-db$/m);
    await onHypervisor('virsh destroy red-db; virsh undefine red-db');
  });

  test('do not reach the hypervisor, unless rp_filter is off', async () => {
    const arrives = (before = ''): Promise<string> =>
      withGuests(`
        ${before}
        nft 'table inet seen { chain in { type filter hook input priority 0; iifname red tcp dport 80 counter; }; }'
        ip -n red-db neighbour add ${HYPERVISOR} lladdr $(cat /sys/class/net/red/address) dev eth0
        knock red-db ${HYPERVISOR}
        nft list table inet seen | grep -o 'packets [0-9]*'; nft delete table inet seen`);
    expect(await arrives()).toBe('packets 0\n');
    expect(await arrives('sysctl -qw net.ipv4.conf.{all,red}.rp_filter=0')).toMatch(/packets [1-9]/);
  });

  test('are served after a reboot of the hypervisor, and so is the VM', async () => {
    const boot = await inGuest('10.0.0.13', 'sync; cat /proc/sys/kernel/random/boot_id');
    await machines.powerCycle(HYPERVISOR);
    await lan.untilHypervisorIsUp();
    expect(await withGuests(NAMES)).toBe('red-db blue-db red-db\n');
    const state = await waitUntil(
      () => inGuest('10.0.0.13', 'cat /run/cloud-init/result.json /proc/sys/kernel/random/boot_id'),
      'the VM',
      BOOT_LIMIT_MS,
    );
    expect(state).toContain('NoCloudNet');
    expect(state).not.toContain(boot);
    expect(await onHypervisor('ebtables -t nat -L')).toContain('--ip-src 10.0.0.13');
  });
});
