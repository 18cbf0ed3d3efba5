import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { buildGateway } from '../../harness/agent.ts';
import { METAD, METADCTL, Program } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { APT_INSTALL } from '../debian.ts';
import { Machines } from '../machines.ts';
import { ROOT, sh } from '../shell.ts';

// The gateway runs under systemd, in a container on a LAN without a way out. Node N has the address 10.0.0.3N, in the
// network of the operator's machine.

const [OPERATOR, HYPERVISOR] = ['10.0.0.9', '10.0.0.21'];
const MAC = '52:54:00:00:00:13';
const IDS = [1, 2, 3, 4, 5, 6];
const FUNCTIONS = readFileSync(join(ROOT, 'test/harness/machines.sh'), 'utf8');

/** Adds each value that the guest gets to /root/seen, and `failed` for each request that fails. */
const GUEST = `
  ip link add br0 up type bridge; boot vm br0 vnet0 ${MAC} 192.168.0.13
  until on vm curl -sf --max-time 2 -D /run/head -o /dev/null 169.254.169.254/self/node/secret; do sleep 0.2; done
  while :; do
    version=$(grep -ioP '^x-metad-version: \\K\\d+' /run/head)
    on vm curl -sf -D /run/next -w '\\n' "169.254.169.254/self/node/secret?wait=true&timeout=600&prev_version=$version" &&
      mv /run/next /run/head || { echo failed; sleep 1; }
  done >> /root/seen 2>&1 < /dev/null &`;

let machines: Machines;
let folder: string;
let tls: { flags: string[]; ca: string };
const nodes = new Map<number, Program>();
const written: string[] = [];

const addressOf = (id: number) => `10.0.0.3${id}`;
const peerAddressOf = (id: number) => `127.0.0.1:2100${id}`;
const run = (script: string): Promise<string> =>
  machines.run(
    OPERATOR,
    `ssh -o ConnectTimeout=20 root@${HYPERVISOR} 'bash -ec "$(cat)"' << 'SCRIPT'\n${FUNCTIONS}${script}\nSCRIPT`,
  );
const besideNodes = (...command: string[]) =>
  sh('ip netns exec "$@"', machines.networkOf(OPERATOR), ...command);
const metadctl = (id: number, ...args: string[]): Promise<string> =>
  besideNodes(
    process.execPath,
    METADCTL,
    ...args,
    '--endpoints',
    `https://${addressOf(id)}:9611`,
    '--ca',
    tls.ca,
  );

async function startNode(id: number, ...flags: string[]) {
  await besideNodes('ip', 'address', 'add', `${addressOf(id)}/24`, 'dev', 'eth0');
  const own = `--id ${id} --data_dir ${folder}/${id} --insecure --listen 127.0.0.1:808${id} --listen_manage ${addressOf(id)}:9611 --listen_cluster ${peerAddressOf(id)}`;
  const command = [process.execPath, METAD, ...own.split(' '), ...tls.flags, ...flags];
  nodes.set(id, new Program('ip', ['netns', 'exec', machines.networkOf(OPERATOR), ...command]));
  await waitUntil(() => besideNodes('curl', '-s', `${addressOf(id)}:9611/health`), `node ${id}`);
}

async function stopNode(id: number) {
  await nodes.get(id)?.end('SIGKILL');
}

async function untilUp() {
  const state = () => run('systemctl is-system-running --wait || true');
  await waitUntil(async () => /running|degraded/.test(await state()), 'the hypervisor', 10 * 60_000);
}

async function change(id: number) {
  written.push(`value-${written.length}`);
  await waitUntil(
    () => metadctl(id, 'put', '/nodes/web-3/secret', `${written.at(-1)}`).then(() => true),
    'a write',
  );
  await expect.poll(() => run('cat /root/seen'), { timeout: 60_000 }).toBe(`${written.join('\n')}\n`);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
  tls = await writeManageCertificate(folder, IDS.map(addressOf));
  machines = await Machines.connect(`${APT_INSTALL} ifupdown bridge-utils iproute2 procps iptables nftables`);
  return async () => {
    await Promise.all(IDS.map(stopNode));
    await machines.stop();
    rmSync(folder, { recursive: true });
  };
});

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.log(await run("journalctl -n 60 -u 'metad-gateway*'"));
});

test('all voters are replaced, and the hypervisor reboots: nobody touches it, and the guest misses no change', async () => {
  for (const address of [OPERATOR, HYPERVISOR]) await machines.add(address);
  const root = machines.rootOf(HYPERVISOR);
  await sh(
    `cd ${root}; install ${await buildGateway()} usr/bin; cp ${ROOT}/release/gateway/*.service lib/systemd/system`,
  );
  machines.start(HYPERVISOR);
  await untilUp();
  const founders = [1, 2, 3].map((id) => `${id}=${peerAddressOf(id)}`).join();
  await Promise.all([1, 2, 3].map((id) => startNode(id, '--initial_cluster', founders)));
  await waitUntil(
    () => metadctl(1, 'gateway', 'add', 'hv1', '--network', 'lan=br0', '--out', `${root}/root/hv1.yaml`),
    'a key',
  );
  await metadctl(1, 'host', 'add', 'web-3', `${MAC}@lan`);
  await metadctl(1, 'put', '/nodes/web-3/secret', 'first');
  await run(`ip link add br0 type bridge; metad-gateway setup hv1.yaml; ip link delete br0\n${GUEST}`);
  const files = () => run('cd /etc/metad-gateway; stat -c "%n %Y" *; sha256sum *');
  const before = await files();
  await change(1);

  for (const id of [4, 5, 6]) {
    await startNode(id, '--standby');
    await metadctl(id - 1, 'member', 'replace', `${id - 3}`, `${id}`, peerAddressOf(id));
    await change(id);
    await stopNode(id - 3);
    await besideNodes('ip', 'address', 'delete', `${addressOf(id - 3)}/24`, 'dev', 'eth0');
    await change(id);
  }

  const states = async () => (await run('metad-gateway status')).match(/10\.0\.0\.3\d:9611 is \w+/g);
  const wanted = ['31:9611 is unused', '34:9611 is current', '35:9611 is current', '36:9611 is current'];
  await expect.poll(states, { timeout: 60_000 }).toEqual(wanted.map((one) => `10.0.0.${one}`));
  await run('sync');
  await machines.powerCycle(HYPERVISOR);
  // The machine has a new MAC address.
  await besideNodes('ip', 'neighbour', 'flush', 'all');
  await untilUp();
  await run(GUEST);
  await change(5);
  expect(await states()).toEqual(wanted.map((one) => `10.0.0.${one}`));
  expect(await files()).toBe(before);
  // The unit still hides the disks of VMs.
  expect(await run('ls /proc/$(systemctl show -P MainPID metad-gateway)/root/var/lib')).toBe(
    'metad-gateway\n',
  );
});
