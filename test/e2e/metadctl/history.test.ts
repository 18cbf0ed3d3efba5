import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { agreeAfter } from '../../harness/terminal.ts';

// Two clusters of one node each. An operator compares versions, the clusters, and files, finds out who changed what, and
// takes it back.

const cluster = useCluster();
const files = cluster.scratch('files');

beforeAll(async () => {
  for (const id of [1, 2]) await cluster.add(id);
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  await cluster.client([1]).data.merge('/roles', { db: { port: '5432' }, web: { port: '80' } });
  await cluster.client([2]).data.merge('/roles', { db: { port: '5433' }, mail: { port: '25' } });
  expect((await run('context', 'add', 'staging', '--endpoints', endpoint(2))).code).toBe(0);
});

function endpoint(id: number): string {
  return `127.0.0.1:${cluster.node(id).ports.manage}`;
}

function run(...args: readonly string[]): Promise<Ran> {
  const env = { METADCTL_ENDPOINTS: endpoint(1), METADCTL_CONFIG: join(files, 'metadctl.yaml') };
  return metadctlWith(env, ...args);
}

function save(name: string, text: string): string {
  const file = join(files, name);
  writeFileSync(file, text);
  return file;
}

test('diff shows what changed between two versions, with rules and mappings', async () => {
  const client = cluster.client([1]);
  const { version } = await client.data.get('/');
  await client.data.merge('/roles/web', { port: '81' });
  await client.rules.set({ '10.0.0.11': [{ path: '/roles', mode: 1 }] });
  expect((await run('diff', '--from', String(version))).output).toBe(
    '~ /roles/web/port     80 → 81\n+ rules of 10.0.0.11  allow /roles\n',
  );
  const first = ['--from', String(version), '--to', String(version + 1)];
  expect((await run('diff', ...first, '-o', 'value')).output).toBe('/roles/web/port\n');
  expect((await run('diff', '/roles/db', ...first)).output).toBe('There are no differences.\n');
});

test('diff compares with another cluster', async () => {
  expect((await run('diff', '/roles', '--with', 'staging')).output).toBe(
    '~ /roles/db/port    5432 → 5433\n+ /roles/mail/port  25\n- /roles/web/port   81\n',
  );
});

test('diff compares with a JSON or YAML file', async () => {
  const json = save('roles.json', '{"db": {"port": 5432, "ratio": 1.50}, "web": {"port": 81}}');
  expect((await run('diff', '/roles', '--with', json)).output).toBe('+ /roles/db/ratio  1.50\n');
  const yaml = save('all.yaml', 'roles:\n  db: {port: 5432}\n  web: {port: 82}\n');
  expect((await run('diff', '--with', yaml)).output).toBe('~ /roles/web/port  81 → 82\n');
});

test('diff explains mistakes', async () => {
  expect(await run('diff')).toMatchObject({ code: 2, output: expect.stringContaining('use --from VERSION') });
  expect(await run('diff', '--from', '999')).toMatchObject({
    code: 3,
    output: expect.stringContaining('there is no version 999; the newest is'),
  });
  expect(await run('diff', '--with', 'typo')).toMatchObject({
    code: 3,
    output: expect.stringContaining('there is no context and no file called typo'),
  });
  expect(await run('diff', '/typo', '--with', 'staging')).toMatchObject({ code: 3 });
});

test('history tells who changed what, and undo takes it back', async () => {
  const client = cluster.client([1]);
  await client.data.merge('/nodes', { 'web-1': { role: 'web' } }, { author: 'ann' });
  const { version } = await client.data.merge(
    '/nodes/web-1',
    { role: 'db', zone: 'a\nb' },
    { author: 'ben' },
  );
  const history = await run('history', '/nodes/web-1');
  expect(history.code).toBe(0);
  expect(history.output.replaceAll(/\d{4}-\S+ \S+ UTC/g, 'TIME')).toBe(
    `Version ${version}  TIME  ben (127.0.0.1)
  ~ /nodes/web-1/role  web → db
  + /nodes/web-1/zone  a\\nb

Version ${version - 1}  TIME  ann (127.0.0.1)
  + /nodes/web-1/role  web
`,
  );

  const preview = await run('undo', String(version), '--dry-run');
  expect(preview.code).toBe(0);
  expect(preview.output).toContain('  ~ /nodes/web-1/role  db → web\n  - /nodes/web-1/zone  a\\nb\n');

  const question = await run('undo', String(version));
  expect(question).toMatchObject({ code: 2, output: expect.stringContaining('then pass --yes') });
  expect((await run('get', '/nodes/web-1/role')).output).toBe('db\n');

  const undone = await run('undo', String(version), '--yes');
  expect(undone).toMatchObject({ code: 0, output: expect.stringMatching(/run metadctl undo \d+\.\n$/) });
  expect((await run('get', '/nodes', '-o', 'json')).output).toBe(
    '{\n  "web-1": {\n    "role": "web"\n  }\n}\n',
  );

  const again = await run('undo', String(version), '--yes');
  expect(again).toMatchObject({ code: 4, output: expect.stringContaining('add --overwrite to undo it') });
});

test('undo overwrites no change that is made while the user thinks', async () => {
  const { data } = cluster.client([1]);
  const { version } = await data.merge('/contested', '1');
  await data.merge('/contested', '2');
  agreeAfter(async () => void (await data.merge('/contested', '3')));
  const undo = () => run('undo', String(version), '--overwrite');
  expect(await undo()).toMatchObject({
    code: 4,
    output: expect.stringContaining('somebody else has changed'),
  });
  expect(await data.get('/contested')).toMatchObject({ value: '3' });
  agreeAfter(async () => void (await data.merge('/uncontested', '1')));
  expect(await undo()).toMatchObject({ code: 0 });
  expect(await data.get('/contested')).toMatchObject({ found: false });
});

test('undo says why it refuses', async () => {
  expect(await run('undo', '9999', '--yes')).toMatchObject({
    code: 3,
    output:
      "metadctl: the history has no version 9999; metadctl history lists the available versions. Changes of leases, credentials, gateways, session settings and signing keys can't be undone\n",
  });
  expect(await run('undo', 'yesterday')).toMatchObject({ code: 2 });
});

test('history looks past a page whose versions have nothing to show', async () => {
  await run('host', 'add', 'shop-1', '10.0.7.1', '--tenant', 'shop');
  const added = await cluster.version(1);
  await run('host', 'edit', 'shop-1', '--allow', '/roles/web');
  const query = { tree: 'host', limit: 1 } as const;
  expect(await cluster.client([1]).history('/shop-1', query)).toMatchObject({ changes: [], next: added + 1 });
  const { output } = await run('history', '/shop-1', '--tree', 'host', '--limit', '1', '-o', 'value');
  expect(output).toBe(`${added}\n`);
});

test('diff reads all pages', async () => {
  const many = Object.fromEntries(Array.from({ length: 2100 }, (_, i) => [`k${i}`, 'x']));
  const { version } = await cluster.client([1]).data.merge('/many', many);
  const { output } = await run('diff', '--from', String(version - 1), '-o', 'value');
  expect(output.trim().split('\n')).toEqual(
    Object.keys(many)
      .map((key) => `/many/${key}`)
      .toSorted(),
  );
});
