import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { InProcessSite, warningsIn } from './site.ts';

// Folders and tables that an operator has edited, or got from elsewhere.

/** A name that ends in a slash is an empty folder. */
function folderOf(site: InProcessSite, files: Readonly<Record<string, string>> = {}): string {
  const folder = site.folderWith('README.md', '');
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, `${name}x`)), { recursive: true });
    if (!name.endsWith('/')) writeFileSync(join(folder, name), text);
  }
  return folder;
}

const tableOf = (site: InProcessSite, text: string) => join(site.folderWith('hosts.csv', text), 'hosts.csv');

test('an excluded value never passes to another item of its list', async () => {
  const site = await InProcessSite.open();
  const [web, cron] = [
    { name: 'web', shell: 'sh' },
    { name: 'cron', shell: 'none' },
  ];
  const logins = [
    { ...web, key: 'of-web' },
    { ...cron, key: 'of-cron' },
  ];
  const peers = [
    { url: 'a', port: '1', key: 'of-a' },
    { url: 'b', port: '1', key: 'of-b' },
  ];
  await site.must(`apply ${site.fileWith({ data: { logins, peers } })} --yes`);
  const apply = (data: object) => site.run(`apply ${site.fileWith({ exclude: '/*/*/key', data })} --yes`);
  const { version } = site;
  for (const edited of [
    [cron],
    [web],
    [],
    [cron, web],
    [{ name: 'new' }, web, cron],
    [{ ...web, name: 'new' }, cron],
  ])
    expect(await apply({ logins: edited }), JSON.stringify(edited)).toEqual({
      code: 4,
      output: expect.stringMatching(/item \d of the list \/logins, .*metadctl edit \/logins/),
    });
  const [a, b] = [
    { url: 'a', port: '1' },
    { url: 'b', port: '1' },
  ];
  expect(await apply({ peers: [b, a] })).toMatchObject({
    code: 4,
    output: expect.stringContaining('fleet.json:1: '),
  });
  expect(site.version).toBe(version);

  const edits = { logins: [web, { ...cron, shell: 'sh' }, { name: 'new' }], peers: [{ ...a, port: '2' }, b] };
  expect(await apply(edits)).toMatchObject({ code: 0 });
  expect(await site.manage('/v1/data/logins/1')).toEqual({ name: 'cron', shell: 'sh', key: 'of-cron' });
});

const APP = 'app: {addresses: 10.2.0.5}';

async function filledSite(): Promise<InProcessSite> {
  const site = await InProcessSite.open();
  const fleet = site.fileWith({
    data: { roles: { web: { port: '80' }, '.old': { port: '81' } } },
    hosts: {
      app: { addresses: '10.2.0.5', cloudInit: { 'user-data': '#!/bin/sh\n' } },
      other: { addresses: '10.2.0.5@red' },
    },
    ranges: { '10.8.0.0/16': { mapping: { role: '/roles/web' } } },
  });
  await site.must(`apply ${fleet} --yes`);
  return site;
}

test('prune removes nothing for an empty or skipped folder or file', async () => {
  const site = await filledSite();
  const { version } = site;
  const cases: [Record<string, string>, string, string][] = [
    [{ 'hosts.yaml': APP, 'data/': '' }, '/', 'data is empty'],
    [{ 'data/a.yaml': 'x', 'data/roles/.git': 'gitdir: ..' }, '/', 'roles is empty'],
    [{ 'data/a.yaml': 'x', 'data/roles/web.yaml': '\n' }, '/roles', 'web.yaml is empty'],
    [
      { 'data/roles/web.yaml': 'port: 80', 'data/roles/.old.yaml': 'port: 81' },
      '/roles',
      '.old.yaml is not read',
    ],
    [{ 'data.yaml': 'a: x', 'hosts/': '' }, 'default', 'hosts is empty'],
    [{ 'data.yaml': 'a: x', 'hosts.csv': 'name,address\n' }, 'default', 'hosts.csv is empty'],
    [{ 'data.yaml': 'a: x', 'hosts.xlsx': '' }, 'default', 'hosts.xlsx is not read'],
    [{ 'hosts.yaml': APP, 'cloud-init/': '' }, 'default', 'cloud-init is empty'],
    [{ 'hosts.yaml': APP, 'ranges.yaml': '' }, 'default', 'ranges.yaml is empty'],
    [{ 'hosts.csv': 'name,ip\n,10.2.0.5\ndb,10.2.0.6' }, 'default', 'hosts.csv:2: this row is skipped'],
  ];
  for (const [files, scope, cause] of cases) {
    const { code, output } = await site.run(`apply ${folderOf(site, files)} --prune ${scope} --yes`);
    expect([code, output.trim().split('\n').at(-1)]).toEqual([4, expect.stringContaining(cause)]);
  }
  expect(site.version).toBe(version);
  await site.must(`apply ${folderOf(site, { 'hosts.yaml': APP, 'data/sites/': '' })} --prune /sites --yes`);
  const output = await site.must(`apply ${folderOf(site, { 'hosts.yaml': APP })} --prune /roles --yes`);
  expect(warningsIn(output)).toContain(
    'the files have no data at /roles, so --prune removes all values there',
  );
});

