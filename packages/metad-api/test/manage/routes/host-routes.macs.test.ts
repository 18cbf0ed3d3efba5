import { MACS_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';

const [IP, OTHER_IP] = ['10.0.0.1@lan', '10.0.0.2@lan'];
const [MAC, OTHER_MAC] = ['52:54:00:00:00:1a@lan', '52:54:00:00:00:1b'];

const macNode = () => hostNode({ level: MACS_LEVEL });

describe('a host with a MAC address', () => {
  test('needs no IP address, and shows its data to that client alone', async () => {
    const { must, get, call } = macNode();
    await must('PUT /v1/ranges/0.0.0.0/0@lan', { mapping: { all: '/nodes' } });
    const { body } = await must('PUT /v1/hosts/web', { macs: [MAC], data: { name: 'web' } });
    expect(body).toMatchObject({ addresses: [], macs: [MAC], networks: ['lan'] });
    expect(await get(`/v1/preview/self?ip=${MAC}`)).toEqual({ node: { name: 'web' } });
    for (const other of ['52:54:00:00:00:1a', '52:54:00:00:00:1b@lan'])
      expect((await call(`GET /v1/preview/self/all?ip=${other}`)).status).toBe(404);
    expect((await must('PUT /v1/hosts/web', body)).body).toEqual(body);
  });

  test.each(['52:54:00:00:00:1A', '52-54-00-00-00-1A', '5254.0000.001a', '52540000001A'])(
    'is found by the spelling %s',
    async (spelling) => {
      const { must, get } = macNode();
      expect((await must('PUT /v1/hosts/web', { macs: [`${spelling}@lan`] })).body.macs).toEqual([MAC]);
      expect((await get(`/v1/hosts?address=${spelling}@lan`)).hosts).toMatchObject([{ name: 'web' }]);
      expect(await get(`/v1/mapping/${spelling}?network=lan`)).toEqual({ node: '/nodes/web' });
    },
  );

  test('keeps each kind of address through a write of the other kind', async () => {
    const { must } = macNode();
    await must('PUT /v1/hosts/web', { addresses: [IP], macs: [MAC] });
    const write = async (body: object) => (await must('PATCH /v1/hosts/web', body)).body;
    expect(await write({ addresses: ['10.0.0.9'] })).toMatchObject({
      macs: [MAC],
      networks: ['default', 'lan'],
    });
    expect(await write({ addresses: [], networks: [] })).toMatchObject({ macs: [MAC], networks: ['lan'] });
    await write({ addresses: [OTHER_IP] });
    expect(await write({ macs: [OTHER_MAC] })).toMatchObject({ addresses: [OTHER_IP], macs: [OTHER_MAC] });
    expect(await write({ macs: [] })).not.toHaveProperty('macs');
  });

  test('refuses an address in the member of the other kind, and one that is taken', async () => {
    const { must, refused } = macNode();
    await refused(400, /is a MAC address; list it in "macs"/, 'PUT /v1/hosts/web', { addresses: [MAC] });
    for (const text of [IP, '52:54:00:00:00', '52:54-00:00:00:13', '52:54:00:00:00:13@LAN'])
      await refused(400, /is not a MAC address/, 'PUT /v1/hosts/web', { macs: [text] });
    await refused(400, /occurs twice/, 'PUT /v1/hosts/web', { macs: [MAC, '52540000001a@lan'] });
    await must('PUT /v1/hosts/web', { macs: [MAC] });
    await refused(409, /belongs to the host "web"/, 'PUT /v1/hosts/db', { macs: [MAC] });
  });

  test('is refused below its feature level, where an empty list says nothing', async () => {
    const { must, refused } = hostNode({ level: MACS_LEVEL - 1 });
    await must('PUT /v1/hosts/web', { addresses: [IP], macs: [] });
    const writes = [
      ['PATCH /v1/hosts/web', { macs: [MAC] }],
      [`PUT /v1/hosts/web/addresses/${MAC}`],
      [`PUT /v1/mapping/${MAC}`, { a: '/a' }],
      ['PUT /v1/rule', { [MAC]: [] }],
      ['PUT /v1/sessions', { clients: { [MAC]: 'required' } }],
      ['POST /v1/batch-preview', { do: [{ put: '/v1/hosts/db', value: { macs: [MAC] } }] }],
    ] as const;
    for (const [line, body] of writes) await refused(409, /MAC addresses need feature level 6/, line, body);
  });
});
