import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { STATE_LIMITS } from '../../src/apply/command-applier.ts';
import type { PriorValue } from '../../src/apply/history/history-changes.ts';
import { KeptWriter } from '../../src/apply/history/kept-values.ts';
import { PriorValues } from '../../src/apply/history/prior-values.ts';
import { MAX_LOOK_BACK_VERSIONS } from '../../src/apply/preconditions.ts';
import {
  type ContentCommand,
  type Precondition,
  type WriteCommand,
  type WriteResult,
  writeOf,
} from '../../src/commands/command.ts';
import type { Setting, TreeName } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { bareEntry, dump, lookInto, openBoth, temporaryDirectory } from '../support/fixtures.ts';

const set = (path: string, value = 'x'): ContentCommand => ({
  type: 'merge',
  tree: 'data',
  leaves: [[path, value]],
});
const remove = (path: string): ContentCommand => ({ type: 'delete', tree: 'data', paths: [path] });

function apply(state: StateMachine, ...writes: WriteCommand[]): WriteResult[] {
  const next = state.applied.index + 1;
  return [...state.apply(writes.map((write, at) => bareEntry(next + at, write))).results];
}

function only(results: readonly WriteResult[]): WriteResult {
  return results[0] ?? expect.unreachable();
}

const since = (path: string, at: number): Precondition => ({
  type: 'unchangedSince',
  tree: 'data',
  path,
  version: version(at),
});

describe('settings', () => {
  const settings = (...pairs: Setting[]): ContentCommand => ({ type: 'setSettings', settings: pairs });

  test('are a version that concerns no path and that an undo does not restore', () => {
    const { state, reader } = openBoth();
    const write = writeOf([settings(['a/1', 'x'], ['a/2', 'y'], ['b', 'z'])], { author: 'me' });
    const { batch } = state.apply([bareEntry(1, write)]);
    expect(batch.changes).toEqual([{ type: 'settings', version: 1 }]);
    expect(reader.read((view) => [view.setting('a/1'), view.setting('c'), view.settings('a/')])).toEqual([
      'x',
      undefined,
      [
        ['a/1', 'x'],
        ['a/2', 'y'],
      ],
    ]);
    expect(reader.read((view) => view.history({ before: null, limit: 9 }))).toMatchObject([
      { version: 1, author: 'me', changes: [] },
    ]);
  });

  test('an empty value removes one, and the same value changes nothing', () => {
    const { state, reader } = openBoth();
    apply(state, writeOf([settings(['a', 'x'])]), writeOf([settings(['a', 'x'])]));
    expect(state.version).toBe(1);
    apply(state, writeOf([settings(['a', ''], ['b', ''])]));
    expect(reader.read((view) => [view.version(), view.settings('')])).toEqual([2, []]);
  });
});

describe('several operations', () => {
  test('are one version, one history entry, and one change for each kind', () => {
    const { state, reader } = openBoth();
    const operations: ContentCommand[] = [
      set('/a', '1'),
      { type: 'merge', tree: 'mapping', leaves: [['/10.0.0.1/node', '/a']] },
      { type: 'setRules', rules: [['10.0.0.1', [{ path: '/', mode: 1 }]]] },
      set('/b', '2'),
      remove('/a'),
    ];
    const { batch } = state.apply([bareEntry(1, { ...writeOf(operations, { author: 'me' }), time: 7 })]);
    expect(batch.changes).toEqual([
      { type: 'data', version: 1, paths: ['/b'], appeared: 1 },
      { type: 'mapping', version: 1, hosts: ['10.0.0.1'] },
      { type: 'rules', version: 1, hosts: ['10.0.0.1'] },
    ]);
    expect(reader.read((view) => view.history({ before: null, limit: 9 }))).toEqual([
      {
        version: 1,
        time: 7,
        author: 'me',
        changes: [
          { kind: 'data', path: '/b', before: null },
          { kind: 'mapping', path: '/10.0.0.1/node', before: null },
          { kind: 'rules', path: '10.0.0.1', before: null },
        ],
        isUndoable: true,
      },
    ]);
  });

  test('are not applied if a precondition fails, and the result has its index', () => {
    const { state, reader } = openBoth();
    const preconditions: Precondition[] = [
      { type: 'absent', tree: 'data', path: '/a' },
      { type: 'present', tree: 'mapping', path: '/1' },
    ];
    const write = writeOf([remove('/'), set('/a')], { preconditions, idempotencyKey: 'k' });
    expect(apply(state, write)).toEqual([{ type: 'preconditionFailed', version: 0, precondition: 1 }]);
    expect(reader.read((view) => [view.version(), view.leaves('data', '/')])).toEqual([0, []]);
    // A refused request is not remembered, as it may succeed later.
    apply(state, writeOf([{ type: 'merge', tree: 'mapping', leaves: [['/1/a', '/a']] }]));
    expect(apply(state, write)).toEqual([{ type: 'applied', version: 2 }]);
  });

  test('that change nothing make no version and no history, but their key is remembered', () => {
    const { state, reader } = openBoth();
    const write = writeOf([remove('/none'), set('/a')], { idempotencyKey: 'k' });
    const nothing = writeOf([remove('/none')], { idempotencyKey: 'other' });
    expect(apply(state, nothing, write, nothing, write)).toEqual([
      { type: 'applied', version: 0 },
      { type: 'applied', version: 1 },
      { type: 'repeated', version: 0 },
      { type: 'repeated', version: 1 },
    ]);
    expect(reader.read((view) => view.history({ before: null, limit: 9 }))).toHaveLength(1);
  });
});