test('a table prunes only hosts of its network, alone and in a folder, and undo brings them back', async () => {
  const site = await filledSite();
  await site.must('host add old 10.2.0.9');
  const table = tableOf(site, 'VM,IP\napp,10.2.0.5/24\n');
  const plan = await site.must(`apply ${table} --prune default --dry-run`);
  expect(plan).toMatch(/^.*hosts.csv:1: names from "VM"; addresses from "IP"; no data\n/);
  expect(await site.must(`apply ${dirname(table)} --prune default --dry-run`)).toBe(plan);
  await site.must(`apply ${dirname(table)} --prune default --yes`);
  expect(await site.manage('/v1/hosts/old')).toBeNull();
  expect(await site.read('10.2.0.5', '/latest/user-data')).toBe('#!/bin/sh\n');
  await site.must(`undo ${site.version} --yes`, 'host show old', 'host show other');
  expect(await site.run(`apply ${table} --prune default --skip-invalid`)).toMatchObject({ code: 2 });
});

test("a table's network also gets its hosts without an address", async () => {
  const site = await InProcessSite.open();
  const apply = `apply ${tableOf(site, 'VM,IP\napp,10.2.0.5\noff,\n')} --network red --yes`;
  await site.must(apply);
  expect(await site.manage('/v1/hosts/off')).toMatchObject({ networks: ['red'] });
  await site.must(`apply ${tableOf(site, 'VM,IP\nown,10.2.0.5\n')} --prune default --yes`);
  await site.must('host bind off 10.2.0.6@red', 'host add off 10.3.0.6@storage');
  const { version } = site;
  await site.must(apply);
  expect(site.version).toBe(version);
});

test.for(['10.2.0.5', 'DHCP'])("a table does not take another network's host by its name: %s", async (ip) => {
  const site = await InProcessSite.open();
  const apply = (network: string) =>
    `apply ${tableOf(site, `VM,IP,Owner\ndb,${ip},${network}\n`)} --network ${network} --yes`;
  await site.must(apply('red'));
  const { version } = site;
  expect(await site.run(apply('blue'))).toEqual({
    code: 4,
    output: expect.stringMatching(/hosts.csv:2: db exists in the network red; .*--take-over/),
  });
  expect(site.version).toBe(version);
  expect(warningsIn(await site.must(`${apply('blue')} --take-over`))).toContainEqual(
    expect.stringContaining('lets the network blue read its data'),
  );
  expect(await site.manage('/v1/hosts/db')).toMatchObject({ networks: ['blue'] });
});

test('a table warns before it gives a host to what may be another machine', async () => {
  const site = await InProcessSite.open();
  const apply = async (addresses: string) =>
    warningsIn(await site.must(`apply ${tableOf(site, `VM,IP\ndb,${addresses}\n`)} --yes`));
  expect(await apply('10.2.0.5')).toEqual([]);
  expect(await apply('10.2.0.5 10.2.0.6')).toEqual([]);
  expect(await apply('10.3.0.5')).toEqual([
    expect.stringMatching(/csv:2: db exists with the address 10.2.0.5, .* a different machine/),
  ]);
});

test('each host that several rows make gets its warning', async () => {
  const site = await InProcessSite.open();
  const rows = Array.from({ length: 24 }, (_, at) => `vm${at % 12},10.2.0.${at + 1}`);
  const output = await site.must(`apply ${tableOf(site, `VM,IP\n${rows.join('\n')}`)} --dry-run`);
  expect(warningsIn(output)).toEqual(Array(12).fill(expect.stringContaining('are merged into the host')));
});

