import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { METADCTL, testEnvironment } from '../../harness/script-process.ts';

// An operator adds a host, looks at it, changes it and removes it.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster.client().data.merge('/', {
    nodes: { 'web-1': { zone: 'a' } },
    roles: { web: { port: '80', secret: 'x' } },
  });
});

function run(...args: readonly string[]): Promise<Ran> {
  return metadctlWith({ METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}` }, ...args);
}

async function seenBy(address: string): Promise<unknown> {
  return json(await cluster.metadata(1, '/self', address));
}

test('a host reads its own data after host add, and more after host edit', async () => {
  expect(await run('host', 'add', 'web-1', '10.0.0.11', '--dry-run')).toMatchObject({ code: 0 });
  expect((await cluster.metadata(1, '/self', '10.0.0.11')).status).toBe(404);
  const added = await run('host', 'add', 'web-1', '10.0.0.11');
  expect(added).toMatchObject({
    code: 0,
    output: expect.stringMatching(/^\+ mapping of 10\.0\.0\.11\/node +\/nodes\/web-1$/m),
  });
  expect(await seenBy('10.0.0.11')).toEqual({ node: { zone: 'a' } });

  const edited = await run(
    'host',
    'edit',
    'web-1',
    '--path',
    'role=/roles/web',
    '--forbid',
    '/roles/web/secret',
  );
  expect(edited.code, edited.output).toBe(0);
  expect(await seenBy('10.0.0.11')).toEqual({ node: { zone: 'a' }, role: { port: '80' } });
  const { output } = await run('host', 'show', 'web-1');
  expect(output.replace(/\b([hi])-[0-9a-f]+/g, '$1-ID').replace(/\w+ ago/, '1s ago')).toBe(`web-1  10.0.0.11
  /self/node  /nodes/web-1
  /self/role  /roles/web
  allow /nodes/web-1
  allow /roles/web
  forbid /roles/web/secret
  id:           h-ID
  instance-id:  i-ID
  last asked:   1s ago at node 1, for /self: 200
`);
});

test('a host keeps its view with a new address', async () => {
  expect(await run('host', 'edit', 'web-1', '--address', '10.0.0.12')).toMatchObject({ code: 0 });
  expect(await seenBy('10.0.0.12')).toEqual({ node: { zone: 'a' }, role: { port: '80' } });
  expect((await cluster.metadata(1, '/self', '10.0.0.11')).status).toBe(404);
  expect((await run('host', 'list')).output).toBe(
    'NAME   ADDRESS    RULES  KEYS IN /self\nweb-1  10.0.0.12  3      node role\n',
  );
});

test('an address belongs to one host', async () => {
  expect(await run('host', 'add', 'web-2', '10.0.0.12')).toMatchObject({
    code: 4,
    output: expect.stringContaining('10.0.0.12 already belongs to web-1; change it with metadctl host edit'),
  });
  expect(await run('host', 'add', '10.0.0.13', 'web-2')).toMatchObject({ code: 2 });
});

test('host remove takes everything of a host away, and undo brings it back', async () => {
  const removed = await run('host', 'remove', 'web-1', '--data');
  expect(removed.code, removed.output).toBe(0);
  expect((await cluster.metadata(1, '/self', '10.0.0.12')).status).toBe(404);
  expect(await cluster.client().data.get('/nodes')).toMatchObject({ found: false });
  expect(await run('host', 'show', 'web-1')).toMatchObject({ code: 3 });

  const version = /metadctl undo (\d+)/.exec(removed.output)?.[1] ?? '';
  expect((await run('undo', version, '--yes')).code).toBe(0);
  expect(await seenBy('10.0.0.12')).toEqual({ node: { zone: 'a' }, role: { port: '80' } });
});

test('host add --cloud-init gives a host the files of a folder, and host edit replaces them', async () => {
  const folder = cluster.scratch('web-4');
  const file = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  const read = async (path: string): Promise<string> =>
    (await cluster.metadata(1, path, '10.0.0.14', { Accept: '*/*' })).text;
  expect(await run('host', 'add', 'web-4', '10.0.0.14', '--cloud-init', folder)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`write at least ${folder}/user-data`),
  });

  file('user-data', '#cloud-config\nhostname: web-4\n');
  file('vendor-data', '');
  const added = await run('host', 'add', 'web-4', '10.0.0.14', '--cloud-init', folder);
  expect(added.code, added.output).toBe(0);
  expect(await read('/latest/user-data')).toBe('#cloud-config\nhostname: web-4\n');
  expect(await read('/nocloud/meta-data')).toMatch(/^{"instance-id":"i-\w{17}","local-hostname":"web-4",/);

  rmSync(join(folder, 'vendor-data'));
  file('meta-data', 'instance-id: i-4\n');
  file('vendor-data.yaml', '');
  file('network-config', 'version: 2\nethernets: {eth0: {dhcp4: true, optional: true}}\n');
  const edited = await run('host', 'edit', 'web-4', '--cloud-init', folder);
  expect(edited.output).toContain('- file web-4/vendor-data');
  expect(edited.output).toContain('vendor-data.yaml is ignored; rename it to vendor-data');
  const warning = 'warning: network-config: line 2: ethernets.eth0.optional: ';
  expect(edited.output).toContain(warning);
  expect((await run('host', 'show', 'web-4')).output).toContain(warning);
  expect(await read('/latest/meta-data/instance-id')).toBe('i-4');
  expect(await read('/openstack/latest/network_data.json')).toContain('"type":"ipv4_dhcp"');

  const packed = gzipSync('#cloud-config\n');
  writeFileSync(join(folder, 'user-data'), packed);
  expect(await run('host', 'edit', 'web-4', '--cloud-init', folder)).toMatchObject({ code: 0 });
  expect(await cluster.client().hosts.file('web-4', 'user-data')).toMatchObject({ value: packed });
});

test('a single file is the user-data, and leaves the other boot files and the instance id', async () => {
  const folder = cluster.scratch('single');
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const { hosts } = cluster.client();
  await hosts.put('one', {
    addresses: [],
    cloudInit: { 'meta-data': 'instance-id: i-1', 'user-data': '#!/bin/a' },
  });
  await hosts.patch('one', { instanceId: 'i-2' });
  const edited = await run('host', 'edit', 'one', '--cloud-init', file('web.yaml', '#!/bin/b'));
  expect(edited).toMatchObject({ code: 0, output: expect.stringMatching(/^~ file one\/user-data .*\nDone/) });
  expect(await run('host', 'edit', 'one', '--cloud-init', file('vendor-data', '#!/bin/c'))).toMatchObject({
    code: 0,
  });
  expect(await hosts.get('one')).toMatchObject({
    value: { instanceId: 'i-2', files: ['meta-data', 'user-data', 'vendor-data'] },
  });
  expect(await hosts.file('one', 'user-data')).toMatchObject({ value: Buffer.from('#!/bin/b') });
});

test('host edit changes several hosts in one write, after a confirmation prompt, and one undo reverses it', async () => {
  const { hosts } = cluster.client();
  const tenants = { 'app-1': 'shop', 'app-2': 'shop', 'app-3': 'blog', store: 'shop' };
  for (const [name, tenant] of Object.entries(tenants)) await hosts.put(name, { addresses: [], tenant });
  const userData = join(cluster.scratch('several'), 'app.yaml');
  writeFileSync(userData, '#cloud-config\n');
  const edit = (words: string) => run('host', 'edit', '--cloud-init', userData, ...words.split(' '));
  const withFiles = async () => {
    const { items } = await hosts.page();
    return items.filter(({ name, files }) => name in tenants && files.length > 0).map(({ name }) => name);
  };
  for (const [words, code, message] of [
    ['--prefix app-', 2, 'Change 3 values?'],
    ['app-1 nobody --yes', 3, 'no host is called "nobody"'],
    ['app-1 app-2 --instance-id i-1', 2, '--instance-id can be used only when you edit a single host'],
    ['app-1 --prefix app-', 2, 'either'],
    ['--tenant shop', 2, '--of-tenant'],
    ['--prefix=', 2, 'empty'],
    ['--prefix app- --prefix store', 2, 'only once'],
    ['--of-tenant other', 3, 'no host matches'],
  ] as const)
    expect(await edit(words), words).toMatchObject({ code, output: expect.stringContaining(message) });
  expect(await withFiles()).toEqual([]);

  const large = join(cluster.scratch('several'), 'large.sh');
  writeFileSync(large, `#!${'a'.repeat(3 << 20)}`);
  expect((await run('host', 'edit', '--prefix', 'app-', '--yes', '--cloud-init', large)).output).toContain(
    '; select fewer hosts',
  );

  const before = await cluster.version(1);
  expect(await edit('--prefix app- --of-tenant shop --yes')).toMatchObject({ code: 0 });
  expect([await withFiles(), await cluster.version(1)]).toEqual([['app-1', 'app-2'], before + 1]);
  expect(await edit('app-2 app-3 store --yes')).toMatchObject({ code: 0 });
  expect(await withFiles()).toEqual(Object.keys(tenants));
  expect(await run('undo', String(before + 2), '--yes')).toMatchObject({ code: 0 });
  expect(await withFiles()).toEqual(['app-1', 'app-2']);
});

