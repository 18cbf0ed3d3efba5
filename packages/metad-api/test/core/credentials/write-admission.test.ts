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
