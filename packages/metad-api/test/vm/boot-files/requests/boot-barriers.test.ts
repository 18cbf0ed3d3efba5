import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test, vi } from 'vitest';
import { DEFAULT_METAD_SETTINGS } from '../../../../src/core/settings.ts';
import { NIC_HEADER, UUID_HEADER } from '../../../../src/vm/records/gateway-protocol.ts';
import { FIRST_BOOTS } from '../../../support/cloud-init-requests.ts';
import { GatewayCluster } from '../../../support/gateway-cluster.ts';
import { TestNode } from '../../../support/test-node.ts';

const MAC = '52:54:00:00:00:01';
const INDEX = '/latest/meta-data/';
const FILE = '/latest/meta-data/hostname';
const INDEXES = [INDEX, '/2021-03-23/meta-data/', '/openstack/latest/meta_data.json', '/nocloud/meta-data'];
const cloudInit = { 'user-data': '#cloud-config\n', 'meta-data': 'public-keys: [ssh-ed25519 AAAA ann]' };
const NO_QUORUM = { type: 'unavailable', message: 'no quorum' } as const;

async function openGuest(settings: object = { sharesBootBarriers: true }) {
  const cluster = new GatewayCluster({
    settings: { ...DEFAULT_METAD_SETTINGS, ...settings },
    staleAfterMs: 60_000,
  });
  const gateway = cluster.start(await cluster.addKey('hv1', null, ['red', 'blue']));
  for (const network of ['red', 'blue'])
    await cluster.manage('PUT', `/v1/hosts/${network}`, { macs: [`${MAC}@${network}`], cloudInit });
  const readBarrier = vi.spyOn(cluster.replica, 'readBarrier');
  const read = async (path: string, headers = {}, through = gateway) => {
    const before = readBarrier.mock.calls.length;
    const request = { ':path': path, [NIC_HEADER]: `${MAC}@red`, ...headers };
    const response = await cluster.send(through, 1, request).ended;
    return { ...response, barriers: readBarrier.mock.calls.length - before };
  };
  return { cluster, readBarrier, read };
}

test.each([
  ['OpenStack', 5],
  ['EC2', 5],
  ['NoCloud', 4],
] as const)('a boot from %s passes %i barriers, and gets the same files', async (source, barriers) => {
  const boot = async ({ read, readBarrier }: Awaited<ReturnType<typeof openGuest>>) => {
    const statuses: string[] = [];
    readBarrier.mockClear();
    await FIRST_BOOTS[source](async (path) => {
      const { status, text } = await read(path);
      statuses.push(`${path} ${status}`);
      return text;
    });
    return { statuses, barriers: readBarrier.mock.calls.length };
  };
  const byDefault = await boot(await openGuest({}));
  expect(byDefault.barriers).toBe(byDefault.statuses.length);
  const guest = await openGuest();
  for (let boots = 0; boots < 2; boots++) expect(await boot(guest)).toEqual({ ...byDefault, barriers });
});

describe('a request passes its own barrier', () => {
  test('if a boot can begin with it, or if it is for user-data', async () => {
    const { read } = await openGuest();
    for (const path of [
      ...INDEXES,
      ...INDEXES,
      '/openstack',
      '/2021-03-23/meta-data/instance-id',
      '/nocloud/network-config',
      '/nocloud/user-data',
      '/latest/user-data',
      '/latest/meta-data/../user-data',
      '/openstack/latest/user_data',
    ])
      expect(await read(path), path).toMatchObject({ status: 200, barriers: 1 });
  });

  test('without the index of its folder, and if it is repeated', async () => {
    const { read } = await openGuest();
    const counts = [];
    for (const path of [FILE, '/2021-03-23/meta-data/', FILE, INDEX, FILE, FILE])
      counts.push((await read(path)).barriers);
    expect(counts).toEqual([1, 1, 1, 1, 0, 1]);
  });

  test('for another tenant, VM, token or gateway, and with a query', async () => {
    const { cluster, read } = await openGuest();
    await read(INDEX);
    const responses = [
      await read(FILE, { [NIC_HEADER]: `${MAC}@blue` }),
      await read(FILE, { [UUID_HEADER]: '00000000-0000-4000-8000-000000000001' }),
      await read(FILE, { 'x-aws-ec2-metadata-token': 'new' }),
      await read(FILE, {}, cluster.start(await cluster.addKey('hv2'))),
      await read(`${FILE}?consistency=linearizable`),
      await read(FILE),
    ];
    expect(responses.map(({ barriers }) => barriers)).toEqual([1, 1, 1, 1, 1, 0]);
  });

  test('if its NIC has no host', async () => {
    const { cluster, read } = await openGuest();
    await cluster.manage('PUT', '/v1/networks/red', { holdUnregistered: true });
    await read(INDEX);
    await cluster.manage('DELETE', '/v1/hosts/red');
    expect(await read(FILE)).toMatchObject({ status: 503, barriers: 1 });
  });

  test('5 seconds after the index, and after 256 files', async () => {
    const { cluster, read } = await openGuest();
    await read(INDEX);
    cluster.clock.advance(4999);
    expect((await read(`${INDEX}mac`)).barriers).toBe(0);
    cluster.clock.advance(1);
    expect((await read(FILE)).barriers).toBe(1);
    await read(INDEX);
    for (let n = 0; n < 256; n++) expect((await read(INDEX + n)).barriers).toBe(0);
    expect((await read(FILE)).barriers).toBe(1);
  });

  test('without a gateway', async () => {
    const node = new TestNode({ sharesBootBarriers: true });
    node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    await node.write('PUT', '/v1/hosts/web', { addresses: ['10.1.0.1'], cloudInit });
    const readBarrier = vi.spyOn(node.replica, 'readBarrier');
    for (const path of [INDEX, FILE]) expect((await node.metadata(path)).status).toBe(200);
    expect(readBarrier).toHaveBeenCalledTimes(2);
  });
});

test("a network's maxLag takes precedence", async () => {
  const { cluster, read, readBarrier } = await openGuest();
  await cluster.manage('PUT', '/v1/networks/red', { maxLag: 1 });
  await read(INDEX);
  readBarrier.mockResolvedValue(NO_QUORUM);
  expect((await read(`${INDEX}mac`)).status).toBe(200);
  cluster.clock.advance(1001);
  expect((await read(FILE)).status).toBe(503);
});

test('after a failed barrier, the later files are marked as stale too', async () => {
  const { cluster, read, readBarrier } = await openGuest();
  await read(INDEX);
  readBarrier.mockResolvedValue(NO_QUORUM);
  cluster.clock.advance(1);
  for (const path of ['/openstack', FILE])
    expect((await read(path)).headers.get('x-metad-stale'), path).toBe('true');
});
