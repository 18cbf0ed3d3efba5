import { expect, test } from 'vitest';
import { type ContentCommand, writeOf } from '../../src/commands/command.ts';
import { decodeCommand, encodeCommand, stampWrite } from '../../src/commands/command-codec.ts';
import { STANDALONE_LEVEL } from '../../src/commands/feature-level.ts';
import { withTag } from '../../src/commands/tag.ts';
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

test.for([false, true])(
  'a command that was decoded before its stamp gets that stamp, with a tag: %s',
  (hasTag) => {
    const { state } = openBoth();
    const bytes = encodeCommand(writeOf([put('/a', '1')]));
    const decoded = decodeCommand(bytes);
    stampWrite(bytes, { time: 1234, undoBytes: 0 });
    const data = hasTag ? withTag(bytes, { origin: 1, serial: 2 }) : bytes;
    const removal = encodeCommand(writeOf([{ type: 'delete', tree: 'data', paths: ['/a'] }]));
    const decodedRemoval = decodeCommand(removal);
    stampWrite(removal, { time: 1, undoBytes: 0 });
    const entries = [data, removal].map((data, i) => entry(i + 1, { type: 'command', data }));
    const { results } = state.applyUpToLarge(entries, ({ index }) =>
      index === 1 ? decoded : decodedRemoval,
    );
    expect(state.time).toBe(1234);
    expect(results[1], 'no old value is kept').toEqual({ type: 'applied', version: 2, isFinal: true });
  },
);
