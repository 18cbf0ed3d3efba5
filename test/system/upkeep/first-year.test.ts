import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RELEASES } from '../../e2e/upgrades/earlier-releases.ts';
import { stepsIn } from '../../manual/markdown.ts';
import { APT_INSTALL, CACHE } from '../debian.ts';
import { Machines } from '../machines.ts';
import { RELAY_URL, relayIn } from '../relay.ts';
import { startSeaweed, WITH_SEAWEED } from '../seaweed.ts';
import { RELEASE, ROOT, sh } from '../shell.ts';

// One story on Debian servers with systemd, where root can't log in. The guide's commands run as they are written, but for the
// bucket's endpoint. A guest behind a gateway reads its value all the time.

const [OPERATOR, HYPERVISOR, LEARNER] = ['10.0.0.9', '10.0.0.21', '10.0.0.6'];
const FIRST = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', LEARNER];
const LAST = ['10.0.0.41', '10.0.0.42', '10.0.0.43'];
const [RUNNING, RECOVER] = ['docs/guide/keep-it-running.md', 'docs/guide/recover.md'];
const MAC = '52:54:00:00:00:13';
const FUNCTIONS = readFileSync(join(ROOT, 'test/e2e/gateway/machines.sh'), 'utf8');
const OLD_PACKAGES = `${CACHE}/release-0.6.0`;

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

function buildOldPackages(): Promise<string> {
  const PATH = process.env.PATH?.split(':').filter((entry) => !entry.includes('node_modules'));
  return sh(`
    [ ! -d ${OLD_PACKAGES} ] || exit 0
    work=$(mktemp -d); trap 'rm -rf $work' EXIT
    git clone -q ${ROOT} $work; cd $work; git checkout -q ${RELEASES['0.6.0'].commit}
    PATH=${PATH?.join(':')} npm run release -- x64
    mkdir -p ${dirname(OLD_PACKAGES)}; mv dist/release ${OLD_PACKAGES}`);
}

