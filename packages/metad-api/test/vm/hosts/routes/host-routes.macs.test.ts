import { describe, expect, test } from 'vitest';
import { hostNode } from '../../../support/host-calls.ts';

const [IP, OTHER_IP] = ['10.0.0.1@lan', '10.0.0.2@lan'];
const [MAC, OTHER_MAC] = ['52:54:00:00:00:1a@lan', '52:54:00:00:00:1b'];

const macNode = () => hostNode();

describe('a host with a MAC address', () => {
  test('needs no IP address, and shows its data to that client alone', async () => {
    const { must, get, call } = macNode();
    await must('PUT /v1/ranges/0.0.0.0/0@lan', { mapping: { all: '/nodes' } });
    const { body } = await must('PUT /v1/hosts/web', { macs: [MAC], data: { name: 'web' } });
    expect(body).toMatchObject({ addresses: [], macs: [MAC], networks: [] });
    expect((await get('/v1/hosts?network=lan')).hosts).toEqual([body]);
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
      networks: ['default'],
    });
    expect(await write({ addresses: [], networks: ['lan'] })).toMatchObject({
      macs: [MAC],
      networks: ['lan'],
    });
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
});

describe('a program that knows no MAC addresses', () => {
  test('finds none where it expects IP addresses', async () => {
    const { must, get } = macNode();
    const before = (await must('PUT /v1/hosts/web', { addresses: ['10.0.0.1'], rules: [] })).body;
    await must(`PUT /v1/hosts/web/addresses/${MAC}`);
    await must(`PUT /v1/mapping/${MAC}`, { role: '/roles/web' });
    for (const client of [OTHER_MAC, 'fd00::1']) await must('PUT /v1/rule', { [client]: [] });
    const { macs, macsDiffer, ...known } = await get('/v1/hosts/web');
    expect([known, macs, Object.keys(macsDiffer)]).toEqual([before, [MAC], [MAC]]);
    for (const path of [
      'mapping',
      'mapping?network=lan',
      'mapping?network=lan&limit=9',
      'rule',
      'rule?network=lan',
    ])
      expect(JSON.stringify(await get(`/v1/${path}`)), path).not.toContain('52:54');
    for (const query of ['', '?macs=true'])
      expect((await get(`/v1/clients${query}`)).clients).toMatchObject([
        { address: OTHER_MAC },
        { address: 'fd00::1' },
      ]);
    expect(await get('/v1/reports/web')).toMatchObject({ addresses: ['10.0.0.1'], macs: [MAC] });
  });

  test('releases none by replacing a host or all mappings, or by undoing an earlier write', async () => {
    const { must, get, refused } = macNode();
    const { version } = await must('PUT /v1/hosts/web', { addresses: [IP] });
    await must('PATCH /v1/hosts/web', { macs: [MAC, OTHER_MAC] });
    await refused(412, /has changed after this version/, 'POST /v1/undo', { version });
    await must('PUT /v1/hosts/web', { addresses: [OTHER_IP], networks: [] });
    await must('POST /v1/mapping', { '10.0.0.7': { a: '/a' } }, { 'if-none-match': '*' });
    await must('POST /v1/undo', { version: (await must('DELETE /v1/mapping')).version });
    await must('DELETE /v1/mapping?network=lan');
    expect(await get('/v1/hosts/web')).toMatchObject({
      addresses: [],
      macs: [MAC, OTHER_MAC],
      mapping: { node: '/nodes/web' },
    });
  });
});
