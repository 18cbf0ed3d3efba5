import { once } from 'node:events';
import { writeOf } from '@metad/kv-store';
import { LEASE_QUEUE_LEVEL } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { MetadError, MetadManageClient } from '../../src/client/index.ts';
import { ManagedLeases } from '../../src/client/managed-leases.ts';
import { listening } from '../support/listening.ts';
import { TestNode } from '../support/test-node.ts';

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function start() {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: LEASE_QUEUE_LEVEL }]);
  const { port } = await listening(node.apps.manage.listener);
  const manage = new MetadManageClient({ endpoints: [`http://127.0.0.1:${port}`] });
  onTestFinished(() => manage.close());
  const expire = () => node.replica.applyAll([writeOf([{ type: 'advanceLeases', elapsedMs: 1_000_000 }])]);
  return { node, manage, expire };
}

test('a released lease passes to the waiting client, and its values and its fence end', async () => {
  const { node, manage } = await start();
  const first = await manage.leases.acquire('/l', { ttlMs: 60_000, holder: 'a' });
  await manage.data.replace('/a', '1', { lease: first });
  await manage.data.compareAndSet('/b', { expected: 'absent', value: '2' }, { ifLease: first });
  const onLeased = vi.fn();
  await all(manage.data.leaves('/', { onLeased }));
  expect(onLeased.mock.calls).toEqual([['/a']]);
  await expect(manage.leases.acquire('/l', { ttlMs: 1000, waitMs: 0 })).rejects.toMatchObject({
    status: 409,
  });
  const second = manage.leases.acquire('/l', { ttlMs: 60_000, holder: 'b' });
  await waitFor(() => expect(node.apps.waiters()).toBe(1));
  await first.release();
  await first.release();
  expect([first.signal.aborted, (await second).token > first.token]).toEqual([true, true]);
  expect(await manage.leases.get('l')).toMatchObject({ holder: 'b' });
  expect(await manage.leases.get('/')).toBeNull();
  expect(await all(manage.leases.list())).toHaveLength(1);
  expect(await manage.data.get('/a')).toMatchObject({ found: false });
  await expect(
    manage.data.compareAndSet('/c', { expected: 'absent', value: '' }, { ifLease: first }),
  ).rejects.toMatchObject({
    kind: 'preconditionFailed',
  });
  manage.close();
  await waitFor(async () => expect((await second).signal.aborted).toBe(true));
});

test('an option that is not a lease is refused, instead of sending the write without its fence', async () => {
  const { node, manage } = await start();
  for (const options of [{ ifLease: null }, { ifLease: '1/l' }, { lease: {} }, { leaseId: '1/l' }])
    await expect(manage.data.replace('/a', '1', options as object)).rejects.toMatchObject({
      kind: 'invalid',
    });
  await expect(manage.leases.acquire('/l', { ttlMs: 5 })).rejects.toThrow('ttlMs must be 1000 to');
  expect(node.replica.writes).toEqual([]);
});

test("the deadline leaves a twelfth of the duration for a leader's slewed clock", async () => {
  const { manage } = await start();
  const lease = await manage.leases.acquire('/l', { ttlMs: 1_200_000 });
  expect(lease.deadline).toBeLessThanOrEqual(performance.now() + 1_100_000);
  await lease.release();
});

test('the client renews a lease, and signals a loss that the cluster reports', async () => {
  const { manage, expire } = await start();
  const lease = await manage.leases.acquire('/l', { ttlMs: 1000 });
  const { deadline } = lease;
  await waitFor(() => expect(lease.deadline).toBeGreaterThan(deadline));
  expire();
  await once(lease.signal, 'abort');
  expect(lease.signal.reason).toMatchObject({ kind: 'preconditionFailed' });
});

test('the client signals the loss before its deadline if renewals hang', async () => {
  const { node, manage } = await start();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const lease = await manage.leases.acquire('/l', { ttlMs: 10_000 });
  node.replica.propose = () => new Promise(() => undefined);
  await vi.advanceTimersByTimeAsync(8100);
  expect(lease.signal.aborted).toBe(false);
  await vi.advanceTimersByTimeAsync(100);
  expect(lease.signal.reason).toMatchObject({ message: expect.stringContaining('renewed in time') });
});

