import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { parseConfigFile } from '../../../../packages/cluster-api/src/config/file.ts';
import { runCommandLine } from '../../src/command-line.ts';
import { KeyDirectory } from '../../src/setup/key-directory.ts';
import { readNodeFile, readWholeNodeFile } from '../../src/setup/node-file.ts';

// The part of `init` that needs no machine. While it has a node's file to write, it asks no node.

let home = '';
const at = (name: string): string => join(home, 'pki', name);
const read = (name: string): string => readFileSync(at(name), 'utf8');

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'metad-init-'));
  vi.stubEnv('METADCTL_CONFIG', join(home, 'contexts'));
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

async function run(line: string): Promise<{ code: number; output: string }> {
  let output = '';
  const print = (text: unknown): true => {
    output += text;
    return true;
  };
  vi.spyOn(process.stderr, 'write').mockImplementation(print);
  const args = [...line.split(' '), '--dir', at('')];
  return {
    code: await runCommandLine(args, { print, interruption: () => new AbortController().signal }),
    output,
  };
}

test("a node's file has its own key and valid settings, and not the authority's key", async () => {
  expect((await run('init 192.0.2.1,2001:DB8::2 three.example')).code).toBe(0);
  const { settings, files } = readNodeFile(at('setup-2.yaml'));
  expect(Object.keys(files).sort()).toEqual([
    'ca.crt',
    'cluster-token',
    'manage-token',
    'node-2.crt',
    'node-2.key',
  ]);
  const certificate = new X509Certificate(files['node-2.crt'] ?? '');
  expect(certificate.checkPrivateKey(createPrivateKey(files['node-2.key'] ?? ''))).toBe(true);
  expect(certificate.checkIP('2001:db8::2')).toBe('2001:db8::2');
  const { given, errors } = parseConfigFile('metad.yaml', settings);
  expect([errors, given.get('initial_cluster')?.value, given.get('listen_manage')?.value]).toEqual([
    [],
    '1=192.0.2.1:21001,2=[2001:db8::2]:21001,3=three.example:21001',
    '[2001:db8::2]:9611',
  ]);
});

test('a second run keeps the keys and added settings, and copies a renewed certificate', async () => {
  await run('init 192.0.2.1 192.0.2.2');
  writeFileSync(at('setup-1.yaml'), read('setup-1.yaml').replace('  id: 1\n', '$&  xff: true\n'));
  await run('cert node --id 1 --address 192.0.2.1 --force');
  rmSync(at('setup-2.yaml'));
  const keys = (): string[] =>
    readdirSync(at(''))
      .filter((name) => !name.startsWith('setup-'))
      .map(read);
  const before = keys();
  expect((await run('init 192.0.2.2 192.0.2.1')).code).toBe(0);
  expect(keys()).toEqual(before);
  expect(readNodeFile(at('setup-1.yaml'))).toMatchObject({
    settings: expect.stringContaining('id: 1\nxff: true\n'),
    files: { 'node-1.crt': read('node-1.crt') },
  });
  expect(await run('init 192.0.2.1 192.0.2.3')).toEqual({
    code: 4,
    output: expect.stringContaining('is for a cluster of 192.0.2.1 192.0.2.2'),
  });
});

test('of two runs at once, the second sees what the first has made', async () => {
  const [first, second] = await Promise.all([run('init 192.0.2.1'), run('init 192.0.2.2')]);
  expect([first.code, second.code]).toEqual([0, 4]);
  expect(second.output).toContain('is for a cluster of 192.0.2.1;');
});

test('init makes no new keys in the place of lost ones, until their context is removed', async () => {
  await run('init 192.0.2.1');
  rmSync(at(''), { recursive: true });
  for (const line of ['init 192.0.2.1', 'init --add 192.0.2.2'])
    expect(await run(line)).toEqual({
      code: 4,
      output: expect.stringMatching(/from your backup.* metadctl context remove prod/),
    });
  expect(existsSync(at(''))).toBe(false);
  rmSync(join(home, 'contexts'));
  expect((await run('init 192.0.2.1')).code).toBe(0);
});

