import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ImportBuffer } from '../../../integrations/metadctl/src/imports/import-buffer.ts';
import { listening } from '../../../packages/metad-api/test/support/listening.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { serveOtherStores } from '../../harness/other-stores.ts';

// An operator moves in from another store. test/system/moving-in.test.ts does it with a real etcd.

const cluster = useCluster();
const stores = await serveOtherStores();
beforeAll(() => cluster.form(1));
afterAll(() => stores.close());

function run(line: string) {
  return metadctl('import', ...line.split(' '), '--yes', ...cluster.endpoints(1));
}

async function selfOf(ip: string): Promise<unknown> {
  const state = await cluster.client().preview({ ip, path: '/self' });
  return state.found && state.value;
}

test('the groups in etcd become networks', async () => {
  const { output } = await run(`etcd ${stores.address} --prefix prod`);
  expect(output).toContain('left out 1 other key');
  expect(output).toContain('the groups blue, default all read the data of /prod');
  expect(output).toContain('Compared 3 values and 2 addresses with the source: all are equal.');
  expect(await selfOf('10.0.1.5')).toEqual({ host: { zone: 'a' } });
  expect(await selfOf('10.0.1.5@blue')).toEqual({ host: { zone: 'b' } });
  expect((await run(`etcd ${stores.address} --prefix /prod`)).output).toContain('Nothing to change.');

  expect((await run(`etcd ${stores.address} --prefix /prod --group blue=green`)).output).toContain(
    'left out the group default',
  );
  expect(await selfOf('10.0.1.5@green')).toEqual({ host: { zone: 'b' } });
  expect(await run(`etcd ${stores.address} --group red`)).toEqual({
    code: 3,
    output: 'metadctl: etcd has no group red of the original Metad; groups found: blue, default\n',
  });
});

test('the original Metad is read through its manage port', async () => {
  expect(await run(`metad ${stores.address} --network old --merge`)).toMatchObject({ code: 0 });
  expect(await selfOf('10.0.1.6@old')).toEqual({ host: { zone: 'c' } });
  expect(await run(`metad ${stores.address}/wrong`)).toMatchObject({
    code: 1,
    output: expect.stringContaining('returned HTTP 404'),
  });
});

test('a repeated import finds what was deleted from the source, and removes it only with --prune', async () => {
  const vm = { node: '/nodes/vm' };
  const source: Record<string, object> = {
    '/v1/data': { nodes: { vm: { zone: 'a', key: 'k' } }, gone: 'x' },
    '/v1/mapping': {
      '10.0.2.1': vm,
      '10.0.2.2': vm,
      '10.0.2.3': { all: '/nodes' },
      '10.0.2.4': { node: '/nodes/other' },
    },
    '/v1/rule': { '10.0.2.5': [{ path: '/', mode: 1 }] },
  };
  const { port } = await listening(({ url = '' }, response) => response.end(JSON.stringify(source[url])));
  const command = `metad 127.0.0.1:${port} --network moved`;
  const { data, networks, rules } = cluster.client();
  await networks.put('moved', { proxies: ['10.0.9.1'] });
  expect(await run(`${command} --prune`)).toMatchObject({ code: 0 });

  source['/v1/data'] = { nodes: { vm: { zone: 'b' } } };
  source['/v1/mapping'] = { '10.0.2.1': vm };
  source['/v1/rule'] = {};
  const version = await cluster.version(1);
  expect(await run(command)).toEqual({
    code: 4,
    output: expect.stringMatching(
      /has 2 values and 4 addresses that the source does not have, such as 10\.0\.2\.\d@moved.*--prune.*--merge/,
    ),
  });
  expect(await cluster.version(1)).toBe(version);

  expect((await run(`${command} --merge`)).output).not.toContain('all are equal');
  expect(await selfOf('10.0.2.2@moved')).toEqual({ node: { zone: 'b', key: 'k' } });

  for (const line of [`${command} --prune`, command])
    expect((await run(line)).output).toContain(
      'Compared 1 value and 1 address with the source: all are equal.',
    );
  expect(await data.get('/')).toEqual(expect.objectContaining({ value: source['/v1/data'] }));
  expect(await selfOf('10.0.2.1@moved')).toEqual({ node: { zone: 'b' } });
  for (const last of [2, 3, 4]) expect(await selfOf(`10.0.2.${last}@moved`)).toBe(false);
  expect(Object.keys((await rules.get()).rules)).toEqual(['10.0.1.5']);
  expect(await networks.get('moved')).toMatchObject({ value: { proxies: ['10.0.9.1'] } });
});

