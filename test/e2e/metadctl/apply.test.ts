import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { MetadManageClient } from '@metad/metad-api/client';
import * as fc from 'fast-check';
import { beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { apply, readDesiredState } from '../../../integrations/metadctl/src/apply/apply.ts';
import { unknownFields } from '../../../integrations/metadctl/src/desired-state/setting-schemas.ts';
import type { ManageSession } from '../../../integrations/metadctl/src/framework/manage-command.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { isLong } from '../../runner/effort.ts';

// An operator keeps the cluster's content in files.

const cluster = useCluster();
const EVERYTHING = '--prune / --prune default --prune red';
let client: MetadManageClient;
let folders = 0;

beforeAll(async () => {
  await cluster.form(1);
  client = cluster.client();
});
beforeEach(clear);

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function clear(): Promise<void> {
  const keep = folderOf({ 'data.yaml': 'keep: []' });
  expect(await run(`apply ${keep} ${EVERYTHING} --yes`)).toMatchObject({ code: 0 });
}

function run(line: string) {
  return metadctl(...line.split(' '), ...cluster.endpoints(1));
}

function folderOf(files: Readonly<Record<string, string>> = {}): string {
  const folder = cluster.scratch(`files-${++folders}`);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

const fileOf = (name: string, text: string) => join(folderOf({ [name]: text }), name);

/** Everything that the API shows, except the ids of hosts. */
async function state() {
  const hosts = await all(client.hosts.list());
  const files = hosts.flatMap(({ name, files }) => files.map((file) => client.hosts.file(name, file)));
  return {
    data: await all(client.data.leaves()),
    hosts: hosts.map(({ id: _, ...host }) => host),
    files: (await Promise.all(files)).map((file) => file.found && Buffer.from(file.value).toString('hex')),
    clients: await all(client.clients.list()),
    ranges: await all(client.ranges.list()),
    networks: await all(client.networks.list()),
  };
}

/** Applies a file, and calls `hook` before each write. */
function applyWith(file: string, hook: (writes: number) => Promise<unknown>): Promise<boolean> {
  let writes = 0;
  const ignore = () => undefined;
  const session = {
    client: cluster.client([1], { beforeWrite: async () => void (await hook(writes++)) }),
    signal: new AbortController().signal,
    output: 'value',
    warn: ignore,
    show: ignore,
  };
  return apply(readDesiredState(file), { yes: true }, session as unknown as ManageSession);
}

const NAME = fc.constantFrom('a', 'A', 'b', '0', '1', 'a.yaml', 'con', '.git', '<<', 'ü *', ' ', '__proto__');
const TEXT = fc.oneof(fc.constantFrom('', 'NO', 'null', ' a\n\n', '#x'), fc.string({ unit: 'binary' }));
const { tree: TREE } = fc.letrec<{ tree: never }>((tie) => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    TEXT,
    fc.array(tie('tree'), { maxLength: 2 }),
    fc.dictionary(NAME, tie('tree'), { maxKeys: 3 }),
  ) as never,
}));
const GRANT = fc.record({
  mapping: fc.dictionary(NAME, fc.constantFrom<string | string[]>('/a', '/b/0', ['/a', '/b']), {
    minKeys: 1,
    maxKeys: 2,
  }),
  rules: fc.constantFrom(null, [], [
    { path: '/', mode: 1 },
    { path: '/a/*/b', mode: 0 },
  ] as const),
});
const HOST = fc.record({
  name: fc.constantFrom('web', 'WEB', 'db', '.x', '10'),
  count: fc.nat(2),
  grant: GRANT,
  differs: fc.option(GRANT),
  tenant: fc.constantFrom('', 'null'),
  session: fc.constantFrom(null, 'off', 'required'),
  userData: fc.option(fc.uint8Array({ minLength: 1 })),
});
const STATE = fc.record({
  data: fc.dictionary(NAME, TREE, { maxKeys: 4 }),
  hosts: fc.uniqueArray(HOST, { selector: ({ name }) => name, maxLength: 3 }),
  unnamed: GRANT,
  range: GRANT,
  maxLag: fc.constantFrom(null, 0, 1.5),
  reports: fc.boolean(),
});

