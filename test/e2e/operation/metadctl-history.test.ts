import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';

// An operator finds out who changed what, and takes it back.

const cluster = useCluster();

beforeAll(() => cluster.form(3));

function run(...args: readonly string[]): Promise<Ran> {
  const endpoints = cluster.ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join(',');
  return metadctlWith({ METADCTL_ENDPOINTS: endpoints }, ...args);
}

test('history tells who changed what, and undo takes it back', async () => {
  const client = cluster.client();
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

test('undo says why it refuses', async () => {
  expect(await run('undo', '9999', '--yes')).toMatchObject({
    code: 3,
    output:
      "metadctl: the history has no version 9999; metadctl history lists them. Changes of credentials, session settings and signing keys can't be undone\n",
  });
  expect(await run('undo', 'yesterday')).toMatchObject({ code: 2 });
});
