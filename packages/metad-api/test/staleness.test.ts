import { describe, expect, test, vi } from 'vitest';
import type { BarrierOutcome } from '../src/replica.ts';
import { settle, TestNode } from './test-node.ts';

const NO_QUORUM: BarrierOutcome = { type: 'unavailable', message: 'no quorum' };
const REFUSING = { headers: { 'x-metad-stale': 'refuse' } };

async function startNode(): Promise<TestNode> {
  const node = new TestNode({}, { staleAfterMs: 5000 });
  await node.write('PUT', '/v1/data', { name: 'a' });
  await node.allow('10.1.0.1', '/');
  return node;
}

async function pass(node: TestNode, seconds: number): Promise<void> {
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
    await pass(node, 20);
    Object.assign(node.replica, { barrier: NO_QUORUM, hasLeader: false });
    await pass(node, 5);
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
    await pass(node, 6);
    expect(await node.json('/name')).toBe('a');
    for (const path of ['/name', '/missing', '/favicon.ico']) expect(await isMarked(node, path)).toBe(true);
    expect((await wait.response).headers.get('x-metad-stale')).toBe('true');
    expect((await node.manage('GET', '/current')).status).toBe(503);
    expect((await node.manage('GET', '/ready')).status).toBe(200);

    node.replica.barrier = { type: 'ready' };
    await pass(node, 1);
    expect(await isMarked(node)).toBe(false);
  });

  test('is stale while its barriers hang, and a late one proves nothing', async () => {
    const node = await startNode();
    const late = Promise.withResolvers<BarrierOutcome>();
    const barriers = vi.spyOn(node.replica, 'readBarrier').mockReturnValue(late.promise);
    await pass(node, 100);
    expect(barriers).toHaveBeenCalledTimes(32);
    late.resolve({ type: 'ready' });
    await settle();
    expect(await isMarked(node)).toBe(true);
    await pass(node, 1);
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

  test('leaves no timer behind', async () => {
    const node = await startNode();
    node.apps.stop();
    expect(node.clock.timerCount).toBe(0);
  });
});
