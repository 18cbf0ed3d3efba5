import { expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import type { WatchFailure } from '../../src/client/index.ts';
import { clientOf, deadUrl, StubNode } from '../support/client-stub.ts';
import { listening } from '../support/listening.ts';
import { settle, TestNode } from '../support/test-node.ts';

/** A node whose state a test writes by itself, so that it can miss writes. */
async function startNode() {
  const node = new TestNode({}, { staleAfterMs: 5000, servesStale: () => true });
  await node.write('PUT', '/v1/data/a', 'old');
  await node.allow('127.0.0.1', '/');
  const { port } = await listening(node.apps.metadataListener);
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second += 1) {
      node.clock.advance(1000);
      await settle();
    }
  };
  return {
    url: `http://127.0.0.1:${port}`,
    pass,
    set: (value: string) => node.write('PUT', '/v1/data/a', value),
    untilHolding: () => waitFor(() => expect(node.apps.waiters()).toBe(1), { interval: 2 }),
    cutOff() {
      node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
      return pass(6);
    },
    reconnect() {
      node.replica.barrier = { type: 'ready' };
      return pass(1);
    },
  };
}

const startThree = () => Promise.all([startNode(), startNode(), startNode()]);

function watchAt(urls: readonly string[], since?: number) {
  const failures: WatchFailure[] = [];
  const client = clientOf(urls);
  // On a slow machine, a spare would find the change before the node is stale.
  const options = { since, waitSeconds: 600, spareAfterMs: Number.POSITIVE_INFINITY };
  const watch = client.watch('/a', { ...options, onFailure: (one) => failures.push(one) });
  onTestFinished(() => client.close());
  return { failures, next: async () => (await watch.next()).value };
}

test('a read passes stale and dead nodes, and the client stays with the current one', async () => {
  const [first, second, third] = await startThree();
  const client = clientOf([first.url, await deadUrl(), second.url, third.url]);
  await Promise.all([first.cutOff(), second.cutOff(), third.set('new')]);
  expect(await client.get('/a')).toEqual({ found: true, value: 'new', version: 3 });
  await first.reconnect();
  expect(await client.get('/a')).toEqual({ found: true, value: 'new', version: 3 });
});

test('without a current node, a read gives the newest stale state, and only until there is one', async () => {
  const nodes = await startThree();
  const client = clientOf(nodes.map(({ url }) => url));
  await Promise.all([nodes[1].set('new'), ...nodes.map((node) => node.cutOff())]);
  expect(await client.get('/a')).toEqual({ found: true, value: 'new', version: 3, isStale: true });
  await Promise.all([nodes[2].set('new'), nodes[2].reconnect()]);
  expect(await client.get('/a')).toEqual({ found: true, value: 'new', version: 3 });
});

test('a silent node does not cost a read its stale state, and the next read skips it', async () => {
  const asked = Promise.withResolvers<void>();
  const [stale, silent] = [await startNode(), await StubNode.start(() => asked.resolve())];
  await stale.cutOff();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const client = clientOf([stale.url, silent.url]);
  const read = client.get('/a', { timeoutMs: 2000 });
  await Promise.race([asked.promise, read]);
  vi.advanceTimersByTime(2000);
  expect(await read).toMatchObject({ value: 'old', isStale: true });
  expect(await client.get('/a')).toMatchObject({ value: 'old', isStale: true });
  expect(silent.received).toHaveLength(1);
});

test('a watch leaves a node as soon as it is stale, and says so', async () => {
  const nodes = await startThree();
  const { next, failures } = watchAt(nodes.map(({ url }) => url));
  expect(await next()).toMatchObject({ value: 'old' });
  const changed = next();
  await nodes[0].untilHolding();
  await nodes[1].set('new');
  await nodes[0].cutOff();
  expect(await changed).toEqual({ found: true, value: 'new', version: 3 });
  expect(failures).toEqual([
    { endpoint: `${nodes[0].url}/`, reason: expect.stringContaining('stale'), retryMs: 0 },
  ]);
});

test('a watch follows a stale node while no other is current, and keeps looking for one', async () => {
  const [first, second] = [await startNode(), await startNode()];
  await Promise.all([first.cutOff(), second.cutOff()]);
  const { next, failures } = watchAt([first.url, second.url], 2);
  const late = next();
  await first.untilHolding();
  await Promise.all([second.set('late'), first.set('late')]);
  expect(await late).toEqual({ found: true, value: 'late', version: 3, isStale: true });
  const changed = next();
  await first.untilHolding();
  await Promise.all([second.set('new'), second.reconnect()]);
  await first.pass(6);
  expect(await changed).toEqual({ found: true, value: 'new', version: 4 });
  expect(failures).toHaveLength(1);
});