test("a table sets tenants, networks, MAC addresses and boot files, and takes no other tenant's host", async () => {
  const folder = cluster.scratch('table');
  writeFileSync(join(folder, 'web.yaml'), 'packages: [nginx]\n');
  const apply = (rows: string, ...more: string[]) => {
    writeFileSync(join(folder, 'vms.csv'), `Name,IP,MAC,Tenant,Network,Boot\n${rows}`);
    const columns =
      '--mac-column MAC --tenant-column Tenant --network-column Network --cloud-init-column Boot';
    return run('apply', join(folder, 'vms.csv'), '--yes', ...columns.split(' '), ...more);
  };
  const { hosts } = cluster.client();
  await hosts.put('vm-a', { addresses: ['10.5.0.1@red'], cloudInit: { 'meta-data': 'region: a' } });
  const rows =
    'vm-a,10.5.0.1,52-54-00-00-05-01,ann,red,web.yaml\nvm-b,,52:54:00:00:05:01,bob,blue,web.yaml\n';
  expect((await apply(rows)).output.match(/web\.yaml: user-data: the file has no first line/g)).toHaveLength(
    1,
  );
  expect((await hosts.page({ prefix: 'vm-' })).items).toMatchObject([
    {
      addresses: ['10.5.0.1@red'],
      macs: ['52:54:00:00:05:01@red'],
      tenant: 'ann',
      files: ['meta-data', 'user-data'],
    },
    { addresses: [], macs: ['52:54:00:00:05:01@blue'], networks: [], tenant: 'bob', files: ['user-data'] },
  ]);
  expect((await apply(rows)).output).toContain('Nothing to change.');
  const listed = join(folder, 'listed.csv');
  writeFileSync(listed, (await run('host', 'list', '--prefix', 'vm-', '--format', 'csv')).output);
  expect((await run('apply', listed)).output).toBe('Nothing to change.\n');
  const moved = rows.replace('ann', 'cid');
  expect((await apply(moved)).output).toContain('vms.csv:2: vm-a belongs to the tenant ann');
  expect(await apply(moved, '--take-over')).toMatchObject({ code: 4 });
  expect(await apply(moved, '--take-data')).toMatchObject({ code: 0 });
});