test('export, then apply over any other state, gives the same state', async () => {
  const fill = async ({
    data,
    hosts,
    unnamed,
    range,
    ...network
  }: typeof STATE extends fc.Arbitrary<infer S> ? S : never) => {
    await clear();
    await client.data.merge('/', data);
    for (const [at, { name, count, grant, differs, userData, session }] of hosts.entries()) {
      const addresses = [`10.0.0.${at + 1}`, `fd00::${at + 1}@red`].slice(0, count);
      await client.hosts.put(name, {
        addresses,
        ...grant,
        session,
        cloudInit: userData ? { 'user-data': userData } : {},
      });
      if (differs && count === 2) await client.mapping.replace(`/${addresses[1]}`, differs.mapping);
    }
    await client.mapping.replace('/10.0.9.9', unnamed.mapping);
    if (unnamed.rules) await client.rules.set({ '10.0.9.9': unnamed.rules });
    await client.ranges.put('10.1.0.0/16@red', range);
    await client.networks.put('red', { ...network, proxies: ['10.0.0.200'] });
    // The tenants come last, because the grants may cross them.
    for (const { name, tenant } of hosts) await client.hosts.patch(name, { tenant });
  };
  const property = fc.property(STATE, STATE, async (wanted, other) => {
    await fill(wanted);
    const [before, folder] = [await state(), folderOf()];
    expect(await run(`export ${folder}`)).toMatchObject({ code: 0 });
    await fill(other);
    const { code, output } = await run(`apply ${folder} ${EVERYTHING} --yes --expose`);
    expect(code, output).toBe(0);
    expect(await state()).toEqual(before);
    // `--expose` may have stored an exposure that the files do not have.
    const unchanged = /^(metadctl: warning: the files omit the exposures .*\n)?Nothing to change\.\n$/;
    expect(await run(`apply ${folder} ${EVERYTHING}`)).toEqual({
      code: 0,
      output: expect.stringMatching(unchanged),
    });
  });
  await fc.assert(property, {
    numRuns: isLong ? 60 : 12,
    endOnFailure: true,
  });
});

test('export knows every member of a host, a range and a network', async () => {
  type Schemas = Record<string, { properties: object }>;
  const { schemas } = (
    json(await cluster.manage(1, 'GET', '/openapi.json')) as { components: { schemas: Schemas } }
  ).components;
  for (const [kind, name] of [
    ['host', 'Host'],
    ['range', 'Range'],
    ['network', 'Network'],
  ] as const)
    expect(unknownFields(kind, Object.keys(schemas[name]?.properties ?? { missing: 0 }))).toEqual([]);
});

test('apply asks, makes one version that undo reverses, and finds drift', async () => {
  await client.data.merge('/', { keys: ['ann', 'bob', 'eve'], other: 'stays' });
  const before = await state();
  const folder = folderOf({
    'data/keys.yaml': '[ann, bob]',
    'data/many.json': JSON.stringify(
      Object.fromEntries(Array.from({ length: 1500 }, (_, at) => [`n${at}`, 'x'])),
    ),
    'hosts/web.yaml': 'addresses: 10.0.0.1\ndata: {zone: a}',
    'cloud-init/web/user-data': '#cloud-config\n',
  });
  expect(await run(`apply ${folder}`)).toMatchObject({ code: 2, output: expect.stringContaining('--yes') });
  expect((await run(`apply ${folder} -o json`)).output).toMatch(/Plan: .* 1 to remove.*--yes/s);
  expect(await run(`apply ${folder} --dry_run --exit_code`)).toMatchObject({ code: 6 });
  expect(await state()).toEqual(before);

  const { versions } = JSON.parse((await run(`apply ${folder} --yes -o json`)).output);
  expect(versions).toHaveLength(1);
  expect(Object.fromEntries((await state()).data)).toMatchObject({
    '/other': 'stays',
    '/nodes/web/zone': 'a',
  });
  expect(await client.data.get('/keys/2')).toMatchObject({ found: false });
  expect(await run(`apply ${folder} --dry_run --exit_code`)).toMatchObject({ code: 0 });
  await client.undo(versions[0]);
  expect(await state()).toEqual(before);
});

