import { writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CachedReader } from '../../../src/core/read/cached-reader.ts';
import { LongReads } from '../../../src/core/read/long-reads.ts';
import type { BarrierOutcome } from '../../../src/core/replica.ts';
import { Held, type NodeParts, type Sent, settle, TestNode, versionOf } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const CLIENT = '10.1.0.1';
const STRANGER = { client: '10.1.0.2' };
const USER_DATA = '/openstack/latest/user_data';
const EVENTS = { accept: 'text/event-stream' };

/** A node with the host `old`. While it lags, the test's writes stand for those that it has yet to apply. */
class LaggingNode extends TestNode {
  static async open(parts: NodeParts = {}) {
    const node = new LaggingNode({}, parts);
    node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    await node.register('old');
    return node;
  }

  register(name: string, address = CLIENT) {
    const host = { addresses: [address], takeOver: true, data: { name }, cloudInit: { 'user-data': name } };
    return this.write('PUT', `/v1/hosts/${name}`, host);
  }

  /** Returns the function that ends the lag. */
  lag() {
    const { promise, resolve } = Promise.withResolvers<BarrierOutcome>();
    const spy = vi.spyOn(this.replica, 'readBarrier').mockReturnValue(promise);
    return async (write?: () => Promise<unknown>) => {
      spy.mockRestore();
      await write?.();
      resolve({ type: 'ready' });
    };
  }

  /** Expects a request to wait this long, and returns its response. */
  async after(ms: number, path: string, sent: Sent = {}) {
    const held = new Held(this.metadata(path, sent));
    await settle();
    this.clock.advance(ms - 100);
    expect(await held.isAnswered()).toBe(false);
    this.clock.advance(100);
    return held.response;
  }
}

const shown = async (response: Response) =>
  `${response.status} ${(await response.text()).trim()}${response.headers.has('x-metad-stale') ? ', stale' : ''}`;

describe('a version that the node lacks', () => {
  const WAITS: [string, Record<string, string>][] = [
    ['?wait=true&prev_version=50', {}],
    ['?wait=true&pre_version=50', {}],
    ['?wait=true', { 'if-none-match': '"50.text"' }],
    ['', { 'if-none-match': 'W/"40", "50.json"' }],
    ['', { 'last-event-id': '50' }],
    ['?wait=true', { 'x-metad-version': '50' }],
    ['?wait=true&prev_version=50', { 'x-metad-version': '50' }],
  ];
  const STREAMS: typeof WAITS = [
    ['', { ...EVENTS, 'last-event-id': '50' }],
    ['?last_event_id=50', EVENTS],
    ['?prev_version=50', EVENTS],
    ['', { ...EVENTS, 'x-metad-version': '50' }],
  ];
  const DEMANDS: typeof WAITS = [
    ['?wait=true&prev_version=50&min_version=50', {}],
    ['?wait=true&min_version=50', { 'x-metad-version': '50' }],
    ['?min_version=50', {}],
    ['', { 'x-metad-version': '50' }],
  ];

  test.each([...WAITS, ...STREAMS, ...DEMANDS])('is refused, and kept: %s %o', async (query, headers) => {
    const node = await LaggingNode.open();
    node.lag();
    const response = await node.after(5000, `/self${query}`, { headers });
    expect([response.status, versionOf(response)]).toEqual([503, 50]);
    expect([node.apps.waiters(), node.clock.timerCount]).toEqual([0, 0]);
  });

  test.each(WAITS)('gives the current state if the cluster lacks it too: %s %o', async (query, headers) => {
    const node = await LaggingNode.open();
    expect(await shown(await node.after(5000, `/self/node/name${query}`, { headers }))).toBe('200 old');
  });

  test('ends a long poll whose other version is current', async () => {
    const node = await LaggingNode.open();
    const target = `/self/node/name?wait=true&prev_version=${node.replica.version()}`;
    expect(await shown(await node.after(5000, target, { headers: { 'x-metad-version': '50' } }))).toBe(
      '200 old',
    );
  });

  test.each(STREAMS)('starts a stream anew if the cluster lacks it too: %s %o', async (query, headers) => {
    const node = await LaggingNode.open();
    const opening = TestStream.open(node, `/self/node/name${query}`, { headers });
    await settle();
    node.clock.advance(5000);
    expect(await (await opening).data()).toEqual(['old']);
  });

  test('stays refused as a minimum, and only a plain read with the header learns the lower version', async () => {
    const node = await LaggingNode.open();
    const answers = [];
    for (const [query, headers] of DEMANDS)
      answers.push(await node.after(5000, `/self${query}`, { headers }));
    expect(answers.map(({ status }) => status)).toEqual([503, 503, 503, 503]);
    expect(answers.map(versionOf)).toEqual([50, 50, 50, node.replica.version()]);
  });

  test('gives no older 404 when the node catches up with a handover', async () => {
    const node = await LaggingNode.open();
    const [catchUp, seen] = [node.lag(), node.replica.version() + 1];
    const held = await node.hold(`/self?wait=true&prev_version=${seen}`);
    await catchUp(() => node.register('new'));
    const response = await held.response;
    expect([response.status, versionOf(response)]).toEqual([503, seen]);
  });

  test('is refused by a local long poll of the manage port', async () => {
    const node = await LaggingNode.open();
    node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
    const sent = { headers: { 'if-none-match': '"50"' } };
    const asking = node.manage('GET', '/v1/data?consistency=local&wait=true', undefined, sent);
    await expect.poll(() => node.apps.waiters()).toBe(1);
    node.clock.advance(5000);
    expect((await asking).status).toBe(503);
  });
});