test("a node's file is refused wherever it is cut off, but not for the habits of Windows", async () => {
  await run('init 192.0.2.1');
  const [text, file] = [read('setup-1.yaml'), join(home, 'file')];
  for (let length = text.length - 2; length >= 0; length -= 7) {
    writeFileSync(file, text.slice(0, length));
    expect(() => readWholeNodeFile(file)).toThrow(/is truncated|expected a setup-ID/);
  }
  writeFileSync(file, `\ufeff${text.replaceAll('\n', '\r\n')}`);
  expect(readWholeNodeFile(file)).toEqual(readNodeFile(at('setup-1.yaml')));
});

test('init uses an authority that exists, and refuses a certificate for another address', async () => {
  await run('cert ca --name Ours');
  await run('cert node --id 2 --address 192.0.2.77');
  expect((await run('init 192.0.2.1 192.0.2.2')).output).toContain('node-2.crt is not valid for 192.0.2.2');
  expect(existsSync(at('node-1.crt'))).toBe(false);
  await run('init 192.0.2.1 192.0.2.77');
  expect(new X509Certificate(read('node-1.crt')).issuer).toBe('CN=Ours');
});

test.each([
  ['a new directory', false],
  ['the directory of a cluster', true],
])('a refusal in %s undoes its own files, and keeps those that a user wrote meanwhile', async (_, exists) => {
  if (exists) await run('init 192.0.2.1 192.0.2.2');
  const files = () => Object.fromEntries(readdirSync(at('')).map((name) => [name, read(name)]));
  const before = exists ? files() : {};
  const ofUser = { 'notes.txt': 'mine', 'node-2.crt': 'renewed', 'node-9.key': 'new' };
  const keys = new KeyDirectory(at(''));
  const [moved, added] = [
    { id: 1, address: '192.0.2.11' },
    { id: 3, address: '192.0.2.3' },
  ];
  const record = { nodes: [moved, added] };
  const refused = keys.tentatively(async () => {
    keys.save(record);
    await keys.makeSharedKeys();
    await keys.certify(moved);
    for (const node of record.nodes) await keys.makeNodeFile(node, record);
    for (const [name, text] of Object.entries(ofUser)) writeFileSync(at(name), text);
    throw new Error('refused');
  });
  await expect(refused).rejects.toThrow('refused');
  expect(files()).toEqual({ ...before, ...ofUser });
});

test.each([
  ['init 192.0.2.1 192.0.2.1', 'expected each machine once'],
  ['init 192.0.2.1:9611', 'without ports'],
  ['init root@192.0.2.1', 'specify the user with --ssh'],
  [
    'init 192.0.2.1 --ssh root --package metad-gateway_1_amd64.deb metad_1_amd64.deb',
    '--package takes one file',
  ],
  ['init localhost', 'that other machines can reach'],
  ['init a b c d e f g h i j', 'at most 9 voters'],
  ['init 192.0.2.1 --ssh=-F', 'expected the name of a user'],
  ['init 192.0.2.1 --package x.deb', '--package needs --ssh'],
  [`init 192.0.2.1 --ssh root --package ${import.meta.filename}`, 'is not a Debian package'],
  ['init --add 192.0.2.1', 'contains no cluster keys'],
])('%s is refused', async (line, reason) => {
  expect((await run(line)).output).toContain(reason);
  expect(existsSync(at(''))).toBe(false);
});

test.each([
  ['settings: ""\nfiles: { cluster-token: SECRET, ../passwd: "" }', 'is not a node setup file'],
  ['settings: ""\nfiles: {}', 'is not a node setup file'],
  ['settings: ""\nfiles: SECRET: SECRET', 'has invalid YAML in line 2'],
])('the file %j is refused without a quote', (text, reason) => {
  const file = join(home, 'file');
  writeFileSync(file, text);
  expect(() => readNodeFile(file)).toThrow(
    new RegExp(`^${file} ${reason}; expected a setup-ID.yaml from metadctl init$`),
  );
});
