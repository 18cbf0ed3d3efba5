import { expect, test } from 'vitest';
import { applyCommands, openBoth, put } from '../support/fixtures.ts';

test('a renewal gives nodes that have drifted apart one version, which neither has used', () => {
  const nodes = [openBoth(), openBoth()];
  const before = nodes.map(({ state }, node) => {
    applyCommands(state, { type: 'setFeatureLevel', level: 7 });
    // Only on the second node does each write change something.
    for (let write = 0; write < 5; write += 1) applyCommands(state, put('/a', String(node * write)));
    return state.version;
  });
  expect(before).toEqual([1, 5]);
  for (const { state, reader } of nodes) {
    const { changes } = applyCommands(state, { type: 'renewVersion' }).batch;
    expect(changes).toEqual([{ type: 'reset', version: 7 }]);
    expect(reader.read((view) => view.version())).toBe(7);
  }
});