describe('a boot, and the verdict that a client is unknown,', () => {
  test.each([
    [USER_DATA, CLIENT],
    ['//nocloud/./user%2Ddata', CLIENT],
    [USER_DATA, STRANGER.client],
    ['/self/node/name', STRANGER.client],
    ['/self/node/name?pretty', STRANGER.client],
  ])('see an acknowledged registration: %s of %s', async (path, client) => {
    const node = await LaggingNode.open();
    const catchUp = node.lag();
    const held = new Held(node.metadata(path, { client }));
    expect(await held.isAnswered()).toBe(false);
    await catchUp(() => node.register('new', client));
    expect(await shown(await held.response)).toBe('200 new');
  });

  test('see an acknowledged registration while large reads are queued', async () => {
    const node = await LaggingNode.open();
    const backlog = vi.spyOn(LongReads.prototype, 'hasBacklog', 'get').mockReturnValue(true);
    onTestFinished(() => backlog.mockRestore());
    const catchUp = node.lag();
    const held = new Held(node.metadata('/self/node/name', STRANGER));
    await vi.waitFor(() => expect(node.replica.readBarrier).toHaveBeenCalled());
    await catchUp(() => node.register('new', STRANGER.client));
    expect(await shown(await held.response)).toBe('200 new');
  });

  test.each([false, true])(
    'see a registration that is applied just after the read (published: %s)',
    async (isPublished) => {
      const node = await LaggingNode.open();
      if (!isPublished) node.replica.holdBack();
      const { readForGuest } = CachedReader.prototype;
      const spy = vi.spyOn(CachedReader.prototype, 'readForGuest');
      spy.mockImplementationOnce(function (this: CachedReader, ...args) {
        const notFound = readForGuest.apply(this, args);
        node.replica.applyAll([
          writeOf([
            { type: 'merge', tree: 'data', leaves: [['/new', 'new']] },
            { type: 'merge', tree: 'mapping', leaves: [[`/${STRANGER.client}/name`, '/new']] },
          ]),
        ]);
        return notFound;
      });
      const response = await node.metadata('/self/name', STRANGER).finally(() => spy.mockRestore());
      expect(await shown(response)).toBe('200 new');
    },
  );

  test('get a session token of the new owner', async () => {
    const node = await LaggingNode.open();
    await node.write('PUT', '/v1/networks/default', { session: 'required' });
    const catchUp = node.lag();
    const asking = node.metadata('/latest/api/token', {
      method: 'PUT',
      headers: { 'x-metad-token-ttl-seconds': '60' },
    });
    await catchUp(() => node.register('new'));
    const headers = { 'x-metad-token': await (await asking).text() };
    expect(await shown(await node.metadata(USER_DATA, { headers }))).toBe('200 new');
  });

  test("get a handover from a long poll, and not the predecessor's file", async () => {
    const node = await LaggingNode.open();
    await node.write('PATCH', '/v1/hosts/old', { cloudInit: { 'user-data': 'secret' } });
    const catchUp = node.lag();
    const held = new Held(node.metadata(`${USER_DATA}?wait=true&prev_version=1&envelope=true`));
    expect(await held.isAnswered()).toBe(false);
    await catchUp(() => node.register('new'));
    expect(await held.json()).toMatchObject({ access: 'changed', value: null });
  });

  test('pass the barrier at the end of a long poll', async () => {
    const node = await LaggingNode.open();
    node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
    const wait = '?wait=true&timeout=1';
    expect(await shown(await node.after(1000, USER_DATA + wait))).toBe('200 old, stale');
    expect(await shown(await node.after(1000, `/self${wait}`, STRANGER))).toBe('404 Not found, stale');
  });

  test('are the only reads that need a barrier', async () => {
    const node = await LaggingNode.open();
    const { barriers } = node.replica;
    for (const path of ['/self', '/self/missing', `${USER_DATA}?consistency=local`])
      await node.metadata(path);
    for (const path of ['/favicon.ico', '/self?consistency=local']) await node.metadata(path, STRANGER);
    expect(node.replica.barriers).toBe(barriers);
  });

  test('share their barriers', async () => {
    const node = await LaggingNode.open({ barrierSpacingMs: 1000 });
    const { barriers } = node.replica;
    const ask = (_: unknown, n: number) => node.metadata(n % 2 ? USER_DATA : '/', { client: `10.2.0.${n}` });
    await Promise.all(Array.from({ length: 50 }, ask));
    expect(node.replica.barriers - barriers).toBeLessThan(5);
  });

  test('give way after 4 s, and then at once, until a barrier passes again', async () => {
    const node = await LaggingNode.open({ staleAfterMs: 60_000 });
    node.clock.advance(1);
    await settle();
    const catchUp = node.lag();
    node.clock.advance(1);
    expect(await shown(await node.after(4000, USER_DATA))).toBe('200 old, stale');
    expect(await shown(await node.metadata('/self', STRANGER))).toBe('404 Not found, stale');
    expect(await node.json(`${USER_DATA}?envelope=true`)).toMatchObject({ stale: true });
    expect((await node.metadata(USER_DATA, { headers: { 'x-metad-stale': 'refuse' } })).status).toBe(503);
    await catchUp();
    await settle();
    expect(await shown(await node.metadata(USER_DATA))).toBe('200 old');
  });

  test('give way when the node becomes stale', async () => {
    const node = await LaggingNode.open({ staleAfterMs: 5000, servesStale: () => true });
    node.lag();
    node.clock.advance(4000);
    expect(await shown(await node.after(1100, USER_DATA))).toBe('200 old, stale');
  });
});

