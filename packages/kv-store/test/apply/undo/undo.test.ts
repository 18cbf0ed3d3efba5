import { join } from 'node:path';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { STATE_LIMITS, type StateLimits } from '../../../src/apply/command-applier.ts';
import {
  type ContentCommand,
  type UndoCommand,
  type WriteCommand,
  type WriteResult,
  writeOf,
} from '../../../src/commands/command.ts';
import type { Leaf } from '../../../src/commands/state-content.ts';
import { version } from '../../../src/commands/version.ts';
import { StateDatabase } from '../../../src/state/state-database.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import type { StateView } from '../../../src/state/state-view.ts';
import { bareEntry, dump, lookInto, openBoth, temporaryDirectory } from '../../support/fixtures.ts';

const merge = (...leaves: Leaf[]): ContentCommand => ({ type: 'merge', tree: 'data', leaves });
const remove = (...paths: string[]): ContentCommand => ({ type: 'delete', tree: 'data', paths });
const replace = (path: string, ...leaves: Leaf[]): ContentCommand => ({
  type: 'replace',
  tree: 'data',
  path,
  leaves,
});
const map = (path: string, target: string): ContentCommand => ({
  type: 'merge',
  tree: 'mapping',
  leaves: [[path, target]],
});
const allow = (host: string, path: string): ContentCommand => ({
  type: 'setRules',
  rules: [[host, [{ path, mode: 1 }]]],
});

const undo = (of: number, more: Partial<UndoCommand> = {}): WriteCommand =>
  writeOf([{ type: 'undo', version: version(of), overwrites: false, exposes: false, ...more }]);

function apply(state: StateMachine, ...writes: (WriteCommand | ContentCommand)[]): WriteResult[] {
  const next = state.applied.index + 1;
  const entries = writes.map((write, at) =>
    bareEntry(next + at, write.type === 'write' ? write : writeOf([write])),
  );
  return [...state.apply(entries).results];
}

function openWith(limits: Partial<StateLimits>): { readonly state: StateMachine; readonly file: string } {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file, { ...STATE_LIMITS, ...limits });
  onTestFinished(() => state.close());
  return { state, file };
}

const shown = (view: StateView) => view.leaves('data', '/');

/** A change that removes more than one row is large. */
const ALL_LARGE = { large: { rows: 1, bytes: 1e9, names: 1e9 } };

