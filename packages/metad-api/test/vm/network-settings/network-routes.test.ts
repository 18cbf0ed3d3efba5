import { writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { UNSET_NETWORK } from '@metad/kv-store/internal/vm';
import { describe, expect, test, vi } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';
import { ADDRESS, PROXY, SECRET_PATH, TenantNode, viaProxy } from '../../support/tenant-node.ts';
import { requestOf, type TestNode } from '../../support/test-node.ts';

const TRUSTING = { xff: true, trustedProxies: [PROXY] };

async function openNode(...args: ConstructorParameters<typeof TestNode>): Promise<TenantNode> {
  const node = new TenantNode(...args);
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.0/28', 'fd00::/64'] });
  await node.write('PUT', '/v1/networks/blue', { proxies: [PROXY] });
  for (const name of ['red', 'blue', 'green', 'default']) await node.register(name, `${ADDRESS}@${name}`);
  await node.register('proxy', PROXY);
  return node;
}

describe('a write that omits settings', () => {
  const RED = '/v1/networks/red';
  const mergingNode = () => {
    const node = new TenantNode();
    node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
    return { node, get: async (path = RED) => (await node.manage('GET', path)).json() };
  };

  test('PATCH creates the settings, changes only those that it names, and can be previewed and undone', async () => {
    const { node, get } = mergingNode();
    await node.write('PATCH', RED, { holdUnregistered: true, maxLag: 5 });
    const red = { name: 'red', ...UNSET_NETWORK, maxLag: 5 };
    const version = await node.write('PATCH', RED, { reports: true });
    expect((await node.manage('PATCH', '/v1/networks-preview/red', { maxLag: 9 })).status).toBe(200);
    expect(await get()).toEqual({ ...red, reports: true, holdUnregistered: true });
    await node.write('POST', '/v1/undo', { version });
    await node.write('PATCH', RED, { holdUnregistered: false, maxLag: null });
    expect(await get()).toEqual({ ...red, maxLag: null });
  });

  test('PATCH keeps a concurrent change, and its retry is recognized after other changes', async () => {
    const { node, get } = mergingNode();
    const propose = node.replica.propose.bind(node.replica);
    vi.spyOn(node.replica, 'propose').mockImplementationOnce(async (command) => {
      await node.write('PUT', RED, { maxLag: 5 });
      return await propose(command);
    });
    const patch = () => node.manage('PATCH', RED, { reports: true }, { headers: { 'idempotency-key': 'k' } });
    await patch();
    expect(await get()).toMatchObject({ maxLag: 5, reports: true });
    await node.write('PUT', RED, { maxLag: 6 });
    expect((await patch()).headers.get('idempotency-replayed')).toBe('true');
    expect(await get()).toMatchObject({ maxLag: 6, reports: false });
  });

  test('PATCH checks its body, its condition, and conflicts with the settings that stay', async () => {
    const { node } = mergingNode();
    const status = async (body: object, headers = {}) =>
      (await node.manage('PATCH', RED, body, { headers })).status;
    expect(await status({}, { 'if-match': '*' })).toBe(412);
    expect([await status({ proxy: [] }), await status({ maxLag: -1 })]).toEqual([400, 400]);
    expect([await status({ neutron: true }), await status({ session: 'required' })]).toEqual([200, 409]);
  });

  test('PATCH and its preview need admin, and refuse a stale version', async () => {
    const { must, as, call, refused } = hostNode();
    await must(`PATCH ${RED}`, { maxLag: 5 }, { 'if-none-match': '*' });
    const { etag } = await must(`GET ${RED}`);
    await must(`PATCH ${RED}`, { reports: true }, { 'if-match': etag });
    const limited = await as({ read: true, write: true, rules: true });
    for (const line of [`PATCH ${RED}`, 'PATCH /v1/networks-preview/red']) {
      expect((await limited(line, { maxLag: 6 })).status).toBe(403);
      for (const condition of [{ 'if-match': etag }, { 'if-none-match': '*' }])
        expect((await call(line, { maxLag: 6 }, condition)).status).toBe(412);
      await refused(400, /name/, line, { name: 'blue' });
      await refused(400, /proxies/, line, { proxies: null });
    }
  });

  test('the preview of a PATCH keeps the other settings, and a PATCH without a change makes no version', async () => {
    const { must } = hostNode();
    const { version } = await must(`PATCH ${RED}`, { maxLag: 5, holdUnregistered: true });
    expect((await must('PATCH /v1/networks-preview/red', { reports: true })).body.records).toMatchObject([
      { after: { maxLag: 5, holdUnregistered: true, reports: true } },
    ]);
    for (const body of [{}, { maxLag: 5 }]) expect((await must(`PATCH ${RED}`, body)).version).toBe(version);
  });

  test('the undo of a PATCH does not revert a later one of another setting', async () => {
    const { must, call, get } = hostNode();
    await must(`PUT ${RED}`, {});
    const { version } = await must(`PATCH ${RED}`, { maxLag: 5 });
    await must(`PATCH ${RED}`, { reports: true });
    expect((await call('POST /v1/undo', { version })).status).toBe(412);
    expect(await get(RED)).toMatchObject({ maxLag: 5, reports: true });
  });

  test('after two concurrent patches that conflict, the other settings can still be patched', async () => {
    const { node, must, refused } = hostNode();
    const propose = node.replica.propose.bind(node.replica);
    vi.spyOn(node.replica, 'propose').mockImplementationOnce(async (command) => {
      await must(`PATCH ${RED}`, { neutron: true });
      return await propose(command);
    });
    await must(`PATCH ${RED}`, { session: 'required' });
    await must(`PATCH ${RED}`, { proxies: [] });
    await refused(409, /Neutron/, `PATCH ${RED}`, { neutron: true });
  });

  test('PUT keeps a later setting, which the list shows', async () => {
    const { node, get } = mergingNode();
    node.replica.applyAll([
      writeOf([{ type: 'setNetwork', name: 'red', value: '{"later":true,"maxLag":5}' }]),
    ]);
    await node.write('PUT', RED, { reports: true });
    const red = { name: 'red', ...UNSET_NETWORK, reports: true, later: true };
    expect(await get('/v1/networks')).toEqual({ networks: [red], cursor: null });
  });
});

describe('/v1/networks', () => {
  test('replaces, lists, deletes and undoes settings', async () => {
    const node = await openNode();
    const get = async (path: string) => (await node.manage('GET', `/v1/networks${path}`)).json();
    const etag = (await node.manage('GET', '/v1/networks/red')).headers.get('etag') ?? '';
    const put = () =>
      node.manage('PUT', '/v1/networks/red', { maxLag: 2.5 }, { headers: { 'if-match': etag } });
    expect([(await put()).status, (await put()).status]).toEqual([200, 412]);
    const red = { name: 'red', proxies: [], maxLag: 2.5, session: null, neutron: false, reports: false };
    expect(await get('?limit=1')).toMatchObject({ networks: [{ name: 'blue' }], cursor: 'blue' });
    expect(await get('?limit=1&cursor=blue')).toEqual({ networks: [red], cursor: null });
    const version = await node.write('DELETE', '/v1/networks/red');
    expect((await node.manage('GET', '/v1/networks/red')).status).toBe(404);
    await node.write('POST', '/v1/undo', { version });
    expect(await get('/red')).toEqual(red);
  });

  test('repeats the write that made the signing key', async () => {
    const node = new TenantNode();
    const headers = { 'idempotency-key': 'k' };
    const put = () => node.manage('PUT', '/v1/networks/red', { session: 'required' }, { headers });
    await put();
    expect((await put()).headers.get('idempotency-replayed')).toBe('true');
  });

  test('names bad input, and writes nothing', async () => {
    const node = new TenantNode();
    for (const [name, body, message] of [
      ['Red', {}, '"Red"'],
      ['a/b', {}, '"a/b"'],
      ['red', { proxies: ['10.0.0.0/33'] }, 'proxies[0]'],
      ['red', { proxies: ['::ffff:0.0.0.0/96'] }, 'every address'],
      ['red', { proxies: Array(33).fill(PROXY) }, 'at most 32'],
      ['red', { maxLag: -1 }, 'maxLag'],
      ['red', { proxy: [] }, 'proxy'],
    ] as const) {
      const response = await node.manage('PUT', `/v1/networks/${name}`, body);
      expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(message)]);
    }
    expect(node.replica.writes).toEqual([]);
  });
});