test('hosts lose an address that turns out to be shared, and keep the others', async () => {
  const site = await InProcessSite.open();
  await site.must('host add a 10.2.0.5 172.18.0.1', 'host add b 10.2.0.6 172.19.0.1');
  const table = tableOf(site, 'VM,IP\na,10.2.0.5 172.18.0.1\nb,172.19.0.1\nc?,172.18.0.1 172.19.0.1\n');
  await site.must(`apply ${table} --skip-invalid --yes`);
  expect(await site.manage('/v1/hosts/a')).toMatchObject({ addresses: ['10.2.0.5'] });
  expect(await site.manage('/v1/hosts/b')).toMatchObject({ addresses: ['10.2.0.6'] });
});

test('the plan shows the names that it makes', async () => {
  const site = await InProcessSite.open();
  const table = tableOf(site, 'VM,IP,Tenant\ndb,10.2.0.5,Red\x9b Ltd\ndb,10.3.0.5,blue\n');
  const apply = `apply ${table} --name-prefix-column tenant --data-column tenant --fix-names --yes`;
  expect(await site.must(apply)).toContain('hosts.csv:2: "Red\\u{9b} Ltd-db" becomes Red-Ltd-db\n');
  expect(await site.read('10.3.0.5', '/self/node/tenant')).toBe('blue');
  expect(await site.must(apply)).toBe('Nothing to change.\n');
});

test('a column of networks is dropped only on request', async () => {
  const site = await InProcessSite.open();
  const apply = `apply ${tableOf(site, 'VM,IP,Network,Role\ndb,10.2.0.5,red,sql\n')} --data-column Role --yes`;
  expect(await site.run(apply)).toMatchObject({ code: 1 });
  expect((await site.manage('/v1/hosts')).hosts).toEqual([]);
  await site.must(`${apply} --ignore-column Network`);
  expect(await site.read('10.2.0.5', '/self/node/role')).toBe('sql');
});

test('two tenants load inventories with the same addresses', async () => {
  const site = await InProcessSite.open();
  for (const network of ['red', 'blue'])
    await site.must(
      `apply ${tableOf(site, `Guest,IP,Owner,Notes\n${network}-1,10.2.0.5/24,${network},x`)} --network ${network} --data-column owner --yes`,
    );
  expect(await site.read('10.2.0.5@blue', '/self/node/owner')).toBe('blue');
  expect(await site.read('10.2.0.5@red', '/self/node/notes')).toBeNull();
  expect(await site.run(`apply ${site.fileWith({ data: { a: 'b' } })} --network red`)).toMatchObject({
    code: 2,
  });
});

test('the plan lists all refusals with their files, and nothing is written', async () => {
  const site = await InProcessSite.open();
  const large = 'x'.repeat(1024 * 1024 + 1);
  const folder = folderOf(site, {
    'hosts.yaml': 'a: {addresses: 10.2.0.1}\nb: {}\nc: {}\nd:\n  cloudInit:\n    meta-data: "- list"',
    'cloud-init/a/meta-data': 'zone: n\nkeys: {',
    'cloud-init/b/meta-data': 'zone:\u00a0n\nrack: 1',
    'cloud-init/c/user-data': large,
    'data/site.yaml': `name: north\nlogo: ${large}`,
  });
  const { version } = site;
  for (const flag of ['--dry-run', '--yes']) {
    const { code, output } = await site.run(`apply ${folder} ${flag}`);
    expect([code, ...output.replaceAll(`${folder}/`, '').trim().split('\n')]).toEqual([
      1,
      'metadctl: the plan has several errors:',
      '  cloud-init/a/meta-data is neither JSON nor YAML: line 2: a bracket is not closed',
      '  cloud-init/b/meta-data has a no-break space or a similar character in line 1; type an ordinary space',
      expect.stringContaining('  hosts.yaml:6: meta-data must be YAML'),
      '  data/site.yaml:2: the value of /site/logo is larger than 1048576 bytes',
      '  cloud-init/c/user-data is larger than 1048576 bytes',
      'correct them; nothing was written',
    ]);
  }
  expect(site.version).toBe(version);
});

test('the plan names each row whose address belongs to another host', async () => {
  const site = await filledSite();
  const { code, output } = await site.run(
    `apply ${tableOf(site, 'name,ip\nx,10.2.0.5\ny,10.2.0.5@red')} --yes`,
  );
  expect([code, output]).toEqual([
    4,
    expect.stringMatching(/csv:2: .* belongs to app.*\n.*csv:3: .* belongs to other/),
  ]);
});

