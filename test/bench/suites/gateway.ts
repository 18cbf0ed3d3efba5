import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Hypervisor, MANAGE, METADATA_PORT, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { ROOT } from '../../runner/parts.ts';
import { median, until } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import type { Job, Throughput } from '../programs/gateway-load.ts';
import { digits, printTable } from '../report.mjs';

// Everything runs in the namespaces of one hypervisor, with one node. The guests share the namespace `guests`, where each
// source address leaves by its own veth. The gateway serves br0, and HAProxy serves br1.

const PORTS = 250;
const NEW_PORTS = 10;
const READS_PER_SECOND = 200;
const PROXY_GUEST = {
  tap: 'vm-proxy',
  mac: '52:54:00:ff:00:01',
  address: '10.2.0.1',
  bridge: 'br1',
  table: 9999,
};
const DATA = { name: 'web', role: 'frontend', release: '2.14.1' };

type Guest = typeof PROXY_GUEST;

function guest(number: number): Guest {
  const [high, low] = [number >> 8, number & 255];
  const mac = `52:54:00:00:${Buffer.from([high]).toString('hex')}:${Buffer.from([low]).toString('hex')}`;
  return { tap: `vnet${number}`, mac, address: `10.1.${high}.${low}`, bridge: 'br0', table: 1000 + number };
}

const job = (machine: string, what: Job): string =>
  `on ${machine} ${process.execPath} ${join(import.meta.dirname, '../programs/gateway-load.ts')} '${JSON.stringify(what)}'`;

export async function measureGateway(options: SuiteOptions): Promise<void> {
  const reason = whyNoHypervisor();
  if (reason !== null) return console.log(`${reason}\n`);
  mkdirSync(options.dir, { recursive: true });
  const hypervisor = await Hypervisor.start(options.dir, ['lan=br0']);
  try {
    await hypervisor.run(`
      for bridge in br0 br1; do ip link add $bridge up type bridge; done; ip netns add guests
      on guests bash -c 'cd /proc/sys/net; echo 1 > ipv6/conf/default/disable_ipv6; echo 0 | tee ipv4/conf/{all,default}/rp_filter'`);
    const guests = Array.from({ length: Math.ceil(PORTS * options.scale) }, (_, i) => guest(i + 1));
    for (const one of guests) await addVm(hypervisor, one);
    await printOtherTraffic(hypervisor, options);
    await printPorts(hypervisor, guests, options);
    await printReads(hypervisor, options);
  } finally {
    await hypervisor.stop();
  }
}

/** The guest knows the MAC address of its router, so it sends no ARP. Without a bridge, the tap waits for one. */
async function addVm(hypervisor: Hypervisor, one: Guest): Promise<void> {
  const { tap, mac, address, bridge, table } = one;
  await hypervisor.run(`
    ip link add ${tap} address fe${mac.slice(2)} ${bridge && `master ${bridge}`} up type veth peer name ${tap} address ${mac} netns guests
    ip -n guests -batch - << END
link set ${tap} up
address add ${address}/32 dev ${tap}
rule add from ${address} table ${table}
route add default dev ${tap} table ${table}
neighbour add 169.254.169.254 lladdr 02:00:00:00:00:fe dev ${tap}
END
    define ${tap} ${tap} ${mac}`);
  const client =
    one === PROXY_GUEST ? { addresses: [`${address}@red`] } : { addresses: [], macs: [`${mac}@lan`] };
  await hypervisor.put(`hosts/${tap}`, { ...client, data: DATA });
}

/** Without offloads, each frame of 1,500 bytes passes the rules on its own. */
async function printOtherTraffic(hypervisor: Hypervisor, { seconds, passes }: SuiteOptions): Promise<void> {
  await hypervisor.run(`
    boot from br0 tap-from 52:54:00:fe:00:01 10.0.0.1; boot to br0 tap-to 52:54:00:fe:00:02 10.0.0.2
    ${job('to', { type: 'sink' })} &> /dev/null &`);
  await until(() => hypervisor.run('on to ss -Htl'), { what: 'the sink' });
  const kinds = Object.entries({ 'with offloads': 65535, 'frames of 1,500 bytes': 1 }).map(
    ([name, segments]) => ({
      name,
      segments,
      with: [] as Throughput[],
      without: [] as Throughput[],
    }),
  );
  for (let pass = 0; pass < passes; pass += 1) {
    for (const side of ['without', 'with'] as const) {
      if (side === 'with') await hypervisor.startService('run');
      for (const kind of kinds) {
        const stream = job('from', { type: 'stream', to: '10.0.0.2', seconds });
        const rate = await hypervisor.run(
          `ip -n from link set eth0 gso_max_segs ${kind.segments}; ${stream}`,
        );
        kind[side].push(JSON.parse(rate));
      }
    }
    await hypervisor.stopService('run');
    await hypervisor.run('metad-gateway uninstall');
  }
  await hypervisor.run('destroy from tap-from; destroy to tap-to');
  const units = { perSecond: 'Gbit/s', perCpuSecond: "Gbit per second of the sender's CPU" };
  printTable(
    ['TCP between two VMs', 'without', 'with the gateway', 'ratio'],
    kinds.flatMap((kind) =>
      (['perSecond', 'perCpuSecond'] as const).map((unit) => {
        const [before, after] = [kind.without, kind.with].map((all) => median(all.map((one) => one[unit])));
        return [
          `${kind.name}, ${units[unit]}`,
          digits(before, 2),
          digits(after, 2),
          digits(after / before, 2),
        ];
      }),
    ),
  );
}

