import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { HOLD_SETTING } from '../../src/commands/admin.ts';
import { writeOf } from '../../src/commands/command.ts';
import { ROW_CHECKSUMS_LEVEL } from '../../src/commands/feature-level.ts';
import { hashState } from '../../src/compare/row-hash.ts';
import { buildSnapshot } from '../../src/snapshots/build-snapshot.ts';
import type { SalvageFinding } from '../../src/snapshots/salvage.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, hashOf, lookInto, put, temporaryDirectory } from '../support/fixtures.ts';

function salvaged(damage: string) {
  const [stateFile, to] = [join(temporaryDirectory(), 'state.db'), join(temporaryDirectory(), 'copy.db')];
  const state = StateMachine.open(stateFile);
  applyCommands(
    state,
    { type: 'setFeatureLevel', level: ROW_CHECKSUMS_LEVEL },
    ...[put('/key-1', 'größe'), put('/key-2', 'old'), put('/old', 'secret')],
    { type: 'putHost', name: 'web', creates: true, takesOver: false, addresses: ['10.0.0.5'] },
    { type: 'merge', tree: 'mapping', leaves: [['/10.0.0.6/all', '/']] },
    { type: 'setRules', rules: [['10.0.0.6', [{ path: '/key-1', mode: 0 }]]] },
    { type: 'setSettings', settings: [['name', 'value']] },
    {
      ...writeOf([{ type: 'delete', tree: 'data', paths: ['/old'] }]),
      time: 1_700_000_000_000,
      undoBytes: 1e9,
    },
  );
  state.close();
  const intact = hashOf(stateFile);
  const db = new Database(stateFile);
  db.exec(damage).close();
  const findings: SalvageFinding[] = [];
  buildSnapshot({ stateFile, to, cluster: null, salvages: true, onFinding: (one) => findings.push(one) });
  StateMachine.open(to).close();
  const hold = lookInto(to, (view) => view.setting(HOLD_SETTING));
  return { to, intact, findings, hold, types: findings.map(({ type }) => type) };
}

test.for([
  ["UPDATE data SET value = 'olt' WHERE path = '/key-2'", 'data', ['/key-2']],
  ["UPDATE data SET value = CAST(x'ef6c64' AS TEXT) WHERE path = '/key-2'", 'data', ['/key-2']],
  ["UPDATE data SET path = '/key-3' WHERE path = '/key-1'", 'data', ['/key-1']],
  ["UPDATE data SET hidden = 1 WHERE path = '/key-1'", 'data', ['/key-1']],
  ["UPDATE rules SET rules = replace(rules, ',0', ',1')", 'rules', ['10.0.0.6']],
  ["UPDATE registry SET kind = 'hosu' WHERE kind = 'host'", 'registry', ['host', 'web']],
  [
    "UPDATE settings SET checksum = (checksum | 256) - (checksum & 256) WHERE name = 'name'",
    'settings',
    ['name'],
  ],
  ['UPDATE state SET history_start = history_start + 1024', 'state', [1]],
] as const)('one flipped bit is corrected: %s', ([damage, table, key]) => {
  const { to, intact, findings } = salvaged(damage);
  expect(findings).toEqual([{ type: 'corrected', table, key }]);
  expect(hashOf(to)).toBe(intact);
});

test('a lost value is left out, a lost grant is closed, and the copy needs a confirmation', () => {
  const { to, types, hold } = salvaged(`UPDATE data SET value = 'wrong' WHERE path = '/key-2';
    UPDATE rules SET rules = '[]'; UPDATE mapping SET value = '/key-1' WHERE value = '/'`);
  expect(types).toEqual(['lost', 'lost', 'lost', 'held']);
  expect(JSON.parse(hold ?? '')).toEqual({
    version: expect.any(Number),
    last_write: '2023-11-14T22:13:20Z',
    salvaged: true,
  });
  expect(
    lookInto(to, (view) => [
      view.leaves('data', '/'),
      view.leaves('mapping', '/10.0.0.6'),
      view.rules('10.0.0.6'),
    ]),
  ).toEqual([[['/key-1', 'größe']], [['/10.0.0.6/all', '/lost-in-salvage']], [{ path: '/', mode: 0 }]]);
  expect(hashState(to).type).toBe('hashed');
});

test('a copy that may lack rows needs a confirmation', () => {
  const { types, hold } = salvaged('DELETE FROM rules');
  expect([types, typeof hold]).toEqual([['rowsMissing', 'held'], 'string']);
});

test.for(["UPDATE kept SET before = 'wrong'", "UPDATE undo SET author = 'wrong'"])(
  'an undo restores no lost value, and guests are served: %s',
  (damage) => {
    const { to, hold } = salvaged(
      `${damage}; UPDATE history SET changes = 'wrong'; UPDATE requests SET time = 777`,
    );
    expect(hold).toBeUndefined();
    const [last] = lookInto(to, (view) => view.history({ before: null, limit: 1 }));
    expect(last).toMatchObject({ changes: null, isUndoable: false });
    const state = StateMachine.open(to);
    onTestFinished(() => state.close());
    applyCommands(state, put('/later', 'write'));
    expect(hashState(to).type).toBe('hashed');
  },
);

test.for(["UPDATE settings SET value = 'wrong'", "UPDATE registry SET value = '{}' WHERE kind = 'host'"])(
  'the salvage fails if the state cannot do without a row: %s',
  (damage) => expect(() => salvaged(damage)).toThrow('cannot be corrected'),
);
