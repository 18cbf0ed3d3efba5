import { gzipSync } from 'node:zlib';
import { writeOf } from '@metad/kv-store';
import type { PutHost } from '@metad/kv-store/internal/vm';
import { expect, test } from 'vitest';
import { EntitlementReader } from '../../../src/core/view/entitlements.ts';
import { HOST_GRANTS } from '../../../src/vm/grants/host-grants.ts';
import { ManagePort } from '../../support/manage-port.ts';
import { TestStream } from '../../support/test-stream.ts';

const GZIP = gzipSync('#cloud-config\n');

/** The host `web-N` at 10.1.0.N. All hosts have the same mapping and may read everything. */
function putHost(
  { node }: ManagePort,
  n: number,
  files: Record<string, string | Buffer>,
  more: Partial<PutHost> = {},
): void {
  const host: PutHost = {
    type: 'putHost',
    name: `web-${n}`,
    creates: true,
    takesOver: false,
    addresses: [`10.1.0.${n}`],
    mapping: [['/all', '/']],
    files: Object.entries(files).map(([name, content]) => [name, Buffer.from(content).toString('base64')]),
    ...more,
  };
  node.replica.applyAll([writeOf([host])]);
}

async function text({ node }: ManagePort, path: string, n = 1): Promise<string> {
  return (await node.metadata(path, { client: `10.1.0.${n}` })).text();
}

test.for([
  { bytes: GZIP, event: { base64: GZIP.toString('base64') } },
  { bytes: Buffer.from('\ufeff"ä"\r\n\n'), event: '\ufeff"ä"\r\n\n' },
])(
  'user-data is served byte for byte in any format, and as JSON in events (%#)',
  async ({ bytes, event }) => {
    const port = ManagePort.open();
    putHost(port, 1, { 'user-data': bytes });
    for (const path of ['/nocloud/user-data', '/2009-04-04/user-data', '/openstack/latest/user_data']) {
      expect(await (await TestStream.open(port.node, path)).data()).toEqual([event]);
      for (const accept of ['*/*', 'application/json', 'application/yaml']) {
        const response = await port.node.metadata(path, { headers: { accept } });
        expect(Buffer.from(await response.arrayBuffer())).toEqual(bytes);
      }
    }
    expect(await port.get('/v1/explain?ip=10.1.0.1&path=/latest/user-data')).toMatchObject({
      host: 'web-1',
      bootFiles: ['user-data'],
      answer: { document: event },
    });
  },
);

test('hosts share no answer from their meta-data, and those without files share an entitlement', async () => {
  const port = ManagePort.open();
  const path = '/latest/meta-data/local-hostname';
  await port.must(`PUT /v1/data${path}`, 'data');
  const files = [{}, {}, { 'user-data': 'u' }, { 'user-data': 'u' }, { 'meta-data': 'local-hostname: own' }];
  for (const [n, its] of files.entries()) putHost(port, n, its, { instanceId: 'i-1' });
  expect(await Promise.all(files.map((_, n) => text(port, path, n)))).toEqual([
    'data',
    'data',
    'web-2',
    'web-3',
    'own',
  ]);
  const reader = new EntitlementReader(HOST_GRANTS);
  port.node.replica.state.read((view) => {
    expect(reader.read(view, '10.1.0.0')).toBe(reader.read(view, '10.1.0.1'));
  });
});

test('the hosts of a profile share one cached copy of its files, and nothing of their own', async () => {
  const port = ManagePort.open();
  const script = (word: string) => `#!/bin/sh\n${`echo ${word}\n`.repeat(5000)}`;
  await port.must('PUT /v1/profiles/web', {
    cloudInit: { 'user-data': script('u'), 'vendor-data': script('v') },
  });
  const own = [{}, { 'meta-data': 'zone: b' }, { 'user-data': 'own' }, { 'vendor-data': 'own' }];
  for (const [n, files] of own.entries()) putHost(port, n, files, { profiles: ['web'] });
  const ofAll = (path: string) => Promise.all(own.map((_, n) => text(port, path, n)));
  const each = (word: string, ownAt: number) => own.map((_, n) => (n === ownAt ? 'own' : script(word)));
  const inJson = (file: string) => expect.stringContaining(JSON.stringify(file));
  for (const [path, expected] of Object.entries({
    '/nocloud/user-data': each('u', 2),
    '/latest/user-data': each('u', 2),
    '/openstack/2018-08-27/user_data': each('u', 2),
    '/nocloud/vendor-data': each('v', 3),
    '/openstack/latest/vendor_data.json': each('v', 3).map(inJson),
    '/nocloud/meta-data': own.map((_, n) => inJson(`web-${n}`)),
  })) {
    const before = port.node.apps.cache().bytes;
    expect(await ofAll(path), path).toEqual(expected);
    expect(port.node.apps.cache().bytes - before, path).toBeLessThan(1.5 * script('u').length);
  }
  await port.must('PUT /v1/profiles/web', { cloudInit: { 'user-data': script('w') } });
  expect(await ofAll('/nocloud/user-data')).toEqual(each('w', 2));
  expect(await ofAll('/nocloud/vendor-data')).toEqual(['', '', '', 'own']);
});

test('a wait for a boot file ends with a change of the files, and with no other change', async () => {
  const port = ManagePort.open();
  putHost(port, 1, { 'user-data': 'old' });
  const [boot, other] = [
    await port.node.hold('/latest/user-data?wait=true'),
    await port.node.hold('/x?wait=true'),
  ];
  await port.must('PUT /v1/data/latest/user-data', 'data');
  putHost(port, 1, { 'user-data': 'old' }, { rules: [] });
  expect(await boot.isAnswered()).toBe(false);
  putHost(port, 1, { 'user-data': 'new' });
  expect(await (await boot.response).text()).toBe('new');
  expect(await other.isAnswered()).toBe(false);
});

test("OpenStack's JSON holds gzipped vendor-data unpacked, up to a limit", async () => {
  const port = ManagePort.open();
  putHost(port, 1, { 'vendor-data': GZIP });
  putHost(port, 2, { 'vendor-data': gzipSync('x'.repeat(1024 * 1024 + 1)) });
  expect(await text(port, '/openstack/latest/vendor_data.json')).toBe('{"cloud-init":"#cloud-config\\n"}');
  expect(await text(port, '/openstack/latest/vendor_data.json', 2)).toBe('{}');
});

test('a change of the addresses or the tenant shows at once, and each address sees itself', async () => {
  const port = ManagePort.open();
  putHost(port, 1, { 'user-data': 'u' });
  const read = async (path: string, n = 1) => text(port, `/latest/${path}`, n);
  expect(await read('meta-data/')).not.toContain('ipv6');
  const waiting = await port.node.hold('/latest/meta-data/?wait=true');
  const { version } = await port.must('PATCH /v1/hosts/web-1', {
    addresses: ['10.1.0.1', '10.1.0.2', 'fd00::1'],
  });
  expect(await (await waiting.response).text()).toContain('ipv6');
  expect([await read('meta-data/local-ipv4'), await read('meta-data/local-ipv4', 2)]).toEqual([
    '10.1.0.1',
    '10.1.0.2',
  ]);
  expect(await read('meta-data/ipv6')).toBe('fd00::1');
  await port.must('POST /v1/undo', { version });
  expect(await read('meta-data/')).not.toContain('ipv6');
  expect(await read('dynamic/instance-identity/document')).not.toContain('shop');
  await port.must('PATCH /v1/hosts/web-1', { tenant: 'shop' });
  expect(await read('dynamic/instance-identity/document')).toContain('"accountId":"shop"');
});