describe('behind a proxy', () => {
  test('tenants with one address read only their own data', async () => {
    const onRequest = vi.fn();
    const node = await openNode(TRUSTING, { onRequest });
    for (const name of ['red', 'blue', 'default']) expect(await node.secret(viaProxy(name))).toBe(name);
    for (const proxy of ['::ffff:192.0.2.15', 'fd00::7%eth0'])
      expect(await node.secret(viaProxy('red', ADDRESS, proxy))).toBe('red');
    expect(onRequest).toHaveBeenLastCalledWith(expect.objectContaining({ client: '10.0.0.5@red' }));
  });

  test('a network that is not proven gives nothing, and is reported once', async () => {
    const onUnidentified = vi.fn();
    const node = await openNode(TRUSTING, { onUnidentified });
    const requests = [
      ...['green', 'unknown', 'red, red', 'red, blue', 'RED', ''].map((name) => viaProxy(name)),
      ...['', 'guest', `${ADDRESS}@blue`].map((header) => viaProxy('red', header)),
      viaProxy('blue', ADDRESS, '192.0.2.2'),
      viaProxy('default', ADDRESS, '192.0.2.2'),
      viaProxy('red', ADDRESS, '192.0.2.16'),
      viaProxy('red', ADDRESS, ADDRESS),
    ];
    for (const sent of requests) expect([sent, await node.secret(sent)]).toEqual([sent, 404]);
    expect(onUnidentified).toHaveBeenCalledTimes(requests.length);
    expect(await node.secret(viaProxy('red', `${ADDRESS},`))).toBe(403);
  });

  test("a missing header gives neither the default network's data nor the proxy's", async () => {
    const node = await openNode();
    const sent = { client: PROXY, headers: { 'x-forwarded-for': ADDRESS } };
    expect([await node.secret(sent), await node.secret({ client: PROXY })]).toEqual([404, 'proxy']);
    await node.write('PUT', '/v1/networks/default', { proxies: [PROXY] });
    expect(await node.secret(sent)).toBe('default');
  });

  test('a guest with the address of a proxy is only a guest, and may forward nothing', async () => {
    const node = await openNode(TRUSTING);
    await node.register('twin', `${PROXY}@red`, { session: 'reported' });
    const forged = viaProxy('red', `${ADDRESS}, ${PROXY}`);
    expect([await node.secret(viaProxy('red', PROXY)), await node.secret(forged)]).toEqual(['twin', 403]);
    expect((await node.askToken(forged)).status).toBe(403);
  });

  test('removing the proxy counts before the change is published, and ends its waits', async () => {
    const node = await openNode();
    const held = await node.hold(`${SECRET_PATH}?wait=true`, viaProxy('red'));
    node.replica.holdBack();
    await node.write('DELETE', '/v1/networks/red');
    expect(await node.secret(viaProxy('red'))).toBe(404);
    node.replica.publishHeldBack();
    expect((await held.response).status).toBe(404);
    const ranks = [PROXY, '192.0.2.2'].map((peer) => node.apps.claimants.ofConnection(peer).rank);
    expect(ranks).toEqual(['proxy', 'stranger']);
  });

  test('budgets know the network', async () => {
    const node = await openNode({ ...TRUSTING, maxWaitersPerAddress: 1 });
    for (const name of ['red', 'blue']) await node.hold('/self?wait=true', viaProxy(name));
    expect(await node.secret(viaProxy('red'), '?wait=true')).toBe(429);
    const { ofConnection, ofRequest } = node.apps.claimants;
    expect(ofConnection(ADDRESS, 'red')).toEqual({
      name: '10.0.0.5@red',
      rank: 'client',
      sharesConnection: false,
    });
    expect(ofConnection(PROXY, 'red')).toEqual({
      name: '192.0.2.1@red',
      rank: 'stranger',
      sharesConnection: false,
    });
    expect(ofRequest(requestOf('/', viaProxy('red', '1:2:3:4::5'))).name).toBe('1:2:3:4@red');
    await node.write('PUT', '/v1/ranges/1:2::/32@red', { mapping: { site: '/site' } });
    expect(ofConnection('1:2:3:4::5', 'red')).toEqual({
      name: '1:2:3:4@red',
      rank: 'client',
      sharesConnection: false,
    });
  });

  test('tokens and /v1/sessions know the network', async () => {
    const node = await openNode();
    await node.write('PUT', '/v1/sessions', { clients: { '10.0.0.9@red': 'required' } });
    const [red, blue] = [viaProxy('red', '10.0.0.9'), viaProxy('blue', '10.0.0.9')];
    expect(await node.secret(blue)).toBe(404);
    expect(await node.secret(await node.withToken(red))).toBe(404);
    expect(await node.secret(await node.withToken(red, blue))).toBe(401);
    const sessions = await (await node.manage('GET', '/v1/sessions')).json();
    expect(sessions).toMatchObject({ withoutToken: [{ client: '10.0.0.9@red' }] });
  });
});
