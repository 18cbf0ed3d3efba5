import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlProcess, metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { METADCTL } from '../../harness/script-process.ts';

// An operator reads and changes data.

const cluster = useCluster();
const directory = mkdtempSync(join(tmpdir(), 'metadctl-data-'));
afterAll(() => rmSync(directory, { recursive: true }));

const NODES = {
  'db-1': { role: 'db', ip: '10.0.0.1' },
  'db-2': { role: 'db', ip: '10.0.0.2', ntp: '10.0.0.8' },
  'web-1': { role: 'web', ip: '10.0.0.3' },
};

beforeAll(() => cluster.form(1));
beforeEach(async () => {
  await cluster.client().data.replace('/', { nodes: NODES });
});

function run(...args: readonly string[]): Promise<Ran> {
  return metadctlWith(environment(), ...args);
}

function edit(editor: string, path: string, start = metadctlWith): Promise<Ran> {
  return start({ ...environment(), EDITOR: editor }, 'edit', path);
}

function environment(): NodeJS.ProcessEnv {
  return { METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}`, TMPDIR: directory };
}

async function data(path = '/nodes'): Promise<unknown> {
  const state = await cluster.client().data.get(path);
  return state.found ? state.value : null;
}

function fileWith(text: string): string {
  const file = join(directory, 'document');
  writeFileSync(file, text);
  return file;
}

test('put stores a value exactly as typed', async () => {
  for (const value of ['1.10', '{"a": 1}', '--no-color', '-5', '']) {
    expect(await run('put', '--', '/x', value)).toMatchObject({ code: 0 });
    expect(await data('/x')).toBe(value);
  }
  expect(await run('put', '/x', 'a', '--dry-run')).toEqual({
    code: 0,
    output: '~ /x  "" → a\nThis change affects 0 hosts.\n',
  });
  expect(await data('/x')).toBe('');
});

test('put does not hide a value behind the values below it', async () => {
  expect(await run('put', '/nodes/db-1', 'x')).toMatchObject({
    code: 4,
    output: expect.stringContaining('/nodes/db-1 has values below it'),
  });
  expect(await run('put', '/nodes/db-1', 'x', '--replace')).toMatchObject({ code: 0 });
  expect(await data('/nodes/db-1')).toBe('x');
});

test('put shows the value that it hides', async () => {
  const hidden =
    '- /nodes/db-1/ip          10.0.0.1\n+ /nodes/db-1/ip/v4/main  x\nThis change affects 0 hosts.\n';
  expect(await run('put', '/nodes/db-1/ip/v4/main', 'x', '--dry-run')).toEqual({ code: 0, output: hidden });
  const file = fileWith('ip: { v4: { main: x } }');
  expect(await run('put', '/nodes/db-1', '-f', file, '--dry-run')).toEqual({ code: 0, output: hidden });
});

test('put keeps the lines of a plain text, and refuses binary content', async () => {
  const text = '-----BEGIN KEY-----\nMII=\n-----END KEY-----';
  expect(await run('put', '/key', '-f', fileWith(`${text}\n`))).toMatchObject({ code: 0 });
  expect(await data('/key')).toBe(text);
  const binary = join(directory, 'binary');
  writeFileSync(binary, Buffer.from([0x89, 0xff, 0x00]));
  expect(await run('put', '/key', '-f', binary)).toMatchObject({
    code: 1,
    output: expect.stringContaining('not UTF-8 text'),
  });
});

test('a table has one line for each value, without codes for the terminal', async () => {
  await cluster.client().data.replace('/', { a: 'x\ny', b: '\u001b[31mred' });
  expect((await run('get', '/')).output).toBe('/a  x\\ny\n/b  \\u{1b}[31mred\n');
  expect((await run('get', '/a')).output).toBe('x\ny\n');
  expect((await run('host', 'list', '-o', 'value')).output).toBe('');
});

test('put merges a file, and removes the rest only with --replace', async () => {
  const file = fileWith('port: 080\nid: 1161888007138312192\ntags: [a, 1.10]\nnone:\n');
  const content = { port: '080', id: '1161888007138312192', tags: { 0: 'a', 1: '1.10' }, none: '' };
  expect(await run('put', '/nodes/db-1', '-f', file)).toMatchObject({ code: 0 });
  expect(await data('/nodes/db-1')).toEqual({ ...NODES['db-1'], ...content });
  expect(await run('put', '/nodes/db-1', '-f', file, '--replace')).toMatchObject({ code: 0 });
  expect(await data('/nodes/db-1')).toEqual(content);
  expect(await run('put', '/nodes', '-f', fileWith(''), '--replace')).toMatchObject({ code: 1 });
  expect(await run('put', '/nodes', '-f', fileWith('{"a": [')).then(({ output }) => output)).toMatch(
    /^metadctl: .*neither JSON nor YAML.*\n$/,
  );
});

test('a wildcard changes many places in one version, after a question', async () => {
  const change = ['put', '/nodes/*/ntp', '10.0.0.9', '--where', 'role=db'];
  expect(await run(...change)).toMatchObject({
    code: 2,
    output: expect.stringContaining('Change 2 values?'),
  });
  expect(await data()).toEqual(NODES);
  const { code, output } = await run(...change, '--yes');
  expect(code, output).toBe(0);
  expect(await data('/nodes/db-1/ntp')).toBe('10.0.0.9');
  expect(await data('/nodes/db-2/ntp')).toBe('10.0.0.9');
  expect(await data('/nodes/web-1')).toEqual(NODES['web-1']);

  const version = /metadctl undo (\d+)/.exec(output)?.[1] ?? '';
  expect((await run('undo', version, '--yes')).code).toBe(0);
  expect(await data()).toEqual(NODES);
  expect(await run('put', '/nodes/*/ntp', 'x', '--where', 'role=cache')).toMatchObject({ code: 3 });
});

test('delete removes a branch, or what a wildcard matches, and asks before it removes much', async () => {
  expect((await run('delete', '', '--yes')).code, 'an unset variable').toBe(2);
  expect(await run('delete', '/nodes/*/ip', '--yes')).toMatchObject({ code: 0 });
  expect(await data('/nodes/web-1')).toEqual({ role: 'web' });
  expect(await run('delete', '/nodes/web-1')).toMatchObject({ code: 0 });
  expect(await run('delete', '/nodes/web-1')).toMatchObject({ code: 3 });

  const many = Object.fromEntries(Array.from({ length: 1500 }, (_, i) => [`n-${i}`, { ip: 'x', old: 'x' }]));
  await cluster.client().data.replace('/', { nodes: many });
  expect(await run('delete', '/nodes')).toMatchObject({
    code: 2,
    output: expect.stringContaining('Remove 3,000 values?'),
  });
  expect(await run('delete', '/nodes/*/old', '--yes')).toMatchObject({ code: 0 });
  expect(Object.values((await data()) as object)).toEqual(Array(1500).fill({ ip: 'x' }));
  expect(await run('delete', '/nodes', '--yes')).toMatchObject({ code: 0 });
  expect(await data()).toBe(null);
});

test('list shows names, and find searches names and values', async () => {
  expect(await run('list', '/nodes')).toEqual({ code: 0, output: 'db-1/\ndb-2/\nweb-1/\n' });
  expect(await run('list', '/nope')).toMatchObject({ code: 3 });
  expect((await run('find', 'WEB')).output).toBe('/nodes/web-1/\n/nodes/web-1/role  web\n');
  expect((await run('find', '10.0.0.8', '-o', 'json')).output).toBe(
    '{\n  "/nodes/db-2/ntp": "10.0.0.8"\n}\n',
  );
  expect(await run('find', 'nowhere')).toMatchObject({ code: 3 });
});

test('edit saves the text, unless somebody else changed the content', async () => {
  expect(await edit('sed -i s/web/api/', '/nodes/web-1', metadctlProcess)).toMatchObject({ code: 0 });
  expect(await data('/nodes/web-1')).toEqual({ role: 'api', ip: '10.0.0.3' });
  expect(await edit('sed -i s/3/4/', '/nodes/web-1/ip')).toMatchObject({ code: 0 });
  expect(await data('/nodes/web-1/ip')).toBe('10.0.0.4');

  const meanwhile = `${process.execPath} ${METADCTL} put /nodes/web-1/ip 10.0.0.5`;
  const late = await edit(`${meanwhile}; sed -i s/api/app/`, '/nodes/web-1', metadctlProcess);
  expect(late).toMatchObject({ code: 4, output: expect.stringContaining('nothing was written') });
  expect(await data('/nodes/web-1')).toEqual({ role: 'api', ip: '10.0.0.5' });
  const draft = /Your edits were not stored, but are kept in (\S+)\. /.exec(late.output)?.[1] ?? '';
  expect(readFileSync(draft, 'utf8')).toContain('role: app');
});

test('edit keeps a value that the editor did not change, and survives an editor that removes the file', async () => {
  await cluster.client().data.replace('/x', 'ends with CR\r');
  expect(await edit('true', '/x')).toEqual({
    code: 0,
    output: 'Nothing to change.\n',
  });
  const { code, output } = await edit('rm', '/x');
  expect({ code, output }).toEqual({
    code: 1,
    output: expect.stringMatching(/^metadctl: cannot read .+\n$/),
  });
});

test('edit leaves the line breaks of other values, and put replaces a list', async () => {
  const script = `  curl -fsS https://repo.example/install/agent.sh ${'--retry 5 '.repeat(8)}\nreboot\n\n`;
  const { data } = cluster.client();
  await data.replace(
    '/files',
    { keys: ['ann', 'bob', 'eve'], zone: 'old', zz: script },
    { author: 'Jürgen 李' },
  );
  expect((await cluster.client().history('/files')).changes[0]?.author).toMatch(/^Jürgen 李 /);
  await edit('sed -i s/old/new/', '/files');
  expect(await data.get('/files')).toMatchObject({ value: { zone: 'new', zz: script } });

  const file = join(cluster.scratch('tail'), 'keys.yaml');
  writeFileSync(file, 'keys: [ann, bob]\n');
  const { output } = await metadctlWith({}, 'put', '/files', '-f', file, ...cluster.endpoints(1));
  expect(output).toContain('- /files/keys/2  eve');
  expect(await data.get('/files')).toHaveProperty('value', {
    keys: { 0: 'ann', 1: 'bob' },
    zone: 'new',
    zz: script,
  });
});

test('a wildcard with more matches than a batch has operations sends only the changes', async () => {
  const { data: tree } = cluster.client();
  const hosts = Array.from({ length: 1200 }, (_, i) => [`n${i}`, { ntp: { a: 'old' }, role: 'db' }]);
  await tree.merge('/many', Object.fromEntries(hosts));
  // Replacing the whole branch would make this value permanent.
  const lease = await cluster.client().leases.acquire('/many', { ttlMs: 60_000 });
  await tree.merge('/many/n1/member', 'up', { lease });
  const before = await cluster.version(1);
  expect(await run('put', '/many/*/ntp', '-f', fileWith('b: new'), '--replace', '--yes')).toMatchObject({
    code: 0,
  });
  expect(await data('/many/n1')).toEqual({ member: 'up', ntp: { b: 'new' }, role: 'db' });
  expect(await run('delete', '/many/*/ntp', '--yes')).toMatchObject({ code: 0 });
  expect(await cluster.version(1)).toBe(before + 2);
  await lease.release();
  expect(await data('/many')).toEqual(Object.fromEntries(hosts.map(([name]) => [name, { role: 'db' }])));
});