test('prune stays within its path and its network', async () => {
  await client.data.merge('/', { a: { x: '1', y: '1' }, ab: { y: '1' } });
  await client.hosts.put('old', { addresses: ['10.0.0.1@red'] });
  await client.hosts.put('both', { addresses: ['10.0.0.2@red', '10.0.0.2'] });
  const value = fileOf('a.yaml', 'data: {a: text}');
  expect(await run(`apply ${value} --yes`)).toMatchObject({
    code: 4,
    output: expect.stringContaining('--prune /a'),
  });
  expect((await run(`apply ${value} --prune /a/.. --yes`)).output).toContain('".." as a name');
  await run(`apply ${fileOf('a.yaml', 'data: {a: {x: 1}}')} --prune /a --prune red --yes`);
  expect(await state()).toMatchObject({
    data: [
      ['/a/x', '1'],
      ['/ab/y', '1'],
    ],
    hosts: [{ name: 'both' }],
  });
});

test('export writes private files, and what it excludes is never pruned or exported later', async () => {
  await client.data.merge('/roles/db', { port: '1', secret: 'hush' });
  await client.data.merge('/roles/old', { port: '2' });
  await client.hosts.put('web', { addresses: ['10.0.0.1'], cloudInit: { 'user-data': 'hush' } });
  const folder = folderOf({ 'notes.txt': 'mine' });
  expect((await run(`export ${folder} --exclude /roles/*/secret --exclude cloud-init`)).output).toContain(
    'secrets',
  );
  await client.data.delete('/roles/old');
  expect(await run(`export ${folder}`)).toMatchObject({ code: 4 });
  await run(`export ${folder} --force`);
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.includes('.'),
  );
  expect(files.sort()).toEqual([
    '.gitattributes',
    'data/roles/db.yaml',
    'exclude.yaml',
    'hosts/web.yaml',
    'notes.txt',
  ]);
  expect(readFileSync(join(folder, 'data/roles/db.yaml'), 'utf8')).toBe('port: "1"\n');
  expect(statSync(join(folder, 'hosts/web.yaml')).mode & 0o777).toBe(0o600);
  expect((await run(`apply ${folder} ${EVERYTHING}`)).output).toBe('Nothing to change.\n');
});

test.each(['hosts', 'hosts.csv', 'data/dump.sql', 'cloud-init/templates/base.yaml'])(
  'export never removes %s, which it cannot have written',
  async (name) => {
    const folder = folderOf({ [name]: 'mine' });
    expect(await run(`export ${folder} --force`)).toMatchObject({
      code: 4,
      output: expect.stringContaining(`${name} is not from an export`),
    });
    expect(readFileSync(join(folder, name), 'utf8')).toBe('mine');
  },
);

test('a branch with the name 0 among others is not exported as a list', async () => {
  await client.data.merge('/nodes', { 0: 'x', web: { zone: 'a' } });
  const folder = folderOf();
  await run(`export ${folder}`);
  await client.data.merge('/nodes/new', 'stays');
  expect((await run(`apply ${folder}`)).output).toBe('Nothing to change.\n');
});

test('a change of the plan stops the write, and a change beside it does not', async () => {
  await client.data.merge('/a/b', { x: '1', y: '1' });
  const file = fileOf('a.yaml', 'data: {a: {b: {x: 2}}, c: 2}');
  const meanwhile = (path: string) => async (writes: number) => writes === 0 && client.data.merge(path, '3');
  await expect(applyWith(file, meanwhile('/a/b/x'))).rejects.toThrow(/in the meantime; nothing was written/);
  expect(await client.data.get('/c')).toMatchObject({ found: false });
  await applyWith(file, meanwhile('/a/b/y'));
  expect(await client.data.get('/a/b')).toMatchObject({ value: { x: '2', y: '3' } });
});