describe('operations of one write that reverse each other', () => {
  const rules: ContentCommand = { type: 'setRules', rules: [['10.0.0.1', [{ path: '/', mode: 1 }]]] };
  const noRules: ContentCommand = { type: 'deleteRules', hosts: ['10.0.0.1'] };

  test.each<[string, ContentCommand[]]>([
    ['a new value that is removed', [set('/new'), remove('/new')]],
    ['a value that is set to another and back', [set('/a', 'other'), set('/a')]],
    ['a tree that is deleted and set again', [remove('/t'), set('/t/1'), set('/t'), set('/t/2')]],
    ['a leaf that is hidden and appears again', [set('/a/child'), remove('/a/child')]],
    [
      'a hidden value that is removed and set again',
      [{ type: 'deleteValue', tree: 'data', path: '/t' }, set('/t')],
    ],
    ['new rules that are removed', [rules, noRules]],
  ])('are no change: %s', (_, operations) => {
    const { state, reader } = openBoth();
    apply(state, writeOf(['/a', '/t', '/t/1', '/t/2'].map((path) => set(path))));
    const rows = () =>
      reader.read((view) => [view.values('data', { after: null, limit: 9 }), [...view.eachRules()]]);
    const before = rows();
    const { batch, results } = state.apply([bareEntry(2, writeOf(operations))]);
    expect([results, batch.changes]).toEqual([[{ type: 'applied', version: 1 }], []]);
    expect(rows()).toEqual(before);
    const guards = ['/a', '/t', '/t/1', '/'].map((path) => writeOf([], { preconditions: [since(path, 1)] }));
    expect(apply(state, ...guards).map(({ type }) => type)).toEqual(guards.map(() => 'applied'));
    expect(reader.read((view) => view.history({ before: null, limit: 9 }))).toHaveLength(1);
  });

  test('are left out of a larger change, and their rows keep their versions', () => {
    const { state, reader } = openBoth();
    apply(state, writeOf([set('/a'), set('/t/1')]));
    const operations = [set('/a', 'y'), remove('/t'), set('/b'), set('/a'), set('/t/1'), set('/t/2')];
    const { batch } = state.apply([bareEntry(2, writeOf(operations))]);
    expect(batch.changes).toEqual([{ type: 'data', version: 2, paths: ['/b', '/t/2'], appeared: 2 }]);
    const [newest] = reader.read((view) => view.history({ before: null, limit: 1 }));
    expect(newest?.changes?.map(({ path }) => path)).toEqual(['/b', '/t/2']);
    const guards = ['/a', '/t/1', '/t'].map((path) => writeOf([], { preconditions: [since(path, 1)] }));
    expect(apply(state, ...guards).map(({ type }) => type)).toEqual([
      'applied',
      'applied',
      'preconditionFailed',
    ]);
  });

  test('are no change either if they are too large for the history', () => {
    const { state } = openBoth();
    const leaves = Array.from({ length: 2000 }, (_, i) => [`/big/${i}`, 'x'.repeat(1000)] as const);
    const fill: ContentCommand = { type: 'merge', tree: 'data', leaves };
    expect(apply(state, writeOf([fill]), writeOf([remove('/big'), fill]))).toEqual([
      { type: 'applied', version: 1 },
      { type: 'applied', version: 1 },
    ]);
  });
});

