import { expect, test } from 'vitest';
import { writeOf } from '../../../src/commands/command.ts';
import type { Setting } from '../../../src/commands/state-content.ts';
import { UNVERSIONED_SETTING } from '../../../src/commands/state-content.ts';
import { applyCommands, openBoth } from '../../support/fixtures.ts';

const FLAG: Setting = [`${UNVERSIONED_SETTING}heard/hv1`, '1'];
const OTHER: Setting = ['other', '1'];

test.each([
  ['alone make no version', 7, [[FLAG]], 0],
  ['make one below feature level 7', 6, [[FLAG]], 1],
  ['make one with another setting', 7, [[FLAG, OTHER]], 1],
  ['make one with another operation', 7, [[FLAG], [OTHER]], 1],
])('gateway flags %s', (_, level, lists, version) => {
  const { state, reader } = openBoth();
  const write = writeOf(lists.map((settings) => ({ type: 'setSettings', settings })));
  applyCommands(state, { type: 'setFeatureLevel', level }, { ...write, time: 1 });
  expect([state.version, reader.read((view) => view.setting(FLAG[0]))]).toEqual([version, '1']);
});

test('a write can depend on the value of a setting, from feature level 8 on', () => {
  const { state, reader } = openBoth();
  const swap = (value: string, next: string) => ({
    ...writeOf([{ type: 'setSettings', settings: [['a/b', next]] }], {
      preconditions: [{ type: 'equals', tree: 'setting', path: '/a/b', value }],
    }),
    time: 1,
  });
  applyCommands(
    state,
    { type: 'setFeatureLevel', level: 8 },
    swap('', '1'),
    swap('1', '2'),
    swap('', '3'),
    swap('1', '4'),
  );
  expect([state.version, reader.read((view) => view.setting('a/b'))]).toEqual([2, '2']);
});
