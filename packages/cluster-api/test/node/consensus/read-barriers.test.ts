import type { BarrierOutcome } from '@metad/metad-api';
import { logIndex, type ReadId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { ReadBarriers } from '../../../src/node/consensus/read-barriers.ts';

function barriers() {
  const asked: ReadId[] = [];
  const subject = new ReadBarriers(
    (id) => asked.push(id),
    () => 0,
  );
  return { asked, subject };
}

/** The current state of a promise. */
async function soFar(promise: Promise<BarrierOutcome>): Promise<BarrierOutcome | 'pending'> {
  return Promise.race([promise, Promise.resolve<'pending'>('pending')]);
}

test('all requests of one turn share one read index', async () => {
  const { asked, subject } = barriers();
  const first = subject.request(10);
  const second = subject.request(10);
  subject.flush();
  expect(asked).toHaveLength(1);
  subject.confirm(asked[0] ?? 0, logIndex(3), logIndex(3));
  expect(await first).toEqual({ type: 'ready' });
  expect(await second).toEqual({ type: 'ready' });
});

test('a later request asks for a new read index', () => {
  const { asked, subject } = barriers();
  void subject.request(10);
  subject.flush();
  void subject.request(10);
  subject.flush();
  expect(asked).toHaveLength(2);
});

test('a confirmed read waits until its index is applied', async () => {
  const { asked, subject } = barriers();
  const read = subject.request(10);
  subject.flush();
  subject.confirm(asked[0] ?? 0, logIndex(5), logIndex(3));
  subject.applied(logIndex(4));
  expect(await soFar(read)).toBe('pending');
  subject.applied(logIndex(5));
  expect(await read).toEqual({ type: 'ready' });
});

test('a dropped read is repeated with the next tick, until its deadline', async () => {
  const { asked, subject } = barriers();
  const read = subject.request(3);
  subject.flush();
  subject.drop(asked[0] ?? 0);
  subject.tick(1);
  expect(asked).toHaveLength(2);
  subject.drop(asked[1] ?? 0);
  subject.tick(3);
  expect(await read).toMatchObject({ type: 'unavailable' });
  expect(asked).toHaveLength(2);
});

test('a read without an answer ends at its deadline, and a late answer changes nothing', async () => {
  const { asked, subject } = barriers();
  const read = subject.request(3);
  subject.flush();
  subject.tick(2);
  expect(await soFar(read)).toBe('pending');
  subject.tick(3);
  expect(await read).toMatchObject({ type: 'unavailable' });
  subject.confirm(asked[0] ?? 0, logIndex(1), logIndex(1));
  subject.drop(asked[0] ?? 0);
});

test('stopping ends every read, whatever its state is', async () => {
  const { asked, subject } = barriers();
  const reads = [subject.request(9)];
  subject.flush();
  subject.drop(asked[0] ?? 0);
  reads.push(subject.request(9));
  subject.flush();
  reads.push(subject.request(9));
  subject.abandon();
  expect((await Promise.all(reads)).map(({ type }) => type)).toEqual(Array(3).fill('unavailable'));
});

test('a required index holds back the barriers in progress', async () => {
  const { asked, subject } = barriers();
  const confirmed = subject.request(10, 'releases');
  const sent = subject.request(10);
  subject.flush();
  subject.confirm(asked[0] ?? 0, logIndex(7), logIndex(3), logIndex(5));
  subject.require(logIndex(9));
  subject.confirm(asked[1] ?? 0, logIndex(3), logIndex(3));
  subject.applied(logIndex(8));
  expect([await soFar(confirmed), await soFar(sent), subject.hasLease]).toEqual([
    'pending',
    'pending',
    false,
  ]);
  subject.applied(logIndex(9));
  expect([await confirmed, await sent, subject.hasLease]).toEqual([
    { type: 'ready' },
    { type: 'ready' },
    true,
  ]);
});
