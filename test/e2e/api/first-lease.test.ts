import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';

const cluster = useCluster();

test('a new node grants a lease as soon as it is ready, and refuses a misspelled fence', async () => {
  const { ports } = await cluster.add(1);
  await cluster.start(1);
  expect((await cluster.manage(1, 'POST', '/v1/leases/l', { ttl: 60, wait: 1 })).status).toBe(200);
  for (const name of ['X-Metad-Lease-Id', 'X_Metad_If_Lease']) {
    const request = { method: 'PUT', path: '/v1/data/a', body: '1', headers: { [name]: '1/l' } };
    expect((await send({ ...request, port: ports.manage })).status, name).toBe(400);
  }
});
