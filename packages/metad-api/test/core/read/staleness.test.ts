import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test, vi } from 'vitest';
import type { BarrierOutcome } from '../../../src/core/replica.ts';
import { settle, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const NO_QUORUM: BarrierOutcome = { type: 'unavailable', message: 'no quorum' };
const REFUSING = { headers: { 'x-metad-stale': 'refuse' } };

/** A node that serves all guests while it is stale. stale-guard.test.ts tests the default. */
async function startNode(): Promise<TestNode> {
  const node = new TestNode({}, { staleAfterMs: 5000, servesStale: () => true });
  await node.write('PUT', '/v1/data', { name: 'a' });
  await node.allow('10.1.0.1', '/');
  return node;
}

async function advanceSeconds(node: TestNode, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second += 1) {
    node.clock.advance(1000);
    await settle();
  }
}

async function isMarked(node: TestNode, path = '/name'): Promise<boolean> {
  return (await node.metadata(path)).headers.get('x-metad-stale') === 'true';
}

describe('a node', () => {
  test('stays current through an election, and its reads pass no barrier', async () => {
    const node = await startNode();
    await advanceSeconds(node, 20);
    Object.assign(node.replica, { barrier: NO_QUORUM, hasLeader: false });
    await advanceSeconds(node, 5);
    const { barriers } = node.replica;
    expect(await isMarked(node)).toBe(false);
    expect((await node.metadata('/name', REFUSING)).status).toBe(200);
    expect((await node.manage('GET', '/current')).status).toBe(200);
    expect(node.replica.barriers).toBe(barriers);
  });

  test('serves marked responses while its barriers fail, even if it knows a leader', async () => {
    const node = await startNode();
    const wait = await node.hold('/name?wait=true&timeout=6');
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 6);
    expect(await node.json('/name')).toBe('a');
    for (const path of ['/name', '/missing', '/favicon.ico']) expect(await isMarked(node, path)).toBe(true);
    expect((await wait.response).headers.get('x-metad-stale')).toBe('true');
    expect((await node.manage('GET', '/current')).status).toBe(503);
    expect((await node.manage('GET', '/ready')).status).toBe(200);

    node.replica.barrier = { type: 'ready' };
    await advanceSeconds(node, 1);
    expect(await isMarked(node)).toBe(false);
  });

  test('is stale while its barriers hang, and a late one proves nothing', async () => {
    const node = await startNode();
    const late = Promise.withResolvers<BarrierOutcome>();
    const barriers = vi.spyOn(node.replica, 'readBarrier').mockReturnValue(late.promise);
    await advanceSeconds(node, 100);
    expect(barriers).toHaveBeenCalledTimes(32);
    late.resolve({ type: 'ready' });
    await settle();
    expect(await isMarked(node)).toBe(true);
    await advanceSeconds(node, 1);
    expect(await isMarked(node)).toBe(false);
  });

  test('is stale after a pause, before any timer runs', async () => {
    const node = await startNode();
    const later = node.clock.now() + 5001;
    vi.spyOn(node.clock, 'now').mockReturnValue(later);
    expect(await isMarked(node)).toBe(true);
  });

  test('is stale while it shows its last state', async () => {
    const node = await startNode();
    Object.assign(node.replica, { caughtUp: false, showsLastState: true });
    expect(await isMarked(node)).toBe(true);
  });

  test('gives 503 in place of a marked response, if the request asks for that', async () => {
    const node = await startNode();
    const wait = await node.hold('/name?wait=true&timeout=6', REFUSING);
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 6);
    expect([(await node.metadata('/name', REFUSING)).status, (await wait.response).status]).toEqual([
      503, 503,
    ]);
  });

  test('ends the long polls whose clients can go elsewhere, as soon as it is stale', async () => {
    const node = await startNode();
    const tagged = { headers: { 'if-none-match': `"${node.replica.version()}"` } };
    const hold = (sent = {}) => node.hold('/name?wait=true&timeout=600', sent);
    const [plain, refusing, conditional] = [await hold(), await hold(REFUSING), await hold(tagged)];
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 6);
    expect(await Promise.all([plain, refusing, conditional].map((held) => held.isAnswered()))).toEqual([
      false,
      true,
      true,
    ]);
    const { status, headers } = await conditional.response;
    expect([(await refusing.response).status, status, headers.get('x-metad-stale')]).toEqual([
      503,
      304,
      'true',
    ]);
    const again = await hold(tagged);
    await advanceSeconds(node, 4);
    expect(await again.isAnswered()).toBe(false);
    await advanceSeconds(node, 2);
    expect(await again.isAnswered()).toBe(true);
  });

  test('sends no stale event in an unmarked stream, and ends a marked one later', async () => {
    const node = await startNode();
    const unmarked = await TestStream.open(node, '/name');
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 6);
    const marked = await TestStream.open(node, '/name');
    expect(marked.fields).toContain('X-Metad-Stale');
    await node.write('PUT', '/v1/data/name', 'b');
    expect(await unmarked.events()).toMatchObject([{ data: 'a' }, { event: 'stopping' }]);
    await advanceSeconds(node, 29);
    expect(await marked.data()).toEqual(['a', 'b']);
    await advanceSeconds(node, 16);
    expect(marked.isEnded).toBe(true);
  });

  test('leaves no timer behind', async () => {
    const node = await startNode();
    node.apps.stop();
    expect(node.clock.timerCount).toBe(0);
  });
});

