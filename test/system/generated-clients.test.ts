import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { needs } from './needs.ts';
import { ROOT, sh } from './shell.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(1));

test('a generated Python client and a generated Go client write and read', { timeout: 900_000 }, async () => {
  const url = `http://127.0.0.1:${cluster.node(1).ports.manage}`;
  expect(await sh('sh "$1/examples/generated-clients/run.sh" "$2"', ROOT, url)).toBe(
    'data a\nmapping /nodes/python\nrule /nodes/python\ndata b\nmapping /nodes/go\nrule /nodes/go\n',
  );
  expect((await cluster.metadata(1, '/self/node/zone', '192.0.2.1')).text).toBe('"a"');
  expect((await cluster.metadata(1, '/self/node/zone', '192.0.2.2')).text).toBe('"b"');
});

test.for(['go', 'java'])(
  'a %s client from OpenAPI Generator works with versions of 15 digits',
  { timeout: 900_000, ...(await needs('go', 'java', 'mvn')) },
  async (language) => {
    await cluster.client().mapping.merge('/127.0.0.1', { client: '/tour/client' });
    // After a restart of all nodes, the versions continue at a number that is derived from the time.
    await cluster.stop(1);
    await cluster.start(1);
    const { manage, metadata } = cluster.node(1).ports;
    const urls = [manage, metadata].map((port) => `http://127.0.0.1:${port}`);
    const printed = await sh(
      'sh "$1/test/system/openapi-generator/run.sh" "$2" "$3" "$4"',
      ROOT,
      language,
      ...urls,
    );
    // The lease, the write and the release have created three versions.
    const written = (await cluster.version(1)) - 1;
    expect(String(written)).toHaveLength(15);
    expect(printed).toBe(`${written - 1} ${written} ${written} ${written}\n`);
    expect(await cluster.client().data.get('/tour/client')).toMatchObject({ value: language });
  },
);
