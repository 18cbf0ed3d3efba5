import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PROVIDER_SOURCE } from '../../../release/provider.ts';
import { VERSION } from '../../../release/workspace.mjs';
import { useCluster } from '../../harness/cluster.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';
import { install } from '../debian.ts';
import { RELEASE, sh } from '../shell.ts';
import { HOST_KEY, runPage } from './page.ts';
import { relay } from './relay.ts';
import { host, installProvider, missingTofu, resource, Workspace } from './workspace.ts';

// The real `tofu` with the released provider. It finds that in a filesystem mirror, and asks no registry.

const cluster = useCluster();
vi.setConfig({ testTimeout: 600_000, hookTimeout: 720_000 });

let env: NodeJS.ProcessEnv;
const endpointOf = (id: number): string => `127.0.0.1:${cluster.node(id).ports.manage}`;
const open = (configuration: string) => Workspace.open(cluster.scratch('state'), env, configuration);
const version = async (): Promise<number> => versionOf(await cluster.manage(1, 'GET', '/v1/fleet'));

/** Null if the path is missing. */
async function read(path: string): Promise<Record<string, unknown> | null> {
  const reply = await cluster.manage(1, 'GET', path);
  return reply.status === 404 ? null : (json(reply) as Record<string, unknown>);
}

async function write(method: string, path: string, body?: unknown): Promise<void> {
  expect(await cluster.manage(1, method, path, body)).toMatchObject({ status: 200 });
}

function fileOf(host: string, name: string): Promise<Buffer> {
  return fetch(`http://${endpointOf(1)}/v1/hosts/${host}/files/${name}`).then(async (reply) =>
    Buffer.from(await reply.arrayBuffer()),
  );
}

const BINARY = gzipSync('#cloud-config\npackages: [nginx]\n');

interface Story {
  readonly type: string;
  readonly id: string;
  readonly path: string;
  /** Attributes, and what the API then shows at `path`. */
  readonly created: readonly [string, object];
  /** It leaves attributes out, which get their defaults. */
  readonly updated: readonly [string, object];
  /** A write of somebody else, and a word of it that the plan shows. */
  readonly drift: readonly [method: string, body: object, shown: string];
}

const STORIES: readonly Story[] = [
  {
    type: 'metad_data',
    id: '/apps/a b%',
    path: '/v1/data/apps/a%20b%25',
    created: [
      `path = "/apps/a b%"
       value = {
         port = 8080, ratio = 0.1, large = 12345678901234567890123, negative = -1e3, on = true, padded = "007"
         list = range(12), nested = [{ a = null }, [], "x"], set = toset(["b", "a"]), map = tomap({ k = "v" })
         blank = "", none = null, no_items = [], no_keys = {}, "ü" = "line\\n\\t<é>"
       }`,
      {
        ...{ port: '8080', ratio: '0.1', large: '12345678901234567890123', negative: '-1000', on: 'true' },
        padded: '007',
        list: Object.fromEntries(Array.from({ length: 12 }, (_, i) => [i, `${i}`])),
        ...{ nested: { 0: { a: '' }, 2: 'x' }, set: { 0: 'a', 1: 'b' }, map: { k: 'v' } },
        ...{ blank: '', none: '', ü: 'line\n\t<é>' },
      },
    ],
    updated: [
      `path = "/apps/a b%"
       value = { port = 8081, list = [1.5, "x"], on = false, blank = "" }`,
      { port: '8081', list: { 0: '1.5', 1: 'x' }, on: 'false', blank: '' },
    ],
    // A state can't hold this text: OpenTofu composes its two characters.
    drift: ['PUT', { extra: 'e\u0301' }, 'extra'],
  },
  {
    type: 'metad_network',
    id: 'green',
    path: '/v1/networks/green',
    created: [
      `name = "green"
       proxies = ["10.0.9.2", "10.0.9.16/28"]
       max_lag = 2.5
       session = "reported"
       neutron = true`,
      {
        ...{ name: 'green', proxies: ['10.0.9.16/28', '10.0.9.2'], maxLag: 2.5 },
        ...{ session: 'reported', neutron: true, reports: false },
      },
    ],
    updated: [
      `name = "green"
       max_lag = 0.1
       reports = true`,
      { name: 'green', proxies: [], maxLag: 0.1, session: null, neutron: false, reports: true },
    ],
    drift: ['PUT', { proxies: ['10.0.9.9', '10.0.9.9'], maxLag: 0 }, '10.0.9.9'],
  },
  {
    type: 'metad_range',
    id: 'FD00:8::/64@green',
    path: '/v1/ranges/fd00:8::/64@green',
    created: [
      `range = "FD00:8::/64@green"
       mapping = { config = ["/sites/a", "/roles/web"], more = { dns = "/dns" }, empty = {} }
       rules = { "/sites/a" = "allow", "/sites/a/key/" = "forbid" }`,
      {
        range: 'fd00:8::/64@green',
        mapping: { config: ['/sites/a', '/roles/web'], more: { dns: '/dns' } },
        rules: [
          { path: '/sites/a', mode: 1 },
          { path: '/sites/a/key', mode: 0 },
        ],
      },
    ],
    updated: [
      `range = "FD00:8::/64@green"
       mapping = { config = ["/sites/b"] }
       rules = {}`,
      { range: 'fd00:8::/64@green', mapping: { config: ['/sites/b'] }, rules: [] },
    ],
    drift: ['PUT', { mapping: { config: '/sites/c' } }, '/sites/c'],
  },
  {
    type: 'metad_profile',
    id: 'shared',
    path: '/v1/profiles/shared',
    created: [
      `name = "shared"
       tenant = "shop"
       data = { cores = 4, keys = ["a", "b"] }
       boot_files = { meta-data = "zone: a\\n" }
       boot_files_base64 = { user-data = "${BINARY.toString('base64')}" }`,
      { name: 'shared', tenant: 'shop', files: ['meta-data', 'user-data'], hosts: 0 },
    ],
    updated: [
      `name = "shared"
       data = { cores = 8, keys = ["a"] }
       boot_files_base64_wo = { user-data = "${BINARY.toString('base64')}" }`,
      { name: 'shared', files: ['user-data'], hosts: 0 },
    ],
    drift: [
      'PUT',
      { tenant: 'other', takeData: true, cloudInit: { 'vendor-data': '#!/bin/by-hand' } },
      'vendor-data',
    ],
  },
  {
    type: 'metad_host',
    id: 'full',
    path: '/v1/hosts/full',
    created: [
      `name = "full"
       addresses = ["10.1.0.1@default", "FD00:0::1", "10.1.0.1@green"]
       networks = ["spare", "green"]
       tenant = "shop"
       mapping = { node = "/nodes/full", config = ["/sites/a", "/roles/web"] }
       rules = { "/nodes/full" = "allow" }
       data = { cores = 4, keys = ["a", "b"], blank = "", no_items = [] }
       session = "required"
       identity = { audiences = ["vault", "aws"], claims = { role = "web" } }
       boot_files = { meta-data = "local-hostname: full\\n", vendor-data = "", network-config = null }
       boot_files_base64 = { user-data = "${BINARY.toString('base64')}" }`,
      {
        ...{ name: 'full', id: expect.any(String), instanceId: expect.any(String), differs: {} },
        ...{ addresses: ['10.1.0.1', '10.1.0.1@green', 'fd00::1'], networks: ['default', 'green', 'spare'] },
        ...{ tenant: 'shop', session: 'required', files: ['meta-data', 'user-data', 'vendor-data'] },
        mapping: { node: '/nodes/full', config: ['/sites/a', '/roles/web'] },
        rules: [{ path: '/nodes/full', mode: 1 }],
        identity: { audiences: ['aws', 'vault'], claims: { role: 'web' } },
      },
    ],
    updated: [
      `name = "full"
       addresses = ["10.1.0.2@green"]
       data = { cores = 8, keys = ["a"] }
       boot_files_base64_wo = { user-data = "${BINARY.toString('base64')}" }`,
      {
        ...{ name: 'full', id: expect.any(String), instanceId: expect.any(String), differs: {} },
        ...{ addresses: ['10.1.0.2@green'], networks: ['green'], files: ['user-data'] },
        ...{ mapping: { node: '/nodes/full' }, rules: null },
      },
    ],
    drift: [
      'PATCH',
      {
        tenant: 'other',
        takeData: true,
        addresses: ['10.1.0.3'],
        rules: [],
        session: 'off',
        identity: { audiences: ['x'] },
      },
      '10.1.0.3',
    ],
  },
];

