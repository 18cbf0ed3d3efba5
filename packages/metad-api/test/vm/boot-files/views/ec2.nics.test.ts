import { writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { GUEST_ADDRESS_HEADER, NIC_HEADER } from '../../../../src/vm/records/gateway-protocol.ts';
import { addGateway } from '../../../support/test-gateway.ts';
import { TestNode } from '../../../support/test-node.ts';

const [MAC, SECOND] = ['52:54:00:00:00:13', '52:54:00:00:00:14'];
const NICS = 'meta-data/network/interfaces/macs';

async function nodeWith(host: object = {}) {
  const node = new TestNode({ xff: true });
  node.replica.applyAll([
    { type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL },
    writeOf([addGateway('default')]),
  ]);
  await node.write('PUT', '/v1/hosts/web', { macs: [SECOND, MAC], cloudInit: { 'user-data': '' }, ...host });
  const ask = (path: string, used: string, headers = {}) =>
    node.metadata(`/latest/${path}`, { client: MAC, headers: { [GUEST_ADDRESS_HEADER]: used, ...headers } });
  const read = async (path: string, used = '10.0.0.5') => {
    const response = await ask(path, used);
    return response.ok ? await response.text() : response.status;
  };
  return { node, ask, read };
}

test('the view names all NICs, and the one that asks as the first', async () => {
  const { read } = await nodeWith();
  expect(await read('meta-data/mac')).toBe(MAC);
  expect(await read(NICS)).toBe(`${MAC}/\n${SECOND}/`);
  expect(await read(`${NICS}/${MAC}`)).toBe('device-number\nlocal-ipv4s\nmac');
  expect(await read(`${NICS}/${MAC}/device-number`)).toBe('0');
  expect(await read(`${NICS}/${SECOND}`)).toBe('mac');
  expect(await read('meta-data/ipv6')).toBe(404);
});

test('local-ipv4 is the address that the guest has used for this request', async () => {
  const { ask, read } = await nodeWith();
  for (const used of ['fe80::1', '10.0.0.5', '10.0.0.6', 'fe80::1']) {
    const isIpv4 = used.includes('.');
    for (const path of ['meta-data/local-ipv4', `${NICS}/${MAC}/local-ipv4s`])
      expect(await read(path, used)).toBe(isIpv4 ? used : 404);
    expect(String(await read('meta-data', used)).includes('local-ipv4')).toBe(isIpv4);
    expect(String(await read('dynamic/instance-identity/document', used)).includes(used)).toBe(isIpv4);
  }
  const etag = (await ask('meta-data', 'fe80::1')).headers.get('etag') ?? '';
  expect((await ask('meta-data', 'fe80::1', { 'if-none-match': etag })).status).toBe(304);
  const changed = await ask('meta-data', '10.0.0.5', { 'if-none-match': etag });
  expect([changed.status, changed.headers.get('etag')]).toEqual([200, null]);
});

test.for([{ addresses: ['10.0.0.13'] }, { cloudInit: { 'meta-data': 'local-ipv4: 10.0.0.13' } }])(
  '%j overrides the address of the guest',
  async (host) => {
    const { read } = await nodeWith(host);
    expect([await read('meta-data/local-ipv4'), await read(`${NICS}/${MAC}/local-ipv4s`)]).toEqual([
      '10.0.0.13',
      '10.0.0.13',
    ]);
  },
);

test('a guest that asks by its IP address is shown no NIC, and no header makes it one', async () => {
  const { node } = await nodeWith({ addresses: ['10.0.0.13'] });
  await node.write('PUT', '/v1/networks/lan', { proxies: ['127.0.0.1'] });
  await node.write('PUT', `/v1/hosts/web/addresses/${MAC}@lan`);
  expect((await node.metadata('/latest/meta-data/mac', { client: '10.0.0.13' })).status).toBe(404);
  const claims = [
    { 'x-forwarded-for': MAC },
    { 'x-forwarded-for': MAC, 'x-metad-network': 'lan' },
    { [NIC_HEADER]: `${MAC}@lan` },
  ];
  for (const headers of claims)
    expect(
      (await node.metadata('/latest/meta-data/instance-id', { client: '127.0.0.1', headers })).status,
    ).toBe(404);
});
