import { join } from 'node:path';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { CommandApplier, STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import { decodePosition, type PositionRow, READ_POSITION } from '../../../src/apply/tables/position.ts';
import { type ContentCommand, type WriteCommand, writeOf } from '../../../src/commands/command.ts';
import type { Leaf } from '../../../src/commands/state-content.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { StateView } from '../../../src/state/state-view.ts';
import { CLIENT_MODE_SETTING, type PutHost } from '../../../src/vm/commands/registry.ts';
import { VmApplier } from '../../../src/vm/vm-applier.ts';
import { applyCommands, temporaryDirectory } from '../../support/fixtures.ts';

/** These change nothing, but a write with them is no registration, and fills no empty branch. */
const NO_SHORTCUT: ContentCommand[] = [
  { type: 'deleteValue', tree: 'data', path: '/none' },
  { type: 'deleteValue', tree: 'mapping', path: '/10.9.9.9/none' },
];
const TABLES = { data: 1, mapping: 1, rules: 1, registry: '1, 2', history: 1, kept: '1, 2, 3', undo: 1 };
/** The history holds the old values of one host only. */
const TIGHT = { ...STATE_LIMITS, history: { ...STATE_LIMITS.history, maxVersionBytes: 300 } };

const is = fc.constant;
const maybe = <T>(part: fc.Arbitrary<T>) => fc.option(part, { nil: undefined, freq: 2 });
const rarely = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: usual, weight: 12 }, rare);
const name = fc.nat(30).map((n) => `h${n}`);
const address = fc.tuple(fc.nat(40), fc.constantFrom('', '@red')).map(([n, at]) => `10.0.0.${n}${at}`);
const target = fc.oneof(
  name.map((one) => `/nodes/${one}`),
  fc.constantFrom('/seed', '["/a","/b"]'),
);
const key = rarely(fc.constantFrom('/node', '/y', '/y/z', '/\u{10000}', '/\uffff'), is('/cloud-init'));
const rules = fc.subarray([{ path: '/', mode: 1 } as const, { path: '/a', mode: 0 } as const]);
const putHost = fc.record({
  type: is('putHost'),
  name,
  creates: rarely(is(true), is(false)),
  takesOver: rarely(is(false), is(true)),
  addresses: fc.option(fc.uniqueArray(address, { maxLength: 2 }), { nil: undefined }),
  mapping: maybe(fc.array(fc.tuple(key, target), { maxLength: 3 })),
  rules: maybe(fc.option(rules)),
  files: maybe(fc.subarray([['user-data', 'AA=='] as const])),
  instanceId: maybe(name),
  tenant: maybe(name),
  texts: maybe(fc.array(fc.tuple(name, fc.constantFrom('', 'x')), { maxLength: 2 })),
  networks: maybe(fc.subarray(['default', 'red'])),
  identity: rarely(is(undefined), is({ audiences: ['vault'], claims: [] })),
  session: maybe(fc.constantFrom('required', null)),
});
const leavesBelow = (path: string) =>
  fc
    .array(fc.tuple(rarely(fc.constantFrom('/a', '/a/b', '/c', '/d/e'), is('')), fc.constantFrom('1', '2')), {
      maxLength: 4,
    })
    .map((leaves) => leaves.map(([below, value]): Leaf => [path + below, value]));
const dataAt = (path: string): fc.Arbitrary<ContentCommand> =>
  fc.oneof(
    fc.record({ type: is('merge'), tree: is('data'), leaves: leavesBelow(path) }),
    fc.record({ type: is('replace'), tree: is('data'), path: is(path), leaves: leavesBelow(path) }),
  );
const otherData = fc
  .oneof(
    name.map((one) => `/nodes/${one}`),
    is('/nodes'),
  )
  .chain(dataAt);
const registration = fc
  .array(
    putHost.chain((put) =>
      fc.tuple(is(put), fc.array(rarely(dataAt(`/nodes/${put.name}`), otherData), { maxLength: 1 })),
    ),
    { minLength: 1, maxLength: 3 },
  )
  .map((hosts) => hosts.flat(2));
const other: fc.Arbitrary<ContentCommand> = fc.oneof(
  otherData,
  fc.record({ type: is('deleteHost'), name }),
  fc.record({ type: is('setRules'), rules: fc.tuple(fc.tuple(address, rules)) }),
  fc.tuple(address, target).map(([client, to]) => merge('mapping', `/${client}/node`, to)),
  address.map(
    (client) => ({ type: 'setSettings', settings: [[CLIENT_MODE_SETTING + client, 'off']] }) as const,
  ),
);
const step = fc.record({
  operations: fc.oneof({ arbitrary: registration, weight: 2 }, fc.tuple(other)),
  undoBytes: rarely(is(1e9), fc.constantFrom(0, 200)),
  isByAdmin: fc.boolean(),
});

function merge(tree: 'data' | 'mapping', path: string, value: string): ContentCommand {
  return { type: 'merge', tree, leaves: [[path, value]] };
}

const inAnyOrder = (list: Iterable<unknown>) =>
  [...list].flatMap((one) => (one === undefined ? [] : JSON.stringify(one))).sort();

