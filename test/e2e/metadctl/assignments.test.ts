import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newGatewayKey } from '../../../packages/metad-api/test/support/gateway-node.ts';
import { guideVm } from '../../../packages/metad-api/test/support/test-gateway.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlProcess } from '../../harness/metadctl.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { missingScript } from '../../harness/terminal.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// `gateway assign` with real nodes. The tests build on each other.

const cluster = useCluster();
const files = cluster.scratch('files');
const tls = await writeManageCertificate(cluster.scratch('tls'));
let node = 1;
let hv1: TestGateway;

const port = () => cluster.node(node).ports.manage;
const argsOf = (line: string) => [
  ...line.split(' '),
  '--endpoints',
  `https://127.0.0.1:${port()}`,
  '--ca',
  tls.ca,
];
const ctl = (line: string) => metadctl(...argsOf(line));
const ended = (code: number, output: RegExp) => ({ code, output: expect.stringMatching(output) });
const fetchAssignment = async () =>
  JSON.parse((await hv1.ask(port(), { headers: { 'X-Metad-Gateway-Query': 'assignment' } })).text);

async function confirm(more: object = {}): Promise<void> {
  const { cluster: id, revision } = await fetchAssignment();
  await hv1.report(port(), { assignment: { cluster: id, revision, ...more } });
}

const untilLevel = () =>
  waitUntil(
    async () => (await cluster.client([node]).cluster.status()).feature_level >= 8,
    'feature level 8',
  );

beforeAll(async () => {
  await cluster.add(node, ...tls.flags);
  await cluster.form(1);
  await untilLevel();
});

afterAll(() => hv1.hangUp());

test('gateway assign --all fails in a cluster without gateways', async () => {
  expect(await ctl('gateway assign --all --network red=br1:20')).toEqual(
    ended(4, /the cluster has no gateways; create one with metadctl gateway add/),
  );
});

test('gateway add opts in, and assign waits for the gateways that have', async () => {
  const file = join(files, 'hv1');
  expect(await ctl(`gateway add hv1 --managed_bridges br1,tn-* --out ${file}`)).toEqual(
    ended(0, /gateway assign hv1 --like/),
  );
  expect(readFileSync(file, 'utf8')).toContain('managed_bridges: ["br1", "tn-*"]\nnetworks: []\n');
  hv1 = await TestGateway.fromFile(file);
  await ctl(`gateway add plain --network lan=br0 --out ${files}/plain`);
  const waiting = metadctlProcess({}, ...argsOf('gateway assign --all --network red=br1:20 --wait'));
  await waitUntil(async () => (await fetchAssignment()).revision === 1, 'the assignment');
  expect(await ctl('gateway show hv1')).toEqual(ended(0, /revision 1 is pending.*\nred +br1 +20/s));
  await confirm();
  expect(await waiting).toEqual(ended(0, /skipped plain: .*created the network red.*applied by 1 gateway/s));
  expect(await ctl('gateway assign hv1 plain --network red=br1:20')).toEqual(ended(4, /plain did not get/));
  expect(await ctl('gateway assign plain --network red=br1:20')).toEqual(
    ended(1, /all selected gateways were skipped: plain .*managed_bridges/),
  );
  expect((await ctl('host add a 52:54:00:00:00:13@red')).output).not.toContain('no gateway serves');
});

test.each(['add hv3', 'assign hv1', 'assign --wait', 'assign hv1 --all --wait', 'assign hv1 --network red'])(
  'gateway %s is a usage error',
  async (line) => {
    expect((await ctl(`gateway ${line}`)).code).toBe(2);
  },
);

test('a new hypervisor gets the networks of another, and holds up a handover until it is forced', async () => {
  await ctl(`gateway add hv2 --managed_bridges br* --out ${files}/hv2`);
  expect(await ctl('gateway assign hv2 --like hv1 --timeout 1s')).toEqual(ended(5, /not yet applied by hv2/));
  await ctl('gateway mute hv2');
  await ctl('gateway assign --all --withdraw red');
  await confirm();
  expect(await ctl('gateway assign --all --wait')).toEqual(ended(0, /are marked as off: hv2/));
  expect(await ctl('gateway assign hv1 --network blue=br1:20')).toEqual(
    ended(1, /not confirmed by hv2; wait .* before a restore/),
  );
  expect((await ctl('gateway assign hv1 --network blue=br1:20 --force --yes')).code).toBe(0);
  expect(await ctl(`gateway add hv2 --network lan --out ${files}/next`)).toEqual(
    ended(0, /previous key has --managed-bridges/),
  );
});

test('a file and an assignment give no VLAN to two networks', async () => {
  const add = (out: string, flags: string) => ctl(`gateway add own ${flags} --out ${files}/${out}`);
  expect(await add('a', '--network old=br1v20')).toEqual(ended(1, /blue is assigned there/));
  expect((await add('a', '--network old=br1v30 --network dmz=br2')).code).toBe(0);
  const green = 'gateway assign hv1 --network green=br1:30';
  expect(await ctl(green)).toEqual(
    ended(1, /the configuration file of the gateway own has the network old there/),
  );
  for (const line of [`${green} --force --yes`, green]) expect((await ctl(line)).code).toBe(0);
  expect((await add('b', '--network old=br1v30 --network dmz=br2 --managed_bridges br2')).code).toBe(0);
  await ctl('gateway assign hv1 --withdraw green');
});

