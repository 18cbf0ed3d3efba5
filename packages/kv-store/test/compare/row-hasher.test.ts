import { getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeOf } from '../../src/commands/command.ts';
import { RowHasher } from '../../src/compare/row-hasher.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, commandEntry, hashOf, put, temporaryDirectory } from '../support/fixtures.ts';

function open() {
  const file = join(temporaryDirectory(), 'state.db');
  const [state, hasher] = [StateMachine.open(file), new RowHasher()];
  onTestFinished(async () => {
    await hasher.stop();
    state.close();
  });
  applyCommands(state, { type: 'setFeatureLevel', level: 6 });
  return { file, state, hasher };
}

test('a comparison hashes the rows before its entry, while later entries are applied', async () => {
  const { file, state, hasher } = open();
  const priority = getPriority();
  const runs: unknown[] = [];
  state.beforeComparison = (comparison) => {
    const { pinned, result } = hasher.begin(file);
    runs.push(comparison, result);
    return pinned;
  };
  await hasher.prepare();
  const comparison = commandEntry(3, { type: 'compareRows', trusted: 300 });
  expect(state.applyUpToLarge([commandEntry(2, put('/a', '1')), comparison]).results).toHaveLength(1);
  const hash = hashOf(file);
  const { results, batch } = await state.applyLarge(comparison);
  applyCommands(state, put('/a', '2'));
  expect([results, batch.changes]).toEqual([[{ type: 'applied', version: 1 }], []]);
  expect(await Promise.all(runs)).toEqual([
    { index: 3, trusted: 300 },
    { type: 'hashed', hash },
  ]);
  expect(getPriority()).toBe(priority);
});

test('a comparison waits for a large preview that has begun during the hook', async () => {
  const { state } = open();
  let preview: Promise<unknown> | undefined;
  state.beforeComparison = async () => {
    const leaves = Array.from({ length: 10_001 }, (_, i) => [`/${i}`, ''] as const);
    preview = state.preview(writeOf([{ type: 'merge', tree: 'data', leaves }]));
  };
  await state.applyLarge(commandEntry(2, { type: 'compareRows', trusted: null }));
  expect(await preview).toMatchObject({ result: { type: 'applied' } });
  expect([state.applied.index, state.version]).toEqual([2, 0]);
});

test('a new run and a stop abort a run, a missing file is no damage, and the hasher can be used again', async () => {
  const { file, hasher } = open();
  const runs = [hasher.begin(file), hasher.begin(file)];
  const prepared = hasher.prepare();
  await hasher.stop();
  await Promise.all([prepared, ...runs.map(({ pinned }) => pinned)]);
  for (const { result } of runs) await expect(result).rejects.toThrow(/aborted/);
  const missing = hasher.begin(`${file}.missing`);
  await missing.pinned;
  await expect(missing.result).rejects.toMatchObject({ code: 'io' });
  expect(await hasher.begin(file).result).toEqual({ type: 'hashed', hash: hashOf(file) });
});
