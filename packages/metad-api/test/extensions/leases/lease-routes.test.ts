import { writeOf } from '@metad/kv-store';
import { LEASE_QUEUE_LEVEL, LEASES_LEVEL } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import type { Lease } from '../../../src/client/held-lease.ts';
import type { AcquiredBody } from '../../../src/client/managed-leases.ts';
import type { ProposeOutcome } from '../../../src/core/replica.ts';
import { batchRenewals } from '../../../src/extensions/leases/renewals.ts';
import { ManagePort } from '../../support/manage-port.ts';

async function acquire(port: ManagePort, name: string, body = {}, headers = {}): Promise<AcquiredBody> {
  return JSON.parse((await port.must(`POST /v1/leases${name}`, { ttl: 10, ...body }, headers)).text);
}

function advance({ node }: ManagePort, elapsedMs: number): Promise<unknown> {
  return node.replica.propose(writeOf([{ type: 'advanceLeases', elapsedMs }]));
}

const waiting = ({ node }: ManagePort, count: number) =>
  waitFor(() => expect(node.apps.waiters()).toBe(count));

test('a lease fences writes until it expires, and then its values are deleted and a guest wakes', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const lease = await acquire(port, '/locks/db', { holder: 'a' });
  expect(lease).toEqual({
    name: '/locks/db',
    id: '1/locks/db',
    token: 1,
    holder: 'a',
    ttl: 10,
    validFor: 10,
  });
  expect(await port.status('POST /v1/leases/locks/db', { ttl: 1 })).toBe(409);
  await port.must('PUT /v1/hosts/web', { addresses: [] }, { 'x-metad-if-lease': lease.id });
  await port.must('PUT /v1/data/db', { primary: 'x' }, { 'x-metad-if-lease': lease.id });
  await port.must('PUT /v1/data/db', { owner: 'a', since: '1' }, { 'x-metad-lease': lease.id });
  expect((await port.get('/v1/data?limit=9')).leased).toEqual(['/db/owner', '/db/since']);
  const { version } = await port.must('PUT /v1/rule', { '10.0.0.1': [{ path: '/db', mode: 1 }] });
  const guest = await port.node.hold(`/db?wait=true&prev_version=${version}`, { client: '10.0.0.1' });

  await advance(port, 9000);
  expect((await port.must('PUT /v1/leases/locks/db?token=1')).version).toBe(version);
  await advance(port, 9000);
  expect(await guest.isAnswered()).toBe(false);
  await advance(port, 2000);
  expect(await guest.json()).toEqual({ primary: 'x' });
  expect(port.node.replica.version()).toBe(version + 1);
  for (const request of [
    port.ask('PUT /v1/leases/locks/db?token=1'),
    port.ask('DELETE /v1/leases/locks/db?token=1'),
    port.ask('PUT /v1/hosts/db', { addresses: [] }, { 'x-metad-if-lease': lease.id }),
    port.ask('POST /v1/batch-preview', { do: [{ delete: '/v1/data/db' }] }, { 'x-metad-if-lease': lease.id }),
  ])
    expect(JSON.parse((await request).text)).toMatchObject({
      code: 412,
      details: { remedy: 'acquireLease' },
    });
});

test('one waiting request gets a released lease, and the others wait until their time is up', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  await acquire(port, '/l');
  const first = acquire(port, '/l', { wait: 30 });
  await waiting(port, 1);
  const second = port.status('POST /v1/leases/l', { ttl: 1, wait: 20 });
  await waiting(port, 2);
  port.node.clock.advance(15_000);
  await port.must('DELETE /v1/leases/l?token=1');
  expect(await first).toMatchObject({ token: 3, validFor: 25 });
  await waiting(port, 1);
  port.node.clock.advance(5100);
  expect(await second).toBe(409);
  await waiting(port, 0);
});

