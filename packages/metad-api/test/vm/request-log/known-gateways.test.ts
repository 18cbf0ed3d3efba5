import { expect, test } from 'vitest';
import type { MetadApps } from '../../../src/metad-apps.ts';
import { NIC, newGatewayKey } from '../../support/gateway-node.ts';
import { listening } from '../../support/listening.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';
import type { NodeParts } from '../../support/test-node.ts';

const [NAME, SECRET] = ['/self/node/name', '/self/node/secret'];

/** Two nodes, and the host `web` with `NIC`. */
async function open(parts: NodeParts = {}) {
  const node = new ObservedNode({}, parts);
  const second = node.start(2).apps;
  await node.write('PUT', '/v1/hosts/web', {
    addresses: [],
    macs: [NIC],
    data: { name: 'web', secret: 's' },
  });
  /** Adds a key. Returns a function by which a VM reads through that gateway, at one node. */
  const connect = async (gateway: string, apps: MetadApps = node.apps) => {
    const { publicKey, fingerprint } = newGatewayKey();
    await node.write('PUT', `/v1/gateways/${gateway}`, { networks: ['red'], publicKey });
    const { server, port } = await listening(apps.metadataListener);
    server.prependListener('connection', (socket) => apps.admitGateway(socket, fingerprint));
    return async (vm: string, ...paths: string[]) => {
      for (const path of paths) {
        const headers = { 'X-Metad-Gateway-Nic': NIC, 'X-Metad-Gateway-Vm': vm };
        await (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text();
        node.clock.advance(1000);
      }
    };
  };
  const lines = async (query = 'host=web') =>
    (await node.requests(query)).requests.map(
      ({ vm, gateway, path, count }) => `${vm} ${gateway} ${path} ${count}`,
    );
  return { node, second, connect, lines };
}

test.each([1, 2])(
  'the copies of a VM have their own lines at node %i, also for cached answers',
  async (id) => {
    const { node, second, connect, lines } = await open();
    const apps = id === 1 ? node.apps : second;
    const [hv1, hv2] = [await connect('hv1', apps), await connect('hv2', apps)];
    await hv1('web', NAME, NAME, NAME);
    await hv2('web', NAME, NAME, SECRET);
    await hv1('restored', NAME);
    await hv1('web', NAME);
    for (const query of ['host=web', `address=${NIC}`, ''])
      expect(await lines(query)).toEqual([
        `web hv1 ${NAME} 4`,
        `restored hv1 ${NAME} 1`,
        `web hv2 ${SECRET} 1`,
        `web hv2 ${NAME} 2`,
      ]);
  },
);

test('a new key of the same gateway continues the line', async () => {
  const { connect, lines } = await open();
  await (await connect('hv1'))('web', NAME, NAME);
  await (await connect('hv1'))('web', NAME);
  expect(await lines()).toEqual([`web hv1 ${NAME} 3`]);
});

test('migrations that exhaust the quota of paths leave no gap in a rollout', async () => {
  const maxClients = { registered: 3, range: 8, nobody: 8 };
  const { node, connect, lines } = await open({
    requestLimits: { maxFormer: 2, maxClients, ownPaths: 2, maxPaths: 2, sharedPaths: 0 },
  });
  const [hv1, hv2] = [await connect('hv1'), await connect('hv2')];
  await hv1('web', SECRET, NAME);
  await hv2('web', NAME);
  expect(await lines()).toEqual([`web hv2 ${NAME} 1`, `web hv1 ${SECRET} 1`]);
  const version = await node.write('PUT', '/v1/data/nodes/web/name', 'new');
  expect(await node.states(version)).toEqual({ web: 'behind' });
  await hv1('web', NAME);
  expect(await node.states(version)).toEqual({ web: 'delivered' });
});

test('a page has a record for each place', async () => {
  const { second, connect } = await open();
  await (await connect('hv1', second))('web', NAME);
  await (await connect('hv2', second))('copy', SECRET);
  const page = await second.observations.answer(JSON.stringify({ kind: 'clients', clients: [NIC], from: 0 }));
  expect(JSON.parse(page).records).toMatchObject([
    { client: NIC, place: { gateway: 'hv2', vm: 'copy' }, requests: [expect.arrayContaining([SECRET])] },
    { client: NIC, place: { gateway: 'hv1', vm: 'web' }, requests: [expect.arrayContaining([NAME])] },
  ]);
});
