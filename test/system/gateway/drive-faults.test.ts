import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PeerNetwork } from '../../faults/causes/peer-network.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { versionOf } from '../../harness/http.ts';
import { FILE, Hypervisor, type Port } from '../../harness/hypervisor.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { CLOUD_IMAGE, debianRoot, install } from '../debian.ts';
import { commandsIn } from '../document.ts';
import { DriveGuest, KEY_OF_TAB, SNIPPET } from './drive-guest.ts';

// Real cloud-init runs the snippet against a real gateway and real nodes, in namespaces without a way out. Each test boots
// a guest of two tenants, with Debian 12 and 13. The gateway asks only the learner. The tests continue from each other.

const [VOTER, LEARNER] = [1, 2];
const TENANTS = ['red', 'blue'] as const;
const VENDOR_DATA = `## template: jinja
#cloud-config
write_files: [{path: /etc/applied, append: true, content: "{{ v1.local_hostname }}: "}]
phone_home: {url: "http://169.254.169.254/phone-home", post: all, tries: 1}`;
const IMPATIENT = SNIPPET.replace(/^(WAIT|REQUEST)_SECONDS = \d+/gm, '$1_SECONDS = 2');
/** The test does the reboot. */
const REMEDY = commandsIn('docs/operations/reboots.md', '## Set a VM up again')
  .join('')
  .replace('--reboot', '');

const cluster = useCluster();
const network = new PeerNetwork();
let hypervisor: Hypervisor;
let learnerAddress: string;
let lastNumber = 0;

const ctl = (line: string) => metadctlOk(...line.split(' '), ...cluster.endpoints(VOTER));
const all = <T>(guests: readonly DriveGuest[], step: (guest: DriveGuest) => Promise<T>) =>
  Promise.all(guests.map(step));

/** Returns the version. */
async function write(method: string, path: string, body: object): Promise<number> {
  const reply = await cluster.manage(VOTER, method, path, body);
  expect(reply.status, reply.text).toBe(200);
  return versionOf(reply);
}

async function setNetworks(more = {}): Promise<void> {
  const settings = { reports: true, holdUnregistered: true, enrollLimit: 100, ...more };
  for (const tenant of TENANTS)
    await write('PUT', `/v1/networks/${tenant}`, { enroll: [tenant], ...settings });
}

function setProfiles(edition: string): Promise<number> {
  const writes = TENANTS.map((tenant) => {
    const script = `#!/bin/sh\necho ${edition} of ${tenant} >> /etc/applied`;
    return {
      put: `/v1/profiles/${tenant}`,
      value: { cloudInit: { 'vendor-data': VENDOR_DATA, 'user-data': script } },
    };
  });
  return write('POST', '/v1/batch', { do: writes });
}

async function joinLearner(): Promise<void> {
  cluster.launch(LEARNER, '--standby');
  await cluster.listening(LEARNER);
  await waitUntil(
    async () => 'Ok' in (await cluster.addLearner(VOTER, LEARNER, learnerAddress)),
    'the learner',
  );
  await cluster.ready(LEARNER);
}

async function createGuests(snippet = SNIPPET): Promise<DriveGuest[]> {
  lastNumber += 1;
  const guests = TENANTS.map((tenant) => new DriveGuest(hypervisor, tenant, lastNumber));
  for (const guest of guests) await guest.create(cluster.scratch('drive'), snippet);
  await untilPort(guests, ({ state }) => state === 'served');
  return guests;
}

function untilPort(guests: readonly DriveGuest[], holds: (port: Port) => boolean) {
  return waitUntil(async () => {
    const ports = (await hypervisor.ports()).filter(holds);
    return guests.every(({ mac, tenant }) =>
      ports.some((port) => port.mac === mac && port.network === tenant),
    );
  }, 'the ports of the guests');
}

const untilHeld = (guests: readonly DriveGuest[]) =>
  untilPort(guests, (port) => port.lastAnswer?.status === 503);

async function hostOf({ mac, tenant }: DriveGuest): Promise<string | undefined> {
  const { hosts } = JSON.parse((await cluster.manage(VOTER, 'GET', '/v1/hosts')).text);
  return hosts.find(({ macs }: { macs: string[] }) => macs.includes(`${mac}@${tenant}`))?.name;
}

/** Boots a guest, which must get the files of its tenant, and report its key. */
async function expectSetUp(guest: DriveGuest, edition = 'first') {
  const outcome = await guest.boot();
  const applied = `${guest.name}: ${edition} of ${guest.tenant}`;
  expect(outcome).toMatchObject({ applied, userKey: KEY_OF_TAB, hasFailed: false, warnings: [] });
  const report = await cluster.manage(VOTER, 'GET', `/v1/reports/${await hostOf(guest)}`);
  expect(JSON.parse(report.text)).toMatchObject({ boot: { keys: [outcome.hostKey] } });
  return outcome;
}

const bootAll = (guests: readonly DriveGuest[], edition?: string) =>
  all(guests, (guest) => expectSetUp(guest, edition));

async function expectGivenUp(guest: DriveGuest, cause: string): Promise<void> {
  const outcome = await guest.boot();
  expect(outcome).toMatchObject({ applied: '', userKey: KEY_OF_TAB, hasFailed: true });
  expect(outcome.hostKey).toContain('ssh-ed25519');
  expect(outcome.warnings).toContainEqual(expect.stringMatching(`^metad: .*${cause}`));
}

