import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { type Reply, send, versionOf } from '../harness/http.ts';
import { CLIENT, manage } from './sample-state.ts';

// In 0.1.0, neither the mapping key `cloud-init` nor the paths of its data sources had a meaning.

const cluster = useCluster();
const SOURCES = ['latest', 'openstack', 'nocloud', '2024-01-31'];

beforeAll(async () => {
  await cluster.form(1);
  await write('PUT', '/v1/data', {
    ...Object.fromEntries(SOURCES.map((name) => [name, { 'user-data': 'own', secret: 'hidden' }])),
    leaf: 'enabled',
    branch: { 'meta-data': { name: 'web' }, 'user-data': 'seeded' },
    closed: { secret: { 'meta-data': { 'instance-id': 'i-1' } } },
  });
  await write('PUT', '/v1/rule', {
    [CLIENT]: [
      { path: '/', mode: 1 },
      { path: '/*/secret', mode: 0 },
    ],
  });
});

async function write(method: string, path: string, body?: unknown): Promise<void> {
  expect((await manage(cluster.node(1), method, path, body)).status).toBe(200);
}

function read(path: string): Promise<Reply> {
  return send({ port: cluster.node(1).ports.metadata, path, headers: { 'X-Forwarded-For': CLIENT } });
}

test.for(['/missing', '/leaf', '/branch', '/closed/secret', { group: '/branch' }])(
  'the key cloud-init hides no data if it leads to %j',
  async (target) => {
    await write('POST', `/v1/mapping/${CLIENT}`, { 'cloud-init': target });
    for (const source of SOURCES) {
      expect((await read(`/${source}/user-data`)).text).toBe('own');
      expect((await read(`/${source}/secret`)).status).toBe(404);
    }
  },
);

test('a wait ends when those data change, and when a seed appears or disappears', async () => {
  await write('POST', `/v1/mapping/${CLIENT}`, { 'cloud-init': '/branch' });
  const waitThrough = async (...change: Parameters<typeof write>): Promise<string> => {
    const waiting = read(`/latest/user-data?wait=true&prev_version=${versionOf(await read('/leaf'))}`);
    const waits = async () => (await manage(cluster.node(1), 'GET', '/metrics')).text;
    await expect.poll(waits, { timeout: 20_000 }).toMatch(/^metad_waiters 1$/m);
    await write(...change);
    return (await waiting).text;
  };
  expect(await waitThrough('PUT', '/v1/data/latest/user-data', 'changed')).toBe('changed');
  expect(await waitThrough('PUT', '/v1/data/branch/meta-data/instance-id', 'i-2')).toBe('seeded');
  expect(await waitThrough('DELETE', '/v1/data/branch/meta-data/instance-id')).toBe('changed');
});
