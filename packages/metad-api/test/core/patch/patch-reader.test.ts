import { writeOf } from '@metad/kv-store';
import { StateView } from '@metad/kv-store/internal';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { MetadSettings } from '../../../src/core/settings.ts';
import { Access } from '../../../src/core/view/access.ts';
import { Difference } from '../../../src/core/view/difference.ts';
import { settle, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const CLIENT = '10.1.0.1';
const LONG = 'x'.repeat(100);
const HOUR_MS = 3600_000;

interface Envelope {
  readonly version: number;
  readonly cursor: string;
  readonly base?: string;
  readonly patch?: unknown;
  readonly value?: unknown;
}

afterEach(() => void vi.useRealTimers());

/** A node, and a client that has read `/self`. */
async function following(settings: Partial<MetadSettings> = {}) {
  const node = new TestNode(settings);
  node.replica.cluster = 'one';
  node.replica.applyAll([{ type: 'setFeatureLevel', level: 9 }]);
  await node.write('PUT', '/v1/data', { hosts: { a: { ip: '1', note: LONG }, b: { ip: '2', token: 's' } } });
  await node.write('PUT', '/v1/mapping', { [CLIENT]: { hosts: '/hosts' } });
  const rules = [
    { path: '/hosts', mode: 1 },
    { path: '/hosts/*/token', mode: 0 },
  ];
  await node.write('PUT', '/v1/rule', { [CLIENT]: rules });
  const read = async (base: string, path = '/self', client = CLIENT) =>
    (await node.json(`${path}?patch=true&base=${base}`, client)) as Envelope;
  /** Sends a request, and returns the result under which the metric counts it. */
  const resultOf = async (...request: Parameters<typeof read>) => {
    const before = { ...node.apps.patchCounts() };
    const { patch } = await read(...request);
    const counted = Object.entries(node.apps.patchCounts()).filter(([name, n]) => n > Object(before)[name]);
    expect(patch !== undefined).toBe(counted[0]?.[0] === 'patch');
    return counted.map(([name]) => name).join();
  };
  return { node, read, resultOf, cursor: (await read('')).cursor };
}

test('a long poll returns the changed value in an envelope that a gateway can mark as stale', async () => {
  const { node, cursor } = await following();
  const held = await node.hold(`/self?patch=true&wait=true&base=${cursor}`);
  const version = await node.write('PUT', '/v1/data/hosts/a/ip', '9');
  const response = await held.response;
  expect(await response.text()).toMatch(
    new RegExp(
      `^{"version":${version},"stale":false,"access":"own","cursor":"${version}\\.[\\w.-]+","base":"${cursor}","patch":{"hosts":{"a":{"ip":"9"}}}}$`,
    ),
  );
  const names = ['x-metad-envelope', 'x-metad-version', 'content-type', 'cache-control', 'etag'];
  expect(names.map((name) => response.headers.get(name))).toEqual([
    'true',
    String(version),
    'application/json',
    'no-store',
    null,
  ]);
});

test('a poll that times out gets 200 and an empty patch, even with an ETag', async () => {
  const { node, cursor } = await following();
  const headers = { 'if-none-match': `"${node.replica.version()}.json"` };
  const held = await node.hold(`/self?patch=true&wait=true&base=${cursor}`, { headers });
  node.clock.advance(26_000);
  expect(await held.json()).toMatchObject({ base: cursor, patch: {} });
});

test('the base decides what a client has missed, not a prev_version that a gateway has inserted', async () => {
  const { node, cursor } = await following();
  const version = await node.write('PUT', '/v1/data/hosts/a/ip', '9');
  const envelope = await node.json(`/self?prev_version=${version}&patch=true&wait=true&base=${cursor}`);
  expect(envelope).toMatchObject({ patch: { hosts: { a: { ip: '9' } } } });
});

test('the null is on the highest branch that has vanished for this client, and never on a forbidden name', async () => {
  const { node, read, cursor } = await following();
  await node.write('PUT', '/v1/data/hosts', { a: { token: 't' }, c: { token: 'u' } });
  await node.write('DELETE', '/v1/data/hosts/c');
  await node.write('DELETE', '/v1/data/hosts/b/ip');
  expect((await read(cursor)).patch).toEqual({ hosts: { b: null } });
});

test('a client cannot use an old base to learn names that were deleted before it could read them', async () => {
  const { node, read, cursor } = await following();
  await node.write('DELETE', '/v1/data/hosts/b/token');
  await node.allow(CLIENT, '/hosts');
  expect(JSON.stringify(await read(cursor))).not.toContain('token');
});

test('a base of another cluster, client or path gets the whole document without a wait', async () => {
  const { node, resultOf, cursor } = await following();
  expect(await resultOf('')).toBe('no_base');
  expect(await resultOf('"nonsense"')).toBe('foreign_base');
  expect(await resultOf(cursor, '/hosts')).toBe('foreign_base');
  expect(await resultOf(cursor, '/self', '10.1.0.2')).toBe('foreign_base');
  expect(await resultOf(cursor)).toBe('patch');
  node.replica.cluster = 'two';
  const headers = { 'if-none-match': `"${node.replica.version()}.json"` };
  const response = await node.metadata(`/self?patch=true&wait=true&base=${cursor}`, { headers });
  expect(await response.json()).toHaveProperty('value.hosts.a.ip', '1');
});

test.for<[string, string, (node: TestNode) => unknown]>([
  ['access_changed', 'new rules', (node) => node.allow(CLIENT, '/hosts')],
  ['access_changed', 'a new mapping', (node) => node.write('PUT', '/v1/mapping', { [CLIENT]: { x: '/x' } })],
  [
    'access_changed',
    'a new host',
    (node) =>
      node.write('PUT', '/v1/hosts/web', { addresses: [CLIENT], takeOver: true, mapping: { h: '/hosts' } }),
  ],
  ['erased', 'an erase', (node) => node.write('POST', '/v1/erase', { path: '/hosts' })],
  [
    'unknown_changes',
    'a snapshot or a repair',
    async (node) => {
      await node.write('PUT', '/v1/data/other', '1');
      node.replica.installSnapshot();
    },
  ],
  ['too_large', 'many changes', (node) => node.write('PUT', '/v1/data/hosts/c', Array(1001).fill('v'))],
  ['not_smaller', 'removing nearly all', (node) => node.write('POST', '/v1/data/hosts', { c: '1' })],
])('%s: the whole document follows %s, and patches follow that', async ([reason, , change]) => {
  const { node, read, resultOf, cursor } = await following();
  await change(node);
  expect(await resultOf(cursor)).toBe(reason);
  expect(await resultOf((await read(cursor)).cursor)).toBe('patch');
});

test('values and 404 responses are sent whole, and so is the branch that follows them', async () => {
  const { node, read, resultOf } = await following();
  const path = '/self/hosts/b';
  let { cursor } = await read('', path);
  for (const value of ['text', { ip: '3' }, null, { ip: '4' }]) {
    await node.write(value === null ? 'DELETE' : 'POST', '/v1/data/hosts/b', value ?? undefined);
    expect(await resultOf(cursor, path)).toBe('not_branch');
    const envelope = await read(cursor, path);
    expect(envelope.value).toEqual(value);
    cursor = envelope.cursor;
  }
});

test('a wait outlasts more unrelated changes than the node remembers', async () => {
  const { node, cursor } = await following({ maxWindowChanges: 3 });
  const held = await node.hold(`/self?patch=true&wait=true&base=${cursor}`);
  for (let i = 0; i < 10; i += 1) await node.write('PUT', '/v1/data/other', `${i}`);
  await node.write('PUT', '/v1/data/hosts/a/ip', '9');
  expect(await held.json()).toMatchObject({ base: cursor, patch: { hosts: { a: { ip: '9' } } } });
});

test('a state that stays ahead of the published changes still gives patches', async () => {
  const { node, read, cursor } = await following();
  node.replica.holdBack();
  const version = await node.write('PUT', '/v1/data/hosts/a/ip', '8');
  const pending = read(cursor);
  await settle();
  node.replica.publishHeldBack();
  node.replica.holdBack();
  await node.write('PUT', '/v1/data/hosts/a/ip', '9');
  expect(await pending).toMatchObject({ version, patch: { hosts: { a: { ip: '8' } } } });
});

test('polls and streams get the whole document within an hour, although patches renew their cursors', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const { node, read, resultOf, cursor } = await following();
  const stream = await TestStream.open(node, '/self?patch=true');
  vi.advanceTimersByTime(HOUR_MS / 2 - 2000);
  const renewed = await read(cursor);
  expect(renewed.patch).toEqual({});
  vi.advanceTimersByTime(HOUR_MS / 2 + 2000);
  expect(await resultOf(renewed.cursor)).toBe('expired');
  expect(await node.json(`/self?patch=true&wait=true&base=${renewed.cursor}`)).toHaveProperty('value');
  node.clock.advance(15_000);
  expect((await stream.events()).map(({ event }) => event)).toEqual(['state', 'state']);
});

