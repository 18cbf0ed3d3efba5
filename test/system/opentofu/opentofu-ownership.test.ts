import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Cluster, useCluster } from '../../harness/cluster.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { skipFor } from '../../runner/skips.ts';
import { ROOT } from '../shell.ts';
import { host, installProvider, missingTofu, resource, Workspace } from './workspace.ts';

// What a configuration owns, and what it leaves to others. `opentofu-refactor` has random cases.

const RECORDINGS = join(ROOT, 'integrations/testdata/releases');

const cluster = useCluster();
vi.setConfig({ testTimeout: 600_000 });
let env: NodeJS.ProcessEnv;

const open = (configuration: string) => Workspace.open(cluster.scratch('state'), env, configuration);
const version = async (): Promise<number> => versionOf(await cluster.manage(1, 'GET', '/v1/fleet'));
const read = async (path: string) => json(await cluster.manage(1, 'GET', path));
const data = (label: string, path: string, more = '') =>
  resource('metad_data', `path = "${path}"\nvalue = { a = 1 }\n${more}`, label);
const importing = (to: string, id: string) => `import {\nto = ${to}\nid = "${id}"\n}\n`;
const forgetting = (from: string) => `removed {\nfrom = ${from}\nlifecycle { destroy = false }\n}\n`;

async function write(method: string, path: string, body?: unknown): Promise<void> {
  expect(await cluster.manage(1, method, path, body)).toMatchObject({ status: 200 });
}

/** Resolves to the output of the plan. */
async function refusalOf(tofu: Workspace, configuration: string): Promise<string> {
  tofu.write(configuration);
  return await tofu.fails('plan');
}

async function expectNoWrite(tofu: Workspace, configuration: string): Promise<void> {
  const before = await version();
  tofu.write(configuration);
  await tofu.apply();
  await tofu.expectEmptyPlan();
  expect(await version()).toBe(before);
}