test('the holder stops at the wake-up from a suspend, and can resume a lease that the cluster still has', async () => {
  const { manage, expire } = await start();
  const lease = await manage.leases.acquire('/l', { ttlMs: 600_000 });
  await manage.data.replace('/me', '1', { lease });
  const { signal } = lease;
  const now = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 600_000);
  onTestFinished(() => void vi.restoreAllMocks());
  await once(signal, 'abort');
  expect(lease.deadline).toBeLessThan(performance.now());
  expect([await lease.resume(), lease.signal.aborted, signal.aborted]).toEqual([true, false, true]);
  expect(await all(manage.leases.values())).toEqual([{ path: '/me', lease: '/l' }]);
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 1_200_000);
  await once(lease.signal, 'abort');
  expire();
  expect([await lease.resume(), lease.signal.aborted]).toEqual([false, true]);
});

test('a resumption waits out an outage, and ends with a release', async () => {
  const { node, manage } = await start();
  const lease = await manage.leases.acquire('/l', { ttlMs: 1000 });
  const propose = vi.spyOn(node.replica, 'propose');
  propose.mockResolvedValue({ type: 'refused', reason: 'unavailable', message: 'no leader' });
  await once(lease.signal, 'abort');
  await expect(lease.resume({ signal: AbortSignal.timeout(50) })).rejects.toThrow(/timeout/);
  const resumed = lease.resume();
  propose.mockRestore();
  expect(await resumed).toBe(true);
  await lease.release();
  expect(await lease.resume()).toBe(false);
});

test.for(['signal', 'waitMs'])(
  'a waiter that gives up by %s withdraws, and an operator breaks the lease',
  async (how) => {
    const { node, manage } = await start();
    const first = await manage.leases.acquire('/l', { ttlMs: 60_000 });
    const stop = new AbortController();
    const options = how === 'signal' ? { signal: stop.signal } : { waitMs: 1 };
    const waiting = expect(manage.leases.acquire('/l', { ttlMs: 60_000, ...options })).rejects.toThrow(
      /abort|somebody else|already hold/,
    );
    await waitFor(() => expect(node.replica.writes.length).toBeGreaterThan(1));
    stop.abort();
    await waitFor(() => {
      node.clock.advance(100);
      expect(node.replica.writes.flatMap(({ operations }) => [...operations])).toContainEqual(
        expect.objectContaining({ type: 'withdrawFromLease', via: '' }),
      );
    });
    await waiting;
    await manage.leases.release(first);
    expect(await manage.leases.get('/l')).toBeNull();
    await expect(manage.leases.release(first)).rejects.toMatchObject({ kind: 'preconditionFailed' });
  },
);

test('a refused renewal of a long lease is retried only a few dozen times', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const document = { name: '/l', id: '1/l', token: 1, ttl: 600, validFor: 600 };
  const write = vi.fn(() => Promise.reject(new Error('the credential is revoked')));
  const calls = { make: async () => ({ document }), write, closed: new AbortController().signal };
  const lease = await new ManagedLeases(calls as never).acquire('/l', { ttlMs: 600_000 });
  await vi.advanceTimersByTimeAsync(540_000);
  expect(lease.signal.reason.cause.message).toBe('the credential is revoked');
  expect(write.mock.calls.length).toBeLessThan(30);
});

test('a client that waits for a lease outlasts an outage, but one that has never reached a node gives up', async () => {
  const document = { name: '/l', id: '1/l', token: 1, ttl: 600, validFor: 600 };
  const outage = new MetadError('unavailable', 'no node responds');
  const held = new MetadError('invalid', 'held', { details: { remedy: 'waitForLease' } as never });
  const make = vi.fn(async () => ({ document }));
  for (const error of [outage, held, outage]) make.mockRejectedValueOnce(error);
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  const leases = new ManagedLeases({ make, maxHoldMs: 1000, closed: closing.signal } as never);
  await expect(leases.acquire('/l', { ttlMs: 600_000 })).rejects.toBe(outage);
  expect((await leases.acquire('/l', { ttlMs: 600_000 })).token).toBe(1);
});

test('a client that is paused before it reads the response is not told that it holds an expired lease', async () => {
  const { node, manage, expire } = await start();
  let pausedMs = 0;
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + pausedMs);
  onTestFinished(() => void vi.restoreAllMocks());
  const propose = node.replica.propose.bind(node.replica);
  node.replica.propose = (write) => {
    if (write.operations[0]?.type === 'renewLeases') expire();
    else pausedMs = 11_000;
    return propose(write);
  };
  expect((await manage.leases.acquire('/l', { ttlMs: 10_000 })).token).toBe(3);
});
