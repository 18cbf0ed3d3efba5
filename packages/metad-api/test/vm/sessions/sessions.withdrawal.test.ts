import { describe, expect, test, vi } from 'vitest';
import { Cursors, writeMany } from '../../support/large-tree.ts';
import { Held, settle, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

// Moments that a test with a real process can't choose.

const CLIENT = '10.1.0.1';
const LARGE = 20_000;

async function openNode(): Promise<TestNode> {
  const node = new TestNode({}, { random: () => 0.5 });
  await node.write('PUT', '/v1/data/a/secret', 'x');
  await node.write('PUT', '/v1/mapping', { [CLIENT]: { a: '/a' } });
  return node;
}

const requireTokens = (node: TestNode) => node.write('PUT', '/v1/sessions', { default: 'required' });

describe('when tokens become required', () => {
  test('a read behind a barrier is refused before the barrier ends', async () => {
    const node = await openNode();
    vi.spyOn(node.replica, 'readBarrier').mockReturnValueOnce(new Promise(() => undefined));
    const held = new Held(node.metadata('/self?consistency=linearizable'));
    await requireTokens(node);
    expect(await held.isAnswered()).toBe(true);
    expect((await held.response).status).toBe(401);
  });

  test('an answer that jitter delays is refused', async () => {
    const node = await openNode();
    const held = await node.hold('/self?wait=true&jitter=20');
    await node.write('PUT', '/v1/data/a/secret', 'y');
    await requireTokens(node);
    expect(await held.isAnswered()).toBe(true);
    expect([(await held.response).status, node.apps.waiters()]).toEqual([401, 0]);
  });

  test('a large answer is refused, even before the change is published', async () => {
    const node = await openNode();
    writeMany(node, '/a', 'x', LARGE);
    const response = node.metadata('/self');
    node.replica.holdBack();
    await requireTokens(node);
    expect((await response).status).toBe(401);
  });

  test('more waits than one turn can refuse get no later write', async () => {
    const node = await openNode();
    const waits = Array.from({ length: 300 }, () => node.metadata('/self?wait=true'));
    await settle();
    await requireTokens(node);
    await node.write('PUT', '/v1/data/a/secret', 'y');
    expect(new Set((await Promise.all(waits)).map(({ status }) => status))).toEqual(new Set([401]));
  });

  test('a stream with unsent data is cut', async () => {
    const node = await openNode();
    const stream = await TestStream.open(node, '/self');
    stream.pauseReading();
    await node.write('PUT', '/v1/data/a/secret', 'y');
    await settle();
    await requireTokens(node);
    await settle();
    expect([stream.isCut, node.apps.waiters()]).toEqual([true, 0]);
  });
});

describe.each([
  ['rule', (node: TestNode) => node.allow(CLIENT, '/other')],
  ['mapping', (node: TestNode) => node.write('DELETE', `/v1/mapping/${CLIENT}`)],
])('a withdrawn %s counts', (_, withdraw) => {
  test('for a large answer and a large event in progress', async () => {
    const node = await openNode();
    writeMany(node, '/a', 'x', LARGE);
    const cursors = new Cursors(node);
    const stream = await TestStream.open(node, '/self/a');
    const response = node.metadata('/self/a');
    expect(cursors.open).toBe(2);
    await withdraw(node);
    expect((await response).status).toBe(404);
    await vi.waitFor(async () => expect(await stream.data()).toEqual([null]), 30_000);
  });

  test('for requests behind jitter and min_version', async () => {
    const node = await openNode();
    const delayed = await node.hold('/self/a?wait=true&jitter=20');
    const version = await node.write('PUT', '/v1/data/a/secret', 'y');
    const behind = await node.hold(`/self/a?min_version=${version + 1}`);
    await withdraw(node);
    node.clock.advance(20_000);
    expect([(await delayed.response).status, (await behind.response).status]).toEqual([404, 404]);
  });
});
