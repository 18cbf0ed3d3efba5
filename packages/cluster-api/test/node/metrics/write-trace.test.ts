import { type Entry, type LogId, logIndex, nodeId, term } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { MetricRegistry } from '../../../src/node/metrics/metric-registry.ts';
import { WRITE_STAGES, WriteTrace } from '../../../src/node/metrics/write-trace.ts';

const command = (byte: number) => new Uint8Array([byte]);

function entry(index: number, inTerm = 1): Entry {
  return {
    term: term(inTerm),
    leader: nodeId(1),
    index: logIndex(index),
    payload: { type: 'command', data: command(index) },
  };
}

/** Number of observations of each stage. */
async function counts(registry: MetricRegistry): Promise<Record<string, number>> {
  const lines = (await registry.metrics()).matchAll(/_count\{stage="(\w+)"\} (\d+)/g);
  return Object.fromEntries([...lines].map(([, stage = '', count]) => [stage, Number(count)]));
}

const none = Object.fromEntries(WRITE_STAGES.map((stage) => [stage, 0]));

function carryOut(trace: WriteTrace, entries: readonly Entry[]): void {
  trace.writing(entries);
  trace.written(entries);
  trace.applying(entries);
  trace.applied(entries);
}

const logIdOf = ({ term, leader, index }: Entry): LogId => ({ term, leader, index });

test('a write from a client of this node passes every stage', async () => {
  const registry = new MetricRegistry();
  const trace = new WriteTrace(registry);
  const write = command(1);
  trace.begin(write, { stage: 'http', since: performance.now() });
  trace.proposed(write, logIdOf(entry(7)));
  carryOut(trace, [entry(5), entry(6), entry(7)]);
  expect(await counts(registry)).toEqual({ ...none, http: 1, propose: 1, sync: 1, network: 1, apply: 1 });
  trace.answered(write);
  expect(await counts(registry)).toEqual({
    ...none,
    http: 1,
    propose: 1,
    sync: 1,
    network: 1,
    apply: 1,
    answer: 1,
  });
});

test('only one write is traced at a time', async () => {
  const registry = new MetricRegistry();
  const trace = new WriteTrace(registry);
  const [followed, passing, later] = [command(1), command(2), command(3)];
  trace.begin(followed, { stage: 'hop', since: 0 });
  trace.begin(passing, { stage: 'http', since: 0 });
  trace.proposed(followed, logIdOf(entry(1)));
  trace.proposed(passing, logIdOf(entry(2)));
  carryOut(trace, [entry(1), entry(2)]);
  trace.answered(passing);
  expect(await counts(registry)).toEqual({ ...none, hop: 1, propose: 1, sync: 1, network: 1, apply: 1 });
  trace.answered(followed);
  trace.begin(later, { stage: 'http', since: 0 });
  expect(await counts(registry)).toMatchObject({ hop: 1, http: 1, answer: 1 });
});

test('a forwarded write ends when it is applied', async () => {
  const registry = new MetricRegistry();
  const trace = new WriteTrace(registry);
  trace.proposed(command(1), logIdOf(entry(1)));
  carryOut(trace, [entry(1)]);
  trace.proposed(command(2), logIdOf(entry(2)));
  carryOut(trace, [entry(2)]);
  expect(await counts(registry)).toEqual({
    ...none,
    propose: 2,
    sync: 2,
    network: 2,
    apply: 2,
    answer: 2 - 2,
  });
});

test('another entry at its index ends no stage, nor does a stage out of order', async () => {
  const registry = new MetricRegistry();
  const trace = new WriteTrace(registry);
  const write = command(1);
  trace.begin(write, { stage: 'http', since: 0 });
  trace.proposed(write, logIdOf(entry(3)));
  trace.written([entry(3)]);
  carryOut(trace, [entry(3, 2)]);
  carryOut(trace, [entry(1), entry(2)]);
  carryOut(trace, []);
  trace.answered(write);
  expect(await counts(registry)).toEqual({ ...none, http: 1 });
});
