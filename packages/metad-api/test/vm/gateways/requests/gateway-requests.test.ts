import { expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../../test/harness/wait-for.ts';
import { countStatements } from '../../../../../kv-store/test/support/count-statements.ts';
import { ok } from '../../../../src/core/http/problem.ts';
import { GatewayNode, NIC } from '../../../support/gateway-node.ts';

const NAME = '/self/node/name';
const PROBE = { headers: { 'X-Metad-Gateway-Query': 'status' } };

const untilHeld = (node: GatewayNode, count: number) =>
  waitFor(() => expect(node.apps.waiters()).toBe(count));

/** Removes the gateway during the next read barrier, as if the node had been behind. Its connections stay open. */
function revokeDuringBarrier(node: GatewayNode): void {
  vi.spyOn(node.replica, 'readBarrier').mockImplementationOnce(async () => {
    node.replica.holdBack();
    await node.write('DELETE', '/v1/gateways/hv1');
    return { type: 'ready' };
  });
}

test('an expired key loses its long poll, and is told why', async () => {
  const node = await GatewayNode.open();
  const poll = node.relay(`${NAME}?wait=true`);
  await untilHeld(node, 1);
  node.replica.now += 3_600_000;
  node.clock.advance(1000);
  expect(await poll).toBe('closed');
  await untilHeld(node, 0);
  expect(await node.relay(NAME)).toMatch(/^401 the key of the gateway hv1 has expired/);
});

test('neither a long poll nor a stream gets data after the expiry, even before the connection is closed', async () => {
  const node = await GatewayNode.open();
  const poll = node.relay(`${NAME}?wait=true`);
  const stream = await node.begin(NAME, { headers: { Accept: 'text/event-stream' } });
  let events = '';
  stream.on('data', (chunk) => (events += chunk)).on('error', () => undefined);
  const closed = new Promise((resolve) => stream.on('close', resolve));
  await waitFor(() => expect(events).toContain('web'));
  await untilHeld(node, 2);
  node.replica.now += 3_600_000;
  await node.write('PUT', '/v1/data/nodes/web/name', 'secret');
  expect(await poll).toBe('closed');
  await closed;
  expect(events).not.toContain('secret');
  await untilHeld(node, 0);
});

test('a revocation that arrives in a snapshot closes the connections', async () => {
  const node = await GatewayNode.open();
  const poll = node.relay(`${NAME}?wait=true`);
  await untilHeld(node, 1);
  node.replica.holdBack();
  await node.write('DELETE', '/v1/gateways/hv1');
  expect(await node.relay(NAME)).toMatch(/^401 /);
  node.replica.installSnapshot();
  expect(await poll).toBe('closed');
});

test('reading a NIC costs no more SQL statements after the acquisition of a lease than after a write of data', async () => {
  const node = await GatewayNode.open();
  const statementsAfter = async (...write: Parameters<typeof node.write>) => {
    await node.write(...write);
    return await countStatements(async () => expect(await node.relay(NAME)).toBe('200 web'));
  };
  await node.relay(NAME);
  const afterData = await statementsAfter('PUT', '/v1/data/other', 'x');
  expect(await statementsAfter('POST', '/v1/leases/locks/db', { ttl: 10 })).toBeLessThanOrEqual(afterData);
  // A change of settings may give the NIC another tenant, so its host is read again.
  expect(await statementsAfter('PUT', '/v1/sessions', { default: 'off' })).toBeGreaterThan(afterData);
});

test('a NIC reports, unless its gateway is revoked meanwhile', async () => {
  const node = await GatewayNode.open();
  await node.write('PUT', '/v1/networks/red', { reports: true });
  const post = (headers = {}) =>
    node.relay('/openstack/latest/password', { method: 'POST', body: 'eA==', headers });
  expect(await post({ 'X-Metad-Gateway-Forwarded': '1' })).toMatch(/^403 /);
  expect(await post()).toBe('200 ');
  expect(await node.get('/v1/reports/web')).toMatchObject({ password: { address: NIC } });
  await node.write('DELETE', '/v1/reports/web');
  revokeDuringBarrier(node);
  expect(await post()).toBe('closed');
  expect(await node.get('/v1/reports/web')).toMatchObject({ password: null });
});

test("an identity token is signed for the NIC, without the guest's own address, and not after a revocation", async () => {
  const sign = vi.fn(async (_order: object) => ok('token'));
  const node = await GatewayNode.open({ signer: { sign } });
  await node.write('PUT', '/v1/identity', { issuer: 'https://id.example.com' });
  const headers = { 'Content-Type': 'application/json', 'X-Metad-Gateway-Address': '10.9.9.9' };
  const ask = () => node.relay('/identity/token', { method: 'POST', body: '{"audience":"vault"}', headers });
  expect(await ask()).toBe('200 token');
  revokeDuringBarrier(node);
  expect(await ask()).toBe('closed');
  expect(sign.mock.calls).toMatchObject([[{ client: NIC }]]);
  expect(JSON.stringify(sign.mock.calls)).not.toContain('10.9.9.9');
});

test('a long poll ends with 404 when its NIC passes to another host', async () => {
  const node = await GatewayNode.open();
  const poll = node.relay(`${NAME}?wait=true`);
  await untilHeld(node, 1);
  await node.write('DELETE', '/v1/hosts/web');
  await node.write('PUT', '/v1/hosts/next', { addresses: [], macs: [NIC], data: { name: 'next' } });
  expect(await poll).toMatch(/^404 /);
  expect(await node.relay('/', PROBE)).toContain('"host":"next"');
});

test('a node that cannot serve answers neither guests nor probes', async () => {
  const node = await GatewayNode.open();
  node.replica.caughtUp = false;
  expect([await node.relay(NAME), await node.relay('/', PROBE)]).toEqual(['closed', 'closed']);
  node.replica.showsLastState = true;
  expect(await node.relay('/', PROBE)).toContain('"current":false');
  expect((await node.requests()).requests.map(({ path }) => path)).not.toContain('/');
});

test('the request log follows a renamed VM, and drops a malformed name', async () => {
  const node = await GatewayNode.open();
  const shownAfter = async (vm: string) => {
    expect(await node.relay(NAME, { headers: { 'X-Metad-Gateway-Vm': vm } })).toBe('200 web');
    return (await node.requests('host=web')).requests[0]?.vm;
  };
  for (const vm of ['a', 'a', 'a', 'b']) expect(await shownAfter(vm)).toBe(vm);
  expect(await shownAfter('%C3%BC%20x')).toBe('ü x');
  for (const vm of ['%', '%ff', 'x'.repeat(129)]) expect(await shownAfter(vm)).toBeUndefined();
});

test('previews and rollouts know that a NIC needs no proxy, but may need a session token', async () => {
  const node = await GatewayNode.open();
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'], neutron: true });
  expect(await node.relay(NAME)).toBe('200 web');
  const reachOf = async (settings: object) => {
    const response = await node.manage('PUT', '/v1/networks-preview/red?reach=true', settings);
    return Object(await response.json()).reach;
  };
  expect(await reachOf({})).toMatchObject({ hosts: 0, refused: 0 });
  expect(await reachOf({ session: 'required' })).toMatchObject({ hosts: 1, refused: 1 });
  expect(await node.states(await node.write('PUT', '/v1/networks/red', {}))).toEqual({});
  const version = await node.write('PUT', '/v1/data/nodes/web/name', 'new');
  expect(await node.states(version)).toEqual({ web: 'behind' });
  await node.relay(NAME);
  expect(await node.states(version)).toEqual({ web: 'delivered' });
});

test('a NIC counts as served, and as refused once it lacks a session token', async () => {
  const node = await GatewayNode.open();
  await node.relay(NAME);
  expect(await node.get('/v1/guests')).toMatchObject({
    networks: [{ network: 'red', served: 1, refused: 0 }],
  });
  await node.write('PUT', '/v1/networks/red', { session: 'required' });
  node.clock.advance(1000);
  expect(await node.relay(NAME)).toMatch(/^401 /);
  node.clock.advance(60_000);
  expect(await node.get('/v1/guests')).toMatchObject({ networks: [{ served: 0, refused: 1 }] });
});

test.each([
  ['revoked', (node: GatewayNode) => node.write('DELETE', '/v1/gateways/hv1')],
  ['expired', (node: GatewayNode) => (node.replica.now += 3_600_000)],
])('a NIC counts as refused for as long as its gateway probes with a key that is %s', async (_, endKey) => {
  const node = await GatewayNode.open();
  const old = '52:54:00:00:00:14@red';
  await node.write('PUT', '/v1/hosts/old', { addresses: [], macs: [old], data: { name: 'old' } });
  await node.relay(NAME, { headers: { 'X-Metad-Gateway-Nic': old } });
  node.clock.advance(3_600_000);
  await node.relay(NAME);
  await endKey(node);
  const countsAfter = async (ms: number, probes: number) => {
    for (let count = 0; count < probes; count += 1) {
      node.clock.advance(ms / probes);
      expect(await node.relay('/', PROBE)).toMatch(/^401 /);
    }
    if (probes === 0) node.clock.advance(ms);
    return await node.get('/v1/guests');
  };
  // The hypervisor may have a new key already.
  expect(await countsAfter(60_000, 0)).toMatchObject({ networks: [{ served: 1, refused: 0 }] });
  const lockedOut = { networks: [{ served: 0, refused: 1, causes: [{ cause: 'gateway', count: 1 }] }] };
  expect(await countsAfter(40_000, 2)).toMatchObject(lockedOut);
  expect(await countsAfter(700_000, 28)).toMatchObject(lockedOut);
  expect(JSON.stringify(await countsAfter(60_000, 0))).not.toContain('gateway');
});

test('a guest that forwards a request for a session token is not told to change the nodes', async () => {
  const node = await GatewayNode.open();
  const headers = { 'X-Metad-Gateway-Forwarded': '1', 'X-aws-ec2-metadata-token-ttl-seconds': '60' };
  expect(await node.relay('/latest/api/token', { method: 'PUT', headers })).toMatch(
    /^403 .*without a proxy\s*$/,
  );
});
