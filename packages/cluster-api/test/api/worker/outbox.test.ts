import { type AppliedBatch, type Change, version } from '@metad/kv-store';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { expect, test } from 'vitest';
import type { ToHttp } from '../../../src/api/worker/messages.ts';
import { Outbox } from '../../../src/api/worker/outbox.ts';
import { unpackBatch } from '../../../src/api/worker/packing.ts';

function change(at: number): Change {
  return { type: 'data', version: version(at), paths: [`/${at}`], appeared: 0 };
}

function batch(at: number, changes: readonly Change[] = [change(at)]): AppliedBatch {
  return {
    applied: { term: term(1), leader: nodeId(1), index: logIndex(at) },
    version: version(at),
    changes,
  };
}

/** A message with its batch unpacked. */
type Sent = Exclude<ToHttp, { type: 'applied' | 'outcomes' }> | { type: string; batch: AppliedBatch | null };

function open() {
  const sent: Sent[] = [];
  const postMessage = (message: ToHttp) => {
    const hasBatch = message.type === 'applied' || message.type === 'outcomes';
    sent.push(hasBatch ? { ...message, batch: message.batch && unpackBatch(message.batch) } : message);
  };
  return { sent, outbox: new Outbox({ postMessage }) };
}

const BARRIER = { type: 'answer', id: 1, result: { outcome: { type: 'ready' } } } as const;

/** Resolves after this turn of the event loop. */
const turn = () => new Promise((resolve) => setImmediate(resolve));

test('the batches of a turn are sent together at its end', async () => {
  const { sent, outbox } = open();
  outbox.postBatch(batch(1));
  outbox.postBatch(batch(2));
  await turn();
  expect(sent).toEqual([{ type: 'applied', batch: batch(2, [change(1), change(2)]) }]);
  outbox.postBatch(batch(3));
  await turn();
  expect(sent.slice(1)).toEqual([{ type: 'applied', batch: batch(3) }]);
});

test('a batch and all outcomes of the same turn are one message', async () => {
  const { sent, outbox } = open();
  const others = [
    { id: 8, outcome: { type: 'applied', version: version(4), repeated: true } },
    { id: 9, outcome: { type: 'unknown', message: 'who knows' } },
  ] as const;
  outbox.postBatch(batch(1));
  const settled = (async () => {
    for (let i = 0; i < 10; i++) await null;
    outbox.postOutcome(7, { type: 'applied', version: version(5), repeated: false });
    for (const { id, outcome } of others) outbox.postOutcome(id, outcome);
  })();
  await Promise.all([settled, turn()]);
  const message = { type: 'outcomes', batch: batch(1), applied: [7, 5], others };
  expect(sent.splice(0)).toEqual([message]);
});

test('an outcome without a batch is a message', async () => {
  const { sent, outbox } = open();
  outbox.postOutcome(7, { type: 'unknown', message: 'who knows' });
  await turn();
  const others = [{ id: 7, outcome: { type: 'unknown', message: 'who knows' } }];
  expect(sent).toEqual([{ type: 'outcomes', batch: null, applied: [], others }]);
});

test('a batch is sent before any later message', () => {
  const { sent, outbox } = open();
  outbox.postBatch(batch(1));
  outbox.post(BARRIER);
  outbox.postBatch(batch(2));
  outbox.post(BARRIER);
  outbox.post(BARRIER);
  const order = [{ type: 'applied', batch: batch(1) }, BARRIER, { type: 'applied', batch: batch(2) }];
  expect(sent).toEqual([...order, BARRIER, BARRIER]);
});

test('a batch with a replaced state file is sent at once, after the earlier batches', () => {
  const { sent, outbox } = open();
  const replaced = { ...batch(5, [{ type: 'reset', version: version(5) }]), stateFile: 'state-2.db' };
  outbox.postBatch(batch(1));
  outbox.postBatch(replaced);
  expect(sent).toEqual([
    { type: 'applied', batch: batch(1) },
    { type: 'applied', batch: replaced },
  ]);
});
