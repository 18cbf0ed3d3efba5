import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { STATE_LIMITS } from '../../src/apply/command-applier.ts';
import { type ContentCommand, type WriteCommand, writeOf } from '../../src/commands/command.ts';
import { encodeCommand, isSlowToDecode } from '../../src/commands/command-codec.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { withTag } from '../../src/commands/tag.ts';
import { version } from '../../src/commands/version.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, commandEntry, temporaryDirectory } from '../support/fixtures.ts';

const MAX_ROWS = 100;

const write = (operation: ContentCommand): WriteCommand => ({ ...writeOf([operation]), time: 1 });
const remove = (path: string) => write({ type: 'delete', tree: 'data', paths: [path] });

function merge(branch: string, count: number, value = 'x'): WriteCommand {
  const leaves = Array.from({ length: count }, (_, i): Leaf => [`${branch}/${i}`, value]);
  return write({ type: 'merge', tree: 'data', leaves });
}

function open(): StateMachine {
  const limits = { ...STATE_LIMITS, large: { ...STATE_LIMITS.large, rows: MAX_ROWS } };
  const state = StateMachine.open(join(temporaryDirectory(), 'state.db'), limits);
  onTestFinished(() => state.close());
  applyCommands(state, { type: 'setFeatureLevel', level: 4 });
  return state;
}

test('the work of a write includes the rows that it removes', () => {
  const state = open();
  applyCommands(state, merge('/small', 60), merge('/large', MAX_ROWS + 1));
  const writes = [merge('/a', 7), merge('/a', MAX_ROWS + 1), remove('/small'), remove('/large')];
  expect(writes.map((one) => state.rowsOf(one))).toEqual([7, Infinity, 61, Infinity]);
});

test('a long path is as much work as several rows', () => {
  expect(open().rowsOf(merge(`/${'a'.repeat(1000)}`, 7))).toBe(56);
});

test('the work of a write includes the history that its conditions search', () => {
  const state = open();
  applyCommands(state, merge('/a', 2));
  const { version } = state;
  applyCommands(state, merge('/other', 3000));
  const rowsIf = (path: string) => {
    const preconditions = [{ type: 'unchangedSince', tree: 'data', path, version } as const];
    return state.rowsOf({ ...merge('/a', 1), preconditions });
  };
  // The row of a value has its version, so only a branch needs the history.
  expect([rowsIf('/a/0'), rowsIf('/a')]).toEqual([2, Infinity]);
});

const undo = (undone: number): WriteCommand => ({
  ...writeOf([]),
  operations: [{ type: 'undo', version: version(undone), overwrites: false, exposes: false }],
});

test('an undo is as much work as what it restores and what its checks read', () => {
  const state = open();
  const apply = (command: WriteCommand): number => {
    applyCommands(state, { ...command, undoBytes: 1_000_000 });
    return state.version;
  };
  const rowsOfUndo = (undone: number) => state.rowsOf(undo(undone));
  const mapHosts = (value: string) => {
    const leaves = Array.from({ length: 500 }, (_, i): Leaf => [`/10.0.${i >> 8}.${i & 255}/key`, value]);
    apply(write({ type: 'merge', tree: 'mapping', leaves }));
  };
  mapHosts('/old');
  expect(rowsOfUndo(apply(merge('/large', 500)))).toBe(Infinity);
  const leaves: Leaf[] = [
    ['/a', 'x'],
    ['/z', 'x'],
  ];
  expect(rowsOfUndo(apply(write({ type: 'merge', tree: 'data', leaves }))), 'it reads all between').toBe(
    Infinity,
  );
  expect(rowsOfUndo(apply(remove('/large')))).toBe(Infinity);
  expect(rowsOfUndo(apply(remove('/a')))).toBeLessThan(20);
  const small = apply(merge('/small', 1));
  expect(rowsOfUndo(small)).toBeLessThan(20);
  mapHosts('/new');
  expect(rowsOfUndo(small), 'it reads all mappings').toBe(Infinity);
});

test('the work of a write includes the rows of a branch for which the history has no answer', () => {
  const state = open();
  applyCommands(
    state,
    { type: 'setFeatureLevel', level: 10 },
    merge('/small', 8),
    merge('/large', 5 * MAX_ROWS),
  );
  const { version } = state;
  applyCommands(state, merge(`/${'x'.repeat(1000)}`, 1100));
  const rowsIf = (path: string) => {
    const preconditions = [{ type: 'unchangedSince', tree: 'data', path, version } as const];
    return state.rowsOf({ ...merge('/a', 1), preconditions });
  };
  expect(rowsIf('/small')).toBeLessThan(10);
  expect(rowsIf('/large')).toBe(Infinity);
});

test('entries that are large only together are applied in several turns of the event loop', async () => {
  const state = open();
  const entries = ['/a', '/b', '/c'].map((branch, i) => commandEntry(i + 2, merge(branch, 40)));
  expect(state.applyUpToLarge(entries).results).toHaveLength(2);
  let hasYielded = false;
  setImmediate(() => {
    hasYielded = true;
  });
  const { results } = await state.applyLarge(commandEntry(4, merge('/c', 40)));
  expect({ results, hasYielded }).toEqual({ results: [{ type: 'applied', version: 3 }], hasYielded: true });
});

test('a write is slow to decode if it has many values, but not if it has long ones', () => {
  const many = encodeCommand(merge('/a', 25_000));
  const long = encodeCommand(merge('/a', 10, 'x'.repeat(100_000)));
  const tagged = withTag(many, { origin: 1, serial: 1 });
  const truncated = long.subarray(0, 500_000);
  expect([many, tagged, long, truncated].map((bytes) => isSlowToDecode(bytes))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
