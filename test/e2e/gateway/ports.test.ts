import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ALL_FRAMES, arp, broadcast, EVERYTHING, HARMLESS, NOT_HTTP } from '../../harness/frames.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { FILE, Hypervisor, MANAGE, METADATA_PORT, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { missingScript } from '../../harness/terminal.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// metad-gateway and a node, with no filter of a hypervisor. The tests build on each other.
//
//   br0 (lan):    web, rogue, and outsider, which is no VM
//   br1 (blue):   twin, with the MAC and IP address of web
//   br2 (none):   left, right

const [WEB, ROGUE, NEW] = ['52:54:00:00:00:01', '52:54:00:00:00:02', '02:54:00:00:00:01'];
const IP = '10.0.0.5';
const HOSTS = { web: `${WEB}@lan`, rogue: `${ROGUE}@lan`, twin: `${WEB}@blue`, new: `${NEW}@lan` };

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string): Promise<string> => hypervisor.run(script);
const outputOf = (command: string): Promise<string> => run(`${command} 2>&1 || echo "exit code $?"`);

const passing = (from: string, to: string): Promise<string[]> => hypervisor.passing(from, to);

async function metric(url: string, name: string): Promise<number> {
  const lines = (await run(`curl -sf ${url}/metrics`)).split('\n');
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

const gatewayMetric = (name: string) => metric('http://127.0.0.1:9612', `metad_gateway_${name}`);
const untilWaiting = (count: number) =>
  waitUntil(async () => (await metric(MANAGE, 'metad_waiters')) === count, `${count} long polls`);
const polled = (vm: string) => waitUntil(() => run(`cat /run/${vm}.poll`), `the long poll of ${vm}`);
const wires = async () => (await run('ip -brief link')).match(/^mdgw/gm)?.length ?? 0;

describe('the gateway', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0', 'blue=br1']);
    for (const [name, nic] of Object.entries(HOSTS))
      await hypervisor.put(`hosts/${name}`, { addresses: [], macs: [nic], data: { name, secret: 'none' } });
    await run(`
      echo 'metrics_listen: 127.0.0.1:9612' >> ${FILE}
      for bridge in br0 br1 br2; do ip link add $bridge up type bridge mcast_snooping 0; done
      boot web br0 vnet0 ${WEB} ${IP}; boot rogue br0 vnet1 ${ROGUE} 10.0.0.6; boot twin br1 vnet2 ${WEB} ${IP}
      plug outsider br0 uplink 52:54:00:00:00:fe 10.0.0.254
      ip -n web route replace default via 10.0.0.254; ip -n web neighbour add 10.0.0.254 lladdr 52:54:00:00:00:fe dev eth0
      boot left br2 vnet3 52:54:00:00:00:03 10.0.0.7; plug right br2 other 52:54:00:00:00:04 10.0.0.8`);
  }, GO_LIMIT_MS);

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      console.log(await run('tail -n 20 /run/[rg]*.log; tail -n 5 /run/node.log'));
  });

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('a dry run lists the VMs that would get no metadata, and changes nothing', async () => {
    await run('boot nobody br0 vnet4 52:54:00:00:00:09 10.0.0.9');
    const plan = await run(`metad-gateway setup ${FILE} --dry-run`);
    expect(plan).toMatch(/^vnet0 +web +52:54:00:00:00:01@lan +web +served$/m);
    expect(plan).toMatch(/^vnet4 +nobody +52:54:00:00:00:09@lan +- +no metadata: no host has this NIC$/m);
    expect(plan).toMatch(/^vnet3 +left .* ignored: the gateway has no network on br2$/m);
    expect(await run('nft list ruleset')).toBe('');
    // This is also the control: without the gateway, every frame passes.
    expect(await passing('web', 'outsider')).toEqual(EVERYTHING);
    expect(await passing('outsider', 'web')).toEqual(EVERYTHING);
  });

  test('setup refuses to take the recipe from such a VM, and a network beyond the key', async () => {
    await run('ip link add md-br0 master br0 type veth');
    expect(await outputOf(`metad-gateway setup ${FILE}`)).toMatch(
      /blocks its DHCP.*pass --force\nexit code 1/s,
    );
    await run(`ip link delete md-br0; destroy nobody vnet4; sed s/blue/green/ ${FILE} > /run/green.yaml`);
    expect(await outputOf('metad-gateway setup /run/green.yaml')).toContain(
      'not valid for the network green',
    );
  });

  test('serves the running VMs as soon as it is ready, over IPv4 and IPv6', async () => {
    await hypervisor.startService('run');
    expect(await run('echo $(ask web) $(ask rogue) $(ask twin)')).toBe('web rogue twin\n');
    const overIpv6 = "--connect-to '::[fe80::a9fe:a9fe%eth0]:' -g";
    for (const vm of ['web', 'twin'])
      expect(await waitUntil(() => run(`ask ${vm} ${overIpv6}`), 'a link-local address')).toBe(vm);
    expect(await run('metad-gateway status')).toMatch(/^vnet2 +twin +52:54:00:00:00:01@blue +twin +200, /m);
    expect(await gatewayMetric('ports{state="served"}')).toBe(3);
    expect(await outputOf(`metad-gateway run --config ${FILE}`)).toContain(
      'another metad-gateway is running',
    );
    // Only CAP_SYS_ADMIN has the bit 21.
    const capabilities = await run('grep -h CapPrm /proc/$(< /run/run.pid)/status');
    expect((BigInt(`0x${capabilities.slice(8).trim()}`) >> 21n) & 1n).toBe(0n);
  });

  test('keeps the metadata addresses off its bridges, and leaves all else alone', async () => {
    for (const [from, to] of [
      ['web', 'outsider'],
      ['outsider', 'web'],
      ['rogue', 'web'],
    ] as const)
      expect(await passing(from, to), `from ${from}`).toEqual(HARMLESS);
    expect(await passing('left', 'right')).toEqual(EVERYTHING);
    expect(await gatewayMetric('dropped_frames_total{by="guard"}')).toBeGreaterThan(0);
  });

  test('a hypervisor that routes for the guests neither gets nor sends such frames', async () => {
    await run(`
      ip address add 10.0.0.1/24 dev br0; ip address add 169.254.169.254/32 dev br0
      nft 'table netdev seen { chain in { type filter hook ingress device br0 priority 0; ip daddr 169.254.169.254 counter; }; }'
      sniff rogue 'ip saddr 169.254.169.254'; send outsider ${ALL_FRAMES}
      ip neighbour add 10.0.0.6 lladdr ${ROGUE} dev br0; ip route add 10.0.0.6 dev br0 src 169.254.169.254
      echo > /dev/udp/10.0.0.6/9`);
    expect(await run('nft list table netdev seen')).toContain('packets 0 ');
    expect(await run('ip address flush br0; sniffed rogue')).toBe('0\n');
  });

  test("guests with another's MAC address, IP address and TCP port get only their own answers", async () => {
    await run(`
      ip -n rogue link set eth0 address ${WEB}; ip -n rogue address add ${IP}/24 dev eth0; ip -n rogue neighbour flush all
      bridge link set dev vnet0 learning off; sniff outsider 'tcp sport 80'
      for vm in web twin rogue; do poll $vm --interface ${IP} --local-port 20000; done`);
    await untilWaiting(3);
    await run("sniff rogue 'tcp sport 80 tcp flags & psh != 0'");
    await hypervisor.put('data/nodes/web/secret', 'of-web');
    expect(await polled('web')).toBe('of-web');
    expect(await run('sniffed rogue; sniffed outsider')).toBe('0\n0\n');
    for (const vm of ['twin', 'rogue']) await hypervisor.put(`data/nodes/${vm}/secret`, `of-${vm}`);
    expect([await polled('twin'), await polled('rogue')]).toEqual(['of-twin', 'of-rogue']);
  });

  test("neither headers nor the hypervisor's address name another guest", async () => {
    const headers = `-H 'X-Metad-Gateway-Nic: ${HOSTS.web}' -H 'X-Forwarded-For: ${WEB}' -H 'X-Metad-Network: lan'`;
    expect(await run(`echo $(ask rogue ${headers}) $(ask twin ${headers})`)).toBe('rogue twin\n');
    const atNode = `curl -s ${headers} http://127.0.0.1:${METADATA_PORT}/self/node/secret`;
    expect(await run(atNode)).not.toContain('of-web');
  });

  test('passes only HTTP to a listener, and only from eight addresses of a guest', async () => {
    const dropped = () => gatewayMetric('dropped_frames_total{by="port"}');
    const before = await dropped();
    await run(`send twin ${NOT_HTTP.map((frame) => broadcast(frame)).join(' ')}`);
    await expect.poll(dropped).toBe(before + NOT_HTTP.length);
    const questions = Array.from({ length: 100 }, (_, i) => broadcast(arp(`10.1.0.${i}`, '169.254.169.254')));
    await run(`sniff twin 'arp operation reply arp daddr ip 10.1.0.0/24'; send twin ${questions.join(' ')}`);
    // The guest's own address is the eighth, unless it has expired.
    await expect.poll(() => run('sniffed twin')).toMatch(/^[78]\n$/);
    expect(await dropped()).toBeGreaterThanOrEqual(before + NOT_HTTP.length + 92);
    expect(await run('ask web')).toBe('web');
    await run(`destroy twin vnet2; boot twin br1 vnet2 ${WEB} ${IP}`);
  });

  test('serves and guards after nft flush ruleset, and nft can list its tables', async () => {
    await run('nft flush ruleset');
    await expect.poll(() => passing('outsider', 'web')).toEqual(HARMLESS);
    expect(await run('ask web')).toBe('web');
    expect(await run('nft list ruleset')).toContain('table bridge metad-gateway');
  });

  test('a new VM on a reused tap name gets nothing of the old one', async () => {
    await run('poll web');
    await untilWaiting(1);
    // The gateway sees neither step, and the old VM's file is still there. Both MAC addresses give a tap the same one.
    await run(`
      kill -STOP $(< /run/run.pid)
      ip link delete vnet0; plug new br0 vnet0 ${NEW} ${IP}; sed -i "s/pid='1'/pid='4000000'/" /run/libvirt/qemu/web.xml
      sniff new 'ether saddr 02:00:a9:fe:a9:fe'`);
    expect(await passing('new', 'outsider')).toEqual(HARMLESS);
    // A wire remembers the addresses that it has admitted.
    const question = (sender: string): string => broadcast(arp(sender, '169.254.169.254'));
    await run(`send new ${question('10.9.9.1')}; send rogue ${question('10.9.9.2')}`);
    await expect
      .poll(async () => (await run('nft list ruleset')).match(/10\.9\.9\.\d/g))
      .toEqual(['10.9.9.2']);
    await run('kill -CONT $(< /run/run.pid)');
    await untilWaiting(0);
    expect(await run('sniffed new')).toBe('0\n');
    expect((await hypervisor.ports()).map(({ tap }) => tap)).not.toContain('vnet0');
    await run(`define new vnet0 ${NEW}`);
    await hypervisor.untilPort('vnet0', { state: 'served' });
    expect(await run('ask new')).toBe('new');
    await run(`ip netns delete web; boot web br0 vnet5 ${WEB} ${IP}`);
    await hypervisor.untilPort('vnet5', { state: 'served' });
  });

  test('a NIC that moves loses its requests, is held, and stays held after a refused move', async () => {
    await hypervisor.untilPort('vnet2', { state: 'served' });
    await run('poll twin');
    await untilWaiting(1);
    await run('ip link set vnet2 master br0');
    expect(await polled('twin')).toBe('ended');
    const move = (flags: string) => outputOf(`metad-gateway move ${flags}`);
    expect(await move('vnet2')).toMatch(/needs --network.*exit code 2/s);
    expect(await move('vnet99 --network lan')).toMatch(/has no tap "vnet99".*exit code 1/s);
    expect(await move('vnet2 --network green')).toMatch(/was not moved.* belongs to lan\nexit code 1/);
    await hypervisor.untilPort('vnet2', { state: 'unserved', newNetwork: 'lan' });
    expect(await move('vnet2 --network lan')).toMatch(
      /was not moved.*vnet5 already uses this MAC address in the network lan\nexit code 1/,
    );
    const refused = { state: 'unserved', newNetwork: 'lan' } as const;
    await hypervisor.untilPort('vnet2', refused);
    expect(await passing('twin', 'outsider')).toEqual(HARMLESS);

    await hypervisor.stopService('run');
    await hypervisor.startService('run');
    expect(await hypervisor.ports()).toContainEqual(expect.objectContaining({ tap: 'vnet2', ...refused }));
    await run('ip link set vnet2 master br1');
    await hypervisor.untilPort('vnet2', { state: 'served' });
    expect(await run('echo $(ask web) $(ask twin)')).toBe('web twin\n');
  });

  test('a corrupt file of pins holds the running VMs until they are moved', async () => {
    const served = (await hypervisor.ports()).filter(({ state }) => state === 'served');
    await hypervisor.stopService('run');
    await run('truncate -s 5 /run/metad-gateway/pins.json');
    await hypervisor.startService('run');
    expect(served.length).toBeGreaterThan(1);
    for (const { tap = '', network } of served) {
      const { reason } = await hypervisor.untilPort(tap, { state: 'unserved' });
      expect(reason).toMatch(/pins.json was corrupt.*metad-gateway move/);
      await run(`metad-gateway move ${tap} --network ${network}`);
    }
    expect(await run('echo $(ask web) $(ask twin)')).toBe('web twin\n');
  });

  test(
    'setup warns of running VMs that a new file would cut off, and asks on a terminal',
    skipFor(missingScript),
    async () => {
      await run(`sed 's/"br1"/"br2"/' ${FILE} > /run/moved.yaml`);
      // Without systemd, setup fails at its last step.
      const setup = 'metad-gateway setup /run/moved.yaml';
      expect(await outputOf(setup)).toMatch(
        /VM "twin" gets no metadata from its network blue.*not run systemd/s,
      );
      const answer = (text: string) => outputOf(`script -qec '${setup}' /dev/null <<< ${text}`);
      expect(await answer('n')).toMatch(/anyway\? .*nothing has changed/s);
      expect(await answer('y')).toMatch(/anyway\? .*not run systemd/s);
    },
  );

  test('an attachment outlives a crash of the gateway, but not its device', async () => {
    await run(
      `destroy new vnet0; plug new br0 fc0 ${NEW} ${IP}; ip tuntap add tap9 mode tap; ip link set tap9 master br0`,
    );
    expect((await hypervisor.untilPort('tap9', { state: 'unserved' })).reason).toContain(
      'metad-gateway attach',
    );
    expect(await outputOf(`metad-gateway attach tap9 --mac ${WEB}`)).toMatch(
      /not served: vnet5 already uses.*\nexit code 1/,
    );
    expect(await run('metad-gateway attach fc0 --mac 02-54-00-00-00-01; ask new; poll new')).toBe(
      `fc0 is served as ${HOSTS.new}.\nnew`,
    );
    await untilWaiting(1);

    await hypervisor.stopService('run', 'KILL');
    await hypervisor.startService('run');
    expect(await run('ask new')).toBe('new');
    expect(await wires()).toBe(4);

    await run('metad-gateway detach fc0');
    expect(await outputOf('metad-gateway detach fc0')).toContain('fc0 is not attached');
    expect(await wires()).toBe(3);
    await hypervisor.stopService('run');
    await run(`metad-gateway attach fc0 --mac ${NEW}; destroy new fc0; plug new br0 fc0 ${NEW} ${IP}`);
    await hypervisor.startService('run');
    expect((await hypervisor.ports()).map(({ tap }) => tap)).not.toContain('fc0');
  });

  test('attach refuses a device with many machines behind it', async () => {
    for (const device of ['lo', 'br0'])
      expect(await outputOf(`metad-gateway attach ${device} --mac ${NEW} --network lan`)).toMatch(
        /neither a tap nor a veth.*\nexit code 2/,
      );
    expect((await hypervisor.ports()).filter(({ mac }) => mac === NEW)).toEqual([]);
  });

  test('status names the key as the nodes do, also after SIGHUP', async () => {
    await run('kill -HUP $(< /run/run.pid)');
    await waitUntil(() => run('grep "ignored SIGHUP" /run/run.log'), 'the warning');
    const listed = await run(`curl -sf -H 'Accept: application/json' ${MANAGE}/v1/gateways`);
    const [{ fingerprint }] = JSON.parse(listed).gateways;
    expect(await run('metad-gateway status')).toContain(`hv1, key ${fingerprint.slice(0, 12)}, `);
  });

  test('replaces a wire that somebody has deleted', async () => {
    await run('for wire in $(ip -brief link | grep -o "^mdgw[0-9]*"); do ip link delete $wire; done');
    expect(await waitUntil(() => run('ask web --connect-timeout 1'), 'a new wire')).toBe('web');
  });

  test('ends the long polls when it stops, and a VM that starts then does not reach the LAN', async () => {
    await run('poll web');
    await untilWaiting(1);
    await hypervisor.stopService('run');
    expect(await polled('web')).toBe('ended');
    expect(await wires()).toBe(0);
    expect(await outputOf('metad-gateway status')).toContain('the gateway is not running');
    await run('boot late br0 vnet6 52:54:00:00:00:06 10.0.0.16');
    expect(await passing('late', 'outsider')).toEqual(HARMLESS);
    expect(await passing('outsider', 'late')).toEqual(HARMLESS);
    expect(await passing('left', 'right')).toEqual(EVERYTHING);
  });

  test('the guard alone outlasts a flush, and follows a port from another bridge', async () => {
    await hypervisor.startService('guard');
    await run('nft flush ruleset; ip link set vnet3 master br0');
    await expect.poll(() => passing('left', 'outsider')).toEqual(HARMLESS);
    await hypervisor.startService('run');
    expect(await run('ask web')).toBe('web');
    expect(await gatewayMetric('guard_installed')).toBe(1);
  });

  test('uninstall removes everything, once the services have stopped', async () => {
    expect(await outputOf('metad-gateway uninstall')).toContain('another metad-gateway is running');
    await hypervisor.stopService('guard');
    await hypervisor.stopService('run', 'KILL');
    await run('metad-gateway uninstall; metad-gateway uninstall');
    expect(await run('nft list ruleset')).toBe('');
    expect(await wires()).toBe(0);
    expect(await passing('web', 'outsider')).toEqual(EVERYTHING);
  });
});
