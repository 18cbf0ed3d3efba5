import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { STATE_LIMITS } from '../../src/apply/command-applier.ts';
import { UndoSize } from '../../src/apply/undo/undo-size.ts';
import { type Operations, writeOf } from '../../src/commands/command.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, commandEntry, temporaryDirectory } from '../support/fixtures.ts';

const LIMITS = { ...STATE_LIMITS, history: { ...STATE_LIMITS.history, maxVersions: 4 } };
const write = (operations: Operations) => ({ ...writeOf(operations), time: 1 });
const put = (value: string) => write([{ type: 'merge', tree: 'data', leaves: [['/a', value]] }]);
const REMOVE = write([{ type: 'delete', tree: 'data', paths: ['/a'] }]);

function open() {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file, LIMITS);
  const reader = StateDatabase.open(file);
  onTestFinished(() => {
    reader.close();
    state.close();
  });
  applyCommands(state, { type: 'setFeatureLevel', level: 4 }, put('1'), put('2'));
  return { state, reader };
}

test('previews leave no trace, also in what later entries trim', async () => {
  const [tried, plain] = [open(), open()];
  for (let i = 0; i < 10; i += 1) {
    expect((await tried.state.preview(REMOVE)).changes).toMatchObject([{ path: '/a', after: null }]);
    for (const { state } of [tried, plain]) applyCommands(state, put(`v${i}`));
  }
  const [one, other] = [tried, plain].map(({ state, reader }) => ({
    bytes: state.bytes,
    history: reader.read((view) => view.history({ before: null, limit: 10 })),
  }));
  expect(one).toEqual(other);
});

test('an entry waits for the preview of a large undo, which has the state before it', async () => {
  const size = vi.spyOn(UndoSize.prototype, 'rowsOf').mockReturnValue(Infinity);
  onTestFinished(() => size.mockRestore());
  const { state, reader } = open();
  const previewing = state.preview(
    write([{ type: 'undo', version: state.version, overwrites: false, exposes: false }]),
  );
  const entry = commandEntry(state.applied.index + 1, put('3'));
  expect(state.applyUpToLarge([entry]).results).toEqual([]);
  const [preview, applied] = await Promise.all([previewing, state.applyLarge(entry)]);
  expect(preview.changes).toEqual([{ kind: 'data', path: '/a', before: '2', after: '1' }]);
  expect(applied.results).toEqual([{ type: 'applied', version: 3 }]);
  expect(reader.read((view) => view.value('data', '/a'))).toBe('3');
});
