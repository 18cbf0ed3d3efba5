import { expect, test } from 'vitest';
import { type ContentCommand, writeOf } from '../../src/commands/command.ts';
import { encodeCommand } from '../../src/commands/command-codec.ts';
import { STANDALONE_LEVEL } from '../../src/commands/feature-level.ts';
import type { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, entry, openBoth, put } from '../support/fixtures.ts';

function applyNewWrite(state: StateMachine, command: ContentCommand) {
  const data = encodeCommand(writeOf([command]));
  return state.apply([entry(state.applied.index + 1, { type: 'command', data })]);
}

test('the first write to a state without a cluster raises the level, and is applied by its rules', () => {
  const { state, reader } = openBoth();
  const { results } = applyNewWrite(state, { type: 'putHost', name: 'a', creates: true, takesOver: false });
  expect(results).toEqual([{ type: 'applied', version: 1 }]);
  expect(reader.read((view) => [view.featureLevel(), view.registry().host('a')])).toEqual([
    STANDALONE_LEVEL,
    expect.objectContaining({ addresses: [] }),
  ]);
});

test('that write also creates the hosts of existing mappings, and tells the readers', () => {
  const { state, reader } = openBoth();
  applyCommands(state, { type: 'merge', tree: 'mapping', leaves: [['/10.0.0.1/node', '/nodes/a']] });
  expect(state.featureLevel).toBe(1);
  const { batch } = applyNewWrite(state, put('/a', '1'));
  expect(batch.changes[0]).toEqual({ type: 'reset', version: 1 });
  expect(reader.read((view) => view.registry().binding('10.0.0.1')?.host)).toBe('a');
});

test('a write in a stored log of level 8, which has the same format, leaves the level alone', () => {
  const { state } = openBoth();
  applyCommands(state, { type: 'setFeatureLevel', level: 8 });
  applyNewWrite(state, put('/a', '1'));
  expect(state.featureLevel).toBe(8);
});