describe('an idempotency key', () => {
  test('belongs to one request, even if another client repeats it', () => {
    const { state } = openBoth();
    const write = writeOf([set('/a', '1')], { idempotencyKey: 'k', author: 'one' });
    const other = writeOf([set('/a', '2')], { idempotencyKey: 'k', author: 'one' });
    const guarded = writeOf([set('/a', '1')], { idempotencyKey: 'k', preconditions: [since('/', 0)] });
    const results = apply(state, write, other, { ...write, author: 'two', time: 5 }, guarded);
    expect(results.map(({ type }) => type)).toEqual(['applied', 'keyReused', 'repeated', 'keyReused']);
    expect(state.version).toBe(1);
  });

  test('expires after a number of later requests', () => {
    const file = join(temporaryDirectory(), 'state.db');
    const requests = { ...STATE_LIMITS.requests, maxRequests: 128 };
    const state = StateMachine.open(file, { ...STATE_LIMITS, requests });
    onTestFinished(() => state.close());
    const write = (at: number) => writeOf([set('/n', String(at))], { idempotencyKey: `k${at}` });
    apply(state, ...Array.from({ length: 512 }, (_, at) => write(at)));
    const { bytes } = state;
    expect(only(apply(state, write(511)))).toEqual({ type: 'repeated', version: 512 });
    expect(only(apply(state, write(449)))).toMatchObject({ type: 'repeated' });
    expect(only(apply(state, write(400)))).toMatchObject({ type: 'applied' });
    state.close();
    expect(dump(file).tables.requests?.length).toBeLessThanOrEqual(128);
    const again = StateMachine.open(file, { ...STATE_LIMITS, requests });
    onTestFinished(() => again.close());
    // The size of old requests and versions is counted correctly.
    expect(Math.abs(again.bytes - bytes)).toBeLessThan(3 * 4096);
  });
});

test('the root of an empty tree is both present and absent', () => {
  const { state } = openBoth();
  const holding = (tree: TreeName, path: string) =>
    (['present', 'absent'] as const).filter((type) => {
      const [result] = apply(state, writeOf([], { preconditions: [{ type, tree, path }] }));
      return result?.type === 'applied';
    });
  expect([holding('data', '/'), holding('mapping', '/')]).toEqual([
    ['present', 'absent'],
    ['present', 'absent'],
  ]);
  expect(holding('data', '/a')).toEqual(['absent']);
  apply(state, writeOf([set('/a')]));
  expect([holding('data', '/'), holding('data', '/a')]).toEqual([['present'], ['present']]);
});