test('--cloud-init takes several files, each as the boot file that it is named after', async () => {
  const { hosts } = cluster.client();
  const folder = cluster.scratch('named');
  const flagFor = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return ['--cloud-init', join(folder, name)];
  };
  const [userData, vendorData] = [flagFor('a.sh', '#!/bin/a'), flagFor('vendor-data.yaml', '#!/bin/v')];
  expect(await run('host', 'add', 'named', '10.6.0.1', ...userData, ...vendorData)).toMatchObject({
    code: 0,
  });
  expect(await hosts.file('named', 'user-data')).toMatchObject({ value: Buffer.from('#!/bin/a') });
  expect(await hosts.file('named', 'vendor-data')).toMatchObject({ value: Buffer.from('#!/bin/v') });
  expect(await run('host', 'edit', 'named', ...userData, ...flagFor('b.sh', '#!/bin/b'))).toEqual({
    code: 2,
    output: expect.stringContaining('b.sh would both be stored as user-data'),
  });

  flagFor('meta-data', 'region: a');
  const withFolder = ['host', 'edit', 'named', '--cloud-init', folder];
  expect((await run(...withFolder, '--dry-run')).output).toContain('has no user-data, so the host loses');
  expect((await run(...withFolder, ...userData)).output).not.toContain('has no user-data');
  expect(await hosts.get('named')).toMatchObject({ value: { files: ['meta-data', 'user-data'] } });
});