test('a waiting request proposes its acquisition before the release is committed, and outlasts a refused release', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const { replica } = port.node;
  await acquire(port, '/l');
  const next = acquire(port, '/l', { wait: 30 });
  await waiting(port, 1);
  expect(await port.status('DELETE /v1/leases/l?token=2')).toBe(412);
  await waiting(port, 1);

  const commit = Promise.withResolvers<void>();
  const propose = replica.propose.bind(replica);
  const spy = vi
    .spyOn(replica, 'propose')
    .mockImplementation((write) => commit.promise.then(() => propose(write)));
  const released = port.status('DELETE /v1/leases/l?token=1');
  await waitFor(() =>
    expect(spy.mock.calls.map(([{ operations }]) => operations[0]?.type)).toEqual([
      'releaseLease',
      'acquireLease',
    ]),
  );
  commit.resolve();
  expect([await released, (await next).token]).toEqual([200, 3]);
});

test('a retried acquisition gets the same lease for its whole duration, but never a lease that has ended', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const key = { 'idempotency-key': 'k' };
  const lease = await acquire(port, '/l', {}, key);
  await advance(port, 9000);
  expect(await acquire(port, '/l', {}, key)).toEqual(lease);
  await advance(port, 9000);
  expect(await port.status('POST /v1/leases/l', { ttl: 1 })).toBe(409);
  await advance(port, 2000);
  expect(await port.status('POST /v1/leases/l', { ttl: 10 }, key)).toBe(412);
});

test('concurrent renewals share log entries, and each gets its own result', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  await acquire(port, '/l');
  const statuses = [1, 2, 1, 2, 1, 2].map((token) => port.status(`PUT /v1/leases/l?token=${token}`));
  expect(await Promise.all(statuses)).toEqual([200, 412, 200, 412, 200, 412]);
  const { replica } = port.node;
  const renew = batchRenewals({ replica, feed: replica.state, clock: port.node.clock } as never);
  const before = replica.writes.length;
  await Promise.all(Array.from({ length: 300 }, () => renew({ name: '/l', token: 1 })));
  expect(replica.writes.length - before).toBe(2);
});

test.for<[string, Record<number, string>, Record<number, number>]>([
  ['a pause ends a batch', { 0: 'long', 15: 'long', 36: 'long' }, { 35: 2, 56: 1 }],
  ['a short lease waits at most 20 ms', { 0: 'long', 10: 'long', 25: 'short', 28: 'long' }, { 30: 4 }],
  ['a late renewal waits at most 20 ms', { 0: 'late', 10: 'long' }, { 20: 2 }],
  ['a lease is short until its first renewal', { 0: 'new', 10: 'long' }, { 20: 2 }],
  [
    'a long lease waits at most 100 ms',
    Object.fromEntries(Array.from({ length: 11 }, (_, i) => [i * 10 + 9, 'long'])),
    { 99: 9, 129: 2 },
  ],
])('%s', async ([, arrivals, expected]) => {
  const port = ManagePort.open(LEASES_LEVEL);
  const leases: Record<string, AcquiredBody> = {
    short: await acquire(port, '/short', { ttl: 9.9 }),
    long: await acquire(port, '/long'),
    late: await acquire(port, '/late'),
    new: await acquire(port, '/new'),
  };
  const { replica } = port.node;
  let now = -5000;
  const renew = batchRenewals({ replica, feed: replica.state, clock: { now: () => now } } as never);
  const renewNamed = (name: string) => renew(Object(leases[name]));
  await renewNamed('late');
  now = 0;
  await Promise.all(['short', 'long'].map(renewNamed));
  const sizes: Record<number, number> = {};
  const renewals: Promise<unknown>[] = [];
  const propose = replica.propose.bind(replica);
  vi.spyOn(replica, 'propose').mockImplementation((write) => {
    sizes[now] = Object(write.operations[0]).leases.length;
    return propose(write);
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  for (; now < 200; now += 1) {
    vi.advanceTimersByTime(1);
    const name = arrivals[now];
    if (name !== undefined) renewals.push(renewNamed(name));
  }
  vi.useRealTimers();
  expect(sizes).toEqual(expected);
  expect(new Set((await Promise.all(renewals)).filter((one) => 'reason' in Object(one)))).toEqual(new Set());
});

test('a renewal that asks for another duration is refused', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  await acquire(port, '/l');
  const { status, text } = await port.ask('PUT /v1/leases/l?token=1', { ttl: 100 });
  expect([status, text]).toEqual([400, expect.stringContaining('takes no body')]);
});

test('a renewal does not wait for an earlier one that hangs', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  await acquire(port, '/l');
  const stuck = Promise.withResolvers<ProposeOutcome>();
  const propose = vi.spyOn(port.node.replica, 'propose').mockReturnValueOnce(stuck.promise);
  const first = port.status('PUT /v1/leases/l?token=1');
  await waitFor(() => expect(propose).toHaveBeenCalled());
  expect(await port.status('PUT /v1/leases/l?token=1')).toBe(200);
  stuck.resolve({ type: 'refused', reason: 'unavailable', message: 'no leader' });
  expect(await first).toBe(503);
});