test('a large plan writes restrictions first, then whole hosts, and can be run again', async () => {
  await client.hosts.put('zz', { addresses: ['10.9.0.1'], rules: [{ path: '/', mode: 1 }] });
  const rows = Array.from({ length: 1001 }, (_, at) => `h${at},10.0.${at >> 8}.${at & 255},z\n`).join('');
  const folder = folderOf({ 'hosts.csv': `name,address,zone\n${rows}`, 'hosts/zz.yaml': 'rules: []' });
  expect((await run(`apply ${folder} --dry_run`)).output).toContain('This takes 3 writes');
  const stop = async (writes: number) => writes === 1 && Promise.reject(new Error('cut'));
  await expect(applyWith(folder, stop)).rejects.toThrow(/1 write succeeded/);
  const { hosts, data } = await state();
  expect(hosts.at(-1)).toMatchObject({ name: 'zz', rules: [] });
  expect([hosts.length - 1, data.length]).toEqual([499, 499]);
  await run(`apply ${folder} --yes`);
  expect((await run(`apply ${folder}`)).output).toBe('Nothing to change.\n');
});

test('a part that is sent early has no effect before the part before it', async () => {
  const rows = Array.from({ length: 1001 }, (_, at) => `h${at},10.0.${at >> 8}.${at & 255},z\n`).join('');
  const hook = vi.fn(async (writes: number) => writes === 0 && Promise.reject(new Error('cut')));
  await expect(applyWith(fileOf('hosts.csv', `name,address,zone\n${rows}`), hook)).rejects.toThrow(/^cut/);
  expect(hook).toHaveBeenCalledTimes(2);
  expect(await state()).toMatchObject({ hosts: [], data: [] });
});

test('new exceptions from a range come before the range and the data', async () => {
  const file = fileOf(
    'a.yaml',
    `data: {site: {key: secret}}
ranges:
  10.0.0.0/16: {mapping: {site: /site}}
  10.0.5.0/24: {rules: [forbid: /]}
addresses:
  10.0.0.3: {rules: []}
hosts:
  outside: {addresses: 10.1.0.1, rules: []}
  inside: {addresses: 10.0.0.2, rules: []}`,
  );
  const { changes } = JSON.parse((await run(`apply ${file} --dry_run -o json`)).output);
  const places: string[] = changes.map(({ place }: { place: string }) => place);
  const order = ['host inside', '10.0.0.3', '10.0.5.0/24', '10.0.0.0/16', '/site/key', 'host outside'];
  expect([...new Set(places.flatMap((place) => order.filter((one) => place.includes(one))))]).toEqual(order);
});

test('hosts in the files can swap addresses, but take none from others unasked', async () => {
  const table = (rows: string) => `apply ${fileOf('hosts.csv', `name,address\n${rows}`)} --yes`;
  await run(table('a,10.0.0.1\nb,10.0.0.2'));
  await run(table('a,10.0.0.2\nb,10.0.0.1'));
  expect((await state()).hosts).toMatchObject([
    { addresses: ['10.0.0.2'], mapping: { node: '/nodes/a' } },
    { addresses: ['10.0.0.1'], mapping: { node: '/nodes/b' } },
  ]);
  expect(await run(table('c,10.0.0.1'))).toMatchObject({
    code: 4,
    output: expect.stringContaining('belongs to b'),
  });
  expect(await run(`${table('c,10.0.0.1')} --take_over`)).toMatchObject({ code: 0 });
});

test('host list prints a table without formulas that apply reads back, and an inventory', async () => {
  await client.hosts.put('web', {
    addresses: ['10.0.0.1', 'fd00::1@red'],
    data: { note: '=1+1;"x"', t: '{{ x }}\n' },
  });
  const { output } = await run('host list --format csv --column note');
  expect(output).toBe(`name,address,note\nweb,10.0.0.1,"'=1+1;""x"""\nweb,fd00::1@red,"'=1+1;""x"""\n`);
  expect((await run(`apply ${fileOf('hosts.csv', output)}`)).output).toBe('Nothing to change.\n');
  expect((await run('host list --format csv --column note --network red')).output).toBe(output);
  expect((await run('host list --format csv --column diskSize')).output).toContain(
    'a different key, disksize',
  );
  const customTags = [{ tag: '!unsafe', resolve: (text: string) => ({ unsafe: text }) }];
  expect(parse((await run('host list --format ansible --column t')).output, { customTags }).all).toEqual({
    hosts: { web: { ansible_host: '10.0.0.1', metad_t: { unsafe: '{{ x }}\n' } } },
    children: { network_default: { hosts: { web: null } }, network_red: { hosts: { web: null } } },
  });
});