test('gateway add warns of a dropped network, unless that is assigned', async () => {
  expect((await ctl('gateway assign own --network dmz=br2')).code).toBe(0);
  expect(await ctl(`gateway add own --managed_bridges br2 --out ${files}/c`)).toEqual(
    ended(0, /the new configuration file does not have old=br1v30, which/),
  );
});

test('a key that setup only tries does not count as installed', async () => {
  const used = async () => (await cluster.client([node]).gateways.show('hv1')).key;
  await ctl(`gateway add hv1 --managed_bridges br1,tn-* --out ${files}/rotated`);
  await confirm();
  const old = await used();
  hv1.hangUp();
  hv1 = await TestGateway.fromFile(`${files}/rotated`);
  expect((await hv1.ask(port(), { headers: { 'X-Metad-Gateway-Query': 'status' } })).status).toBe(200);
  expect(await used()).toBe(old);
  await confirm();
  expect(await used()).not.toBe(old);
});

test('a refusal fails the wait, and health warns', async () => {
  await ctl('gateway assign hv1 --prefer https://learner:9611/');
  await confirm({ refused: ['the file has fixed_nodes'] });
  expect(await ctl('gateway assign hv1 --wait')).toEqual(ended(1, /hv1 refuses .*fixed_nodes/));
  expect((await ctl('check health')).output).toMatch(/hv1 refuses .*fixed_nodes/);
  expect(await ctl('gateway show hv1')).toEqual(ended(0, /prefers: +https:\/\/learner:9611\n/));
  await ctl('gateway assign hv1 --prefer none');
  expect((await fetchAssignment()).prefer).toEqual([]);
});

test('a terminal is asked before running VMs lose their metadata', skipFor(missingScript), async () => {
  const onTerminal = async (line: string, answer: string) => {
    await hv1.report(port(), { vms: [guideVm('52:54:00:00:00:14@blue', { segment: 'br1:20@99' })] });
    const command = [process.execPath, METADCTL, ...argsOf(line)].join(' ');
    const running = promisify(execFile)('script', ['-qc', command, '/dev/null']);
    running.child.stdin?.write(`${answer}\n`);
    return (await running).stdout;
  };
  const withdraw = 'gateway assign hv1 --withdraw blue';
  expect(await onTerminal(withdraw, 'n')).toMatch(
    /without metadata: "vm" on hv1.*y\/N.*nothing was changed/s,
  );
  expect(await onTerminal('gateway remove hv1', 'n')).toMatch(/1 NIC of running VMs.*nothing was changed/s);
  expect(await ctl(`${withdraw} --dry-run`)).toEqual(ended(0, /"vm" on hv1.*dry run/s));
  expect(await ctl(withdraw)).toEqual(ended(2, /"vm" on hv1.*pass --yes/s));
  expect((await fetchAssignment()).networks).toHaveLength(1);
  expect(await onTerminal(withdraw, 'y')).toMatch(/y\/N.*is stored/s);
  expect(await onTerminal('gateway assign hv1 --network blue=br1:20', 'n')).toContain('is stored');
});

test('a restore keeps 300 gateways of 100 networks and one of 4,000, and a newer gateway waits for an admin', async () => {
  const { gateways } = cluster.client([node]);
  const add = Array.from({ length: 4000 }, (_, i) => ({ network: `n${i}`, bridge: 'tn-0', vlan: i + 1 }));
  const names = Array.from({ length: 300 }, (_, i) => `many${i}`);
  for (const name of names)
    await gateways.add(name, {
      networks: [],
      managedBridges: ['tn-*'],
      publicKey: newGatewayKey().publicKey,
    });
  await gateways.assign({ gateways: names, add: add.slice(0, 100) });
  await gateways.assign({ gateways: ['hv1'], add });
  const { cluster: old, ...before } = await fetchAssignment();
  expect(before.networks).toHaveLength(4001);
  await ctl(`backup ${files}/backup`);
  node = 2;
  await cluster.add(node, ...tls.flags);
  await cluster.start(node, '--trust_backup', '--restore', `${files}/backup`);
  await untilLevel();
  expect(await fetchAssignment()).toMatchObject(before);
  expect((await cluster.client([node]).gateways.show('many299')).assigned).toHaveLength(100);
  await confirm({ cluster: old, revision: 99, waiting: ['br1:21 would lose green'] });
  expect((await ctl('check health')).output).toMatch(/would lose green.*gateway assign hv1 --accept/s);
  expect(await ctl('gateway assign hv1 --accept --timeout 1s')).toEqual(
    ended(5, /hv1 \(keeps its assignment from before a restore of the cluster\)/),
  );
  expect((await fetchAssignment()).replaces).toBe(old);
  await confirm();
  expect(await ctl('gateway assign hv1 --wait')).toEqual(ended(0, /applied by 1 gateway/));
});