describe.each([
  ['row by row', {}],
  ['with a table of removed rows', ALL_LARGE],
])('an undo %s', (_, limits) => {
  test('restores a deletion that is too large for the history', () => {
    const { state, file } = openWith(limits);
    const leaves = Array.from({ length: 5000 }, (_, i): Leaf => [`/hosts/${i}/ip`, 'x'.repeat(240)]);
    apply(state, merge(...leaves));
    const before = lookInto(file, shown);
    expect(apply(state, remove('/'))).toEqual([{ type: 'applied', version: 2 }]);
    expect(lookInto(file, shown)).toEqual([]);
    // An undo that moves a table of rows back keeps nothing, so its result must say that it can't be undone.
    const isFinal = limits === ALL_LARGE || undefined;
    expect(apply(state, undo(2))).toEqual([{ type: 'applied', version: 3, isFinal }]);
    expect(lookInto(file, shown)).toEqual(before);
    expect(apply(state, undo(3))[0]?.type === 'applied').toBe(!isFinal);
  });

  test('restores replaced values, removes new ones, and hides values again', () => {
    const { state, file } = openWith(limits);
    apply(state, merge(['/a', 'own'], ['/a/b', '1'], ['/a/c', '2'], ['/a-b', '3'], ['/z', '4']));
    const before = dump(file);
    apply(state, replace('/a', ['/a/b', '1'], ['/a/d/e', '5']));
    expect(lookInto(file, shown)).toEqual([
      ['/a-b', '3'],
      ['/a/b', '1'],
      ['/a/d/e', '5'],
      ['/z', '4'],
    ]);
    apply(state, undo(2));
    expect(dump(file)).toMatchObject({ data: before.data, shown: before.shown });
    // Now undo the undo.
    apply(state, undo(3));
    expect(lookInto(file, shown)).toContainEqual(['/a/d/e', '5']);
    expect(lookInto(file, shown)).not.toContainEqual(['/a/c', '2']);
  });

  test('keeps later writes to other paths, and is refused if it would overwrite later writes', () => {
    const { state, file } = openWith(limits);
    apply(state, merge(['/app/a', '1'], ['/app/b', '2'], ['/app/c', '3'], ['/leaf', '4']));
    apply(state, remove('/app', '/leaf'));
    apply(state, merge(['/app/new', 'later'], ['/app-b', 'later']));
    const refusals = (later: ContentCommand, back: ContentCommand) => {
      apply(state, later);
      const [result] = apply(state, undo(2));
      apply(state, back);
      return result;
    };
    const inTheWay = (name: string) => ({
      type: 'undoRefused',
      obstacle: { type: 'overwrites', kind: 'data', name },
    });
    expect(refusals(merge(['/app/a', 'x']), remove('/app/a'))).toMatchObject(inTheWay('/app/a'));
    // A later leaf above or below a restored path is an obstacle.
    expect(refusals(merge(['/leaf/x', 'x']), remove('/leaf'))).toMatchObject(inTheWay('/leaf/x'));
    const own: ContentCommand = { type: 'deleteValue', tree: 'data', path: '/app' };
    expect(refusals(merge(['/app', 'x']), own)).toMatchObject(inTheWay('/app'));
    apply(state, merge(['/app/a', 'x']));
    expect(apply(state, undo(2, { overwrites: true }))).toMatchObject([{ type: 'applied' }]);
    expect(lookInto(file, shown)).toEqual([
      ['/app-b', 'later'],
      ['/app/a', '1'],
      ['/app/b', '2'],
      ['/app/c', '3'],
      ['/app/new', 'later'],
      ['/leaf', '4'],
    ]);
  });

  test('does not restore the value before a leaf that was removed later', () => {
    const { state } = openWith(limits);
    apply(state, merge(['/a', '1'], ['/b', '1'], ['/c', '1']));
    apply(state, replace('/', ['/a', '2']), remove('/a'));
    expect(apply(state, undo(2))).toMatchObject([
      { type: 'undoRefused', obstacle: { type: 'overwrites', kind: 'data', name: '/a' } },
    ]);
  });

  test('is refused if newer rules or mappings could show the restored data', () => {
    const { state } = openWith(limits);
    const data = merge(['/secret/a', '1'], ['/secret/b', '2'], ['/secret/c', '3']);
    apply(state, writeOf([data, map('/10.0.0.1/s', '/secret'), allow('10.0.0.1', '/public')]));
    apply(state, remove('/secret'));
    const undoAfter = (later: ContentCommand, back: ContentCommand) => {
      apply(state, later);
      const [result] = apply(state, undo(2));
      apply(state, back);
      return result?.type === 'undoRefused' ? result.obstacle : result?.type;
    };
    const free = (host: string): ContentCommand => ({ type: 'deleteRules', hosts: [host] });
    const exposes = (host: string) => ({ type: 'exposes', host });
    expect(undoAfter(allow('10.0.0.2', '/'), free('10.0.0.2'))).toEqual(exposes('10.0.0.2'));
    expect(undoAfter(allow('10.0.0.2', '/secret/*'), free('10.0.0.2'))).toEqual(exposes('10.0.0.2'));
    const unmap: ContentCommand = { type: 'delete', tree: 'mapping', paths: ['/10.0.0.3'] };
    expect(undoAfter(map('/10.0.0.3/x', '/secret/a'), unmap)).toEqual(exposes('10.0.0.3'));
    // A host without rules may read the targets of its mapping.
    expect(undoAfter(free('10.0.0.1'), allow('10.0.0.1', '/public'))).toEqual(exposes('10.0.0.1'));
    apply(state, allow('10.0.0.4', '/secrets'), map('/10.0.0.5/x', '/elsewhere'), allow('10.0.0.6', '/'));
    expect(apply(state, undo(2))).toMatchObject([{ obstacle: exposes('10.0.0.6') }]);
    expect(apply(state, undo(2, { exposes: true }))).toMatchObject([{ type: 'applied' }]);
  });

  test('restores data, rules and mappings in one version', () => {
    const { state, file } = openWith(limits);
    const mapped = ['/10.0.0.1/a', '/10.0.0.1/b', '/10.0.0.2/c'].map((path) => map(path, '/x'));
    apply(state, writeOf([merge(['/x', '1']), allow('10.0.0.1', '/x'), ...mapped]));
    const before = dump(file);
    const all: ContentCommand[] = [
      remove('/'),
      { type: 'delete', tree: 'mapping', paths: ['/'] },
      { type: 'deleteRules', hosts: ['10.0.0.1'] },
      allow('10.0.0.9', '/'),
    ];
    apply(state, writeOf(all), undo(2));
    const { data, mapping, rules } = before;
    expect(dump(file)).toMatchObject({ version: 3, data, mapping, rules });
  });
});