test('each boot file gets its warning once, however many there are', async () => {
  const site = await InProcessSite.open();
  const names = Array.from({ length: 40 }, (_, at) => `vm${at + 10}`);
  const folder = folderOf(site, {
    'hosts.yaml': names.map((name) => `${name}: {}`).join('\n'),
    ...Object.fromEntries(names.map((name) => [`cloud-init/${name}/user-data`, '\n#!/bin/sh\ndate\n'])),
  });
  const expected = names.map((name) => expect.stringMatching(`cloud-init/${name}/user-data: .*does not run`));
  for (const flag of ['--dry-run', '--yes'])
    expect(warningsIn(await site.must(`apply ${folder} ${flag}`))).toEqual(expected);
});

test('export tells Git to keep the line ends of boot files', async () => {
  const site = await filledSite();
  const [fresh, used] = [folderOf(site), folderOf(site, { '.gitattributes': '* text=auto\n' })];
  expect(warningsIn(await site.must(`export ${fresh}`, `export ${fresh} --force`))).toEqual([]);
  expect(readFileSync(join(fresh, '.gitattributes'), 'utf8')).toBe('cloud-init/** -text\n');
  expect(await site.must(`export ${used}`)).toContain('add the line "cloud-init/** -text"');
  expect(readFileSync(join(used, '.gitattributes'), 'utf8')).toBe('* text=auto\n');
});

test('a mounted ConfigMap and a folder named readme are read, and a hidden folder gets a warning', async () => {
  const site = await InProcessSite.open();
  const mounted = '..2031_05_04_10_20_30.123456789';
  const folder = folderOf(site, {
    [`${mounted}/hosts.csv`]: 'name,ip\napp,10.2.0.5',
    'data/readme/en.yaml': 'title: Hello',
    'data/.well-known/issuer.yaml': 'url: x',
    'data/.git/config': '',
  });
  symlinkSync(mounted, join(folder, '..data'));
  symlinkSync('..data/hosts.csv', join(folder, 'hosts.csv'));
  expect(warningsIn(await site.must(`apply ${folder} --yes`))).toEqual([
    expect.stringContaining('.well-known is not read'),
  ]);
  expect(await site.manage('/v1/data/readme')).toEqual({ en: { title: 'Hello' } });
  await site.must('host show app');
});

test('a table of host list changes nothing, whatever white space its values have', async () => {
  const site = await InProcessSite.open();
  const data = { banner: 'a\r\nb\n', indent: '  c ', sum: '\t=2*3', quote: "'-1" };
  await site.must(`apply ${site.fileWith({ hosts: { app: { addresses: '10.2.0.5', data } } })} --yes`);
  const listed = await site.must(`host list --format csv --column ${Object.keys(data).join(' --column ')}`);
  expect(warningsIn(listed)).toHaveLength(3);
  const table = listed.slice(listed.indexOf('name,address'));
  expect(await site.must(`apply ${tableOf(site, table)}`)).toBe('Nothing to change.\n');
  await site.must(`apply ${tableOf(site, table.replace('"  c "', 'c'))} --yes`);
  expect(await site.manage('/v1/data/nodes/app')).toEqual({ ...data, indent: 'c' });
});

test('a table of host list is read back, although its data looks like host settings', async () => {
  const [site, other] = [await InProcessSite.open(), await InProcessSite.open()];
  const data = { tenant: 'ann', network: 'red', ip: '10.9.0.5', zone: 'a' };
  await site.must(`apply ${site.fileWith({ hosts: { app: { addresses: '10.2.0.5', data } } })} --yes`);
  const table = await site.must(`host list --format csv --column ${Object.keys(data).join(' --column ')}`);
  expect(table).toMatch(/^name,address,data:tenant,data:network,data:ip,zone\n/);
  expect(await site.must(`apply ${tableOf(site, table)}`)).toBe('Nothing to change.\n');
  expect(await other.run(`apply ${tableOf(other, table.replaceAll('data:', ''))} --yes`)).toMatchObject({
    code: 1,
  });
  expect((await other.manage('/v1/hosts')).hosts).toEqual([]);
  await other.must(`apply ${tableOf(other, table)} --yes`);
  expect(await other.manage('/v1/data/nodes/app')).toEqual(data);
});

