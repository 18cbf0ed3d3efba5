import { join } from 'node:path';
import { AssertionError } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../test/runner/effort.ts';
import type { Command } from '../../src/commands/command.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import {
  anyCommand,
  blank,
  commandEntry,
  dump,
  entry,
  membershipOf,
  temporaryDirectory,
} from '../support/fixtures.ts';

function openState(file = join(temporaryDirectory(), 'state.db')): StateMachine {
  const state = StateMachine.open(file);
  onTestFinished(() => state.close());
  return state;
}

const put = (path: string, value: string): Command => ({
  type: 'merge',
  tree: 'data',
  leaves: [[path, value]],
});

test('an empty state is before the first entry', () => {
  const state = openState();
  expect(state.applied).toEqual({ term: 0, leader: 0, index: 0 });
  expect(state.version).toBe(0);
  expect(state.digest).toBe('0'.repeat(64));
  expect(state.membership.membership).toEqual({ configs: [], nodes: new Map() });
});

test('every entry advances the applied index; only changes advance the version', () => {
  const state = openState();
  const membership = membershipOf(1, 2);
  const result = state.apply([
    entry(1, { type: 'membership', membership }),
    blank(2),
    commandEntry(3, put('/a', 'x')),
    commandEntry(4, put('/a', 'x')),
    commandEntry(5, put('/a', 'y'), 2),
  ]);
  expect(result).toEqual({
    batch: {
      applied: { term: 2, leader: 1, index: 5 },
      version: 2,
      changes: [
        { type: 'data', version: 1, paths: ['/a'], appeared: 1 },
        { type: 'data', version: 2, paths: ['/a'], appeared: 0 },
      ],
    },
    results: [0, 0, 1, 1, 2].map((version) => ({ type: 'applied', version })),
  });
  expect(state.applied).toEqual(result.batch.applied);
  expect(state.version).toBe(2);
  expect(state.membership).toEqual({ logId: { term: 1, leader: 1, index: 1 }, membership });
});

test('applied entries are kept after a restart', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const before = openState(file);
  before.apply([
    entry(1, { type: 'membership', membership: membershipOf(3) }),
    commandEntry(2, put('/a', 'x')),
  ]);
  const { applied, version, membership, digest } = before;
  before.close();
  expect(openState(file)).toMatchObject({ applied, version, membership, digest });
});

test('the same entries make the same state on every node, in any batches', async () => {
  const batches = fc.array(fc.array(anyCommand, { maxLength: 5 }), { maxLength: 6 });
  await fc.assert(
    fc.property(batches, (parts) => {
      const files = [0, 1].map(() => join(temporaryDirectory(), 'state.db'));
      const [one, other] = files.map((file) => StateMachine.open(file));
      if (one === undefined || other === undefined) throw new Error('two states were opened');
      const entries = parts.flat().map((command, at) => commandEntry(at + 1, command));
      let next = 0;
      for (const part of parts) {
        one.apply(entries.slice(next, next + part.length));
        next += part.length;
      }
      for (const single of entries) other.apply([single]);
      one.close();
      other.close();
      const [first, second] = files.map(dump);
      expect(first).toEqual(second);
    }),
    { numRuns: isLong ? 200 : 12 },
  );
});

test('the digest depends on every entry, even if it changes nothing', () => {
  const digestOf = (...entries: Parameters<StateMachine['apply']>[0]) => {
    const state = openState();
    state.apply(entries);
    return state.digest;
  };
  const digests = [
    digestOf(blank(1), commandEntry(2, put('/a', 'x'))),
    digestOf(commandEntry(1, put('/b', 'x')), commandEntry(2, put('/a', 'x'))),
    digestOf(blank(1), commandEntry(2, put('/a', 'y'))),
    digestOf(blank(1), commandEntry(2, put('/a', 'x'), 2)),
    digestOf(commandEntry(1, put('/a', 'x')), blank(2)),
    digestOf(commandEntry(1, put('/a', 'x')), entry(2, { type: 'membership', membership: membershipOf(1) })),
    digestOf(commandEntry(1, put('/a', 'x')), entry(2, { type: 'membership', membership: membershipOf(2) })),
  ];
  expect(new Set(digests).size).toBe(digests.length);
});

test('an entry that does not follow the last one is an assertion failure', () => {
  expect(() => openState().apply([blank(2)])).toThrow(AssertionError);
  expect(() => openState().apply([blank(1), blank(3)])).toThrow(AssertionError);
  expect(() => openState().apply([blank(1, 2), blank(2, 1)])).toThrow(AssertionError);
});

test('an unreadable command is a final error that names the entry, and nothing of its batch is applied', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = openState(file);
  state.apply([commandEntry(1, put('/a', 'x'))]);
  const future = entry(3, { type: 'command', data: Buffer.from([250, 1, 2]) }, 4);
  const fault = expect.objectContaining({
    code: 'damaged',
    message: expect.stringMatching(/entry 3 of term 4/),
  });
  expect(() => state.apply([commandEntry(2, put('/a', 'y')), future])).toThrow(fault);
  expect(() => state.apply([commandEntry(2, put('/a', 'y'))]), 'a fault is final').toThrow(fault);
  expect(state.applied.index).toBe(1);
  expect(dump(file)).toMatchObject({ version: 1, data: [['/a', 'x']] });
});

test('the size of the state grows with its rows, and shrinks after deletions', () => {
  const state = openState();
  const empty = state.bytes;
  expect(empty).toBeGreaterThan(0);
  const large = 'x'.repeat(100_000);
  state.apply([commandEntry(1, put('/kept', large)), commandEntry(2, put('/removed', large))]);
  const full = state.bytes;
  // The first page of the table was there before, and holds a part of the values.
  expect(full - empty).toBeGreaterThanOrEqual(200_000 - 4096);
  expect(full - empty).toBeLessThan(300_000);
  state.apply([commandEntry(3, { type: 'delete', tree: 'data', paths: ['/removed'] })]);
  expect(full - state.bytes).toBeGreaterThanOrEqual(90_000);
});