test.each(['/%zz?prev_version=1', '/?min_version=1&max_lag=x'])(
  'the error for %s keeps that version',
  async (path) => {
    const node = await LaggingNode.open();
    await node.register('new');
    const response = await node.metadata(path);
    expect([response.status, versionOf(response)]).toEqual([400, 1]);
  },
);

test('maxLag never gives way, and after meta_data.json its refusal is a dropped connection', async () => {
  const node = await LaggingNode.open();
  await node.register('other', STRANGER.client);
  await node.write('PUT', '/v1/networks/default', { maxLag: 1 });
  expect((await node.metadata('/openstack/latest/meta_data.json')).status).toBe(200);
  node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  node.clock.advance(2000);
  // In this process, a dropped connection looks like an empty 503.
  expect(await shown(await node.after(8000, USER_DATA))).toBe('503 ');
  const headers = { 'user-agent': 'Cloud-Init/24.4.1-0ubuntu0~24.04.2' };
  expect(await shown(await node.metadata(USER_DATA, { headers }))).toBe('503 no quorum, stale');
  for (const path of ['/openstack/latest/meta_data.json', USER_DATA])
    expect(await shown(await node.metadata(path, STRANGER))).toBe('503 no quorum, stale');
  node.clock.advance(300_000);
  expect(await shown(await node.metadata(USER_DATA))).toBe('503 no quorum, stale');
});

test('a long poll with its version only in the header gets a missed change immediately', async () => {
  const node = new TestNode();
  await node.allow('10.1.0.1', '/a');
  const seen = await node.write('PUT', '/v1/data/a', 'old');
  const missed = await node.write('PUT', '/v1/data/a', 'new');
  const from = (version: number) => ({ headers: { 'x-metad-version': String(version) } });
  expect(await (await node.metadata('/a?wait=true', from(seen))).text()).toBe('new');
  expect(await (await node.hold('/a?wait=true', from(missed))).isAnswered()).toBe(false);
  expect(await (await node.hold(`/a?wait=true&prev_version=${missed}`, from(seen))).isAnswered()).toBe(false);

  const [first, later] = [
    await node.hold('/a?wait=true', from(0)),
    await node.hold(`/a?wait=true&prev_version=${missed}`, from(0)),
  ];
  node.clock.advance(1200);
  expect([await first.isAnswered(), await later.isAnswered()]).toEqual([true, false]);
});
