import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { arp, broadcast, EVERYTHING, HARMLESS } from '../../harness/frames.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { FILE, Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// metad-gateway with odd guests, and on a hypervisor with other rules and with broken files. The tests build on each other.
//
//   br0 (lan):    web of libvirt, pve of Proxmox, and old, a server that is no VM
//   br2 (none):   left, right

const MACS = {
  web: '52:54:00:00:00:01',
  pve: '52:54:00:00:00:02',
  left: '52:54:00:00:00:03',
  routed: '52:54:00:00:00:04',
  late: '52:54:00:00:00:05',
};
const OLD = '52:54:00:00:00:fe';
const CONFIGS = '/etc/pve/nodes/a/qemu-server';
const OVER_IPV6 = "--connect-to '::[fe80::a9fe:a9fe%eth0]:' -g";

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string): Promise<string> => hypervisor.run(script);
const status = async () => JSON.parse(await run('timeout 20 metad-gateway status -o json'));
const metrics = () => run('curl -sf --max-time 20 http://127.0.0.1:9612/metrics');
const untilLogged = (text: string, command = 'run') =>
  waitUntil(() => run(`grep -F '${text}' /run/${command}.log`), text);

/**
 * Whether a machine's request for the metadata address reaches another machine, under any address. A request for
 * `control` follows it on the same way, so it has arrived or been dropped by then.
 */
function requestReaches(from: string, to: string, control: string): Promise<boolean> {
  const connect = (target: string): string => `on ${from} curl -s --max-time 0.1 ${target} || true`;
  return waitUntil(async () => {
    const ports = await run(`
      on ${to} nft 'flush ruleset; table netdev record {
        set ports { type inet_service; flags dynamic; }
        chain frames { type filter hook ingress device eth0 priority 0; add @ports { tcp dport }; }
      }'
      ${connect('169.254.169.254:80')}; ${connect(`${control}:81`)}; on ${to} nft list set netdev record ports`);
    return /\b81\b/.test(ports) && { hasArrived: /\b80\b/.test(ports) };
  }, `a request from ${from} at ${to}`).then(({ hasArrived }) => hasArrived);
}

