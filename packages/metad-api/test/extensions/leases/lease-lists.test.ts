import { writeOf } from '@metad/kv-store';
import { LEASES_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

async function leaseWith(port: ManagePort, name: string, data: object): Promise<void> {
  const { id } = JSON.parse((await port.must(`POST /v1/leases${name}`, { ttl: 10 })).text);
  await port.must('PUT /v1/data', data, { 'x-metad-lease': id });
}

test('a reader sees the remaining time, and only the values and the names of leases that it may read', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const red = await port.withScopes({ read: ['/red'] }, 'red');
  await leaseWith(port, '/red/l', { red: { a: '1' }, blue: { a: '1' } });
  await leaseWith(port, '/blue/l', { red: { b: '1' } });
  await port.must('PUT /v1/data/red/c', '"permanent"');
  await port.node.replica.propose(writeOf([{ type: 'advanceLeases', elapsedMs: 4050 }]));

  expect((await port.get('/v1/leases/red')).leases).toMatchObject([
    { remaining: 6, waiters: [], values: ['/blue/a', '/red/a'] },
  ]);
  expect((await red.get('/v1/leases/red')).leases).toMatchObject([{ values: ['/red/a'] }]);
  expect((await red.get('/v1/leased/red')).values).toEqual([
    { path: '/red/a', lease: '/red/l' },
    { path: '/red/b', lease: null },
  ]);
  expect(await red.status('GET /v1/leased')).toBe(403);
  expect((await port.get('/v1/leased/red/b')).values).toEqual([{ path: '/red/b', lease: '/blue/l' }]);
  const { cursor } = await port.get('/v1/leased?limit=2');
  expect(await port.get(`/v1/leased?limit=2&cursor=${cursor}`)).toEqual({
    values: [{ path: '/red/b', lease: '/blue/l' }],
    cursor: null,
  });
  expect(port.node.apps.leaseCounts()).toEqual({ leases: 2, waiters: 0, values: 3, expired: 0 });
});

test('a page of leases with many values ends early', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  for (const name of 'abcdef') await leaseWith(port, `/${name}`, { [name]: Array(1000).fill('1') });
  const { leases, cursor } = await port.get('/v1/leases');
  expect(leases).toHaveLength(5);
  expect((await port.get(`/v1/leases?cursor=${cursor}`)).leases).toMatchObject([{ name: '/f' }]);
});