describe('unchangedSince', () => {
  test('fails after a child was added and removed, and for a value that was hidden at the version', () => {
    const { state } = openBoth();
    apply(state, writeOf([set('/a')]), writeOf([set('/a/b')]), writeOf([remove('/a/b')]));
    const holds = (path: string, at: number) =>
      only(apply(state, writeOf([], { preconditions: [since(path, at)] }))).type === 'applied';
    expect([1, 2, 3].map((at) => holds('/a', at))).toEqual([false, false, true]);
    expect([1, 2, 3].map((at) => holds('/', at))).toEqual([false, false, true]);
    expect(holds('/none', 3)).toBe(false);
  });

  test('holds for the root of an empty tree that has not changed', () => {
    const { state } = openBoth();
    const holdsAt = (tree: TreeName, ...versions: number[]) =>
      versions.map((at) => {
        const preconditions: Precondition[] = [{ ...since('/', at), tree }];
        return only(apply(state, writeOf([], { preconditions }))).type === 'applied';
      });
    expect(holdsAt('data', 0)).toEqual([true]);
    apply(state, writeOf([set('/a')]), writeOf([remove('/')]));
    apply(state, writeOf([{ type: 'setRules', rules: [['10.0.0.1', []]] }]));
    expect(holdsAt('data', 0, 1, 2, 3)).toEqual([false, false, true, true]);
    expect(holdsAt('mapping', 0, 3)).toEqual([true, true]);
  });

  test('fails for a future version, even for a leaf that never changes', () => {
    const { state } = openBoth();
    apply(state, writeOf([set('/a/b')]));
    for (const path of ['/a/b', '/a', '/', '/none']) {
      const result = only(apply(state, writeOf([], { preconditions: [since(path, 2)] })));
      expect(result, path).toEqual({ type: 'preconditionFailed', version: 1, precondition: 0 });
    }
  });

  test('of several paths uses the version of each', () => {
    const { state } = openBoth();
    apply(state, writeOf([set('/quiet/x')]), writeOf([set('/busy/x')]), writeOf([set('/z')]));
    const tries = [
      [since('/quiet', 1), since('/busy', 2)],
      [since('/busy', 2), since('/quiet', 1)],
      [since('/quiet', 0), since('/busy', 1)],
      [since('/quiet', 1), since('/busy', 1)],
    ];
    const results = tries.flatMap((preconditions) => apply(state, writeOf([], { preconditions })));
    expect(results).toEqual([
      { type: 'applied', version: 3 },
      { type: 'applied', version: 3 },
      { type: 'preconditionFailed', version: 3, precondition: 0 },
      { type: 'preconditionFailed', version: 3, precondition: 1 },
    ]);
  });

  test('of a branch fails for versions before the history', () => {
    const history = { ...STATE_LIMITS.history, maxVersions: 8 };
    const file = join(temporaryDirectory(), 'state.db');
    const state = StateMachine.open(file, { ...STATE_LIMITS, history });
    onTestFinished(() => state.close());
    apply(state, writeOf([set('/quiet/x')]));
    apply(state, ...Array.from({ length: 20 }, (_, at) => writeOf([set('/busy', String(at))])));
    const holds = (at: number) =>
      only(apply(state, writeOf([], { preconditions: [since('/quiet', at)] }))).type === 'applied';
    // The state has version 21, and the history has the last seven or eight versions.
    const first = [...Array(22).keys()].findIndex(holds);
    expect(first).toBeGreaterThanOrEqual(13);
    expect(first).toBeLessThanOrEqual(14);
    expect(lookInto(file, (view) => view.historyStart())).toBe(first);
  });

  test('is exact for a leaf at any age, and for a branch within the search limit', () => {
    const { state } = openBoth();
    apply(state, writeOf([set('/old/leaf')]));
    const busy = Array.from({ length: MAX_LOOK_BACK_VERSIONS }, (_, at) =>
      writeOf([set('/busy', String(at))]),
    );
    apply(state, ...busy);
    const guard = (path: string) => writeOf([], { preconditions: [since(path, 1)] });
    expect(apply(state, guard('/old/leaf'), guard('/old')).map(({ type }) => type)).toEqual([
      'applied',
      'applied',
    ]);
    apply(state, writeOf([set('/busy')]));
    expect(apply(state, guard('/old/leaf'), guard('/old')).map(({ type }) => type)).toEqual([
      'applied',
      'preconditionFailed',
    ]);
  });
});

