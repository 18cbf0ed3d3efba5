import { expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { ROOT, sh } from './shell.ts';

const cluster = useCluster();

test('a generated Python client and a generated Go client write and read', { timeout: 900_000 }, async () => {
  await cluster.form(1);
  const url = `http://127.0.0.1:${cluster.node(1).ports.manage}`;
  expect(await sh('sh "$1/examples/generated-clients/run.sh" "$2"', ROOT, url)).toBe(
    'data a\nmapping /nodes/python\nrule /nodes/python\ndata b\nmapping /nodes/go\nrule /nodes/go\n',
  );
  expect((await cluster.metadata(1, '/self/node/zone', '192.0.2.1')).text).toBe('"a"');
  expect((await cluster.metadata(1, '/self/node/zone', '192.0.2.2')).text).toBe('"b"');
});