test('an inventory keeps text as text, and merges no columns or networks', async () => {
  const site = await InProcessSite.open();
  const data = { on: 'off', tpl: '{{ x }}', 'disk-gb': '010', disk_gb: '1.50', цех: 'a', дом: 'b' };
  const hosts = { app: { addresses: '10.2.0.5@a-b', data }, db: { addresses: '10.2.0.5@a.b' } };
  await site.must(`apply ${site.fileWith({ hosts })} --yes`);
  const output = await site.must(
    `host list --format ansible --column ${Object.keys(data).join(' --column ')}`,
  );
  expect(warningsIn(output)).toHaveLength(5);
  const customTags = [{ tag: '!unsafe', resolve: (text: string) => ({ unsafe: text }) }];
  const { all } = parse(output.replace(/^metadctl: .*\n/gm, ''), { customTags, version: '1.1' });
  expect(all.hosts.app).toEqual({
    ansible_host: '10.2.0.5',
    metad_on: 'off',
    metad_tpl: { unsafe: '{{ x }}' },
    metad_disk_2d_gb: '010',
    metad_disk_gb: '1.50',
    metad__446__435__445_: 'a',
    metad__434__43e__43c_: 'b',
  });
  expect(all.children).toEqual({
    network_a_2d_b: { hosts: { app: null } },
    network_a_2e_b: { hosts: { db: null } },
  });
});

test('brackets over lines without indentation are read', async () => {
  const files = {
    'meta-data': 'tags: [\nweb,\nshop\n]\n',
    'network-config':
      'version: 2\nethernets:\n  eth0:\n    match: {macaddress: "52:54:00:00:00:05"}\n    addresses: [\n    10.2.0.5/24\n    ]\n',
  };
  const site = await InProcessSite.open();
  const command = `host add app 10.2.0.5 --cloud-init ${folderOf(site, files)}`;
  expect(warningsIn(await site.must(command))).toEqual([]);
  expect(await site.read('10.2.0.5', '/latest/meta-data/tags')).toBe('web\nshop');
  expect(await site.read('10.2.0.5', '/openstack/latest/network_data.json')).toContain('"10.2.0.5"');
});

const NETPLAN = 'version: 2\nethernets: {eth0: {dhcp4: true}}\n';
const NOVA = '{"links": [], "networks": []}';

test.for([
  ['networkdata', NETPLAN, 'network-config'],
  ['networkData', '"network":\n  "version": 2\n', 'network-config'],
  ['network-data.yaml', NETPLAN, 'network-config'],
  ['networkdata.json', '{"version": 2, "ethernets": {}}', 'network-config'],
  ['networkdata', NOVA, 'network_data.json'],
  ['network-data.json', NOVA.slice(0, -1), 'network_data.json'],
  ['network-data.json', '', 'network_data.json'],
] as const)('a boot file %s with %j is the %s', async ([name, content, meant]) => {
  const site = await InProcessSite.open();
  const folder = folderOf(site, {
    [name]: content,
    'user-data': '#!/bin/sh\n',
    'hosts.csv': `name,ip,boot\nb,10.0.0.2,${name}`,
  });
  await site.must(
    `host add a 10.0.0.1 --cloud-init ${join(folder, name)}`,
    `apply ${join(folder, 'hosts.csv')} --cloud-init-column boot --yes`,
  );
  for (const host of ['a', 'b']) expect((await site.manage(`/v1/hosts/${host}`)).files).toEqual([meant]);
  for (const line of [
    `host add c 10.0.0.3 --cloud-init ${folder}`,
    `apply ${folderOf(site, { [`cloud-init/a/${name}`]: content })} --yes`,
    `apply ${site.fileWith({ hosts: { a: { cloudInit: { [name]: content } } } })} --yes`,
  ])
    expect((await site.run(line)).output, line).toContain(`; rename it to ${meant}`);
});

test('networkdata goes with network_data.json, but not with network-config', async () => {
  const site = await InProcessSite.open();
  const folder = folderOf(site, {
    networkdata: NETPLAN,
    'network-config': NETPLAN,
    'network_data.json': NOVA,
    'network-data/': '',
  });
  const add = (other: string) =>
    `host add a 10.0.0.1 --cloud-init ${folder}/networkdata --cloud-init ${folder}/${other}`;
  await site.must(add('network_data.json'));
  expect((await site.run(add('network-config'))).output).toContain('would both be stored as network-config');
  expect(await site.must(`host edit a --cloud-init ${folder}`)).not.toContain('is ignored');
});