describe('the provider, with three nodes', skipFor(missingTofu), () => {
  beforeAll(async () => {
    await cluster.form(3);
    const endpoints = cluster.ids.map(endpointOf).join(',');
    env = { ...(await installProvider(cluster.scratch('home'))), METADCTL_ENDPOINTS: endpoints };
  });

  describe.each(STORIES)('$type', ({ type, id, path, created, updated, drift: [method, body, shown] }) => {
    let tofu: Workspace;

    test('is created, and the second plan is empty', async () => {
      tofu = await open(resource(type, created[0]));
      await tofu.apply();
      expect(await read(path)).toEqual(created[1]);
      await tofu.expectEmptyPlan();
    });

    test('is not taken over by another state', async () => {
      const other = await open(resource(type, updated[0]));
      expect(await other.fails('apply', '-auto-approve')).toMatch(/exists\. Nothing was written.*import it/);
      expect(await read(path)).toEqual(created[1]);
    });

    test('is imported in another spelling without a change in the cluster', async () => {
      const other = await open(`${resource(type, created[0])}import {\nto = ${type}.it\nid = "${id}"\n}`);
      const before = await version();
      expect(await other.apply()).toContain('1 imported, 0 added');
      expect(await version()).toBe(before);
      await other.expectEmptyPlan();
    });

    test('is updated in place', async () => {
      const { id, instanceId } = (await read(path)) ?? {};
      tofu.write(resource(type, updated[0]));
      expect(await tofu.apply()).toContain('0 added, 1 changed, 0 destroyed');
      expect(await read(path)).toEqual({ ...updated[1], id, instanceId });
      await tofu.expectEmptyPlan();
    });

    test('shows drift, which an apply takes back', async () => {
      await write(method, path, body);
      expect(await tofu.plan()).toContain(shown);
      await tofu.apply('saved');
      expect(await read(path)).toEqual(updated[1]);
      await tofu.expectEmptyPlan();
    });

    test('keeps a change that was made after the plan of an update or a destroy', async () => {
      tofu.write(resource(type, created[0]));
      for (const options of [[], ['-destroy']]) {
        await tofu.ok('plan', '-out=saved', ...options);
        await write(method, path, body);
        const changed = await version();
        expect(await tofu.fails('apply', 'saved')).toContain(
          'these attributes changed in the cluster after the plan was created',
        );
        expect(await version()).toBe(changed);
        tofu.write(resource(type, updated[0]));
        await tofu.apply();
      }
    });

    test('keeps a change that is made just before its write arrives', async () => {
      let changed = 0;
      const beforeWrite = async () => {
        await write(method, path, body);
        changed = await version();
      };
      using late = await relay(cluster.node(2).ports.manage, { beforeWrite });
      tofu.write(`provider "metad" {\nendpoints = ["${late.endpoint}"]\n}\n${resource(type, created[0])}`);
      expect(await tofu.fails('apply', '-auto-approve')).toContain(
        'these attributes changed in the cluster after the plan was created',
      );
      expect(await version()).toBe(changed);
    });

    test('is made again if somebody removes it', async () => {
      tofu.write(resource(type, updated[0]));
      // This reverts the drift. A new resource must not get the data of the other tenant.
      await tofu.apply();
      await write('DELETE', path);
      expect(await tofu.apply()).toContain('1 added');
      expect(await read(path)).toEqual(updated[1]);
    });

    test('is imported with an empty plan, and destroyed', async () => {
      await tofu.ok('state', 'rm', `${type}.it`);
      await tofu.ok('import', `${type}.it`, id);
      await tofu.expectEmptyPlan();
      await tofu.ok('destroy', '-auto-approve');
      expect(await read(path)).toBeNull();
      expect(await read('/v1/data')).toEqual({});
      expect(await tofu.fails('import', `${type}.it`, id)).toContain('it does not exist');
    });

    test('is written once if the answer to each write is lost', async () => {
      const statuses: number[] = [];
      using lossy = await relay(cluster.node(2).ports.manage, {
        losesAnswer: (one) => statuses.push(one) > 0,
      });
      const provider = `provider "metad" {\nendpoints = ["${lossy.endpoint}", "${endpointOf(3)}"]\n}\n`;
      const before = await version();
      for (const configuration of [resource(type, created[0]), resource(type, updated[0]), '']) {
        tofu.write(provider + configuration);
        await tofu.apply();
      }
      expect(new Set(statuses)).toEqual(new Set([200]));
      expect(await version()).toBe(before + 3);
    });
  });

  test('a value can become empty, a string and a list', async () => {
    const tofu = await open('');
    for (const [value, stored] of [
      ['[]', null],
      ['""', ''],
      ['{}', null],
      ['["a"]', { 0: 'a' }],
      ['5', '5'],
      ['{ a = {} }', null],
    ] as const) {
      tofu.write(resource('metad_data', `path = "/shape"\nvalue = ${value}`));
      await tofu.apply();
      expect(await read('/v1/data/shape')).toEqual(stored);
      await tofu.expectEmptyPlan();
    }
    await tofu.ok('destroy', '-auto-approve');
  });

  test('takes values that are known only in the apply', async () => {
    const configuration = (last: number) =>
      resource('terraform_data', `input = "${last}"`) +
      host(
        'late',
        `addresses = ["10.2.0.\${terraform_data.it.output}"]
         mapping = { role = "/roles/\${terraform_data.it.output}" }
         data = { last = terraform_data.it.output, first = 10 }
         boot_files = { user-data = "#!/bin/echo \${terraform_data.it.output}" }`,
      );
    const tofu = await open(configuration(1));
    await tofu.apply();
    tofu.write(configuration(2));
    expect(await tofu.plan()).not.toMatch(/instance_id += "\S+ -> \(known/);
    await tofu.apply('saved');
    expect(await read('/v1/hosts/late')).toMatchObject({
      addresses: ['10.2.0.2'],
      mapping: { role: '/roles/2' },
    });
    expect(await read('/v1/data/nodes/late')).toEqual({ last: '2', first: '10' });
    await tofu.expectEmptyPlan();
  });

  test('an update leaves alone what ignore_changes names', async () => {
    const configuration = (word: string) =>
      host(
        'seeded',
        `addresses = ["10.2.1.1"]
         rules = { "/${word}" = "allow" }
         data = { a = 1 }
         boot_files = { user-data = "#!/bin/echo ${word}" }
         lifecycle { ignore_changes = [addresses, data, boot_files] }`,
      ) +
      resource(
        'metad_network',
        `name = "seeded"\nmax_lag = ${word.length}\nlifecycle { ignore_changes = [reports] }`,
      );
    const tofu = await open(configuration('first'));
    await tofu.apply();
    await write('PUT', '/v1/data/nodes/seeded/b', 'theirs');
    await write('PUT', '/v1/hosts/seeded/addresses/10.2.1.2');
    await write('PUT', '/v1/networks/seeded', { maxLag: 5, reports: true });
    tofu.write(configuration('second'));
    await tofu.apply();
    expect(await read('/v1/hosts/seeded')).toMatchObject({
      addresses: ['10.2.1.1', '10.2.1.2'],
      rules: [{ path: '/second', mode: 1 }],
    });
    expect(await read('/v1/data/nodes/seeded')).toEqual({ a: '1', b: 'theirs' });
    expect(String(await fileOf('seeded', 'user-data'))).toBe('#!/bin/echo first');
    expect(await read('/v1/networks/seeded')).toMatchObject({ maxLag: 6, reports: true });
    await tofu.expectEmptyPlan();
  });

  test('an ignored file that the state lacks is neither removed nor replaced', async () => {
    const ignoring = (attribute: string, word: string) =>
      host(
        'ignored',
        `addresses = ["10.2.1.3"]
         ${attribute} = { user-data = "#!/bin/echo ${word}" }
         lifecycle { ignore_changes = [${attribute}] }`,
      );
    const tofu = await open(ignoring('boot_files_wo', 'first'));
    await tofu.apply();
    const before = await version();
    for (const attribute of ['boot_files_wo', 'boot_files']) {
      tofu.write(ignoring(attribute, 'second'));
      expect(await tofu.fails('apply', '-auto-approve')).toContain("ignore_changes can't keep user-data");
    }
    expect(await version()).toBe(before);
  });

  test('two states claim one address: the second fails, and names the owner', async () => {
    await (await open(host('first', 'addresses = ["10.3.0.1@red"]'))).apply();
    const second = await open(host('second', 'addresses = ["10.3.0.1@red"]\ndata = { a = 1 }'));
    const output = await second.fails('apply', '-auto-approve');
    expect(output).toContain('10.3.0.1@red belongs to the host "first". Nothing was written');
    expect([await read('/v1/hosts/second'), await read('/v1/data/nodes/second')]).toEqual([null, null]);
    expect(await read('/v1/hosts/first')).toMatchObject({ addresses: ['10.3.0.1@red'] });
  });

  test('one apply passes an address on to a new resource', async () => {
    const tofu = await open(host('old', 'addresses = ["10.3.0.2"]'));
    await tofu.apply();
    tofu.write(host('new', 'addresses = ["10.3.0.2"]'));
    expect(await tofu.apply()).toContain('1 added, 0 changed, 1 destroyed');
  });

  test('another name replaces a host, with its data', async () => {
    const named = (name: string) =>
      resource('metad_host', `name = "${name}"\naddresses = ["10.3.0.4"]\ndata = { a = 1 }`);
    const tofu = await open(named('before'));
    await tofu.apply();
    tofu.write(named('after'));
    expect(await tofu.apply()).toContain('1 added, 0 changed, 1 destroyed');
    expect([await read('/v1/data/nodes/before'), await read('/v1/data/nodes/after')]).toEqual([
      null,
      { a: '1' },
    ]);
    await tofu.expectEmptyPlan();
  });

  test('a host of the same name that somebody else has added is neither changed nor removed', async () => {
    const tofu = await open(host('reborn', 'addresses = ["10.3.0.3"]'));
    await tofu.apply();
    await tofu.ok('plan', '-destroy', '-out=destroy');
    await write('DELETE', '/v1/hosts/reborn');
    await write('PUT', '/v1/hosts/reborn', { addresses: ['10.3.0.3'] });
    const added = await version();
    await tofu.apply('destroy');
    expect(await tofu.fails('apply', '-auto-approve')).toContain('it already exists');
    expect(await version()).toBe(added);
  });

  test("a host leaves others' data alone, and owns only those that it was given", async () => {
    await write('PUT', '/v1/data/nodes/shared', { secret: 's' });
    const withData = (data: string) => host('shared', `addresses = ["10.4.0.1"]\n${data}`);
    const tofu = await open(withData('data = { a = 1 }'));
    expect(await tofu.fails('apply', '-auto-approve')).toContain(
      '/nodes/shared already contains different data',
    );
    tofu.write(withData(''));
    await tofu.apply();
    await tofu.ok('state', 'rm', 'metad_host.shared');
    await tofu.ok('import', 'metad_host.shared', 'shared/without-data');
    await tofu.expectEmptyPlan();
    await tofu.ok('destroy', '-auto-approve');
    expect(await read('/v1/data/nodes/shared')).toEqual({ secret: 's' });

    tofu.write(withData('data = { secret = "s" }'));
    expect(await tofu.apply()).toContain('Warning: /nodes/shared already contained the configured data');
    await write('PUT', '/v1/data/nodes/shared/more', 'm');
    expect(await tofu.plan()).toContain('- more = "m"');
    using late = await relay(cluster.node(2).ports.manage, {
      beforeWrite: () => write('PUT', '/v1/data/nodes/shared/later', 'l'),
    });
    tofu.write(`provider "metad" {\nendpoints = ["${late.endpoint}"]\n}\n`);
    expect(await tofu.fails('apply', '-auto-approve')).toContain(
      'these attributes changed in the cluster after the plan was created: data',
    );
    tofu.write(withData(''));
    await tofu.apply();
    expect(await read('/v1/data/nodes/shared')).toBeNull();
  });

  test('leaves the addresses from DHCP alone, also those that come or go after the plan', async () => {
    const leased = (more: string) => host('leased', `networks = ["red"]\n${more}`);
    const tofu = await open(leased(''));
    await tofu.apply();
    tofu.write(leased('rules = { "/b" = "allow", "/a" = "forbid" }'));
    await tofu.plan();
    await write('PUT', '/v1/hosts/leased/addresses/10.5.0.1@red');
    await tofu.apply('saved');
    expect(await read('/v1/hosts/leased')).toMatchObject({ addresses: ['10.5.0.1@red'], networks: ['red'] });
    await tofu.expectEmptyPlan();

    tofu.write(host('leased', 'addresses = ["10.5.0.2@red"]'));
    expect(await tofu.fails('apply', '-auto-approve')).toContain('the host has the address 10.5.0.1@red');
    tofu.write(leased('addresses = ["10.5.0.1@red"]'));
    await tofu.apply();
    tofu.write(leased(''));
    expect(await tofu.apply()).toContain('keeps these addresses');
    await tofu.ok('plan', '-destroy', '-out=saved');
    await write('DELETE', '/v1/hosts/leased/addresses/10.5.0.1@red');
    await tofu.apply('saved');
    expect(await read('/v1/hosts/leased')).toBeNull();
  });

  test.for(['10.6.0.1', '10.6.0.2'])('the own mapping of the address %s is drift', async (address) => {
    const tofu = await open(host('pair', 'addresses = ["10.6.0.1", "10.6.0.2"]'));
    await tofu.apply();
    await write('PUT', `/v1/mapping/${address}`, { secrets: '/secrets' });
    expect(await tofu.plan()).toContain('/secrets');
    await tofu.apply('saved');
    expect(await read(`/v1/mapping/${address}`)).toEqual({ node: '/nodes/pair' });
    await tofu.expectEmptyPlan();
    await tofu.ok('destroy', '-auto-approve');
  });

  test.for(['metad_profile.it.name', '"pool"'])(
    'a host and its profile %s come and go in one run',
    async (name) => {
      const profile = resource('metad_profile', 'name = "pool"\ndata = { port = 80 }');
      const source = `data "metad_host" "it" {\nname = metad_host.pooled.name\n}
      output "profiles" {\nvalue = data.metad_host.it.profiles\n}\n`;
      const tofu = await open(
        profile + host('pooled', `addresses = ["10.6.1.1"]\nprofiles = [${name}]`) + source,
      );
      await tofu.apply();
      expect(JSON.parse(await tofu.ok('output', '-json', 'profiles'))).toEqual(['pool']);
      await tofu.expectEmptyPlan();
      const refusal = await tofu.fails('apply', '-auto-approve', '-replace=metad_profile.it');
      expect(refusal).toMatch(
        /has the profile "pool".*those hosts or networks, first apply only those resources/,
      );
      await tofu.ok('destroy', '-auto-approve');
      for (const path of ['/v1/hosts/pooled', '/v1/profiles/pool', '/v1/data/profiles/pool'])
        expect(await read(path)).toBeNull();
    },
  );

  describe('a profile is removed, and its host stays', () => {
    const profile = (name: string, more = '') => resource('metad_profile', `name = "${name}"\n${more}`, name);
    const member = (profiles: string) => host('member', `addresses = ["10.6.2.1"]\nprofiles = [${profiles}]`);

    test('in one apply, with create_before_destroy', async () => {
      const createsFirst = 'lifecycle { create_before_destroy = true }';
      const tofu = await open(profile('old', createsFirst) + member('metad_profile.old.name'));
      await tofu.apply();
      tofu.write(profile('new', createsFirst) + member('metad_profile.new.name'));
      await tofu.apply();
      expect(await read('/v1/profiles/old')).toBeNull();
      expect(await read('/v1/hosts/member')).toMatchObject({ profiles: ['new'] });
      await tofu.ok('destroy', '-auto-approve');
    });

    test('otherwise by the steps that the error names', async () => {
      const tofu = await open(profile('old') + member('metad_profile.old.name'));
      await tofu.apply();
      tofu.write(member(''));
      const refusal = await tofu.fails('apply', '-auto-approve');
      expect(refusal).toMatch(/-target=metad_host\.LABEL.*create_before_destroy = true/);
      expect(await read('/v1/hosts/member')).toMatchObject({ profiles: ['old'] });
      await tofu.apply('-target=metad_host.member');
      await tofu.apply();
      expect(await read('/v1/profiles/old')).toBeNull();
      await tofu.ok('destroy', '-auto-approve');
    });
  });

  test('binary user-data arrives byte for byte, and a changed text shows in the plan', async () => {
    const tofu = await open(
      host(
        'binary',
        `addresses = ["10.7.0.1"]
         boot_files = { vendor-data = "#cloud-config\\n" }
         boot_files_base64 = { user-data = filebase64("user-data.gz") }`,
      ),
    );
    writeFileSync(join(tofu.folder, 'user-data.gz'), BINARY);
    await tofu.apply();
    expect(await fileOf('binary', 'user-data')).toEqual(BINARY);
    await write('PATCH', '/v1/hosts/binary', { cloudInit: { 'vendor-data': '#!/bin/by-hand' } });
    expect(await tofu.plan()).toContain('#!/bin/by-hand');
    await tofu.apply('saved');
    expect(await fileOf('binary', 'user-data')).toEqual(BINARY);
  });

  test('a write-only file is in neither the state nor the plan, but its changes and its drift show', async () => {
    const attributes = 'addresses = ["10.7.0.2"]\nboot_files_wo = { user-data = var.script }';
    const tofu = await open(`variable "script" {\nephemeral = true\n}\n${host('secret', attributes)}`);
    const applyWithoutTrace = async (script: string) => {
      tofu.env.TF_VAR_script = script;
      const shown = (await tofu.plan()) + (await tofu.ok('show', '-json', 'saved'));
      const saved = await sh(`unzip -p ${tofu.folder}/saved | tr -d '\\0'`);
      expect(shown + saved + (await tofu.apply('saved')) + tofu.state).not.toContain('hunter');
      expect(String(await fileOf('secret', 'user-data'))).toBe(script);
      await tofu.expectEmptyPlan();
    };
    await install('unzip');
    await applyWithoutTrace('#!/bin/echo hunter1');
    const before = await read('/v1/hosts/secret');
    await applyWithoutTrace('#!/bin/echo hunter2');
    await write('PATCH', '/v1/hosts/secret', { cloudInit: { 'user-data': '#!/bin/echo hunter3' } });
    await applyWithoutTrace('#!/bin/echo hunter2');
    expect(await read('/v1/hosts/secret')).toEqual(before);
  });

  test('the instance id changes only if the configuration or meta-data names another', async () => {
    const tofu = await open('');
    for (const [attributes, instanceId] of [
      ['instance_id = "i-1"', 'i-1'],
      ['tenant = "t"', 'i-1'],
      ['boot_files = { meta-data = "instance-id: i-2" }', 'i-2'],
      ['boot_files = { meta-data = "instance-id: i-2", user-data = "#cloud-config" }', 'i-2'],
      ['', 'i-2'],
    ] as const) {
      const output = 'output "id" {\nvalue = metad_host.named.instance_id\n}';
      tofu.write(host('named', `addresses = ["10.7.0.3"]\n${attributes}`) + output);
      await tofu.apply();
      expect(tofu.outputs()).toEqual({ id: instanceId });
      expect(await read('/v1/hosts/named')).toMatchObject({ instanceId });
    }
  });

  test("shows the server's warnings as warnings", async () => {
    const tofu = await open(
      host('careless', 'addresses = ["10.8.0.1"]\nboot_files = { user-data = "packages: []" }') +
        resource('metad_range', 'range = "10.8.1.0/24"\nmapping = { cloud-init = "/keys" }'),
    );
    const warnings = (await tofu.apply()).split('Warning: ').slice(1);
    expect(warnings).toHaveLength(2);
    for (const part of ['#cloud-config', 'never serves boot files'])
      expect(warnings).toContainEqual(expect.stringContaining(part));
  });

  describe('hidden values', () => {
    const configuration = (value: string) =>
      resource('terraform_data', `input = ${value}`) +
      resource('metad_data', `path = "/cover/own"\nvalue = { a = { b = ${value} } }`) +
      host('cover', `addresses = ["10.8.0.2"]\ndata = { a = { b = terraform_data.it.output } }`);
    const paths = ['/cover/own/a', '/nodes/cover/a'];
    const hidden = async () => (await read('/v1/hidden'))?.values;
    const everywhere = (value: string) => Object.fromEntries(paths.map((path) => [path, value]));
    const hide = (value: string) => Promise.all(paths.map((path) => cluster.write(1, path, value)));
    let tofu: Workspace;

    test('are no drift, and stay if only a spelling changes', async () => {
      tofu = await open(configuration('1'));
      await tofu.apply();
      await cluster.write(1, '/cover', 'above');
      await hide('theirs');
      await tofu.expectEmptyPlan();
      tofu.write(configuration('"1"'));
      expect(await tofu.apply()).toContain('3 changed');
      expect(await hidden()).toMatchObject(everywhere('theirs'));
    });

    test('stay if they were written after the plan, or just before the write', async () => {
      tofu.write(configuration('2'));
      for (const [index, options] of [[], ['-destroy']].entries()) {
        await tofu.ok('plan', '-out=saved', ...options);
        await hide(`later ${index}`);
        const output = await tofu.fails('apply', 'saved');
        expect(
          output.match(/these attributes changed in the cluster after the plan was created: hidden_sha256/g),
        ).toHaveLength(2);
        expect(await hidden()).toMatchObject(everywhere(`later ${index}`));
      }
      using late = await relay(cluster.node(2).ports.manage, { beforeWrite: () => hide('last') });
      tofu.write(`provider "metad" {\nendpoints = ["${late.endpoint}"]\n}\n${configuration('2')}`);
      const output = await tofu.fails('apply', '-auto-approve');
      expect(
        output.match(/these attributes changed in the cluster after the plan was created: hidden_sha256/g),
      ).toHaveLength(2);
      expect(await hidden()).toMatchObject(everywhere('last'));
    });

    test('show in the plan that deletes them, and an undo brings them back', async () => {
      tofu.write(configuration('2'));
      const plan = await tofu.plan();
      for (const path of paths) expect(plan).toContain(`- "${path}" =`);
      const before = await version();
      await tofu.apply('saved');
      for (const path of paths) expect(await hidden()).not.toHaveProperty([path]);
      await tofu.expectEmptyPlan();
      for (const step of [2, 1]) await write('POST', '/v1/undo', { version: before + step });
      expect(await hidden()).toMatchObject(everywhere('last'));
      expect(await tofu.ok('destroy', '-auto-approve')).toContain(
        'the hidden value of /cover is visible again',
      );
    });

    test('count beyond the first page', async () => {
      tofu.write(resource('metad_data', 'path = "/many"\nvalue = { for i in range(1001) : i => { b = 1 } }'));
      await tofu.apply();
      for (let i = 0; i <= 1000; i += 1) await cluster.write(1, `/many/${i}`, 'theirs');
      await tofu.ok('plan', '-destroy', '-out=saved');
      await cluster.write(1, '/many/999', 'later');
      expect(await tofu.fails('apply', 'saved')).toContain('after the plan was created: hidden_sha256');
      await tofu.ok('destroy', '-auto-approve');
    });
  });

  test.for([
    [resource('metad_data', 'path = "/"\nvalue = 1'), "can't own the root"],
    [resource('metad_data', 'path = "/a/../b"\nvalue = 1'), 'expected a path such as "/b"'],
    [resource('metad_data', 'path = "/a"\nvalue = { "../b" = 1 }'), '"../b" is not a single path segment'],
    [
      resource('metad_data', 'path = "/a"\nvalue = {}') +
        resource('metad_data', 'path = "/a/b"\nvalue = 1', 'b'),
      'overlaps with the data "/a',
    ],
    [
      host('bad', 'addresses = []\ndata = { a = 1 }') +
        resource('metad_data', `path = "/nodes/\${metad_host.bad.name}/keys"\nvalue = 1`),
      '/nodes/bad/keys overlaps with the host "bad"',
    ],
    [resource('metad_range', 'range = "10.0.8.5/24"'), 'the range that contains it is 10.0.8.0/24'],
    [
      resource('metad_range', 'range = "10.8.2.0/24"\nrules = { "/keys" = "allow", "/*/secret" = "forbid" }'),
      'is overridden',
    ],
    [resource('metad_network', 'name = "Red"'), 'lower-case letters'],
    [host('bad', ''), 'set at least one of addresses, macs and networks'],
    [host('bad', 'addresses = ["10.0.0.0/24"]'), '"10.0.0.0/24" is not an address'],
    [host('bad', 'addresses = []\nrules = { "/a" = "deny" }'), 'must be "allow" or "forbid"'],
    [host('bad', 'addresses = []\nboot_files = { userdata = "" }'), '"userdata" is not a boot file'],
    [host('bad', 'addresses = []\nboot_files = { meta-data = "[" }'), 'meta-data'],
    [host('bad', 'addresses = []\ndata = format("%01100000d", 1)'), 'larger than 1048576 bytes'],
    ['data "metad_data" "it" {\npath = "/missing"\n}', 'there is nothing at this path'],
    ['data "metad_host" "it" {\nname = "missing"\n}', 'it does not exist'],
  ] as const)('refuses bad input, and writes nothing: %#', async ([configuration, message]) => {
    const before = await version();
    expect(await (await open(configuration)).fails('apply', '-auto-approve')).toContain(message);
    expect(await version()).toBe(before);
  });

  test('refuses to write if its endpoints belong to two clusters', async () => {
    await cluster.add(4);
    await cluster.start(4);
    onTestFinished(async () => void (await cluster.stop(4)));
    // If node 4 is too slow for the first comparison, the write must still not fail over to it.
    using lossy = await relay(cluster.node(2).ports.manage, { losesAnswer: () => true });
    const tofu = await open(resource('metad_data', 'path = "/one-cluster"\nvalue = 1'));
    tofu.env.METADCTL_ENDPOINTS = `${lossy.endpoint},${endpointOf(4)}`;
    expect(await tofu.fails('apply', '-auto-approve')).toContain('list the nodes of one cluster');
    expect(await cluster.manage(4, 'GET', '/v1/data/one-cluster')).toMatchObject({ status: 404 });
  });

  test('does not take the answers of a metadata port for deletions', async () => {
    const tofu = await open(resource('metad_data', 'path = "/port"\nvalue = 1'));
    await tofu.apply();
    tofu.env.METADCTL_ENDPOINTS = `127.0.0.1:${cluster.node(1).ports.metadata}`;
    expect(await tofu.fails('plan')).toContain('is not a manage port');
  });

  test('a later resource gets the SSH host keys, when the guest reports them', async () => {
    const source = (more: string) => `data "metad_host" "it" {\nname = metad_host.guest.name\n${more}\n}\n`;
    const guest = host('guest', 'addresses = ["127.0.0.13"]\ndata = { list = [1, 2], port = 80 }');
    const tofu = await open(guest + source('wait_for = "boot"'));
    expect(await tofu.fails('apply', '-auto-approve')).toContain(
      "none of the host's networks allows reports",
    );
    await write('PUT', '/v1/networks/default', { reports: true });
    tofu.write(guest + source('wait_for = "boot"\ntimeout = "1s"'));
    expect(await tofu.fails('plan')).toContain('the guest has not reported within 1s');
    expect(await tofu.ok('plan', '-destroy', '-refresh=false')).toContain('1 to destroy');
    tofu.write(`${guest + source('')}output "it" {\nvalue = data.metad_host.it\n}`);
    await tofu.apply();
    expect(tofu.outputs().it).toMatchObject({ addresses: ['127.0.0.13'], ssh_host_keys: null });

    tofu.write(`${guest}
      ${resource('terraform_data', 'provisioner "local-exec" {\ncommand = "echo on > started"\n}', 'vm')}
      ${source('wait_for = "boot"\ndepends_on = [terraform_data.vm]')}
      ${resource('metad_data', 'path = "/known/guest"\nvalue = data.metad_host.it.ssh_host_keys')}
      data "metad_data" "it" {\npath = "/nodes/guest"\n}
      output "it" {\nvalue = data.metad_data.it.value\n}`);
    const applied = tofu.apply();
    await waitUntil(() => readFileSync(join(tofu.folder, 'started')), 'the VM');
    const instance_id = String((await read('/v1/hosts/guest'))?.instanceId);
    const body = String(new URLSearchParams({ instance_id, pub_key_ed25519: `${HOST_KEY} root@guest` }));
    const port = cluster.node(1).ports.metadata;
    await send({ port, method: 'POST', path: '/phone-home', from: '127.0.0.13', body });
    await applied;
    expect(await read('/v1/data/known/guest')).toEqual({ 0: HOST_KEY });
    expect(tofu.outputs().it).toEqual({ list: ['1', '2'], port: '80' });
  });

  test('200 hosts in two networks with equal addresses are written once each, while the leader is killed', async () => {
    const fleet = (release: number) => `resource "metad_host" "fleet" {
      for_each = { for pair in setproduct(["east", "west"], range(100)) : "fleet-\${pair[0]}-\${pair[1]}" => pair }
      name = each.key
      tenant = each.value[0]
      addresses = ["10.9.0.\${each.value[1] + 1}@\${each.value[0]}"]
      data = { release = ${release} }
      boot_files = { user-data = "#!/bin/echo \${each.key} ${release}" }
    }`;
    const tofu = await open('');
    const list = async () =>
      (await read('/v1/hosts?prefix=fleet-&limit=1000'))?.hosts as { name: string; id: string }[];
    const applyAndKill = async (configuration: string) => {
      const leader = await cluster.leader();
      const others = cluster.runningIds.filter((id) => id !== leader);
      tofu.env.METADCTL_ENDPOINTS = [leader, ...others].map(endpointOf).join(',');
      tofu.write(configuration);
      const before = await version();
      const killed = waitUntil(async () => (await cluster.version(leader)) >= before + 20, 'writes', 300_000)
        .then(() => cluster.kill9(leader))
        .then(() => cluster.version(others[0] ?? 0));
      const [versionAtKill] = await Promise.all([killed, tofu.apply()]);
      expect(versionAtKill).toBeLessThan(before + 200);
      await cluster.start(leader);
      expect(await version()).toBe(before + 200);
      await tofu.expectEmptyPlan();
    };
    await applyAndKill(fleet(1));
    const hosts = await list();
    expect(hosts).toHaveLength(200);
    await applyAndKill(fleet(2));
    expect(await list()).toEqual(hosts);
    for (const { id } of hosts) expect(tofu.state).toContain(id);
    for (const network of ['east', 'west']) {
      const seen = await cluster.manage(1, 'GET', `/v1/preview/latest/user-data?ip=10.9.0.8@${network}`);
      expect(seen.text).toContain(`fleet-${network}-7 2`);
    }
    await applyAndKill('');
    expect(await list()).toEqual([]);
  });
});

describe('the page on OpenTofu', skipFor(missingTofu), () => {
  let output = '';
  const resultOf = (name: string) =>
    output
      .split('\n')
      .find((line) => line.startsWith(`${name}: `))
      ?.slice(name.length + 2);

  beforeAll(async () => {
    await install('curl', 'iproute2', 'openssl');
    output = await runPage();
  });

  test('ends with a guest that reads its user-data and its data', () => {
    expect(resultOf('user-data')).toBe(
      '#cloud-config|write_files:|- {path: /etc/shop.env, content: WORKERS=4}|',
    );
    expect(JSON.parse(resultOf('self') ?? '')).toEqual({
      node: { zone: 'a' },
      role: { port: '8080', upstreams: { 0: '10.0.0.31', 1: '10.0.0.32' } },
    });
  });

  test('has snippets that apply', () => {
    expect(resultOf('snippets')).toBe(`8080 ["${HOST_KEY}"]`);
  });

  test.for([
    ['no authority', 'Set ca to the ca.crt of the cluster'],
    ['no token', 'The token or certificate is missing'],
    ['too few scopes', '"write"'],
    ['a credential', 'Apply complete! Resources: 2 added'],
    ['a certificate', 'Apply complete! Resources: 0 added, 1 changed'],
  ] as const)('connects by variables, with %s', ([name, expected]) => {
    expect(resultOf(name)).toContain(expected);
  });

  test.for(['libvirt', 'proxmox'])('has an example for %s, whose host reports its keys', (example) => {
    expect(resultOf(example)).toBe(`web-3 ${HOST_KEY} key-of-${example}`);
  });
});

test.for([
  ['linux_amd64', 'ELF .*x86-64.*statically linked'],
  ['linux_arm64', 'ELF .*aarch64.*statically linked'],
  ['darwin_arm64', 'Mach-O .*arm64'],
] as const)(
  'the archive for %s has the program and its licences',
  skipFor(missingTofu),
  async ([platform, kind]) => {
    await install('file');
    const mirror = cluster.scratch('mirror');
    await sh(`tar -C ${mirror} -xf ${RELEASE}/terraform-provider-metad_${VERSION}_${platform}.tar.gz`);
    const folder = join(mirror, PROVIDER_SOURCE, VERSION, platform);
    const program = join(folder, `terraform-provider-metad_v${VERSION}`);
    expect(await sh(`file ${program}`)).toMatch(new RegExp(kind));
    const notices = readFileSync(join(folder, 'THIRD-PARTY-NOTICES.txt'), 'utf8');
    const linked = [...readFileSync(program, 'latin1').matchAll(/^dep\t(\S+)\t(\S+)/gm)];
    for (const [, name, moduleVersion] of linked) expect(notices).toContain(`${name} ${moduleVersion} (`);
    expect(notices).toMatch(/terraform-plugin-framework \S+ \(MPL-2\.0\)/);
  },
);
