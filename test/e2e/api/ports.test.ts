import { MetadClient } from '@metad/metad-api/client';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(1));

test.each([
  ['manage', '/self', 'not a metadata port'],
  ['cluster', '/self', 'not a metadata port'],
  ['metadata', `/${'a'.repeat(20_000)}`, 'too long'],
] as const)('a watch at the %s port reports an error that no retry can fix', async (port, path, words) => {
  const client = new MetadClient({ endpoints: [`http://127.0.0.1:${cluster.node(1).ports[port]}`] });
  onTestFinished(() => client.close());
  const error = { kind: 'invalid', message: expect.stringContaining(words) };
  await expect(client.watch(path).next()).rejects.toMatchObject(error);
});

test.each([
  ['cluster', '/read-all'],
  ['cluster', '/backup'],
  ['manage', '/v1/cluster/backup'],
] as const)('HEAD at the %s port has no Content-Length for %s, whose size is unknown', async (port, path) => {
  const request = { port: cluster.node(1).ports[port], path };
  const [head, get] = [await send({ ...request, method: 'HEAD' }), await send(request)];
  expect([head.status, head.headers['content-type']]).toEqual([200, get.headers['content-type']]);
  expect(head.headers).not.toHaveProperty('content-length');
});