describe('the maxLag of a network', () => {
  const RED = { client: '10.9.0.1', headers: { 'x-metad-network': 'red', 'x-forwarded-for': '10.1.0.1' } };
  const FOR_TOKEN = {
    ...RED,
    method: 'PUT',
    headers: { ...RED.headers, 'x-metad-token-ttl-seconds': '600' },
  };
  const NAME = '/self/node/name';
  const limit = (node: TestNode, maxLag: number | null) =>
    node.write('PUT', '/v1/networks/red', { proxies: [RED.client], maxLag });
  const register = (node: TestNode, name: string) =>
    node.write('PUT', `/v1/hosts/${name}`, { addresses: ['10.1.0.1@red'], data: { name }, takeOver: true });

  async function startLimited(maxLag: number | null): Promise<TestNode> {
    const node = await startNode();
    node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
    await node.write('PUT', '/v1/sessions', { default: 'reported' });
    await limit(node, maxLag);
    await register(node, 'old');
    await advanceSeconds(node, 1);
    return node;
  }

  test('refuses its clients beyond it, whatever they ask for, and no others', async () => {
    const node = await startLimited(3);
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 3);
    expect((await node.metadata(NAME, RED)).status).toBe(200);
    expect((await node.metadata(`${NAME}?max_lag=1`, RED)).status).toBe(503);
    await advanceSeconds(node, 1);
    for (const query of ['', '/missing', '?max_lag=600', '?max_lag=', '?consistency=local', '?wait=true'])
      expect((await node.metadata(NAME + query, RED)).status, query).toBe(503);
    expect((await node.metadata('/latest/api/token', FOR_TOKEN)).status).toBe(503);
    await expect(TestStream.open(node, NAME, RED)).rejects.toThrow('503');
    expect((await node.metadata('/favicon.ico', RED)).status).toBe(404);
    expect((await node.metadata('/name')).status).toBe(200);
    node.replica.barrier = { type: 'ready' };
    expect((await node.metadata(NAME, RED)).status).toBe(200);
  });

  test('makes a read wait through an election, but not on a node that has been without a leader for longer', async () => {
    const node = await startLimited(0);
    const election = Promise.withResolvers<BarrierOutcome>();
    const barriers = vi.spyOn(node.replica, 'readBarrier').mockReturnValue(election.promise);
    node.replica.hasLeader = false;
    await advanceSeconds(node, 2);
    const read = node.metadata(NAME, RED);
    await settle();
    await advanceSeconds(node, 1);
    expect((await node.metadata(NAME, RED)).status).toBe(503);
    barriers.mockRestore();
    election.resolve({ type: 'ready' });
    expect((await read).status).toBe(200);
  });

  test('applies to waits and streams that were open before it was set', async () => {
    const node = await startLimited(null);
    const changed = await node.hold(`${NAME}?wait=true&max_lag=600`, RED);
    const timedOut = await node.hold(`${NAME}?wait=true&timeout=3`, RED);
    const stopped = await node.hold('/self/node/other?wait=true', RED);
    const stream = await TestStream.open(node, `${NAME}?max_lag=600`, RED);
    await limit(node, 2);
    node.replica.barrier = NO_QUORUM;
    await advanceSeconds(node, 3);
    await node.write('PUT', '/v1/data/nodes/old/name', 'late');
    expect(await stream.events()).toMatchObject([{ data: 'old' }, { event: 'stopping' }]);
    node.apps.stop();
    for (const { response } of [changed, timedOut, stopped]) expect((await response).status).toBe(503);
  });

  test.each([
    [0, 3],
    [2, 0],
  ])('of %i seconds costs three reads %i barriers', async (maxLag, expected) => {
    const node = await startLimited(maxLag);
    const [{ barriers }, start] = [node.replica, node.clock.now()];
    for (const ms of [1, 2, 3]) {
      vi.spyOn(node.clock, 'now').mockReturnValue(start + ms);
      expect((await node.metadata(NAME, RED)).status).toBe(200);
    }
    expect(node.replica.barriers - barriers).toBe(expected);
  });

  test('serves the owner that the barrier brings, and a stream ends with that one', async () => {
    const node = await startLimited(0);
    const barrier = Promise.withResolvers<BarrierOutcome>();
    const barriers = vi.spyOn(node.replica, 'readBarrier').mockReturnValue(barrier.promise);
    await advanceSeconds(node, 1);
    const [read, opening] = [node.metadata(NAME, RED), TestStream.open(node, NAME, RED)];
    barriers.mockRestore();
    await register(node, 'new');
    barrier.resolve({ type: 'ready' });
    expect(await (await read).text()).toBe('new');
    const stream = await opening;
    await register(node, 'next');
    expect(await stream.data()).toEqual(['new', null]);
  });
});