describe('the history', () => {
  test('has only the names of a change that is too large, so other paths count as unchanged', () => {
    const { state, reader } = openBoth();
    const leaves = Array.from({ length: 2000 }, (_, i) => [`/big/${i}`, 'x'.repeat(1000)] as const);
    apply(state, writeOf([set('/a'), set('/quiet/a')]), writeOf([{ type: 'merge', tree: 'data', leaves }]));
    apply(state, writeOf([remove('/big')]), writeOf([set('/b/c')]));
    const history = reader.read((view) => view.history({ before: version(3), limit: 2 }));
    expect(history.map(({ version, changes }) => [version, changes?.length ?? null])).toEqual([
      [3, null],
      [2, 2000],
    ]);
    const results = apply(
      state,
      writeOf([], { preconditions: [since('/quiet', 2)] }),
      writeOf([], { preconditions: [since('/', 3)] }),
      writeOf([], { preconditions: [since('/', 2)] }),
      writeOf([], { preconditions: [since('/a', 2)] }),
    );
    expect(results.map(({ type }) => type)).toEqual([
      'applied',
      'preconditionFailed',
      'preconditionFailed',
      'applied',
    ]);
    // The change has removed this path, which now exists again.
    apply(state, writeOf([set('/big/0')]));
    const again = apply(state, writeOf([], { preconditions: [since('/big', 2)] }));
    expect(only(again).type).toBe('preconditionFailed');
  });

  test('has nothing of a change whose names are too large, so anything may have changed', () => {
    const { state, reader } = openBoth();
    const long = 'n'.repeat(1000);
    const leaves = Array.from({ length: 2000 }, (_, i) => [`/big/${long}${i}`, 'x'] as const);
    apply(state, writeOf([set('/quiet/a')]), writeOf([{ type: 'merge', tree: 'data', leaves }]));
    const [newest] = reader.read((view) => view.history({ before: null, limit: 1 }));
    expect(newest).toMatchObject({ version: 2, changes: null });
    const guards = [1, 2].map((at) => writeOf([], { preconditions: [since('/quiet', at)] }));
    expect(apply(state, ...guards).map(({ type }) => type)).toEqual(['preconditionFailed', 'applied']);
  });

  test('needs no more memory for old values than its limit', () => {
    const kept: PriorValue[] = [];
    const keptWriter = new KeptWriter(
      500,
      (value) => kept.push(value),
      () => kept.splice(0),
    );
    const prior = new PriorValues(100, keptWriter);
    prior.note(['data', '/a', 'x'.repeat(50)]);
    expect([kept.length, prior.finish()]).toEqual([0, `[["data","/a","${'x'.repeat(50)}"]]`]);
    prior.note(['data', '/b', 'y'.repeat(50)]);
    expect([kept.length, prior.finish()]).toEqual([2, '[["data","/a"],["data","/b"]]']);
    for (const path of ['/c', '/d', '/e', '/f']) prior.note(['data', path, null]);
    expect([kept.length, prior.finish()]).toEqual([6, null]);
    expect([prior.takesValues, prior.takesNames]).toEqual([true, true]);
    prior.note(['data', '/g', 'z'.repeat(400)]);
    expect([kept.length, prior.takesValues, prior.takesNames]).toEqual([0, false, false]);
  });

  test('has a limit in bytes, not in characters', () => {
    const ignore = () => undefined;
    const prior = new PriorValues(100, new KeptWriter(500, ignore, ignore));
    prior.note(['data', '/a', '～'.repeat(50)]);
    expect(prior.finish()).toBe('[["data","/a"]]');
  });

  test('has a size limit, and the state says where the history starts', () => {
    const file = join(temporaryDirectory(), 'state.db');
    const history = { ...STATE_LIMITS.history, maxBytes: 64_000 };
    const state = StateMachine.open(file, { ...STATE_LIMITS, history });
    const reader = StateDatabase.open(file);
    onTestFinished(() => {
      reader.close();
      state.close();
    });
    for (let at = 0; at < 100; at++) apply(state, writeOf([set('/a', `${'x'.repeat(2000)}${at}`)]));
    const { kept, start } = reader.read((view) => ({
      kept: view.history({ before: null, limit: 1000 }),
      start: view.historyStart(),
    }));
    expect(kept.map(({ version }) => version)).toEqual(
      Array.from({ length: 100 - start }, (_, i) => 100 - i),
    );
    expect(kept.length).toBeGreaterThan(28);
    expect(kept.length).toBeLessThan(32);
  });

  test('does not count for the size of the state, so deletions free space', () => {
    const { state } = openBoth();
    const before = state.bytes;
    for (let at = 0; at < 20; at++) apply(state, writeOf([set('/a', String(at).repeat(100_000))]));
    apply(state, writeOf([remove('/a')]));
    expect(state.bytes - before).toBeLessThan(300_000);
  });
});

test('leaves can be read in pages', () => {
  const { state, reader } = openBoth();
  apply(state, writeOf(['/a', '/a/b', '/a/c', '/a-b', '/b'].map((path) => set(path, path))));
  reader.read((view) => {
    const page = (path: string, after: string | null, limit = 2) =>
      view.leavesPage('data', path, { after, limit }).map(([found]) => found);
    expect([page('/', null), page('/', '/a/b'), page('/', '/b')]).toEqual([
      ['/a-b', '/a/b'],
      ['/a/c', '/b'],
      [],
    ]);
    expect([page('/a', null, 1), page('/a', '/a/b'), page('/a', '/a')]).toEqual([
      ['/a/b'],
      ['/a/c'],
      ['/a/b', '/a/c'],
    ]);
    expect([page('/b', null), page('/b', '/b'), page('/none', null)]).toEqual([['/b'], [], []]);
    expect([page('/a', '/a/c'), page('/b', null, 0)]).toEqual([[], []]);
    expect([page('/b', null, 1), page('/none', null, 1)]).toEqual([['/b'], []]);
  });
});