test('each event has a plain version for gateways, and then the cursor, which Last-Event-ID sends back', async () => {
  const { node, cursor } = await following();
  const url = `/self?patch=true&base=${cursor}`;
  const stream = await TestStream.open(node, url);
  await node.write('PUT', '/v1/data/other', '1');
  node.clock.advance(15_000);
  const version = await node.write('PUT', '/v1/data/hosts/a/ip', '8');
  const [{ id = '' } = {}] = await stream.events();
  expect(stream.chunks.join('')).toBe(
    `retry: 1000\n\n:\n\nevent: patch\ndata: {"base":"${cursor}","patch":{"hosts":{"a":{"ip":"8"}}}}\nid: ${version}\nid: ${id}\n\n`,
  );
  await node.write('PUT', '/v1/data/hosts/b/ip', '9');
  const resumed = await TestStream.open(node, url, { headers: { 'last-event-id': id } });
  expect(await resumed.data()).toEqual([{ base: id, patch: { hosts: { b: { ip: '9' } } } }]);
});

test('a lagging node does not respond with an older state than the base', async () => {
  const { node, cursor } = await following();
  node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  const held = await node.hold(`/self?patch=true&base=${cursor.replace(/^\d+/, '99')}`);
  node.clock.advance(6000);
  const response = await held.response;
  expect([response.status, response.headers.get('x-metad-version')]).toEqual([503, '99']);
});

