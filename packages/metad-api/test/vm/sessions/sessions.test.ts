import { describe, expect, test, vi } from 'vitest';
import { JSON_TYPE, type Sent, settle, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const CLIENT = '10.1.0.1';
const TTL = 'x-metad-token-ttl-seconds';
const PATH = '/latest/api/token';

async function openNode(
  sessions: Record<string, unknown> | null,
  ...args: ConstructorParameters<typeof TestNode>
): Promise<TestNode> {
  const node = new TestNode(...args);
  await node.write('PUT', '/v1/data', { secret: 'x', latest: { api: { token: 'data' } } });
  await node.allow(CLIENT, '/');
  if (sessions !== null) await node.write('PUT', '/v1/sessions', sessions);
  return node;
}

function askToken(node: TestNode, sent: Sent = {}): Promise<Response> {
  return node.metadata(PATH, { method: 'PUT', headers: { [TTL]: '60' }, ...sent });
}

/** Gets a token, and returns the header with which to send it. */
async function session(node: TestNode, sent: Sent = {}): Promise<Record<string, string>> {
  const response = await askToken(node, sent);
  expect(response.status).toBe(200);
  return { 'x-metad-token': await response.text() };
}

async function sessionsOf(node: TestNode): Promise<unknown> {
  return (await node.manage('GET', '/v1/sessions', undefined, { headers: JSON_TYPE })).json();
}

describe('a request for a token', () => {
  test('is not allowed until sessions are set up, and data at its path stay readable', async () => {
    const node = await openNode(null);
    const refused = await askToken(node);
    expect([refused.status, refused.headers.get('allow')]).toEqual([405, 'GET, HEAD']);
    await node.write('PUT', '/v1/sessions', {});
    expect((await askToken(node)).status).toBe(200);
    expect(await node.json(PATH)).toBe('data');
    for (const [method, path] of [
      ['POST', PATH],
      ['PUT', `${PATH}/x`],
      ['PUT', '/secret'],
    ] as const) {
      expect((await node.metadata(path, { method, headers: { [TTL]: '60' } })).status).toBe(405);
    }
  });

  test('from a client of Amazon EC2 needs no set-up, but its token opens nothing later', async () => {
    const node = await openNode(null);
    const headers = await session(node, { headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '60' } });
    expect((await node.metadata('/secret', { headers })).status).toBe(200);
    await node.write('PUT', '/v1/sessions', { default: 'required' });
    expect((await node.metadata('/secret', { headers })).status).toBe(401);
  });

  test('is answered with the token and its lifetime, also with the headers of Amazon EC2', async () => {
    const node = await openNode({ default: 'required' });
    const name = 'x-aws-ec2-metadata-token-ttl-seconds';
    const response = await askToken(node, { headers: { [name]: '21600' } });
    expect(response.headers.get(name)).toBe('21600');
    expect(response.headers.get('content-type')).toMatch(/^text\/plain/);
    const token = await response.text();
    expect(token).toMatch(/^[\w-]+$/);
    const read = await node.metadata('/secret', { headers: { 'x-aws-ec2-metadata-token': token } });
    expect([read.status, await read.text()]).toEqual([200, 'x']);
  });

  test.each(['', '0', '21601', '-1', '1.5', 'ten', '1e3'])('needs a valid lifetime, not %j', async (ttl) => {
    const node = await openNode({});
    const response = await askToken(node, { headers: { [TTL]: ttl } });
    expect([response.status, await response.text()]).toEqual([
      400,
      expect.stringContaining('from 1 to 21600 seconds'),
    ]);
    expect((await askToken(node, { headers: {} })).status).toBe(400);
  });

  test('that was forwarded gets none, whatever the header says', async () => {
    const node = await openNode({});
    for (const forwarded of [CLIENT, '', '127.0.0.1']) {
      const response = await askToken(node, { headers: { [TTL]: '60', 'x-forwarded-for': forwarded } });
      expect([response.status, response.headers.get('x-metad-error')]).toEqual([403, 'forbidden']);
    }
  });

  test('may come through trusted proxies, and then the client counts', async () => {
    const node = await openNode({ default: 'required' }, { xff: true, trustedProxies: ['10.9.0.0/24'] });
    const via = (forwarded: string, client = '10.9.0.1') => ({
      client,
      headers: { [TTL]: '60', 'x-forwarded-for': forwarded },
    });
    const token = await session(node, via(`${CLIENT}, 10.9.0.2`));
    expect((await node.metadata('/secret', { headers: token })).status).toBe(200);
    const statuses = [
      via(CLIENT, '10.1.0.7'),
      // The client forwards the request of another one.
      via(`10.1.0.7, ${CLIENT}`),
      via(`10.9.0.3, ${CLIENT}, 10.9.0.2`),
      // Nobody knows the client.
      via('10.9.0.3'),
      via('nonsense'),
    ].map(async (sent) => (await askToken(node, sent)).status);
    expect(await Promise.all(statuses)).toEqual([403, 403, 403, 403, 403]);
  });

  test('goes to another node while this one does not know the newest state', async () => {
    const node = await openNode({});
    node.replica.caughtUp = false;
    expect((await askToken(node)).status).toBe(503);
  });
});