test.each([
  'Name;IP Address;Zone\r\nweb;10.0.0.1;a\r\n;;\r\n',
  '\ufeffOur "fleet", 2027\n\n NAME \t Address \tzone\t\n\n web \t10.0.0.1\t a\t\n',
  'sep=;\nzone;"address";name\n"a";10.0.0.1;web',
])('reads the table %j', (text) => {
  const { hosts, data } = readDesiredState(fileOf('hosts.csv', text));
  expect([[...hosts], [...data.values]]).toEqual([
    [['web', { addresses: ['10.0.0.1'] }]],
    [['/nodes/web/zone', 'a']],
  ]);
});

test.each([
  [
    'hosts.csv',
    'name,ip,x\na,10.0.0.1,"1\n2"\n\nb,10.0.0.1',
    /hosts.csv:5: the address 10.0.0.1 is also in line 2/,
  ],
  ['hosts.csv', 'name,ip\na,10.0.0.300', /:2: "10.0.0.300" is invalid/],
  ['hosts.csv', 'name,ip\na,10.0.0.1,x', /:2: column 3 has no heading/],
  ['hosts.csv', 'name,ip\na,"10.0.0.1\n', /:2: a quote is not closed/],
  ['hosts.csv', 'name,ip,ram\na,10.0.0.1,4\nTotal,,4', /:3: .*looks like a summary/],
  ['hosts/a.yaml', 'tenant: x\nsession:\u00a0off\nrules: []', /a.yaml:2: a no-break space/],
  ['hosts.csv', 'a,10.0.0.1', /expected a header/],
  ['hosts/a.yaml', 'tenant: x\nadresses: [10.0.0.1]', /a.yaml:2: adresses: unknown key; expected addresses/],
  ['hosts/a.yaml', 'rules:\n  - allow: /\n  - deny: /x', /a.yaml:3: .*forbid: \/PATH/],
  ['hosts/a.yaml', 'mapping:\n  node: nodes/a', /a.yaml:2: expected a path/],
  ['hosts/a.txt', '', /ends in .yaml or .json/],
  ['cloud-init/a/user-data', 'x', /for a host that no file defines/],
  ['export-unfinished', '', /did not finish/],
  ['README.md', '', /defines no data/],
])('refuses %s with %j', (name, text, message) => {
  expect(() => readDesiredState(folderOf({ [name]: text }))).toThrow(message);
});

test('refuses a link that leads out of the folder', () => {
  const folder = folderOf();
  symlinkSync(fileOf('private.yaml', 'a: b'), join(folder, 'data.yaml'));
  expect(() => readDesiredState(folder)).toThrow('leads out of');
});

test('refuses a link to a hidden file, but follows one to a shared file', () => {
  const linkedTo = (target: string) => {
    const folder = folderOf({ [target]: 'a: b' });
    symlinkSync(target, join(folder, 'data.yaml'));
    return folder;
  };
  expect(() => readDesiredState(linkedTo('.git/config'))).toThrow('to a hidden file');
  expect(readDesiredState(linkedTo('shared/base.yaml')).data.values.get('/a')).toBe('b');
});

test('warns of a folder whose name is nearly right', () => {
  const names = ['Networks/a.yaml', 'cloud_init/a/user-data', 'host/a.yaml', 'scripts/a.sh'];
  const folder = folderOf({ ...Object.fromEntries(names.map((name) => [name, ''])), 'data.yaml': 'a: b' });
  const skipped = readDesiredState(folder).warnings.map((text) => /(\w+) is not read/.exec(text)?.[1]);
  expect(skipped.sort()).toEqual(['Networks', 'cloud_init', 'host']);
});
