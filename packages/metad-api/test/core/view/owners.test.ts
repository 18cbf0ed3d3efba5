import { describe, expect, test, vi } from 'vitest';
import { Permits } from '../../../src/core/metadata/permits.ts';
import { keyOf, makeToken } from '../../../src/vm/sessions/token.ts';
import { writeMany } from '../../support/large-tree.ts';
import { ADDRESS, SECRET_PATH, TenantNode } from '../../support/tenant-node.ts';
import { settle, versionOf } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const GUEST = { client: ADDRESS };
const WAIT = `${SECRET_PATH}?wait=true`;

async function openNode(more: object = {}): Promise<TenantNode> {
  const node = new TenantNode({}, { random: () => 0.5 });
  await node.register('old', ADDRESS, more);
  return node;
}

const takeOver = (node: TenantNode, more: object = {}) =>
  node.register('new', ADDRESS, { takeOver: true, ...more });

async function removeAndAdd(node: TenantNode, name: string): Promise<void> {
  await node.write('DELETE', '/v1/hosts/old');
  await node.register(name, ADDRESS, { data: { secret: 'new' } });
}

async function expectFarewell(stream: TestStream, ...states: unknown[]): Promise<void> {
  expect([await stream.data(), stream.isEnded]).toEqual([[...states, null], true]);
  expect((await stream.events()).at(-1)?.event).toBe('missing');
}

describe.each([
  ['a takeover', (node: TenantNode) => takeOver(node)],
  ['a removal and a new host', (node: TenantNode) => removeAndAdd(node, 'new')],
  ['a new life of the same name', (node: TenantNode) => removeAndAdd(node, 'old')],
])('after %s', (_, change) => {
  test('tokens, waits and streams have ended', async () => {
    const node = await openNode();
    await node.write('PUT', '/v1/sessions', { default: 'required' });
    const old = await node.withToken(GUEST);
    const waits = [await node.hold(`${WAIT}&jitter=20`, old), await node.hold('/other?wait=true', old)];
    const stream = await TestStream.open(node, SECRET_PATH, old);
    await change(node);
    for (const { response } of waits) expect((await response).status).toBe(404);
    await expectFarewell(stream, 'old');
    expect(node.apps.waiters()).toBe(0);
    expect([await node.secret(old), await node.secret(await node.withToken(GUEST))]).toEqual([401, 'new']);
  });

  test('nothing leaks while the state is ahead of the feed', async () => {
    const node = await openNode();
    const held = await node.hold(`${WAIT}&jitter=20`, GUEST);
    const stream = await TestStream.open(node, `${SECRET_PATH}?jitter=20`, GUEST);
    await node.write('PUT', '/v1/data/nodes/old/secret', 'changed');
    node.replica.holdBack();
    await change(node);
    node.clock.advance(10_500);
    expect((await held.response).status).toBe(404);
    await expectFarewell(stream, 'old');
  });
});

test('more waits than one turn can end all get the ordinary 404, with the version before the takeover', async () => {
  const node = await openNode();
  const waits = Array.from({ length: 200 }, () => node.metadata(WAIT, GUEST));
  const ordinary = node.metadata('/no', GUEST);
  await settle();
  await takeOver(node);
  const shown = async (answer: Promise<Response>) => {
    const response = await answer;
    response.headers.delete('x-metad-requestid');
    return JSON.stringify([response.status, [...response.headers], await response.text()]);
  };
  expect([...new Set(await Promise.all(waits.map(shown)))]).toEqual([await shown(ordinary)]);
});

test('a large read, and one that waits for a version, must be repeated', async () => {
  const node = await openNode();
  writeMany(node, '/nodes/old/secret', 'x', 20_000);
  const reads = [node.secret(GUEST), node.secret(GUEST, `?min_version=${node.replica.version() + 1}`)];
  await takeOver(node);
  expect(await Promise.all(reads)).toEqual([503, 503]);
});

test('a read that a release overtakes gets 404 only if a new read would, and at that version', async () => {
  const node = await openNode();
  const overtaken = async () => {
    const read = node.metadata(`${SECRET_PATH}?min_version=${node.replica.version() + 1}`, GUEST);
    const version = await node.write('DELETE', '/v1/hosts/old');
    return [(await read).status, versionOf(await read) - version];
  };
  expect(await overtaken()).toEqual([404, 0]);
  await node.register('old', ADDRESS);
  await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { node: '/nodes/old' } });
  expect(await overtaken()).toEqual([503, 0]);
});