test.for(['-', '<(cat)'])('--cloud-init reads the pipe %s', async (source) => {
  const script = `echo "#!/bin/$0" | { "$@" --cloud-init ${source}; }`;
  const command = [process.execPath, METADCTL, 'host', 'add', 'piped', '--network', 'pipes'];
  await promisify(execFile)('bash', ['-c', script, source, ...command, ...cluster.endpoints(1)], {
    env: testEnvironment({}),
  });
  expect(await cluster.client().hosts.file('piped', 'user-data')).toMatchObject({
    value: Buffer.from(`#!/bin/${source}\n`),
  });
});

test('shared boot files get a warning about one host name', async () => {
  for (const name of ['many-1', 'many-2']) await cluster.client().hosts.put(name, { addresses: [] });
  const folder = cluster.scratch('shared');
  writeFileSync(join(folder, 'meta-data'), 'local-hostname: web');
  const { output } = await run('host', 'edit', '--prefix', 'many-', '--cloud-init', folder, '--yes');
  expect(output).toContain('gives all these guests the same hostname');
});

test('a table without addresses changes existing hosts, and adds none', async () => {
  const { hosts } = cluster.client();
  await hosts.put('listed', { addresses: ['10.7.0.1@red'] });
  const folder = cluster.scratch('boot-table');
  writeFileSync(join(folder, 'a.sh'), '#!/bin/a');
  const apply = (rows: string) => {
    writeFileSync(join(folder, 'boot.csv'), `Name,Boot\n${rows}`);
    return run('apply', join(folder, 'boot.csv'), '--cloud-init-column', 'Boot', '--yes');
  };
  expect((await apply('listed,a.sh\nlistde,a.sh')).output).toContain('boot.csv:3: there is no host listde');
  expect(await apply('listed,a.sh')).toEqual({ code: 0, output: expect.not.stringContaining('warning') });
  expect(await hosts.get('listed')).toMatchObject({
    value: { addresses: ['10.7.0.1@red'], files: ['user-data'] },
  });
});

test('a new host without boot files gets a warning where VMs wait for their registration', async () => {
  await cluster.client().networks.put('held', { holdUnregistered: true });
  const folder = cluster.scratch('held');
  writeFileSync(join(folder, 'a.sh'), '#!/bin/a');
  writeFileSync(join(folder, 'vms.csv'), 'Name,IP,Boot\nh-1,10.8.0.1,a.sh\nh-2,10.8.0.2,\nh-3,10.8.0.3,');
  const add = async (...args: string[]) => (await run('host', 'add', 'h-1', ...args, '--dry-run')).output;
  expect(await add('10.8.0.1@held')).toContain('h-1 has no boot files, so a VM that was waiting');
  expect(await add('10.8.0.1@held', '--cloud-init', join(folder, 'a.sh'))).not.toContain('no boot files');
  expect(await add('10.8.0.1@red')).not.toContain('no boot files');
  const flags = ['--network', 'held', '--cloud-init-column', 'Boot', '--dry-run'];
  expect((await run('apply', join(folder, 'vms.csv'), ...flags)).output).toContain(
    'h-2 and 1 more host have no boot files',
  );
});

test('a plan of several writes does not claim the reach of one of them', async () => {
  const table = join(cluster.scratch('large'), 'large.csv');
  const rows = Array.from({ length: 1100 }, (_, i) => `large-${i},10.9.${i >> 7}.${i & 127}`);
  writeFileSync(table, ['Name,IP', ...rows].join('\n'));
  expect((await run('apply', table, '--dry-run')).output).toContain('\nThis change affects at least ');
});