test('an undo is refused if an old mapping that was restored later could show the data', () => {
  const { state } = openWith({ large: { rows: 1, bytes: 1e9, names: 1e9 } });
  const mapped = ['/10.0.0.1/a', '/10.0.0.2/b', '/10.0.0.3/c'].map((path) => map(path, '/secret'));
  apply(state, writeOf([merge(['/secret', '1']), ...mapped]));
  apply(state, { type: 'delete', tree: 'mapping', paths: ['/'] }, remove('/secret'), undo(2));
  expect(apply(state, undo(3))).toMatchObject([{ obstacle: { type: 'exposes', host: '10.0.0.1' } }]);
});

test.each([
  ['at the first feature level', null],
  ['while the state was full', 0],
])('an undo is refused if it could show the data to a host that lost its rules %s', (_, undoBytes) => {
  const { state } = openWith({});
  apply(state, writeOf([merge(['/a', 'secret']), map('/10.0.0.1/a', '/a'), allow('10.0.0.1', '/public')]));
  apply(state, merge(['/a', 'harmless']));
  apply(state, { ...writeOf([{ type: 'deleteRules', hosts: ['10.0.0.1'] }]), undoBytes });
  expect(apply(state, undo(2))).toMatchObject([{ obstacle: { type: 'exposes', host: '10.0.0.1' } }]);
});

test('restored leaves count as changed for `unchangedSince`', () => {
  const { state } = openWith({ large: { rows: 1, bytes: 1e9, names: 1e9 } });
  apply(state, merge(['/a/b', '1'], ['/a/c', '1'], ['/a/d', '1']), remove('/a'), undo(2));
  const since = (at: number): WriteCommand =>
    writeOf([], {
      preconditions: [{ type: 'unchangedSince', tree: 'data', path: '/a/b', version: version(at) }],
    });
  expect(apply(state, since(1), since(3)).map(({ type }) => type)).toEqual(['preconditionFailed', 'applied']);
});