test('a linearizable read at a node that is behind belongs to the present owner', async () => {
  const node = await openNode();
  vi.spyOn(node.replica, 'readBarrier').mockImplementationOnce(async () => {
    await takeOver(node);
    return { type: 'ready' };
  });
  expect(await node.secret(GUEST, '?consistency=linearizable')).toBe('new');
  const held = await node.hold(`${WAIT}&consistency=linearizable`, GUEST);
  await node.register('third', ADDRESS, { takeOver: true });
  expect((await held.response).status).toBe(404);
});

test('a guest that waits before its registration gets its data, and only those', async () => {
  const node = new TenantNode();
  await node.write('PUT', '/v1/sessions', { default: 'required' });
  const early = await node.withToken(GUEST);
  const held = await node.hold(WAIT, early);
  const stream = await TestStream.open(node, SECRET_PATH, early);
  await node.register('old', ADDRESS);
  expect(await (await held.response).text()).toBe('old');
  await node.write('PATCH', '/v1/hosts/old', { addresses: ['10.0.0.6', ADDRESS] });
  expect([await stream.data(), stream.isEnded]).toEqual([[null, 'old'], false]);
  await takeOver(node);
  await expectFarewell(stream, null, 'old');
});

test('a client of the Metad API keeps its stream and its token until a takeover', async () => {
  const node = new TenantNode();
  await node.write('PUT', '/v1/data', {
    nodes: { a: { secret: 'a' }, b: { secret: 'b' } },
    c: { secret: 'c' },
  });
  await node.write('PUT', '/v1/sessions', { default: 'required' });
  const key = keyOf(node.replica.state.read((view) => view.setting('session/key')) ?? '');
  const token = makeToken(key, { client: ADDRESS, expiresAt: Date.now() + 3_600_000 });
  const sent = { ...GUEST, headers: { 'x-metad-token': token } };
  const stream = await TestStream.open(node, SECRET_PATH, sent);
  for (const target of ['/c', '/nodes/a', '/nodes/b', '/c']) {
    await node.write('PUT', `/v1/mapping/${ADDRESS}`, { node: target });
    expect(await node.secret(sent)).toBe(target.at(-1));
    await settle();
  }
  await takeOver(node);
  await expectFarewell(stream, null, 'c', 'a', 'b', 'c');
  expect(await node.secret(sent)).toBe(401);
});

test('a write of a host checks no open request of other hosts', async () => {
  const node = await openNode();
  await node.hold(WAIT, GUEST);
  await node.register('first', '10.0.0.6');
  const findEnd = vi.spyOn(Permits.prototype, 'findEnd');
  await node.register('second', '10.0.0.6', { takeOver: true });
  expect(findEnd).not.toHaveBeenCalled();
  findEnd.mockRestore();
});

describe('a session mode', () => {
  test("is the client's, else its host's, else its network's, and counts for open requests", async () => {
    const node = await openNode();
    const own = (mode: string) => ({ clients: { [ADDRESS]: mode } });
    for (const [method, path, bodyOf] of [
      ['PUT', '/v1/networks/default', (session: string) => ({ session })],
      ['PATCH', '/v1/hosts/old', (session: string) => ({ session })],
      ['PUT', '/v1/sessions', own],
    ] as const) {
      await node.write(method, path, bodyOf('off'));
      const held = await node.hold(WAIT, GUEST);
      await node.write(method, path, bodyOf('required'));
      expect([(await held.response).status, await node.secret(GUEST)]).toEqual([401, 401]);
      expect(await node.secret(await node.withToken(GUEST))).toBe('old');
    }
  });

  test.each(['host', 'client'])('of a %s moves with the host, and leaves the address', async (holder) => {
    const node = await openNode(holder === 'host' ? { session: 'required' } : {});
    if (holder === 'client') await node.write('PUT', '/v1/sessions', { clients: { [ADDRESS]: 'required' } });
    await node.write('PATCH', '/v1/hosts/old', { addresses: ['10.0.0.6'] });
    await node.register('new', ADDRESS);
    const moved = { client: '10.0.0.6' };
    expect([await node.secret(GUEST), await node.secret(moved)]).toEqual(['new', 401]);
    expect(await node.secret(await node.withToken(moved))).toBe('old');
  });
});