/** Applies a write, and rolls it back. Returns all that it did. */
function tryOut(db: Database.Database, commands: CommandApplier, write: WriteCommand) {
  const before = decodePosition(db.prepare<[], PositionRow>(READ_POSITION).raw().get() as PositionRow);
  const reset = commands.mark();
  db.exec('BEGIN');
  const { result, changes, updates } = commands.apply(write, before);
  const rows = Object.entries(TABLES).map(([table, key]) =>
    db.prepare(`SELECT * FROM ${table} ORDER BY ${key}`).raw().all(),
  );
  db.exec('ROLLBACK');
  reset();
  return JSON.stringify({ result, changes, updates, rows }, null, 1);
}

test.for([3, 4])(
  'at level %i, a registration has the rows, preview and access of a write without its shortcuts',
  async (level) => {
    const seen = { planned: 0, refused: 0 };
    const steps = fc.array(step, { minLength: 15, maxLength: 20 });
    const property = fc.property(steps, fc.boolean(), (steps, isTight) => {
      const [file, limits] = [join(temporaryDirectory(), 'state.db'), isTight ? TIGHT : STATE_LIMITS];
      const state = StateMachine.open(file, limits);
      const db = new Database(file);
      const effects = new StateView(db, () => true).effects();
      applyCommands(
        state,
        { type: 'setFeatureLevel', level },
        merge('data', '/seed/meta-data/instance-id', 'i'),
      );
      for (const { operations, undoBytes, isByAdmin } of steps) {
        const quick = { ...writeOf(operations), time: 1, undoBytes, ...(isByAdmin && { isByAdmin }) };
        const full = { ...quick, operations: [...operations, ...NO_SHORTCUT] };
        const commands = new CommandApplier(db, limits, new VmApplier(db, limits.large));
        expect(tryOut(db, commands, quick)).toBe(tryOut(db, commands, full));

        const [planned, tried] = [state.previewHere(quick), state.previewHere(full)];
        const [one, other] = [planned, tried].map((preview) => ({
          ...preview,
          changes: isTight ? inAnyOrder(preview.changes) : preview.changes,
          access: inAnyOrder(preview.access),
        }));
        expect(one).toEqual(other);
        const brief = state.previewHere(quick, { isBrief: true });
        seen.planned += Number(brief.changes.length < planned.changes.length);
        seen.refused += Number(tried.result.type !== 'applied');

        applyCommands(state, quick);
        if (state.version > tried.version)
          expect(inAnyOrder(effects.accessChangesBy(operations, state.version))).toEqual(other?.access);
      }
      db.close();
      state.close();
    });
    await fc.assert(property, { numRuns: isLong ? 100 : 7 });
    expect(seen.planned).toBeGreaterThan(10);
    expect(seen.refused).toBeGreaterThan(10);
  },
);

test.for([
  { limit: 'changes', values: 10_050, length: 1 },
  { limit: 'characters', values: 6, length: 1024 * 1024 },
])('the planned preview of a registration ends at the limit of $limit', ({ values, length }) => {
  const state = StateMachine.open(join(temporaryDirectory(), 'state.db'));
  applyCommands(state, { type: 'setFeatureLevel', level: 4 });
  const leaves = Array.from({ length: values }, (_, i): Leaf => [`/nodes/a/${i}`, 'x'.repeat(length)]);
  const operations: ContentCommand[] = [
    { type: 'putHost', name: 'a', creates: true, takesOver: false, addresses: ['10.0.0.1'] },
    { type: 'merge', tree: 'data', leaves },
  ];
  const [quick, full] = [operations, [...operations, ...NO_SHORTCUT]].map((one) =>
    state.previewHere(writeOf(one)),
  );
  expect(state.previewHere(writeOf(operations), { isBrief: true }).changes).toEqual([]);
  state.close();
  expect(full?.isTruncated).toBe(true);
  expect(JSON.stringify(quick) === JSON.stringify(full)).toBe(true);
});

test.for<Partial<PutHost>>([
  { addresses: ['10.0.0.1'], takesOver: true },
  { addresses: ['10.0.0.2'], mapping: [['/cloud-init', '/seed']] },
  { addresses: ['10.0.0.2'], mapping: [] },
])('a new host with %j has the rows and the preview of a write without its shortcuts', (parts) => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  const put: PutHost = {
    type: 'putHost',
    name: 'a',
    creates: true,
    takesOver: false,
    addresses: ['10.0.0.1'],
  };
  applyCommands(
    state,
    { type: 'setFeatureLevel', level: 4 },
    put,
    merge('data', '/seed/meta-data/instance-id', 'i'),
  );
  const db = new Database(file);
  const [quick, full] = [[], NO_SHORTCUT].map((more) => {
    const write = writeOf([{ ...put, name: 'b', ...parts }, ...more]);
    return [
      tryOut(db, new CommandApplier(db, STATE_LIMITS, new VmApplier(db, STATE_LIMITS.large)), write),
      state.previewHere(write),
    ];
  });
  db.close();
  state.close();
  expect(quick).toEqual(full);
});