describe('the first year', WITH_SEAWEED, () => {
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

  /** The guest gets a new write, and has had no error so far. */
  async function expectServed(): Promise<void> {
    value = `value-${++writes}`;
    await operate(`metadctl put /nodes/web-3/secret ${value}; metadctl status --wait; metadctl check health`);
    await untilSeen();
    expect(failures()).toEqual([]);
  }

  beforeAll(async () => {
    await buildOldPackages();
    const seaweed = await startSeaweed();
    machines = await Machines.connect(SERVER);
    const servers = [...FIRST, ...LAST, HYPERVISOR];
    for (const address of [...servers, OPERATOR]) {
      await machines.add(address);
      relays.push(await relayIn(machines.networkOf(address), seaweed.socket));
      await sh(`rm ${machines.rootOf(address)}/root/.ssh/authorized_keys`);
    }
    for (const address of servers) machines.start(address);
    for (const address of servers)
      await operate(`until ssh -o ConnectTimeout=1 ann@${address} true; do sleep 0.2; done`);
    return async () => {
      for (const end of relays) end();
      await machines.stop();
      await seaweed.stop();
    };
  });

  afterAll(() => console.log(`the guest has read ${seen().length} times`));

  test('install 0.6.0', async () => {
    await takePackages(OLD_PACKAGES);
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
  });

  test('Upgrade', async () => {
    await takePackages(RELEASE);
    // Release 0.6.0 has not recorded the user.
    const commands = commandsOf(RUNNING, '## Upgrade').trim();
    await expect(operate(commands)).rejects.toThrow(/ssh root@10\.0\.0\.1.*--ssh USER/s);
    const output = await operate(`${commands} --ssh ann`);
    console.log(output);
    expect(output).toMatch(/install metad-gateway \S+ there: hv1\n.*last only a year/s);
    expect(output).not.toContain('repair');
    expect(await operate('metadctl status')).not.toContain('0.6.0');
    await expectServed();
    await installGateway();
    await expectServed();
  });

  test('Renew the certificates', async () => {
    await follow(RUNNING, '## Renew the certificates');
    await on('10.0.0.2', `openssl x509 -in /etc/metad/node-2.crt -checkend ${9 * 365 * 86_400}`);
    await expectServed();
  });

  test('Back up every day', async () => {
    expect(await follow(RUNNING, '## Back up every day')).toContain('is intact');
    expect(await operate('metadctl status')).toMatch(/last backup: \w+ ago/);
  });

  test('Add a learner', async () => {
    await follow(RUNNING, '## Add a learner');
    await expectServed();
    expect(await on(HYPERVISOR, 'metad-gateway status')).toMatch(/10\.0\.0\.6:9611 is current/);
  });

  test('Its data is lost', async () => {
    await on('10.0.0.3', 'systemctl stop metad; rm /var/lib/metad/log.db*; systemctl start metad');
    await follow(RECOVER, '### Its data is lost');
    await expectServed();
  });

  test('Its machine is lost', async () => {
    await machines.destroy('10.0.0.3');
    await expect
      .poll(() => operate('metadctl check health || true'), { timeout: 60_000 })
      .toContain('metadctl cluster replace 3');
    await follow(RECOVER, '### Its machine is lost');
    await on('10.0.0.4', 'test -e /etc/metad/backup.env; systemctl start metad-backup');
    await expectServed();
  });

  test('Move to new addresses', async () => {
    const moves = Object.entries({
      '10.0.0.1': '10.0.0.31',
      '10.0.0.2': '10.0.0.32',
      '10.0.0.4': '10.0.0.33',
    });
    for (const [old, address] of moves)
      await on(old, `sysctl net.ipv4.conf.eth0.promote_secondaries=1; ip address add ${address}/24 dev eth0`);
    await follow(RUNNING, '## Move to new addresses');
    for (const [old, address] of moves)
      await on(address, `ip address delete ${old}/24 dev eth0; systemctl start metad-backup`);
    // The gateway must have followed the voters, and not only have its learner.
    await on(LEARNER, 'systemctl stop metad');
    await expectServed();
    await on(LEARNER, 'systemctl start metad');
    await expectServed();
  });

  test('Add a second operator', async () => {
    await follow(RUNNING, '## Add a second operator');
    const history = await operate(`export METADCTL_CONFIG=ann.yaml
      metadctl context add prod --endpoints https://10.0.0.31:9611 --ca pki/ca.crt --token_file ann.token
      metadctl context use prod; metadctl put /by ann; metadctl history /by`);
    expect(history).toMatch(/UTC +ann/);
  });

  test('All nodes are lost', async () => {
    await operate('metadctl cluster schedule-backups');
    for (const address of ['10.0.0.1', '10.0.0.2', '10.0.0.4', LEARNER]) await machines.destroy(address);
    await expect.poll(failures, { timeout: 60_000 }).not.toEqual([]);
    // The operator has only a copy of the keys, and answers the question on a terminal.
    const command = commandsOf(RECOVER, '### All nodes are lost').trim();
    const output = await operate(`rm .config/metadctl.yaml; touch log
      (until grep -q 'y/N' log; do sleep 0.2; done; echo y; until grep -q 'Script done' log; do sleep 0.2; done) | script -efc '${command}' log`);
    console.log(output);
    expect(output).toMatch(/checksum +\w{64}.*could not stop the old node 4 at 10\.0\.0\.33/s);
    await on(HYPERVISOR, /metad-gateway use \S+/.exec(output)?.[0] ?? 'false');
    await untilSeen();
    await on(HYPERVISOR, ': > /root/seen');
    await expectServed();
    const status = await operate('metadctl status');
    expect(status.match(/10\.0\.0\.4\d:21001 +(leader|follower)/g)).toHaveLength(3);
    expect(await operate('metadctl check health')).not.toContain('was restored');
    for (const address of LAST) await on(address, 'systemctl start metad-backup');
  });

  test('A node survives', async () => {
    for (const address of LAST.slice(1)) await on(address, 'systemctl stop metad; rm -r /var/lib/metad');
    console.log(await operate(commandsOf(RECOVER, '### A node survives').replace('10.0.0.1', `${LAST[0]}`)));
    // The only node that served has been restarted.
    await untilSeen();
    await on(HYPERVISOR, ': > /root/seen');
    await expectServed();
  });

  test('Remove everything', async () => {
    const page = readFileSync(join(ROOT, RUNNING), 'utf8');
    const commandFor = (place: string) => new RegExp(`\\| ${place} +\\| \`(.*)\``).exec(page)?.[1] ?? 'false';
    const rest =
      'find /etc /usr /var/lib /var/cache -name "*metad" -o -name "metad[-.]*"; grep metad /etc/passwd || true';
    expect(
      await on(HYPERVISOR, `${commandFor('each hypervisor')} > /dev/null; nft list tables; ${rest}`),
    ).toBe('');
    expect(await on('10.0.0.41', `(${commandFor('each node')}) > /dev/null; ${rest}`)).toBe('');
    await operate(`${commandFor('your machine')}; test ! -e pki`);
  });
});
