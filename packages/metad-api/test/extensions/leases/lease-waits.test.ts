import { writeOf } from '@metad/kv-store';
import { LEASE_QUEUE_LEVEL, LEASES_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import type { LeaseStatus } from '../../../src/client/managed-leases.ts';
import { ManagePort } from '../../support/manage-port.ts';

async function start(level = LEASE_QUEUE_LEVEL) {
  const port = ManagePort.open(level);
  const { node } = port;
  await port.must('POST /v1/leases/l', { ttl: 60, holder: 'first' });
  const lease = async () => (await port.get<{ leases: LeaseStatus[] }>('/v1/leases/l')).leases[0];
  const ask = (holder: string, wait: number, headers = {}) =>
    port.ask('POST /v1/leases/l', { ttl: 60, holder, wait }, headers);
  return {
    port,
    node,
    lease,
    ask,
    /** Resolves when the request is held. */
    async wait(holder: string, seconds = 30, headers = {}) {
      const before = node.apps.waiters();
      const reply = ask(holder, seconds, headers);
      await waitFor(() => expect(node.apps.waiters()).toBe(before + 1));
      return { reply };
    },
    release: async () => port.must(`DELETE /v1/leases/l?token=${(await lease())?.token}`),
    advance: (elapsedMs: number) => node.replica.propose(writeOf([{ type: 'advanceLeases', elapsedMs }])),
    joinElsewhere: (waiter: string) =>
      node.replica.propose(
        writeOf([
          { type: 'awaitLease', name: '/l', ttlMs: 60_000, holder: waiter, waiter, via: 'other', place: 0 },
        ]),
      ),
  };
}

const staying = (key: string) => ({ 'idempotency-key': key, 'x-metad-queue': 'stay' });

test('a release hands the lease to the oldest waiter, and costs two entries however many wait', async () => {
  const { node, lease, wait, release, advance } = await start();
  const waits = [];
  for (const holder of 'abcdef') waits.push(await wait(holder));
  expect((await lease())?.waiters).toEqual([...'abcdef']);
  for (const [i, { reply }] of waits.entries()) {
    const before = node.replica.writes.length;
    const { version } = await release();
    expect(JSON.parse((await reply).text)).toMatchObject({ holder: 'abcdef'[i], token: version });
    expect(node.replica.writes.length - before).toBe(2);
  }
  await advance(59_000);
  expect(await lease()).toMatchObject({ holder: 'f', waiters: [] });
});

test('all waiters of a node that has gone delay the next one by a single offer', async () => {
  const { node, lease, wait, release, advance, joinElsewhere } = await start();
  for (const waiter of 'xyz') await joinElsewhere(waiter);
  const { reply } = await wait('a');
  await release();
  expect(await lease()).toMatchObject({ holder: 'x', waiters: ['y', 'z', 'a'] });
  await advance(2050);
  expect(JSON.parse((await reply).text)).toMatchObject({ holder: 'a', token: (await lease())?.token });
  expect(node.apps.leaseCounts()).toEqual({ leases: 1, waiters: 0, values: 0, expired: 0 });
  await advance(61_000);
  expect(node.apps.leaseCounts()).toMatchObject({ leases: 0, expired: 1 });
});

test('a client that stays keeps its place without log entries, and loses it if it does not return', async () => {
  const { node, lease, ask, wait } = await start();
  expect((await ask('a', 0, staying('k'))).status).toBe(409);
  await wait('b');
  const before = node.replica.writes.length;
  const { reply } = await wait('a', 5, staying('k'));
  node.clock.advance(5100);
  expect([(await reply).status, (await lease())?.waiters]).toEqual([409, ['a', 'b']]);
  expect(node.replica.writes).toHaveLength(before);
  node.clock.advance(1100);
  await waitFor(async () => expect((await lease())?.waiters).toEqual(['b']));
});

test('a client that disconnects leaves the queue at once, or after a second if it has asked to stay', async () => {
  const { port, node, lease } = await start();
  const created = await port.must('PUT /v1/credentials/worker', { scopes: { write: ['/'] } });
  const { token } = JSON.parse(created.text);
  const leaving = new AbortController();
  const replies = Object.entries({ plain: {}, staying: staying('k') }).map(([holder, headers]) =>
    node.manage(
      'POST',
      '/v1/leases/l',
      { ttl: 60, holder, wait: 30 },
      {
        headers: { ...headers, authorization: `Bearer ${token}` },
        signal: leaving.signal,
      },
    ),
  );
  await waitFor(() => expect(node.apps.waiters()).toBe(2));
  leaving.abort();
  await Promise.allSettled(replies);
  expect((await lease())?.waiters).toEqual(['staying']);
  node.clock.advance(1100);
  await waitFor(async () => expect((await lease())?.waiters).toEqual([]));
});

test('any other client leaves the queue with its 409, and gets its place back if it asks again', async () => {
  const { node, lease, wait } = await start();
  const { reply } = await wait('a', 5, { 'idempotency-key': '1' });
  await wait('b');
  node.clock.advance(5100);
  expect([(await reply).status, (await lease())?.waiters]).toEqual([409, ['b']]);
  await wait('a', 5, { 'idempotency-key': '2' });
  expect((await lease())?.waiters).toEqual(['a', 'b']);
});

test('a withdrawal works while a proxy keeps the request open, and after that request has got the lease', async () => {
  const { port, lease, wait, release } = await start();
  const [a, b] = [await wait('a', 30, staying('a')), await wait('b', 30, staying('b'))];
  await (await port.withScopes({ write: ['/'] })).must('DELETE /v1/leases/l?waiter=b');
  await port.must('DELETE /v1/leases/l?waiter=a');
  await release();
  expect([(await a.reply).status, (await b.reply).status]).toEqual([409, 200]);
  await port.must('DELETE /v1/leases/l?waiter=b');
  expect(await lease()).toBeUndefined();
});

test('a retry of a waiting request gets the same lease, but never another one', async () => {
  const { ask, wait, release } = await start();
  const key = { 'idempotency-key': 'k' };
  const { reply } = await wait('a', 30, key);
  await release();
  const { token } = JSON.parse((await reply).text);
  for (const seconds of [30, 0]) expect(JSON.parse((await ask('a', seconds, key)).text).token).toBe(token);
  await release();
  expect((await ask('a', 30, key)).status).toBe(412);
});

test('a holder and a waiter outlast the rise of the feature level', async () => {
  const { port, node, lease, wait, release } = await start(LEASES_LEVEL);
  const { reply } = await wait('a');
  const write = () => port.must('PUT /v1/data/v', '1', { 'x-metad-lease': '1/l', 'idempotency-key': 'k' });
  await write();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: LEASE_QUEUE_LEVEL }]);
  await port.must('PUT /v1/leases/l?token=1');
  expect((await write()).headers.get('idempotency-replayed')).toBe('true');
  await release();
  expect([(await reply).status, (await lease())?.holder]).toEqual([200, 'a']);
});

test('unclear requests about the queue are refused', async () => {
  const { port } = await start();
  await port.refusal('POST /v1/leases/l', { ttl: 1 }, { 'x-metad-queue': 'stay' });
  await port.refusal('POST /v1/leases/l', { ttl: 1 }, { ...staying('k'), 'x-metad-queue': 'yes' });
  for (const query of ['', '?token=1&waiter=a', '?waiter='])
    await port.refusal(`DELETE /v1/leases/l${query}`);
});