test('certificates are never ignored', async () => {
  expect(await run(`etcd ${stores.address} --source_ca ca.pem`)).toEqual({
    code: 2,
    output: `metadctl: certificates need TLS; write https://${stores.address}\n`,
  });
  expect(await run(`etcd https://${stores.address} --source_cert me.pem`)).toEqual({
    code: 2,
    output: 'metadctl: --source-cert and --source-key must be used together\n',
  });
});

test('everything in a Consul export is imported or listed', async () => {
  const keys = {
    'c/': '',
    'c/a': 'hidden',
    'c/a/b': 'x',
    'c/bytes': '\xff',
    'c/empty/': '',
    'c//d': 'x',
    'c/none': '',
  };
  const file = join(cluster.scratch('consul'), 'kv.json');
  const entries = Object.entries(keys).map(([key, value]) => ({
    key,
    flags: key === 'c/a/b' ? 7 : 0,
    value: btoa(value),
  }));
  writeFileSync(file, JSON.stringify(entries));
  const { output } = await run(`consul ${file}`);
  const listed = [...output.matchAll(/left out (.+?):/g)].map(([, what]) => what);
  expect(listed.sort()).toEqual(['/c//d', '/c/a', '/c/bytes', '/c/empty/', 'the flags 7 of /c/a/b']);
  expect(await cluster.client().data.get('/c')).toMatchObject({ value: { a: { b: 'x' }, none: '' } });

  writeFileSync(file, '[\n{"Key": "a"}]');
  expect((await run(`consul ${file}`)).output).toMatch(/kv.json:2: expected the output of consul kv export/);
});

test('rules decide as in the original, and invalid ones allow nothing', () => {
  const buffer = new ImportBuffer();
  const rules = [
    ['/', 1],
    ['/a', 1],
    ['a/', 0],
    ['/b', -1],
    ['/c', -1],
    ['/c/d', 0],
  ];
  buffer.addRules(
    'default',
    '10.0.0.1',
    rules.map(([Path, Mode]) => ({ Path, Mode })),
  );
  buffer.addRules('default', '10.0.0.2', 'damaged');
  buffer.addRules('default', 'web', []);
  const { addresses, warnings } = buffer.finish();
  const texts = [...addresses.values()].map((grant) =>
    grant.rules?.map(({ path, mode }) => `${path} ${mode}`),
  );
  expect(texts).toEqual([['/ 1', '/a 0', '/b 0', '/c/d 0'], []]);
  expect(warnings).toHaveLength(2);
});

test.for([
  ['misspelled', [{ path: '/key*', mode: 0 }], 'the path "/key*" has a literal "*"'],
  [
    'overridden',
    [
      { path: '/*/key', mode: 0 },
      { path: '/a', mode: 1 },
    ],
    'is overridden by the rule that allows "/a"',
  ],
] as const)(
  '%s rules are imported with a warning, listed by the health check, and can be applied again',
  async ([kind, rules, cause]) => {
    const source = createServer(({ url }, response) =>
      response.end(JSON.stringify(url === '/v1/rule' ? { '10.0.9.1': rules } : {})),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => void source.close());
    await once(source, 'listening');
    const found = { code: 0, output: expect.stringContaining(cause) };
    expect(await run(`metad 127.0.0.1:${Object(source.address()).port} --merge`)).toMatchObject(found);
    const ctl = (...args: string[]) => metadctl(...args, ...cluster.endpoints(1));
    expect(await ctl('check', 'health')).toMatchObject(found);

    const folder = join(cluster.scratch(kind), 'export');
    expect(await ctl('export', folder)).toMatchObject({ code: 0 });
    await cluster.manage(1, 'DELETE', '/v1/rule?hosts=10.0.9.1');
    expect(await ctl('apply', folder, '--yes')).toMatchObject({ ...found, code: 1 });
    expect(await ctl('apply', folder, '--yes', '--literal')).toMatchObject({ code: 0 });
    expect(await ctl('check', 'health')).toMatchObject(found);
  },
);