test('patch must be true or false', async () => {
  const { node } = await following();
  const response = await node.metadata('/self?patch=yes');
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining('patch')]);
});

test('members with private keys share one read of a changed value, however large their document is', async () => {
  const node = new TestNode();
  const members = Array.from({ length: 50 }, (_, i) => `10.1.1.${i}`);
  await node.write('PUT', '/v1/data/hosts', Array(2000).fill({ ip: '1', token: 's' }));
  const polls = [];
  for (const [i, client] of members.entries()) {
    await node.write('PUT', '/v1/mapping', { [client]: { hosts: '/hosts', host: `/hosts/${i}` } });
    const modes = { '/hosts': 1, '/hosts/*/token': 0, [`/hosts/${i}`]: 1 };
    await node.write('PUT', '/v1/rule', {
      [client]: Object.entries(modes).map(([path, mode]) => ({ path, mode })),
    });
    const { cursor } = (await node.json('/self?patch=true', client)) as Envelope;
    polls.push(await node.hold(`/self?patch=true&wait=true&base=${cursor}`, { client }));
  }
  const pages = vi.spyOn(StateView.prototype, 'leavesPage');
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves: [['/hosts/999/ip', '2']] }])]);
  for (const poll of polls)
    expect(await poll.json()).toMatchObject({ patch: { hosts: { 999: { ip: '2' } } } });
  expect(pages).toHaveBeenCalledTimes(1);
  pages.mockRestore();
});

/** Members with 20 values each. Returns a function that reads the next patch of each member. */
async function membersWith(
  grantOf: (own: string) => { mapping: object; rules?: Record<string, number> },
  length = 40,
) {
  const node = new TestNode();
  const ids = Array.from({ length }, (_, i) => `10.1.1.${i}`);
  const each = (value: (id: string) => unknown) => Object.fromEntries(ids.map((id) => [id, value(id)]));
  await node.write(
    'PUT',
    '/v1/data/hosts',
    each(() => ({ token: 's', list: Array(19).fill(LONG) })),
  );
  const grant = (id: string) => grantOf(`/hosts/${id}`);
  await node.write(
    'PUT',
    '/v1/mapping',
    each((id) => grant(id).mapping),
  );
  const rulesOf = (id: string) => Object.entries(grant(id).rules ?? { '/hosts': 1 });
  await node.write(
    'PUT',
    '/v1/rule',
    each((id) => rulesOf(id).map(([path, mode]) => ({ path, mode }))),
  );
  const readAll = (bases: Envelope[]) =>
    Promise.all(
      ids.map(
        (id, i) => node.json(`/self?patch=true&base=${bases[i]?.cursor ?? ''}`, id) as Promise<Envelope>,
      ),
    );
  const first = await readAll([]);
  onTestFinished(() => void vi.restoreAllMocks());
  return { node, ids, each, patches: async () => (await readAll(first)).map(({ patch }) => patch) };
}