test("a tenant can neither see nor use another tenant's leases", async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const red = await port.withScopes({ read: ['/red'], write: ['/red'] }, 'red');
  const reader = await port.withScopes({ read: ['/red'] }, 'reader');
  const [blue, own] = [await acquire(port, '/blue/l'), await acquire(red, '/red/l')];
  expect(await reader.get('/v1/leases/red')).toMatchObject({
    leases: [{ holder: expect.stringMatching(/^red /) }],
  });
  const statuses = await Promise.all([
    red.status('GET /v1/leases'),
    red.status('GET /v1/leases/blue/l'),
    red.status('POST /v1/leases/blue/m', { ttl: 1 }),
    red.status(`PUT /v1/leases/blue/l?token=${blue.token}`),
    red.status(`DELETE /v1/leases/blue/l?token=${blue.token}`),
    red.status('PUT /v1/data/red/a', '1', { 'x-metad-lease': blue.id }),
    red.status('PUT /v1/data/blue/a', '1', { 'x-metad-lease': own.id }),
    reader.status(`PUT /v1/leases/red/l?token=${own.token}`),
  ]);
  expect(new Set(statuses)).toEqual(new Set([403]));
  expect(await red.status('PUT /v1/data/red/a', '1', { 'x-metad-lease': `${blue.token}/red/l` })).toBe(412);
});

test('a release needs the scope to delete the values of the lease', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const red = await port.withScopes({ read: ['/red'], write: ['/red'] }, 'red');
  const { id, token } = await acquire(red, '/red/l');
  await port.must('PUT /v1/data/db/primary', '"a"', { 'x-metad-lease': id });
  expect(await red.status(`DELETE /v1/leases/red/l?token=${token}`)).toBe(403);
  await port.must('PUT /v1/data/db/primary', '"a"');
  await red.must(`DELETE /v1/leases/red/l?token=${token}`);
});

test('the holder learns from a 409 that it is the holder, and from a renewal how long the lease lasts', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  await acquire(port, '/named', { holder: 'a' });
  await acquire(port, '/unnamed');
  const refusal = async (name: string, holder?: string) =>
    (await port.ask(`POST /v1/leases/${name}`, { ttl: 1, holder })).text;
  expect(await refusal('named', 'a')).toContain('you already hold');
  expect(await refusal('unnamed')).toContain('you already hold');
  expect(await refusal('named', 'b')).toContain('somebody else');
  const { text } = await port.must('PUT /v1/leases/named?token=1');
  expect(JSON.parse(text)).toEqual({ code: 200, type: 'OK', validFor: 10 });
});

test('an idempotency key is not replayed for a value of another lease', async () => {
  const port = ManagePort.open(LEASE_QUEUE_LEVEL);
  const write = (id: string) =>
    port.status('PUT /v1/data/me', '1', { 'x-metad-lease': id, 'idempotency-key': 'k' });
  const { id } = await acquire(port, '/l');
  expect([await write(id), await write(id)]).toEqual([200, 200]);
  await advance(port, 11_000);
  expect(await write((await acquire(port, '/l')).id)).toBe(422);
});

