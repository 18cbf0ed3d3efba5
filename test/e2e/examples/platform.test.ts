import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { ROOT } from '../../runner/parts.ts';

// Runs each command of examples/platform twice, against a real node. The test plays the gateway. The tests build on each other.

const cluster = useCluster();
const files = cluster.scratch('files');
const tls = await writeManageCertificate(cluster.scratch('tls'));
const USER_DATA = '#cloud-config\ntimezone: UTC\n';
let gateway: TestGateway;

const port = () => cluster.node(1).ports.manage;
const uuidOf = (vm: number) => `7c9e6679-7425-40de-944b-00000000000${vm}`;
const macOf = (vm: number) => `52:54:00:00:00:0${vm}`;

function start(...args: string[]): ScriptProcess {
  const env = { MANAGE: `https://127.0.0.1:${port()}`, NODE_EXTRA_CA_CERTS: tls.ca };
  const platform = new ScriptProcess(join(ROOT, 'examples/platform/platform.ts'), args, env);
  onTestFinished(() => platform.signal('SIGKILL'));
  return platform;
}

/** The gateway applies its assignment meanwhile. */
async function run(...args: string[]): Promise<[code: number | null, output: string]> {
  const platform = start(...args);
  const { code } = await waitUntil(async () => {
    const { text } = await gateway.ask(port(), { headers: { 'X-Metad-Gateway-Query': 'assignment' } });
    const { cluster: id, revision } = JSON.parse(text);
    await gateway.report(port(), { assignment: { cluster: id, revision } });
    return platform.exit;
  }, `the end of ${args[0]}`);
  return [code, platform.log.trim()];
}

/** Returns the name of the VM's host. */
async function boot(vm: number): Promise<string> {
  const headers = {
    'X-Metad-Gateway-Segment': 'vmbr1:20',
    'X-Metad-Gateway-Vm': `web-${vm}`,
    'X-Metad-Gateway-Uuid': uuidOf(vm),
  };
  const request = { nic: `${macOf(vm)}@red`, path: '/openstack/latest/user_data', headers };
  expect(await gateway.ask(port(), request)).toMatchObject({ status: 200, text: USER_DATA });
  return (await cluster.client().hosts.page({ instanceId: uuidOf(vm) })).items[0]?.name ?? '';
}

beforeAll(async () => {
  await cluster.add(1, ...tls.flags);
  await cluster.form(1);
  const [file, endpoint] = [join(files, 'hv1.yaml'), `https://127.0.0.1:${port()}`];
  const flags = ['--managed-bridges', 'vmbr1', '--out', file, '--endpoints', endpoint, '--ca', tls.ca];
  await metadctlOk('gateway', 'add', 'hv1', ...flags);
  gateway = await TestGateway.fromFile(file);
});

afterAll(() => gateway.hangUp());

test('add-tenant can be repeated, and takes no VLAN from another tenant', async () => {
  const file = join(files, 'user-data');
  writeFileSync(file, USER_DATA);
  const add = (tenant: string) => run('add-tenant', tenant, 'vmbr1', '20', file);
  expect(await add('red')).toEqual([0, 'red is assigned to hv1']);
  const version = await cluster.version(1);
  expect(await add('red')).toEqual([0, 'red is assigned to hv1']);
  expect(await cluster.version(1)).toBe(version);
  expect(await add('blue')).toEqual([1, expect.stringContaining('red')]);
});

test('add-tenant takes over no network or profile of the operator', async () => {
  await cluster.client().networks.patch('lan', { holdUnregistered: true });
  await cluster.client().profiles.put('base', { cloudInit: { 'user-data': '#!/bin/sh' } });
  const version = await cluster.version(1);
  for (const name of ['lan', 'base'])
    expect(await run('add-tenant', name, 'vmbr1', '30', join(files, 'user-data'))).toEqual([
      1,
      expect.stringContaining('does not belong'),
    ]);
  expect(await cluster.version(1)).toBe(version);
});

test('a late retry of a job changes nothing', async () => {
  const add = (job: string) => run('add-vm', job, 'red', 'red-db', uuidOf(9), macOf(9));
  const remove = () => run('remove-vm', 'job-2', 'red-db');
  expect(await add('job-1')).toEqual([0, 'added red-db']);
  expect(await remove()).toEqual([0, 'removed red-db']);
  expect(await add('job-1')).toEqual([0, 'job-1 was done before']);
  expect(await add('job-3')).toEqual([0, 'added red-db']);
  expect(await remove()).toEqual([0, 'job-2 was done before']);
  expect(await boot(9)).toBe('red-db');
});

test('follow lists, follows enrollments, and resumes after a crash', async () => {
  const file = join(files, 'inventory.json');
  const stored = () => Object.keys(JSON.parse(readFileSync(file, 'utf8')).hosts);
  const untilStored = (host: string) => waitUntil(() => existsSync(file) && stored().includes(host), host);
  const listed = await boot(1);
  const first = start('follow', file);
  await untilStored(listed);
  const followed = await boot(2);
  await untilStored(followed);
  await first.end('SIGKILL');
  expect(first.log).toBe(
    `enrolled ${listed} of red: "web-1"\nlisted all hosts\nenrolled ${followed} of red: "web-2"\n`,
  );

  await cluster.client().hosts.delete(listed);
  const missed = await boot(3);
  const second = start('follow', file);
  await untilStored(missed);
  await second.end('SIGKILL');
  expect(second.log).toBe(`gone ${listed}\nenrolled ${missed} of red: "web-3"\n`);
  expect(stored()).toEqual([followed, missed]);
});
