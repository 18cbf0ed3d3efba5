import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';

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
    output: expect.stringContaining('10.0.0.12 is already web-1; change it with metadctl host edit'),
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