describe('a version that can be undone', () => {
  test('is marked in the history, and can be undone after the history has dropped it', () => {
    const history = { ...STATE_LIMITS.history, maxVersions: 4 };
    const { state, file } = openWith({ history });
    apply(state, merge(['/a', '1'], ['/b', '1']), remove('/a'));
    for (let at = 0; at < 20; at++) apply(state, merge(['/b', String(at)]));
    lookInto(file, (view) => {
      const page = { before: null, limit: 99 };
      expect(view.history(page).map(({ version, isUndoable }) => [version, isUndoable])).toContainEqual([
        22,
        true,
      ]);
      expect(view.history(page).map(({ version }) => version)).not.toContain(2);
      expect(view.undoableBeforeHistory(page)).toMatchObject([{ version: 2, isUndoable: true }]);
    });
    expect(apply(state, undo(1), undo(2))).toMatchObject([
      { type: 'undoRefused', obstacle: { type: 'notKept' } },
      { type: 'applied' },
    ]);
    expect(lookInto(file, (view) => view.value('data', '/a'))).toBe('1');
  });

  test('expires when the budget is used up: the oldest first, and its rows in small parts', () => {
    const kept = { maxVersions: 1000, purgedRows: 10 };
    const { state, file } = openWith({ kept });
    const leaves = (top: string) =>
      Array.from({ length: 100 }, (_, i): Leaf => [`${top}/${i}`, 'x'.repeat(68)]);
    const budget = { undoBytes: 25_000 };
    for (const top of ['/a', '/b', '/c']) {
      apply(state, { ...writeOf([merge(...leaves(top))]), ...budget });
      apply(state, { ...writeOf([remove(top)]), ...budget });
    }
    const keptRows = () => dump(file).tables.kept?.length ?? 0;
    expect(keptRows()).toBeLessThanOrEqual(200);
    const undoable = lookInto(file, (view) =>
      view.history({ before: null, limit: 9 }).filter(({ isUndoable }) => isUndoable),
    );
    expect(undoable.map(({ version }) => version)).toEqual([6, 5, 4, 3, 1]);
    expect(apply(state, undo(2), undo(4))).toMatchObject([
      { obstacle: { type: 'notKept' } },
      { type: 'applied', version: 7 },
    ]);
    // Expired rows do not count for the size of the state, whether they are removed yet or not.
    for (let at = 0; at < 40; at++) apply(state, merge(['/n', String(at)]));
    expect(dump(file).tables.undo).toHaveLength(2);
  });

  test('cannot be made with a budget of 0, and the result says so', () => {
    const { state, reader } = openBoth();
    apply(state, merge(['/a', '1'], ['/b', '1']));
    const full = { ...writeOf([remove('/a')]), undoBytes: 0 };
    expect(apply(state, full, undo(2))).toEqual([
      { type: 'applied', version: 2, isFinal: true },
      { type: 'undoRefused', version: 2, obstacle: { type: 'notKept' } },
    ]);
    const [newest] = reader.read((view) => view.history({ before: null, limit: 1 }));
    expect(newest).toMatchObject({ version: 2, changes: null, isUndoable: false });
  });

  test('cannot be made by a deletion that is larger than the budget, which keeps older versions', () => {
    const { state } = openBoth();
    const large = Array.from({ length: 20 }, (_, i): Leaf => [`/big/${i}`, 'x'.repeat(100_000)]);
    apply(state, merge(['/a', '1'], ...large), remove('/a'));
    const budget = { undoBytes: 1_500_000 };
    expect(apply(state, { ...writeOf([remove('/big')]), ...budget })).toMatchObject([{ isFinal: true }]);
    expect(apply(state, undo(3), undo(2))).toMatchObject([
      { obstacle: { type: 'notKept' } },
      { type: 'applied' },
    ]);
  });

  test('must exist', () => {
    const { state } = openBoth();
    apply(state, merge(['/a', '1']));
    expect(apply(state, undo(7), undo(1))).toMatchObject([
      { type: 'undoRefused', obstacle: { type: 'notKept' } },
      { type: 'applied', version: 2 },
    ]);
  });
});

test('a large change makes the same rows in a worker thread', async () => {
  const leaves = Array.from({ length: 300 }, (_, i): Leaf => [`/big/${i}`, String(i)]);
  const writes = [merge(...leaves, ['/a', '1']), remove('/big'), undo(2), merge(['/a', '2'])];
  const entries = writes.map((write, at) =>
    bareEntry(at + 1, write.type === 'write' ? write : writeOf([write])),
  );
  const large = { large: { rows: 100, bytes: 1e9, names: 1e9 } };
  const here = openWith(large);
  const expected = here.state.apply(entries);
  const there = openWith(large);
  const results: WriteResult[] = [];
  for (let at = 0; at < entries.length;) {
    const quick = there.state.applyUpToLarge(entries.slice(at));
    results.push(...quick.results);
    at += quick.results.length;
    const next = entries[at];
    if (next === undefined) continue;
    results.push(...(await there.state.applyLarge(next)).results);
    at += 1;
  }
  expect(results).toEqual(expected.results);
  expect(there.state.digest).toBe(here.state.digest);
  expect(dump(there.file)).toEqual(dump(here.file));
});

test('a state that is closed while a worker applies an entry has all of the entry or nothing', async () => {
  const { state, file } = openWith({});
  const leaves = Array.from({ length: 30_000 }, (_, i): Leaf => [`/big/${i}`, String(i)]);
  apply(state, merge(...leaves));
  const before = dump(file);
  const deletion = bareEntry(2, writeOf([remove('/big')]));
  const applying = state.applyLarge(deletion);
  expect(() => state.apply([deletion])).toThrow('cannot apply entries while a worker thread is writing');
  state.close();
  await expect(applying).rejects.toMatchObject({ name: 'AbortError' });
  const again = StateMachine.open(file);
  onTestFinished(() => again.close());
  if (again.applied.index === 1) {
    expect(dump(file)).toEqual(before);
    again.apply([deletion]);
  }
  expect(lookInto(file, shown)).toEqual([]);
  expect(apply(again, undo(2))).toMatchObject([{ type: 'applied' }]);
  expect(lookInto(file, shown)).toHaveLength(30_000);
});