describe('the gateway', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0']);
    for (const [name, mac] of Object.entries(MACS))
      await hypervisor.put(`hosts/${name}`, {
        addresses: [],
        macs: [`${mac}@lan`],
        data: { name, secret: 'none' },
      });
    await run(`
      echo 'metrics_listen: 127.0.0.1:9612' >> ${FILE}
      mount -t tmpfs none /mnt; cp -a /etc /mnt; mount --bind /mnt/etc /etc; mkdir -p ${CONFIGS}
      for bridge in br0 br2 fwbr100i0; do ip link add $bridge up type bridge mcast_snooping 0; done
      boot web br0 vnet0 ${MACS.web} 10.0.0.5; plug old br0 uplink ${OLD} 10.0.0.254
      ip link add fwpr100p0 master br0 up type veth peer name fwln100i0; ip link set fwln100i0 master fwbr100i0 up
      plug pve fwbr100i0 tap100i0 ${MACS.pve} 10.0.0.6; echo net0: virtio=${MACS.pve},bridge=br0 > ${CONFIGS}/100.conf
      plug left br2 fc0 ${MACS.left} 10.0.0.7; plug right br2 other 52:54:00:00:00:fd 10.0.0.254
      for vm in web pve left; do ip -n $vm route replace default via 10.0.0.254; done`);
  }, GO_LIMIT_MS);

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await run('tail -n 20 /run/[rg]*.log'));
  });

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  describe('fails closed', () => {
    test("before DNAT rewrites a request, also on pve-firewall's bridge", async () => {
      await run(`
        echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables; echo 1 > /proc/sys/net/ipv4/ip_forward
        ip address add 10.0.0.1/24 dev br0
        nft 'table ip leftover { chain c { type nat hook prerouting priority -100; ip daddr 169.254.169.254 dnat to 10.0.0.254; }; }'`);
      for (const vm of ['web', 'pve']) expect(await requestReaches(vm, 'old', '10.0.0.254'), vm).toBe(true);
      await hypervisor.startService('run');
      expect(await run('echo $(ask web) $(ask pve)')).toBe('web pve\n');
      await hypervisor.stopService('run');
      for (const vm of ['web', 'pve']) expect(await requestReaches(vm, 'old', '10.0.0.254'), vm).toBe(false);
      await run('nft delete table ip leftover; echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables');
    });

    test('for a tap on another bridge, from attach to detach, with no service running', async () => {
      expect(await hypervisor.passing('left', 'right')).toEqual(EVERYTHING);
      await run(`metad-gateway attach fc0 --mac ${MACS.left} --network lan`);
      expect(await hypervisor.passing('left', 'right')).toEqual(HARMLESS);
      expect(await hypervisor.passing('right', 'left')).toEqual(HARMLESS);
      await run('metad-gateway detach fc0');
      expect(await hypervisor.passing('left', 'right')).toEqual(EVERYTHING);
    });

    test('for a tap that the hypervisor routes', async () => {
      await run(`
        plug routed br2 fc1 ${MACS.routed} 10.1.0.2; ip link set fc1 nomaster; ip address add 10.1.0.1/24 dev fc1
        ip -n routed route replace default via 10.1.0.1
        ip link add out up type veth peer name eth0 netns $(ip netns add far; echo far); ip -n far link set eth0 up
        ip address add 10.2.0.1/24 dev out; ip -n far address add 10.2.0.2/24 dev eth0; ip route add default via 10.2.0.2`);
      expect(await requestReaches('routed', 'far', '10.2.0.2')).toBe(true);
      await hypervisor.startService('guard');
      await hypervisor.startService('run');
      expect(await run(`metad-gateway attach fc1 --mac ${MACS.routed} --network lan; ask routed`)).toMatch(
        /routed$/,
      );
      await run('ip link set fc1 group default');
      await waitUntil(() => run('ip link show fc1 | grep -v "group default" | grep group'), 'the group');
      await hypervisor.stopService('run');
      await run('nft flush ruleset');
      await expect.poll(() => requestReaches('routed', 'far', '10.2.0.2')).toBe(false);
      await run('destroy routed fc1; ip link delete out');
      await hypervisor.startService('run');
    });

    test('by refusing a tap that it could not guard', async () => {
      await run('ip link set fc0 group 7');
      await expect(run(`metad-gateway attach fc0 --mac ${MACS.left} --network lan`)).rejects.toThrow(
        "not served: the gateway's nftables rules can't protect a tap in the device group 7",
      );
      expect(await run('metad-gateway detach fc0; ip link show fc0')).toContain('group 7');
    });

    test('or says that the guard leaves a served tap alone', async () => {
      // The guard follows the file, and the gateway does not.
      await run(`cp ${FILE} /run/original.yaml; sed -i s/br0/br2/ ${FILE}`);
      await untilLogged('nftables rules do not protect tap100i0 from spoofed metadata traffic');
      expect(await run('metad-gateway status')).toMatch(/^guard: +MISSING/m);
      expect(await metrics()).toContain('metad_gateway_guard_installed 0');
      await run(`cp /run/original.yaml ${FILE}; ip link set fc0 group default`);
      await waitUntil(async () => (await status()).guard.installed, 'the guard');
    });

    test('in a guard whose file is a FIFO', async () => {
      await run(`rm ${FILE}; mkfifo ${FILE}; ip link set fc0 master br0`);
      await untilLogged('is not a regular file', 'guard');
      await expect.poll(() => hypervisor.passing('left', 'old')).toEqual(HARMLESS);
      await hypervisor.stopService('guard');
      await run(`rm ${FILE}; cp /run/original.yaml ${FILE}; ip link set fc0 master br2`);
    });

    // This kernel may have no VLANs, so the test lists the ports itself.
    test('but leaves untagged frames alone on ports that have its network only with a tag', async () => {
      await hypervisor.stopService('run');
      await run('nft add element bridge metad-gateway foreign_without_tag { vnet0, uplink }');
      const withoutTag = EVERYTHING.filter((name) => HARMLESS.includes(name) || !/ tags?\b/.test(name));
      expect(await hypervisor.passing('web', 'old')).toEqual(withoutTag);
      expect(await hypervisor.passing('old', 'web')).toEqual(withoutTag);
      expect(await hypervisor.passing('web', 'pve')).toEqual(HARMLESS);
      await hypervisor.startService('run');
    });
  });

  describe('serves a guest', () => {
    test('that answers neither ARP nor neighbour discovery', async () => {
      await run(`
        on web sysctl -q net.ipv4.conf.all.arp_ignore=2
        on web nft 'flush ruleset; table ip6 mute { chain c { type filter hook output priority 0; icmpv6 type { nd-neighbor-advert, nd-neighbor-solicit } drop; }; }'
        ip -n web neighbour replace fe80::a9fe:a9fe lladdr 02:00:a9:fe:a9:fe dev eth0`);
      expect(await run(`echo $(ask web) $(ask web ${OVER_IPV6})`)).toBe('web web\n');
    });

    test('that also changes its MAC address, and changes it back', async () => {
      for (const mac of ['52:54:00:00:00:77', '02:00:a9:fe:a9:fe', MACS.web]) {
        const answers = await run(`
          ip -n web link set eth0 address ${mac}; ip -n web neighbour replace 10.0.0.254 lladdr ${OLD} dev eth0
          ip -n web neighbour replace fe80::a9fe:a9fe lladdr 02:00:a9:fe:a9:fe dev eth0
          ask web ${OVER_IPV6} --max-time 10 & ask web --max-time 10; wait $!`);
        expect(answers, mac).toBe('webweb');
      }
    });

    test('whose ARP claims that its address is elsewhere, or names many others', async () => {
      await run('poll web');
      await waitUntil(() => run(`curl -sf ${MANAGE}/metrics | grep -x 'metad_waiters 1'`), 'the long poll');
      const senders = ['10.0.0.5', ...Array.from({ length: 20 }, (_, i) => `10.1.0.${i}`)];
      await run(`send web ${senders.map((sender) => broadcast(arp(sender, '169.254.169.254'))).join(' ')}`);
      await hypervisor.put('data/nodes/web/secret', 'changed');
      expect(await waitUntil(() => run('cat /run/web.poll'), 'the change', 10_000)).toBe('changed');
      expect(await run('ip -n web address add 10.0.0.15/24 dev eth0; ask web --interface 10.0.0.15')).toBe(
        'web',
      );
    });

    test('and not its copy, after its tap has left the bridge for a moment', async () => {
      const refused = {
        state: 'unserved',
        reason: 'vnet0 already uses this MAC address in the network lan',
      } as const;
      await run(`boot copy br0 vnet1 ${MACS.web} 10.0.0.8`);
      await hypervisor.untilPort('vnet1', refused);
      await run('ip link set vnet0 nomaster');
      await hypervisor.untilPort('vnet0', { reason: 'the tap is not connected to a bridge' });
      expect(await hypervisor.ports()).toContainEqual(expect.objectContaining({ tap: 'vnet1', ...refused }));
      await run('ip link set vnet0 master br0');
      await hypervisor.untilPort('vnet0', { state: 'served' });
      expect(await run('destroy copy vnet1; ask web')).toBe('web');
    });
  });

  describe('goes on', () => {
    test('among stray files', async () => {
      await run(`
        stray() { mkfifo $1; ln -s /dev/zero $2; truncate -s 100G $3; mkdir -p $4/folder; }
        (cd /run/libvirt/qemu; stray {a,b,c,d}.xml); (cd /run/metad-gateway/attached; stray {1,9001,9002,9003}.json)
        touch /etc/pve/nodes/0; mkdir -p /etc/pve/nodes/{1,2,3,4}/qemu-server; stray /etc/pve/nodes/{1,2,3,4}/qemu-server/101.conf
        plug late br0 tap101i0 ${MACS.late} 10.0.0.9`);
      await hypervisor.untilPort('tap101i0', {
        reason: `can't read Proxmox's configuration: /etc/pve/nodes/4/qemu-server/101.conf is not a regular file of at most 4 MiB`,
      });
      await run(`echo net0: virtio=${MACS.late},bridge=br0 > ${CONFIGS}/101.conf`);
      await hypervisor.stopService('run');
      await run(
        'cd /run/metad-gateway; rm -f holders.json control.sock; mkfifo holders.json; mkdir -p control.sock/folder',
      );
      await hypervisor.startService('run');
      expect(await run('echo $(ask web) $(ask late)')).toBe('web late\n');
      const { ports, warnings } = await status();
      expect(warnings).toEqual([]);
      expect(ports).toContainEqual(
        expect.objectContaining({ vm: 'a', reason: expect.stringContaining('not a regular file') }),
      );
      await run('destroy late tap101i0; rm -r /run/libvirt/qemu/[a-d].xml');
    });

    test.each([
      { folder: '/etc/pve/nodes', tap: 'tap101i0' },
      { folder: '/run/libvirt/qemu', tap: 'vnet7' },
    ])('while $folder hangs, and only a new VM waits', async ({ folder, tap }) => {
      const reason = `new VMs get no metadata while the file system hangs in ${folder}`;
      // libvirt's file is that of an earlier tap with the name. The gateway has read it, and can't know whether it still holds.
      await run(
        `define late vnet7 ${MACS.late}; metad-gateway attach fc0 --mac ${MACS.left} || true; metad-gateway detach fc0`,
      );
      await run(`hang ${folder}; ip link set lo alias wake`);
      await run(
        `ip tuntap add ${tap} mode tap; ip link set ${tap} address fe${MACS.late.slice(2)} master br0`,
      );
      await hypervisor.untilPort(tap, { state: 'unserved', reason });
      await untilLogged(reason);
      expect((await status()).warnings).toEqual([reason]);
      expect(await metrics()).toContain('metad_gateway_ports{state="served"} 2');
      expect(await run('echo $(ask web) $(ask pve)')).toBe('web pve\n');

      await run('ip link set vnet0 master br2; ip link set fwpr100p0 master br2');
      for (const moved of ['vnet0', 'tap100i0']) await hypervisor.untilPort(moved, { state: 'ignored' });
      await run('ip link set vnet0 master br0; ip link set fwpr100p0 master br0');
      for (const moved of ['vnet0', 'tap100i0']) await hypervisor.untilPort(moved, { state: 'served' });

      await run(`unhang ${folder}`);
      await hypervisor.untilPort(tap, { state: 'served' });
      expect((await status()).warnings).toEqual([]);
      await run(`ip link delete ${tap}`);
    });

    test('while its own folder hangs, and stops and starts then', async () => {
      await run(`hang /run/metad-gateway; ip link set vnet0 master br2`);
      await untilLogged('the file system hangs in /run/metad-gateway');
      await hypervisor.untilPort('vnet0', { state: 'ignored' });
      expect(await run('ask pve')).toBe('pve');
      await hypervisor.stopService('run');
      await hypervisor.startService('run');
      // Without its pins, the new process can't tell whether a tap has changed its network.
      await hypervisor.untilPort('tap100i0', { state: 'unserved' });
      await run('unhang /run/metad-gateway');
      await hypervisor.untilPort('tap100i0', { state: 'served' });
      expect(await run('ask pve')).toBe('pve');
      await hypervisor.untilPort('vnet0', { state: 'ignored', pinnedNetwork: 'lan' });
      await waitUntil(async () => (await status()).warnings.length === 0, 'the end of the warning');
    });
  });

  test('answers no other user on its abstract socket', async () => {
    const ask = 'curl -sf --abstract-unix-socket /run/metad-gateway/control.sock http://gateway/status';
    expect(await run(ask)).toContain('"hv1"');
    expect(await run(`setpriv --reuid 65534 ${ask} || echo refused`)).toBe('refused\n');
  });

  test("names Open vSwitch behind pve-firewall's bridge", async () => {
    await run('ip link delete fwpr100p0; ip link add fwln100o0 master fwbr100i0 type veth');
    await hypervisor.untilPort('tap100i0', {
      reason: 'the tap is on Open vSwitch, which is not supported; put it on a Linux bridge',
    });
  });
});