async function printPorts(
  hypervisor: Hypervisor,
  guests: readonly Guest[],
  { scale }: SuiteOptions,
): Promise<void> {
  const started = performance.now();
  await hypervisor.startService('run');
  const startMs = performance.now() - started;
  await hypervisor.startService('guard');
  await hypervisor.run(
    `${job('guests', { type: 'polls', addresses: guests.map(({ address }) => address) })} &> /run/polls.log &`,
  );
  const waiters = () =>
    hypervisor.run(`cat /run/polls.log >&2; test ! -s /run/polls.log; curl -sf ${MANAGE}/metrics`);
  await until(async () => (await waiters()).includes(`\nmetad_waiters ${guests.length}\n`), {
    what: 'the long polls',
    everyMs: 200,
  });
  const times: number[] = [];
  for (let i = 1; i <= Math.ceil(NEW_PORTS * scale); i += 1) {
    const one = { ...guest(guests.length + i), bridge: '' };
    await addVm(hypervisor, one);
    times.push(Number(await hypervisor.run(job('guests', { type: 'first', ...one }))));
  }
  const mib = async (service: string, field: string): Promise<string> =>
    digits(
      Number(await hypervisor.run(`grep -oP '^${field}:\\s*\\K\\d+' /proc/$(< /run/${service}.pid)/status`)) /
        1024,
      1,
    );
  printTable(
    [`a gateway with ${guests.length} ports, and a long poll on each`, ''],
    [
      ['from its start until all are served, ms', digits(startMs, 0)],
      ['from a new port to its first answer: median, ms', digits(median(times), 0)],
      [`the longest of ${times.length}, ms`, digits(Math.max(...times), 0)],
      ['resident MiB', await mib('run', 'VmRSS')],
      ['the most so far', await mib('run', 'VmHWM')],
      ['resident MiB of the guard, with the program that both share', await mib('guard', 'VmRSS')],
    ],
  );
}

/** Runs haproxy-networks.cfg for one guest, in a namespace that has the MAC address of the guest's router. */
async function startProxy(hypervisor: Hypervisor): Promise<void> {
  await addVm(hypervisor, PROXY_GUEST);
  await hypervisor.put('networks/red', { proxies: ['127.0.0.1'] });
  await hypervisor.run(`
    ip netns add red; ip link add md-br1 master br1 up type veth peer name eth0 address 02:00:00:00:00:fe netns red
    ip -n red link set eth0 up; ip -n red address add 169.254.169.254/32 dev eth0; ip -n red route add default dev eth0
    sed -E '/namespace blue|server node-[23]/d; s/:8080/:${METADATA_PORT}/' ${ROOT}/examples/proxies/haproxy-networks.cfg > /run/haproxy.cfg
    haproxy -D -f /run/haproxy.cfg &> /run/haproxy.log || { cat /run/haproxy.log; false; }`);
}

async function printReads(hypervisor: Hypervisor, { seconds, passes }: SuiteOptions): Promise<void> {
  await startProxy(hypervisor);
  const addresses = [guest(1).address, PROXY_GUEST.address];
  const rounds = Math.ceil(READS_PER_SECOND * seconds * passes);
  const rows: string[][] = [];
  for (const [name, keeps] of Object.entries({ 'a kept connection': true, 'a new connection': false })) {
    const measure = () => hypervisor.run(job('guests', { type: 'reads', addresses, rounds, keeps }));
    await measure();
    const [gateway, proxy] = JSON.parse(await measure());
    rows.push([name, digits(gateway, 3), digits(proxy, 3), digits(gateway / proxy, 2)]);
  }
  printTable(['a read, median', 'gateway ms', 'HAProxy ms', 'ratio'], rows);
}