describe('reads', () => {
  test('need no token when sessions are off', async () => {
    const node = await openNode({ default: 'off' });
    expect(await node.json('/secret')).toBe('x');
    expect(node.apps.readsWithoutToken()).toEqual({ reported: 0, required: 0 });
  });

  test('without a valid token are counted in the mode "reported"', async () => {
    const node = await openNode({ default: 'reported' });
    const headers = await session(node);
    await node.metadata('/secret', { headers });
    expect(node.apps.readsWithoutToken()).toEqual({ reported: 0, required: 0 });
    expect(await node.json('/secret')).toBe('x');
    await node.metadata('/secret', { headers: { 'x-metad-token': 'wrong' } });
    await node.metadata('/secret', { client: '10.1.0.2', headers });
    expect(node.apps.readsWithoutToken()).toEqual({ reported: 3, required: 0 });
    const lastSeen = expect.stringMatching(/^20\d\d-/);
    expect(await sessionsOf(node)).toEqual({
      default: 'reported',
      clients: {},
      withoutToken: [
        { client: '10.1.0.2', requests: 1, lastSeen },
        { client: CLIENT, requests: 2, lastSeen },
      ],
    });
  });

  test('without a valid token are refused in the mode "required", whatever their kind', async () => {
    const node = await openNode({ default: 'required' });
    const token = await session(node);
    for (const path of ['/secret', '/none', '/secret?wait=true', '/?consistency=linearizable', PATH]) {
      const refused = await node.metadata(path, { headers: JSON_TYPE });
      expect([refused.status, refused.headers.get('x-metad-error')], path).toEqual([401, 'unauthorized']);
      expect(await refused.text()).toContain(`PUT ${PATH}`);
    }
    expect((await node.metadata('/secret', { method: 'HEAD' })).status).toBe(401);
    await expect(TestStream.open(node, '/secret')).rejects.toThrow('401');
    expect(node.apps.readsWithoutToken()).toEqual({ reported: 0, required: 7 });

    expect((await node.metadata('/none', { headers: token })).status).toBe(404);
    const held = await node.hold('/secret?wait=true', { headers: { ...JSON_TYPE, ...token } });
    const stream = await TestStream.open(node, '/secret', { headers: token });
    await node.write('PUT', '/v1/data/secret', 'y');
    expect(await held.json()).toBe('y');
    expect(await stream.data()).toEqual(['x', 'y']);
  });

  test('need a new token after the old one has expired', async () => {
    const node = await openNode({ default: 'required' });
    const headers = await session(node);
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 60_000 });
    const { status } = await node.metadata('/secret', { headers });
    const renewed = await node.metadata('/secret', { headers: await session(node) });
    vi.useRealTimers();
    expect([status, renewed.status]).toEqual([401, 200]);
  });

  test("have tokens that follow the cluster's time, and that end when it goes back by a day", async () => {
    const node = await openNode({ default: 'required' });
    let now = Date.UTC(2020, 0);
    Object.assign(node.replica, { clusterTime: () => now });
    const headers = await session(node);
    const statuses = [];
    for (const ms of [59_000, 1000, -86_400_000]) {
      now += ms;
      statuses.push((await node.metadata('/secret', { headers })).status);
    }
    expect(statuses).toEqual([200, 401, 401]);
  });

  test('have the mode of their client, in any spelling of its address', async () => {
    const node = await openNode({ default: 'required', clients: { '::ffff:10.1.0.1': 'off' } });
    await node.allow('10.1.0.2', '/');
    const statuses = async () => [
      (await node.metadata('/secret')).status,
      (await node.metadata('/secret', { client: '10.1.0.2' })).status,
    ];
    expect(await statuses()).toEqual([200, 401]);
    await node.write('PUT', '/v1/sessions', { default: 'off', clients: { '10.1.0.2': 'required' } });
    expect(await statuses()).toEqual([200, 401]);
    await node.write('PUT', '/v1/sessions', { clients: { '10.1.0.2': null, [CLIENT]: 'required' } });
    expect(await statuses()).toEqual([401, 200]);
    expect(await sessionsOf(node)).toMatchObject({ default: 'off', clients: { [CLIENT]: 'required' } });
  });
});

test('a stream ends when its client needs a token and has no valid one', async () => {
  const node = await openNode({});
  const [without, within] = [
    await TestStream.open(node, '/secret'),
    await TestStream.open(node, '/secret', { headers: await session(node) }),
  ];
  await node.write('PUT', '/v1/sessions', { default: 'required' });
  await node.write('PUT', '/v1/data/secret', 'y');
  await without.untilEnded();
  expect(await without.data()).toEqual(['x', null]);
  expect(await within.data()).toEqual(['x', 'y']);
  await node.write('PUT', '/v1/sessions', { newKey: true });
  await settle();
  expect(within.isEnded).toBe(true);
});

describe('/v1/sessions', () => {
  test('keeps the key until a new one is wanted', async () => {
    const node = await openNode({ default: 'required' });
    const headers = await session(node);
    const read = async () => (await node.metadata('/secret', { headers })).status;
    await node.write('PUT', '/v1/sessions', { default: 'reported' });
    await node.write('PUT', '/v1/sessions', { default: 'required' });
    expect(await read()).toBe(200);
    await node.write('PUT', '/v1/sessions', { newKey: true });
    expect(await read()).toBe(401);
  });

  test.each([
    [{ default: 'on' }, /"default": .*"off"\|"reported"\|"required"/],
    [{ clients: { web: 'off' } }, /IP address/],
    [{ clients: { [CLIENT]: 'on' } }, /"off"/],
    [{ mode: 'off' }, /mode/],
  ])('refuses %j', async (body, message) => {
    const response = await new TestNode().manage('PUT', '/v1/sessions', body);
    expect([response.status, await response.text()]).toEqual([400, expect.stringMatching(message)]);
  });

  test('does not show the key', async () => {
    const node = await openNode({});
    const key = node.replica.state.read((view) => view.setting('session/key')) ?? '';
    expect(key).toHaveLength(43);
    for (const path of ['/v1/sessions', '/v1/history', '/v1/data', '/v1/diff?from=1']) {
      expect(await (await node.manage('GET', path)).text()).not.toContain(key);
    }
  });
});