test('a patch looks only at its own leaves of a write for many guests', async () => {
  const { node, each, patches } = await membersWith((own) => ({ mapping: { own } }));
  const write = writeOf([
    {
      type: 'merge',
      tree: 'data',
      leaves: Object.keys(each(String)).map((id) => [`/hosts/${id}/token`, id]),
    },
  ]);
  const [change] = node.replica.applyAll([write]).changes;
  const paths = Object(change).paths;
  let lookups = 0;
  const count = (target: string[], key: string | symbol) => {
    lookups += 1;
    return Reflect.get(target, key);
  };
  Object(change).paths = new Proxy(paths, { get: count });
  expect(await patches()).toEqual(Object.values(each((token) => ({ own: { token } }))));
  expect(lookups).toBeGreaterThan(40);
  expect(lookups).toBeLessThan((40 * 40) / 2);
});

test('when a write changes too many entries to cache them, each member gets its own, and they share the rest', async () => {
  const { node, ids, each, patches } = await membersWith(
    (own) => ({
      mapping: { own, ...(Number(own.split('.')[3]) >= 150 && { first: '/hosts/10.1.1.0/list' }) },
    }),
    200,
  );
  const tokens = each((id) => ({ token: `北京 ${id}` }));
  await node.write('PUT', '/v1/data/hosts', tokens);
  await node.write('PUT', '/v1/data/hosts/10.1.1.0/list/0', 'é');
  const pages = vi.spyOn(StateView.prototype, 'leavesPage');
  const found = await patches();
  expect(found.slice(1)).toEqual(
    ids.map((id, i) => ({ own: tokens[id], ...(i >= 150 && { first: { 0: 'é' } }) })).slice(1),
  );
  expect(pages.mock.calls.filter(([, path]) => path === '/hosts/10.1.1.0/list/0').length).toBeLessThan(4);
});

test('members with private keys share the difference of a branch, except for what only one may read', async () => {
  const { node, ids, each, patches } = await membersWith((own) => ({
    mapping: { hosts: '/hosts' },
    rules: { '/hosts': 1, '/hosts/*/token': 0, [own]: 1 },
  }));
  const common = each((id) => ({ list: { ...Array(5).fill(id + LONG) } }));
  await node.write('PUT', '/v1/data/hosts', common);
  await node.write('PUT', '/v1/data/hosts/10.1.1.7/token', 't');
  const find = vi.spyOn(Difference.prototype, 'find');
  const ofSeven = { ...common, '10.1.1.7': { ...Object(common['10.1.1.7']), token: 't' } };
  expect(await patches()).toEqual(ids.map((id) => ({ hosts: id === '10.1.1.7' ? ofSeven : common })));
  expect(find).toHaveBeenCalledTimes(2);
});

test('members with equal rules share removals, and check no leaf of their own', async () => {
  const { node, ids, patches } = await membersWith((own) => ({ mapping: { hosts: '/hosts', own } }));
  await node.write('DELETE', '/v1/data/hosts?subs=10.1.1.1,10.1.1.2,10.1.1.3');
  const allows = vi.spyOn(Access.prototype, 'allows');
  const hosts = { '10.1.1.1': null, '10.1.1.2': null, '10.1.1.3': null };
  expect(await patches()).toEqual(ids.map((id) => (id in hosts ? { hosts, own: null } : { hosts })));
  expect(allows.mock.calls.length).toBeLessThan((40 * 60) / 4);
});

test('the work for a mapping with many layered keys has a limit, even if no change is visible', async () => {
  const { node, read, resultOf } = await following();
  const values = (text: string) => Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`k${i}`, text]));
  await node.write('PUT', '/v1/data/hosts', { low: values('1'), high: values('2') });
  const keys = Array.from({ length: 100 }, (_, i) => [`k${i}`, ['/hosts/low', '/hosts/high']]);
  await node.write('PUT', '/v1/mapping', { [CLIENT]: Object.fromEntries(keys) });
  const [all, one] = [await read(''), await read('', '/self/k0')];
  await node.write('PUT', '/v1/data/hosts/low', values('3'));
  expect(await resultOf(all.cursor)).toBe('too_large');
  expect((await read(one.cursor, '/self/k0')).patch).toEqual({});
});
