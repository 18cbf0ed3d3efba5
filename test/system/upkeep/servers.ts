import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { stepsIn } from '../../manual/markdown.ts';
import { APT_INSTALL, CACHE } from '../debian.ts';
import { Machines } from '../machines.ts';
import { RELAY_URL, relayIn } from '../relay.ts';
import { startSeaweed } from '../seaweed.ts';
import { ROOT, sh } from '../shell.ts';

// Debian servers with systemd, where root can't log in. The guide's commands run as they are written, but for the
// bucket's endpoint. A guest behind a gateway reads its value all the time.

export const [OPERATOR, HYPERVISOR] = ['10.0.0.9', '10.0.0.21'];
export const [RUNNING, RECOVER] = ['docs/guide/keep-it-running.md', 'docs/guide/recover.md'];
const MAC = '52:54:00:00:00:13';
const FUNCTIONS = readFileSync(join(ROOT, 'test/harness/machines.sh'), 'utf8');

const SERVER = `${APT_INSTALL} sudo ifupdown bridge-utils iproute2 procps iptables nftables
  useradd -m ann; echo 'ann ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/ann
  install -d -o ann /home/ann/.ssh; install -o ann /root/.ssh/authorized_keys /home/ann/.ssh`;

/** Adds each answer to /root/seen, and `failed` for each request that fails. */
const GUEST = `
  boot vm br0 vnet0 ${MAC} 192.168.0.13
  until on vm curl -sf --max-time 2 -o /dev/null 169.254.169.254/self/node/secret; do sleep 0.2; done
  while sleep 0.2; do
    on vm curl -sSf --max-time 20 -w '\\n' 169.254.169.254/self/node/secret || echo "failed at $(date +%T)"
  done >> /root/seen 2>&1 < /dev/null &`;

/** Returns the folder with the packages. */
async function buildPreviousPackages(): Promise<string> {
  const folder = `${CACHE}/release-${PREVIOUS_RELEASE.version}`;
  const PATH = process.env.PATH?.split(':').filter((entry) => !entry.includes('node_modules'));
  await sh(`
    [ ! -d ${folder} ] || exit 0
    work=$(mktemp -d); trap 'rm -rf $work' EXIT
    git clone -q ${ROOT} $work; cd $work; git checkout -q ${PREVIOUS_RELEASE.commit}
    PATH=${PATH?.join(':')} npm run release -- x64
    mkdir -p ${CACHE}; mv dist/release ${folder}`);
  return folder;
}

/** Starts these machines, a hypervisor and a bucket for the present suite. */
export function useServers(addresses: readonly string[]) {
  let machines: Machines;
  let value = '';
  let writes = 0;
  const relays: (() => void)[] = [];

  const operate = (commands: string): Promise<string> => machines.run(OPERATOR, `exec 2>&1; ${commands}`);
  const on = (address: string, script: string): Promise<string> =>
    machines.run(OPERATOR, `ssh ann@${address} 'sudo bash -ec "$(cat)"' << 'SCRIPT'\n${script}\nSCRIPT`);
  const commandsOf = (page: string, heading: string): string =>
    stepsIn(page, heading)
      .map(({ command }) => command.replace('https://s3.example.com', RELAY_URL))
      .join('\n');
  const follow = async (page: string, heading: string): Promise<string> => {
    const output = await operate(commandsOf(page, heading));
    console.log(`${heading}\n${output}`);
    return output;
  };
  const installGateway = () =>
    operate(
      `scp metad-gateway_*.deb ann@${HYPERVISOR}:/tmp/gateway.deb; ssh ann@${HYPERVISOR} sudo apt install -y /tmp/gateway.deb`,
    );
  const takePackages = (folder: string) =>
    sh(`cd ${machines.rootOf(OPERATOR)}/root; rm -f *.deb; cp ${folder}/metad{,-gateway}_*_amd64.deb .`);
  const seen = (): string[] =>
    readFileSync(`${machines.rootOf(HYPERVISOR)}/root/seen`, 'utf8').match(/.+/g) ?? [];
  const untilSeen = () => expect.poll(() => seen().at(-1), { timeout: 60_000 }).toBe(value);
  const failures = () => seen().filter((line) => !line.startsWith('value-'));

  /** The guest gets a new write, and has had no error so far. `statusFlags` are added to `status --wait`. */
  async function expectServed(statusFlags = ''): Promise<void> {
    value = `value-${++writes}`;
    await operate(`metadctl put /nodes/web-3/secret ${value}
      metadctl status --wait ${statusFlags}; metadctl check health`);
    await untilSeen();
    expect(failures()).toEqual([]);
  }

  beforeAll(async () => {
    const seaweed = await startSeaweed();
    machines = await Machines.connect(SERVER);
    const servers = [...addresses, HYPERVISOR];
    for (const address of [...servers, OPERATOR]) {
      await machines.add(address);
      relays.push(await relayIn(machines.networkOf(address), seaweed.socket));
      await sh(`rm ${machines.rootOf(address)}/root/.ssh/authorized_keys`);
    }
    for (const address of servers) machines.start(address);
    for (const address of servers) await waitForSsh(address);
    return async () => {
      for (const end of relays) end();
      await machines.stop();
      await seaweed.stop();
    };
  });

  afterAll(() => console.log(`the guest has read ${seen().length} times`));

  /** Installs three voters and a gateway of the previous release, and starts a guest. */
  async function install(): Promise<void> {
    await takePackages(await buildPreviousPackages());
    await operate(`apt install -y ./metad_*_amd64.deb
      metadctl init 10.0.0.1 10.0.0.2 10.0.0.3 --ssh ann --package metad_*_amd64.deb
      metadctl gateway add hv1 --network lan=br0 --out hv1.yaml
      metadctl host add web-3 ${MAC}@lan
      metadctl put /nodes/web-3/secret value-0
      scp hv1.yaml ann@${HYPERVISOR}:/tmp/`);
    await installGateway();
    await on(
      HYPERVISOR,
      `${FUNCTIONS}\nip link add br0 up type bridge; metad-gateway setup /tmp/hv1.yaml\n${GUEST}`,
    );
    await expectServed();
  }

  const destroy = (address: string) => machines.destroy(address);
  const waitForSsh = (address: string) =>
    operate(`until ssh -o ConnectTimeout=1 ann@${address} true; do sleep 0.2; done`);
  const reboot = (address: string) => machines.powerCycle(address).then(() => waitForSsh(address));
  return {
    operate,
    on,
    commandsOf,
    follow,
    install,
    installGateway,
    takePackages,
    untilSeen,
    failures,
    expectServed,
    destroy,
    reboot,
  };
}
