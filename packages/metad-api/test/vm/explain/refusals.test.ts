import { expect, test } from 'vitest';
import type { Explanation } from '../../../src/client/documents.ts';
import {
  ADDRESS,
  NEUTRON_SECRET,
  PROXY,
  SECRET_PATH,
  TenantNode,
  viaNeutron,
  viaProxy,
} from '../../support/tenant-node.ts';
import { JSON_TYPE, type Sent } from '../../support/test-node.ts';

// An explanation names the status that the metadata port gives the same guest.

const CLIENT = `${ADDRESS}@red`;
const PROXIED = { proxies: [PROXY] };

interface Case {
  readonly network: object;
  readonly host?: object;
  readonly sessions?: object;
  readonly secrets?: readonly string[];
  /** The guest's request. Default: through a proxy of its network. */
  readonly sent?: Sent;
}

async function openNode({ network, host, sessions, secrets = [NEUTRON_SECRET] }: Case): Promise<TenantNode> {
  const node = new TenantNode({ neutronSecrets: secrets });
  await node.write('PUT', '/v1/networks/red', network);
  await node.register('web', CLIENT, { instanceId: 'i-1', ...host });
  if (sessions) await node.write('PUT', '/v1/sessions', sessions);
  return node;
}

async function explain(node: TenantNode, query = `path=${SECRET_PATH}`): Promise<Explanation> {
  const response = await node.manage('GET', `/v1/explain?ip=${CLIENT}&${query}`, undefined, {
    headers: JSON_TYPE,
  });
  return (await response.json()) as Explanation;
}

const NEUTRON = { network: { neutron: true }, sent: viaNeutron('i-1') };

test.for<[string, Case, number, boolean, RegExp]>([
  [
    'a session for the cluster',
    { network: PROXIED, sessions: { default: 'required' } },
    401,
    false,
    /the cluster has/,
  ],
  [
    'a session for the network',
    { network: { ...PROXIED, session: 'required' } },
    401,
    false,
    /the network red has/,
  ],
  ['a session for the host', { network: PROXIED, host: { session: 'required' } }, 401, false, /its host has/],
  [
    'a session for the address',
    { network: PROXIED, sessions: { clients: { [CLIENT]: 'required' } } },
    401,
    false,
    /its address has/,
  ],
  ['a network without a proxy', { network: {} }, 404, true, /has no proxy/],
  [
    'a network of Neutron, asked through another proxy',
    { network: { neutron: true } },
    404,
    false,
    /unless the request comes through Neutron/,
  ],
  ['Neutron without a secret', { ...NEUTRON, secrets: [] }, 403, true, /no neutron_secret/],
])('%s', async ([, given, status, certain, reason]) => {
  const node = await openNode(given);
  expect(await node.secret(given.sent ?? viaProxy('red'))).toBe(status);
  expect((await explain(node)).refusals).toMatchObject([
    { status, certain, reason: expect.stringMatching(reason) },
  ]);
});

test('an instance id that two hosts have', async () => {
  const node = await openNode({ network: {} });
  await node.register('clone', '10.0.0.7@red', { instanceId: 'i-1' });
  await node.write('PUT', '/v1/networks/red', NEUTRON.network);
  expect(await node.secret(NEUTRON.sent)).toBe(404);
  expect((await explain(node)).refusals).toMatchObject([
    { status: 404, certain: true, reason: expect.stringContaining('belongs to several hosts') },
  ]);
});

test('a host that is exempt from the sessions of its network is not refused', async () => {
  const node = await openNode({ network: { ...PROXIED, session: 'required' }, host: { session: 'off' } });
  expect(await node.secret(viaProxy('red'))).toBe('web');
  expect((await explain(node)).refusals).toEqual([]);
});

test('a listener is a way into its network', async () => {
  const node = await openNode({ network: {} });
  node.apps.networkListener('red');
  expect((await explain(node)).refusals).toEqual([]);
});

test('a limit on the lag refuses for certain on a node that is behind', async () => {
  const node = await openNode({ network: { ...PROXIED, maxLag: 2 } });
  expect((await explain(node)).refusals).toMatchObject([{ status: 503, certain: false }]);
  node.replica.hasLeader = false;
  node.clock.advance(3000);
  expect(await node.secret(viaProxy('red'))).toBe(503);
  expect((await explain(node, 'consistency=local')).refusals).toMatchObject([{ status: 503, certain: true }]);
});

test('/favicon.ico is missing, whatever the data say', async () => {
  const node = await openNode({ network: PROXIED });
  await node.write('PUT', '/v1/data/favicon.ico', 'icon');
  await node.allow(CLIENT, '/');
  expect((await node.metadata('/favicon.ico', viaProxy('red'))).status).toBe(404);
  expect(await explain(node, 'path=/favicon.ico')).toMatchObject({ branches: [], answer: { status: 404 } });
});