describe('the provider', skipFor(missingTofu), () => {
  beforeAll(async () => {
    await cluster.form(1);
    const endpoints = `127.0.0.1:${cluster.node(1).ports.manage}`;
    env = { ...(await installProvider(cluster.scratch('home'))), METADCTL_ENDPOINTS: endpoints };
  });

  test('takes a host from the machine that has its lease in the earlier network', async () => {
    const headers = { 'X-Metad-Network': 'red', 'X-Forwarded-For': '10.1.0.5' };
    const guest = () => send({ port: cluster.node(1).ports.metadata, path: '/self/node/secret', headers });
    const tenant = (name: string) =>
      host('moving', `networks = ["${name}"]\ntenant = "${name}"\ndata = { secret = "of ${name}" }`);
    await write('PUT', '/v1/networks/red', { proxies: ['127.0.0.1'] });
    const tofu = await open(tenant('red'));
    await tofu.apply();
    await write('PUT', '/v1/hosts/moving/addresses/10.1.0.5@red');
    expect((await guest()).text).toContain('of red');
    tofu.write(tenant('blue'));
    expect(await tofu.apply()).toContain('its addresses there are released: red');
    expect((await guest()).text).not.toContain('of blue');
    expect(await read('/v1/hosts/moving')).toMatchObject({ addresses: [], networks: ['blue'] });
    await tofu.expectEmptyPlan();
  });

  test("moves a host's data to a metad_data and back, without a write", async () => {
    const web = (more: string) => host('web', `addresses = ["10.2.0.1"]\n${more}`);
    const tofu = await open(web('data = { a = 1 }'));
    await tofu.apply();
    const apart = web('') + data('web', '/nodes/web') + importing('metad_data.web', '/nodes/web');
    expect(await refusalOf(tofu, apart)).toContain('import it as "web/without-data"');
    await tofu.ok('state', 'rm', 'metad_host.web');
    await expectNoWrite(tofu, apart + importing('metad_host.web', 'web/without-data'));
    expect(await refusalOf(tofu, web('data = { a = 1 }'))).toContain('passes from one resource to another');
    await expectNoWrite(tofu, web('data = { a = 1 }') + forgetting('metad_data.web'));
  });

  test('splits and merges data, without a write', async () => {
    const whole = resource('metad_data', 'path = "/split"\nvalue = { b = { a = 1 }, c = { a = 1 } }');
    const parts = data('b', '/split/b') + data('c', '/split/c');
    const tofu = await open(whole);
    await tofu.apply();
    expect(await refusalOf(tofu, parts)).toContain('passes from one resource to another');
    const imports = importing('metad_data.b', '/split/b') + importing('metad_data.c', '/split/c');
    await expectNoWrite(tofu, parts + imports + forgetting('metad_data.it'));
    const forgotten = forgetting('metad_data.b') + forgetting('metad_data.c');
    await expectNoWrite(tofu, whole + forgotten + importing('metad_data.it', '/split'));
  });

  test.for(['ignore_changes = all', 'ignore_changes = [boot_files]', ''])(
    'imports a host without touching the files and data that its configuration lacks: %s',
    async (lifecycle) => {
      const document = { addresses: ['10.3.0.1'], data: { a: 1 }, cloudInit: { 'user-data': '#!/bin/sh' } };
      await write('PUT', '/v1/hosts/found', document);
      const configuration = host('found', `addresses = ["10.3.0.1"]\nlifecycle {\n${lifecycle}\n}`);
      await expectNoWrite(await open(configuration), configuration + importing('metad_host.found', 'found'));
    },
  );

  test('with ignore_changes = all, keeps write-only files and those of others', async () => {
    const files = 'boot_files_wo = { user-data = "#!/bin/sh" }';
    const configuration = host('ignored', `addresses = []\n${files}\nlifecycle { ignore_changes = all }`);
    const tofu = await open(configuration);
    await tofu.apply();
    await write('PATCH', '/v1/hosts/ignored', { cloudInit: { 'vendor-data': '#!/bin/sh' } });
    await expectNoWrite(tofu, configuration);
  });

  test('removes no host whose successor the cluster would refuse', async () => {
    const named = (name: string, more = 'addresses = ["10.4.0.1"]') =>
      resource('metad_host', `name = "${name}"\ndata = { a = 1 }\n${more}`);
    await write('PUT', '/v1/hosts/taken', { addresses: ['10.4.0.2'] });
    const tofu = await open(named('web-1'));
    await tofu.apply();
    for (const [configuration, message] of [
      [named('web-1 '), '"web-1 " is not a host name'],
      [named('taken'), 'it already exists'],
      [named('web-2', 'addresses = ["10.4.0.2"]'), 'belongs to the host "taken"'],
      [named('web-2', 'addresses = []\nboot_files = { meta-data = "[" }'), 'meta-data'],
    ] as const)
      expect(await refusalOf(tofu, configuration)).toContain(message);

    tofu.write(named('web-2'));
    await tofu.plan();
    await write('PUT', '/v1/data/nodes/web-2', 'theirs');
    expect(await tofu.fails('apply', 'saved')).toContain(
      'the resource was not removed, because the host "web-2" could not',
    );
    expect(await read('/v1/data/nodes/web-1')).toEqual({ a: '1' });
  });

  test('replaces a tainted resource beside a removal', async () => {
    const tofu = await open(data('tainted', '/tainted') + data('other', '/other'));
    await tofu.apply();
    await tofu.ok('taint', 'metad_data.tainted');
    tofu.write(data('tainted', '/tainted'));
    expect(await tofu.apply()).toContain('1 added, 0 changed, 2 destroyed');
  });

  describe('with another key', () => {
    /** One resource of each kind. `late` makes their keys unknown in the plan. */
    const keyed = (number: number | 'late', input = 0) => {
      const key = (text: string) =>
        `format("${text}", ${number === 'late' ? 'terraform_data.it.output' : number})`;
      return (
        resource('terraform_data', `input = ${input}`) +
        resource('metad_data', `path = ${key('/key-%d')}\nvalue = "mine"`) +
        resource('metad_host', `name = ${key('key-%d')}\naddresses = ["10.6.0.1"]\ndata = "mine"`) +
        resource('metad_network', `name = ${key('key-%d')}`) +
        resource('metad_range', `range = ${key('10.7.%d.0/24')}\nmapping = { a = "/mine" }`)
      );
    };
    const routes = (n: number) =>
      [
        `data/key-${n}`,
        `hosts/key-${n}`,
        `data/nodes/key-${n}`,
        `networks/key-${n}`,
        `ranges/10.7.${n}.0/24`,
      ].map((route) => `/v1/${route}`);
    async function expectOnlyAt(number: number, not: number): Promise<void> {
      for (const [n, status] of [[number, 200] as const, [not, 404] as const])
        for (const route of routes(n))
          expect(await cluster.manage(1, 'GET', route), route).toMatchObject({ status });
    }
    let tofu: Workspace;

    beforeAll(async () => {
      await write('PUT', '/v1/data/key-9', 'theirs');
      await write('PUT', '/v1/hosts/key-9', { addresses: [] });
      await write('PUT', '/v1/networks/key-9', {});
      await write('PUT', '/v1/ranges/10.7.9.0/24', { mapping: { a: '/theirs' } });
      tofu = await open(keyed(1));
      await tofu.apply();
    }, 600_000);

    test('keeps tainted resources whose new keys are taken or unknown, and replaces them otherwise', async () => {
      for (const kind of ['data', 'host', 'network', 'range']) await tofu.ok('taint', `metad_${kind}.it`);
      const before = await version();
      for (const configuration of [keyed(9), keyed('late', 9)]) {
        tofu.write(configuration);
        expect(
          (await tofu.fails('apply', '-auto-approve')).match(/the resource was not removed, because/g),
        ).toHaveLength(4);
        expect(await version()).toBe(before);
      }
      tofu.write(keyed(2));
      expect(await tofu.apply()).toContain('4 destroyed');
      await expectOnlyAt(2, 1);
    });

    test('that is unknown in the plan, removes nothing unless that key is free', async () => {
      const before = await version();
      tofu.write(keyed('late', 9));
      expect(await tofu.fails('plan', '-replace=metad_data.it')).toContain(
        "can't be checked before the old resource is removed",
      );
      expect((await tofu.fails('apply', '-auto-approve')).match(/it already exists/g)).toHaveLength(4);
      tofu.write(keyed('late', 2));
      await tofu.apply();
      expect(await version()).toBe(before);
      tofu.write(keyed('late', 3));
      expect(await tofu.apply()).toContain('0 added, 5 changed, 0 destroyed');
      await expectOnlyAt(3, 2);
      await tofu.expectEmptyPlan();
    });
  });

  test('plans new resources for a cluster that does not run yet', async () => {
    await cluster.add(2);
    const endpoints = `endpoints = ["127.0.0.1:${cluster.node(2).ports.manage}"]`;
    const tofu = await open(`provider "metad" {\n${endpoints}\ntimeout = "1s"\n}\n${data('it', '/early')}`);
    expect(await tofu.plan()).toContain('the planned writes were not validated');
  });

  const releases = globSync('*/provider', { cwd: RECORDINGS }).map(dirname);
  test.for(releases)('opens a state of %s with an empty plan, and continues from it', async (release) => {
    const recording = join(RECORDINGS, release, 'provider');
    const restored = new Cluster();
    onTestFinished(() => restored.close());
    const backup = join(restored.scratch('backup'), 'cluster.backup');
    writeFileSync(backup, gunzipSync(readFileSync(join(recording, 'cluster.backup.gz'))));
    await restored.add(1);
    await restored.start(1, '--trust_backup', '--restore', backup);
    const stored = async (path: string) => json(await restored.manage(1, 'GET', path));
    expect(await restored.manage(1, 'PUT', '/v1/hosts/leased/addresses/52:54:00:00:05:02@old')).toMatchObject(
      {
        status: 200,
      },
    );

    const folder = restored.scratch('state');
    for (const file of ['resources.tf', 'terraform.tfstate'])
      cpSync(join(recording, file), join(folder, file));
    const endpoints = { METADCTL_ENDPOINTS: `127.0.0.1:${restored.node(1).ports.manage}` };
    const tofu = await Workspace.open(folder, { ...env, ...endpoints }, '');
    await tofu.ok('plan', '-detailed-exitcode', '-refresh=false');
    await tofu.expectEmptyPlan();
    writeFileSync(join(folder, 'terraform.tfvars'), 'release = 2\n');
    expect(await tofu.apply()).toContain('0 added, 5 changed, 0 destroyed');
    expect(await stored('/v1/hosts/leased')).toMatchObject({
      addresses: ['10.5.0.2@old'],
      macs: ['52:54:00:00:05:02@old'],
    });
    await tofu.expectEmptyPlan();

    const held = resource('metad_network', 'name = "lan"\nhold_unregistered = true', 'lan');
    tofu.write(held + host('nic', 'macs = ["52-54-00-00-05-0A@lan"]'));
    await tofu.apply();
    expect(await stored('/v1/hosts/nic')).toMatchObject({ addresses: [], macs: ['52:54:00:00:05:0a@lan'] });
    expect(await stored('/v1/networks/lan')).toMatchObject({ holdUnregistered: true });
    await tofu.expectEmptyPlan();
  });
});