test('the limit of values does not count those that a write removes', async () => {
  const port = ManagePort.open(LEASE_QUEUE_LEVEL);
  const headers = { 'x-metad-lease': (await acquire(port, '/l')).id };
  await port.must('POST /v1/data/v', { a: Array(999).fill('1'), leaf: '1' }, headers);
  await port.must('POST /v1/data/v', { b: Array(999).fill('1'), leaf: '1' }, headers);
  await port.must('PUT /v1/data/v/leaf/child', '1', headers);
  expect(await port.status('PUT /v1/data/v/more', '1', headers)).toBe(413);
});

test('versions of leases take no space in the history, and a follower of the changes passes them', async () => {
  const port = ManagePort.open(LEASE_QUEUE_LEVEL);
  const { version } = await port.must('PUT /v1/data/a', '1');
  const { token } = await acquire(port, '/l');
  await port.must(`DELETE /v1/leases/l?token=${token}`);
  const rows = port.node.replica.state.read((view) => view.history({ before: null, limit: 9 }));
  expect(rows.map((row) => row.version)).toEqual([version]);
  expect(await port.get(`/v1/changes?from=${version}`)).toMatchObject({ changes: [], next: token + 1 });
  expect(await port.get(`/v1/data?version=${token}`)).toEqual({ a: '1' });
  expect(await port.status('POST /v1/undo', { version: token })).toBe(409);
  await port.must('POST /v1/undo', { version });
});

test('pages list each lease at and below a path once', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  for (const name of ['/a/c', '/a-b', '/a', '/a/b', '/b']) await acquire(port, name);
  const names: string[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: { leases: Lease[]; cursor: string | null } = await port.get(
      `/v1/leases/a?limit=1&cursor=${cursor}`,
    );
    names.push(...page.leases.map(({ name }) => name));
    cursor = page.cursor;
  }
  expect(names).toEqual(['/a', '/a/b', '/a/c']);
});

test('bad input is refused before it is proposed', async () => {
  const port = ManagePort.open(LEASES_LEVEL);
  const { id } = await acquire(port, '/l');
  for (const body of [
    {},
    { ttl: 0.5 },
    { ttl: 86_401 },
    { ttl: 1, wait: 61 },
    { ttl: 1, holder: 'a\n' },
    { ttl: 1, x: 1 },
  ])
    await port.refusal('POST /v1/leases/m', body);
  for (const name of ['a%20b', 'x'.repeat(256)])
    expect(await port.refusal(`POST /v1/leases/${name}`, { ttl: 1 })).toContain('the name of a lease');
  await port.refusal('PUT /v1/leases/l');
  for (const request of [
    'POST /v1/leases/',
    'PUT /v1/leases/?token=1',
    'DELETE /v1/leases/?token=1',
    'DELETE /v1/hosts/',
  ])
    expect(await port.refusal(request), request).toContain('as if a variable were empty');
  for (const header of ['X-Metad-Lease-Id', 'x-metad-fence', 'X_Metad_If_Lease', 'X-Metad_If_Lease'])
    expect(await port.refusal('PUT /v1/data/a', '1', { [header]: id })).toContain('X-Metad-If-Lease');
  await port.must('PUT /v1/data/a', '1', { 'x-metad-version': '1', 'x-other': '1' });
  await port.must('GET /v1/data/a', undefined, { 'x-metad-lease-id': id });
  for (const value of ['', '1', '/l', '1/l/', `${'9'.repeat(20)}/l`])
    await port.refusal('PUT /v1/data/a', '1', { 'x-metad-if-lease': value });
  await port.refusal('PUT /v1/data/a', '1', { 'x-metad-if-lease': '2/l', 'x-metad-lease': id });
  expect(
    await port.refusal('PUT /v1/mapping', { '10.0.0.1': { a: '/a' } }, { 'x-metad-lease': id }),
  ).toContain('only data');
  expect(await port.refusal('PUT /v1/leases/l?token=1', undefined, { 'x-metad-if-lease': id })).toContain(
    'cannot depend',
  );
});