beforeAll(async () => {
  await install('iproute2', 'nftables');
  for (const suite of ['bookworm', 'trixie']) await debianRoot(suite, CLOUD_IMAGE);
  const { flags, ca } = await writeManageCertificate(cluster.scratch('tls'));
  const [port = 0] = await cluster.ports(1);
  learnerAddress = `127.0.0.1:${port}`;
  await cluster.add(VOTER, ...flags);
  const { ports } = await cluster.add(LEARNER, ...flags, '--advertise_cluster', learnerAddress);
  await network.route(LEARNER, port, ports.cluster);
  for (const id of cluster.ids) cluster.install(id, buildPreviousRelease().metad);
  await cluster.start(VOTER);
  await waitUntil(async () => (await cluster.metrics(VOTER)).Ok.feature_level >= 10, 'feature level 10');
  await joinLearner();
  await setProfiles('first');
  await setNetworks();

  const file = join(cluster.scratch('key'), 'gateway.yaml');
  await ctl(
    `gateway add hv1 --network red=red --network blue=blue --nodes https://127.0.0.1:${ports.manage} --ca ${ca} --out ${file}`,
  );
  hypervisor = await Hypervisor.startEmpty();
  await hypervisor.reach([ports.manage], cluster.scratch('tunnel'));
  await hypervisor.imitateProxmox();
  await hypervisor.run(
    `cp ${file} ${FILE}; for bridge in red blue; do ip link add $bridge up type bridge; done`,
  );
  await hypervisor.startService('run');
}, 2 * GO_LIMIT_MS);

afterAll(async () => {
  await hypervisor?.stop();
  await network.close();
});

test('in a rolling upgrade, a node of the previous release serves the files', async () => {
  await cluster.stop(VOTER);
  cluster.install(VOTER, METAD);
  await cluster.start(VOTER);
  await bootAll(await createGuests());
});

test('a first boot outlasts the upgrade of its node, and a second boot needs nothing', async () => {
  const guests = await createGuests();
  await cluster.stop(LEARNER);
  cluster.install(LEARNER, METAD);
  const [first] = await Promise.all([bootAll(guests), untilHeld(guests).then(() => cluster.start(LEARNER))]);

  await hypervisor.stopService('run');
  expect.soft(await all(guests, (guest) => guest.boot())).toEqual(first);
  await hypervisor.startService('run');
});

test('without a quorum, a guest gives up, and has the user and the key of its drive', async () => {
  const guests = await createGuests(IMPATIENT);
  await cluster.kill9(VOTER);
  await all(guests, (guest) => expectGivenUp(guest, 'timed out')).finally(() => cluster.start(VOTER));
});

test("after a refused enrollment, a reboot does not help, but the manual's remedy does", async () => {
  await setNetworks({ enrollLimit: 1, holdUnregistered: false });
  const guests = await createGuests();
  await all(guests, (guest) => expectGivenUp(guest, '404'));
  await setNetworks();
  await all(guests, async (guest) => {
    expect(await guest.boot()).toMatchObject({
      applied: '',
      hasFailed: true,
      warnings: expect.arrayContaining([expect.stringContaining(REMEDY.trim())]),
    });
    expect(await hostOf(guest)).toBeUndefined();
    await guest.run(REMEDY);
    await expectSetUp(guest);
  });
});

test("after a new MAC address, the manual's remedy gives a guest its files and a new report", async () => {
  await setNetworks({ holdUnregistered: false });
  await all(await createGuests(), async (guest) => {
    await expectSetUp(guest);
    const host = await hostOf(guest);
    const { uuid } = JSON.parse((await cluster.manage(VOTER, 'GET', `/v1/hosts/${host}`)).text).enrolled;
    await guest.run('rm /etc/applied');
    await guest.changeMac();
    await untilPort([guest], ({ state }) => state === 'served');
    await expectGivenUp(guest, '404');
    await waitUntil(
      async () => (await ctl(`host show ${host}`)).includes('causes a first boot'),
      'the remedy',
    );
    await ctl(`host reattach ${host} ${uuid} ${guest.mac}@${guest.tenant}`);
    await ctl(`host reset-report ${host}`);
    await guest.run(REMEDY);
    await expectSetUp(guest);
  });
});

test('where session tokens are required, a guest waits for room, enrolls and reports', async () => {
  await setNetworks({ session: 'required', enrollLimit: 1 });
  const guests = await createGuests();
  await Promise.all([bootAll(guests), untilHeld(guests).then(() => setNetworks({ session: 'required' }))]);
  const status = `curl -s -o /dev/null -w '%{http_code}' http://169.254.169.254/nocloud/user-data`;
  for (const { name } of guests) expect(await hypervisor.run(`on ${name} ${status}`)).toBe('401');
});

test('a guest enrolls through a node that lags, and gets its profile as an undo has left it', async () => {
  await setNetworks({ session: 'off', enrollLimit: 1 });
  const mistake = await setProfiles('mistake');
  await cluster.converged();
  const guests = await createGuests();
  const undo = async () => {
    await untilHeld(guests);
    network.lag(LEARNER, 700);
    await ctl(`undo ${mistake} --yes`);
    await setNetworks();
  };
  await Promise.all([bootAll(guests), undo()]).finally(() => network.heal());
});

test('a guest whose host a restore has lost reboots unchanged, and enrolls again after the remedy', async () => {
  const backup = join(cluster.scratch('backup'), 'metad.backup');
  await ctl(`backup ${backup}`);
  await setProfiles('second');
  const guests = await createGuests();
  const first = await bootAll(guests, 'second');

  await cluster.kill9(VOTER, LEARNER);
  for (const id of cluster.ids) rmSync(cluster.node(id).dataDir, { recursive: true });
  await cluster.start(VOTER, '--trust_backup', '--restore', backup);
  await joinLearner();
  expect(await all(guests, (guest) => guest.boot())).toEqual(first);
  expect(await all(guests, hostOf)).toEqual([undefined, undefined]);

  for (const command of ['rm /etc/applied', REMEDY]) await all(guests, (guest) => guest.run(command));
  await bootAll(guests);
});
