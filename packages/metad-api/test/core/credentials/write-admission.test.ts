import { CREDENTIAL_CONDITION_LEVEL } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

test('a retry is applied once if its first attempt had a key that all credentials shared', async () => {
  const port = ManagePort.open();
  const { replica } = port.node;
  const [ann, bob] = [
    await port.withScopes({ write: true }, 'ann'),
    await port.withScopes({ write: true }, 'bob'),
  ];
  const key = { 'idempotency-key': 'old' };
  // Up to feature level 2, a write was stored with the key as it was sent.
  const propose = replica.propose.bind(replica);
  vi.spyOn(replica, 'propose').mockImplementationOnce((write) =>
    propose({ ...write, idempotencyKey: 'old' }),
  );
  const { version } = await ann.must('PUT /v1/data/keyed', 'a', key);

  expect((await bob.must('PUT /v1/data/keyed', 'b', key)).version).toBe(version + 1);
  expect((await ann.must('PUT /v1/data/keyed', 'a', key)).version).toBe(version);
  expect(await port.get('/v1/data/keyed')).toBe('b');
});

test.for([
  [CREDENTIAL_CONDITION_LEVEL - 1, 1],
  [CREDENTIAL_CONDITION_LEVEL, 0],
] as const)("at level %i, a credential's write passes %i read barriers", async ([level, barriers]) => {
  const port = ManagePort.open(level);
  const { replica } = port.node;
  const sender = await port.withScopes({ write: ['/apps/web', '/nodes'], rules: true });
  for (const [line, body] of [
    ['PUT /v1/data/apps/web/a', 'a'],
    ['PUT /v1/hosts/h', { addresses: ['10.0.0.1'], data: { a: 'a' } }],
  ] as const) {
    const before = replica.barriers;
    await sender.must(line, body);
    expect([replica.barriers - before, 'credential' in (replica.writes.at(-1) ?? {})]).toEqual([
      barriers,
      barriers === 0,
    ]);
  }
});

test('a write whose scopes depend on the state passes a read barrier', async () => {
  const port = ManagePort.open(CREDENTIAL_CONDITION_LEVEL);
  await port.must('PUT /v1/hosts/h', { addresses: [], instanceId: 'i-1', session: 'required' });
  await port.must('PUT /v1/profiles/p', {});
  const sender = await port.withScopes({ rules: true });
  port.node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  for (const body of [{ instanceId: 'i-1' }, { session: 'required' }, { merge: false }])
    expect(await sender.status('PATCH /v1/hosts/h', body)).toBe(503);
  expect(await sender.status('DELETE /v1/profiles/p')).toBe(503);
  expect(await sender.status('PATCH /v1/hosts/h', { addresses: ['10.0.0.1'] })).toBe(200);
});

test('a retry with another token of the credential is applied once, and a revoked token gets no replay', async () => {
  const port = ManagePort.open(CREDENTIAL_CONDITION_LEVEL);
  const { replica } = port.node;
  const [first, second] = [await port.withScopes({ write: true }), await port.withScopes({ write: true })];
  const request = ['PUT /v1/data/keyed', 'a', { 'idempotency-key': 'k' }] as const;
  const { version } = await first.must(...request);
  expect((await second.must(...request)).version).toBe(version);

  const propose = replica.propose.bind(replica);
  vi.spyOn(replica, 'propose').mockImplementationOnce(async (write) => {
    await port.must('DELETE /v1/credentials/limited');
    return await propose(write);
  });
  expect(await second.status(...request)).toBe(401);
});

test("a credential writes nothing once it has expired by the leader's clock", async () => {
  const port = ManagePort.open(CREDENTIAL_CONDITION_LEVEL);
  const expiresAt = Date.now() + 3_600_000;
  const body = { scopes: { write: true }, expires: new Date(expiresAt).toISOString() };
  const sender = new ManagePort(
    port.node,
    JSON.parse((await port.must('PUT /v1/credentials/ci', body)).text).token,
  );
  port.node.replica.now = expiresAt - 1;
  await sender.must('PUT /v1/data/a', 'in time');
  expect(await sender.status('PUT /v1/data/a', 'late')).toBe(503);
  expect(await port.get('/v1/data/a')).toBe('in time');
});

test('only a token that may be new causes a read barrier before it is refused', async () => {
  const { node } = ManagePort.open(CREDENTIAL_CONDITION_LEVEL);
  for (const [token, barriers] of [
    ['wrong', 0],
    ['metad_unknown', 1],
  ] as const) {
    expect(await new ManagePort(node, token).status('PUT /v1/data/a', 'a')).toBe(401);
    expect(node.replica.barriers).toBe(barriers);
  }
});