/** Finds the rows whose `hidden` does not say whether there are rows below them. */
const WRONGLY_HIDDEN = ['data', 'mapping']
  .map(
    (tree) =>
      `SELECT path, hidden FROM ${tree} AS a WHERE hidden IS NOT (EXISTS (
         SELECT 1 FROM ${tree} AS b WHERE b.path > a.path || '/' AND b.path < a.path || '0'))`,
  )
  .join(' UNION ALL ');

const nearPath = fc.constantFrom('/a', '/a/b', '/a/b/c', '/a-b', '/a/d', '/e/f');
const nearLeaves = fc.array(fc.tuple(nearPath, fc.constantFrom('x', 'y', 'z')), { maxLength: 4 });
const nearWrite = fc.oneof(
  nearLeaves.map((leaves) => merge(...leaves)),
  fc
    .tuple(fc.oneof(nearPath, fc.constant('/')), nearLeaves)
    .map(([path, leaves]) => replace(path, ...leaves)),
  fc.array(fc.oneof(nearPath, fc.constant('/')), { maxLength: 3 }).map((paths) => remove(...paths)),
  nearPath.map((path): ContentCommand => ({ type: 'deleteValue', tree: 'data', path })),
);
/** Undoes the version that is `back` versions old. */
const nearUndo = fc.record({ back: fc.nat(5), overwrites: fc.boolean() });

test.each([
  ['row by row', {}],
  ['with tables of removed rows', { large: { rows: 0, bytes: 1e9, names: 1e9 } }],
  ['with both', { large: { rows: 1, bytes: 1e9, names: 1e9 } }],
  [
    'with a small budget',
    { large: { rows: 1, bytes: 1e9, names: 1e9 }, kept: { maxVersions: 3, purgedRows: 1 } },
  ],
])('an undo restores the old values, and changes nothing else: %s', async (_, limits) => {
  const undone = { applied: 0, refused: 0 };
  await fc.assert(
    fc.property(fc.array(fc.oneof(nearWrite, nearUndo), { minLength: 2, maxLength: 20 }), (steps) => {
      const { state, file } = openWith(limits);
      const reader = StateDatabase.open(file);
      const values = () => new Map(reader.read((view) => view.values('data', { after: null, limit: 99 })));
      const db = new Database(file, { readonly: true });
      const wronglyHidden = db.prepare(WRONGLY_HIDDEN);
      const versions = [values()];
      for (const step of steps) {
        const now = values();
        const leavesBefore = new Map(reader.read(shown));
        const of = 'type' in step ? 0 : Math.max(1, state.version - step.back);
        const write = 'type' in step ? writeOf([step]) : undo(of, { ...step, exposes: true });
        const { results, batch } = state.apply([bareEntry(state.applied.index + 1, write)]);
        // All changed leaves must be named. An undo in several parts may name others as well.
        const told = batch.changes.flatMap((change) => (change.type === 'data' ? change.paths : ['?']));
        const leavesAfter = new Map(reader.read(shown));
        const differing = [...new Set([...leavesBefore.keys(), ...leavesAfter.keys()])].filter(
          (path) => leavesBefore.get(path) !== leavesAfter.get(path),
        );
        if ('type' in step) expect([...told].sort()).toEqual(differing.sort());
        else expect(told).toEqual(expect.arrayContaining(differing));
        if (!('type' in step)) {
          const [result] = results;
          const [before, after] = [versions[of - 1] ?? new Map(), versions[of] ?? new Map()];
          const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
            (path) => before.get(path) !== after.get(path),
          );
          const expected = new Map(now);
          if (result?.type === 'applied') {
            undone.applied += 1;
            for (const path of changed) {
              if (!step.overwrites) expect(now.get(path)).toBe(after.get(path));
              if (before.has(path)) expected.set(path, before.get(path));
              else expected.delete(path);
            }
          } else undone.refused += 1;
          expect(values()).toEqual(new Map([...expected].sort(([a], [b]) => (a < b ? -1 : 1))));
        }
        if (state.version === versions.length) versions.push(values());
        expect(wronglyHidden.all()).toEqual([]);
      }
      db.close();
      reader.close();
      state.close();
    }),
    { numRuns: isLong ? 500 : 80 },
  );
  expect(Math.min(undone.applied, undone.refused)).toBeGreaterThan(5);
});
