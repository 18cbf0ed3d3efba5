import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import { HAS_NEW_ACCESS } from '../../../src/apply/undo/undo-size.ts';
import { type Command, type Operations, writeOf } from '../../../src/commands/command.ts';
import { ROW_CHECKSUMS_LEVEL } from '../../../src/commands/feature-level.ts';
import type { Leaf } from '../../../src/commands/state-content.ts';
import { version } from '../../../src/commands/version.ts';
import { restoreBackup } from '../../../src/restore.ts';
import { buildSnapshot } from '../../../src/snapshots/build-snapshot.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { Store } from '../../../src/store.ts';
import {
  anyWrite,
  applyCommands,
  dump,
  hashOf,
  lookInto,
  membershipOf,
  openStore,
  temporaryDirectory,
  writeCommands,
} from '../../support/fixtures.ts';
import { createOldState, giveNewLayout, giveOldLayout } from '../../support/old-states.ts';

const LEVEL: Command = { type: 'setFeatureLevel', level: 4 };
const NEVER = new AbortController().signal;
/** Few rows are a large deletion. */
const TIGHT = { ...STATE_LIMITS, large: { rows: 2, bytes: 1e9, names: 5 } };

const write = (...operations: Operations): Command => ({ ...writeOf(operations), time: 1, undoBytes: 1e9 });
const undo = (undone: number, forces = false) =>
  write({ type: 'undo', version: version(undone), overwrites: forces, exposes: forces });
const remove = (path: string) => write({ type: 'delete', tree: 'data', paths: [path] });
const branch = (path: string, count: number, value = 'x') =>
  write({
    type: 'merge',
    tree: 'data',
    leaves: Array.from({ length: count }, (_, i): Leaf => [`${path}/${i}`, value]),
  });

function open(layout: 'old' | 'new', level = LEVEL) {
  const file = join(temporaryDirectory(), 'state.db');
  StateMachine.open(file).close();
  if (layout === 'old') giveOldLayout(file);
  const state = StateMachine.open(file, TIGHT);
  onTestFinished(() => state.close());
  applyCommands(state, level);
  return { file, state };
}

function query(file: string, sql: string): unknown[] {
  const db = new Database(file, { readonly: true });
  try {
    return db.prepare(sql).pluck().all();
  } finally {
    db.close();
  }
}

const withoutRowIds = (file: string) =>
  query(file, "SELECT name FROM pragma_table_list WHERE wr AND schema = 'main' ORDER BY name");

test('no page that a search compares keys in has a large value, also after large deletions', () => {
  const { file, state } = open('new');
  const large = 'x'.repeat(20_000);
  const rules = Array.from({ length: 2000 }, (_, i) => ({ path: `/${i}`, mode: 1 }) as const);
  applyCommands(
    state,
    ...[branch('/most', 20, large), branch('/some', 4, large), branch('/rest', 5, large)],
    ...[remove('/some'), remove('/most'), remove('/rest/0')],
    write({ type: 'setRules', rules: [['10.0.0.1', rules]] }),
    write({ type: 'setSettings', settings: [['large', large]] }),
    write({ type: 'putHost', name: 'a', creates: true, takesOver: false, files: [['user-data', large]] }),
  );
  const overflowing = query(file, "SELECT DISTINCT name FROM dbstat WHERE pagetype = 'overflow'");
  expect(overflowing).toEqual(
    expect.arrayContaining(['data', 'kept', 'kept_data_4', 'kept_data_5', 'registry', 'rules', 'settings']),
  );
  expect(overflowing.filter((name) => String(name).startsWith('sqlite_autoindex'))).toEqual([]);
  expect(withoutRowIds(file)).toEqual(['mapping']);
});

/** The plan of each statement that writes, undos, an erase and readers prepare. */
function plansOf(layout: 'old' | 'new', level = LEVEL): Map<string, string> {
  const plans = new Map<string, string>();
  const statements = new Set<string>();
  const { prepare, exec } = Database.prototype;
  const explain = (db: Database.Database, sql: string, isView = false) => {
    const names = Object.fromEntries([...sql.matchAll(/:(\w+)/g)].map(([, name]) => [name, null]));
    const values = [...sql.matchAll(/\?/g)].map(() => null);
    const steps = db.prepare<unknown[], { detail: string }>(`EXPLAIN QUERY PLAN ${sql}`).all(values, names);
    const details = steps.map(({ detail }) => (isView ? detail.replace(/^SCAN kept$/, 'SCAN view') : detail));
    plans.set(isView ? `${sql} -- view` : sql, details.join('\n'));
  };
  const { file, state } = open(layout, level);
  state.close();
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Database.prototype, 'prepare').mockImplementation(function (this: Database.Database, sql) {
    if (!sql.includes('sqlite_schema') && /^(SELECT|INSERT|UPDATE|DELETE)/.test(sql)) {
      statements.add(sql);
      explain(this, sql);
    }
    return prepare.call(this, sql);
  });
  vi.spyOn(Database.prototype, 'exec').mockImplementation(function (this: Database.Database, sql) {
    exec.call(this, sql);
    // The view of an undo gives statements on `kept` another plan.
    if (sql.includes('UNION ALL'))
      for (const one of statements) if (/^SELECT.* kept /s.test(one)) explain(this, one, true);
    return this;
  });
  const used = StateMachine.open(file, TIGHT);
  try {
    applyCommands(used, branch('/a', 9), remove('/a'), undo(2), remove('/a/0'), undo(4));
    used.previewHere(writeOf([{ type: 'erase', path: '/a' }]));
    lookInto(file, (view) => [
      view.branchesOf(version(4)),
      view.registry(),
      view.effects(),
      view.leaves('data', '/'),
      view.leaves('mapping', '/'),
    ]);
  } finally {
    used.close();
    vi.restoreAllMocks();
  }
  return plans;
}

test('each statement finds its rows by the same key and in the same order in both layouts', () => {
  const [old, plans] = [plansOf('old'), plansOf('new')];
  const byKey = (all: Map<string, string>) =>
    // `Lookups` verifies its edges differently in each layout, and has its own tests in both.
    [...all]
      .filter(([sql]) => !sql.includes('AS edge'))
      .map(([sql, plan]) => [
        sql,
        plan
          .replaceAll(/USING (COVERING )?INDEX sqlite_autoindex_\w+/g, 'USING PRIMARY KEY')
          .replaceAll(/^(SCAN \S+) USING PRIMARY KEY$/gm, '$1'),
      ]);
  expect(plans.size).toBeGreaterThan(100);
  expect(byKey(plans)).toEqual(byKey(old));
  for (const [sql, plan] of [...old, ...plans])
    if (sql.includes('AS edge')) expect(plan, sql).not.toMatch(/SCAN (?!CONSTANT|\()|TEMP B-TREE/);
  // These follow the row ids. Their order has no effect.
  const scans = [...plans].filter(([, plan]) => /^SCAN (main\.)?(data|kept\w*|rules|settings)$/m.test(plan));
  // A condition on the view that no row of an aside table of the data can meet.
  const skipsAside = /(kind = '(mapping|rules)'|removed = 0).* -- view$/s;
  // These only estimate the work of an undo, or test whether a row exists.
  const isUnordered = (sql: string) => sql === HAS_NEW_ACCESS || sql.includes('LIMIT CAST(');
  expect(scans.map(([sql]) => sql).filter((sql) => !skipsAside.test(sql) && !isUnordered(sql))).toEqual([
    'UPDATE main.data SET version = ?',
    'UPDATE main.rules SET version = ?',
    // It runs before the view is created.
    'SELECT count(*) FROM kept WHERE version = ? -- view',
  ]);
  expect(plans.get('SELECT 1 FROM data WHERE path >= ? AND path < ? LIMIT 1')).toContain('COVERING INDEX');
});

test('each statement finds its rows in the same way when it verifies their checksums', () => {
  const plansAt = (level: number) =>
    new Map(
      [...plansOf('new', { type: 'setFeatureLevel', level })].map(([sql, plan]) => [
        sql,
        // A view hides the alias of its table.
        plan.replaceAll(/COVERING |CORRELATED |(?<=SEARCH|SCAN|SUBQUERY) \S+/g, ''),
      ]),
    );
  // An insert of values, or the update of the position, searches no rows, and gains a column for the checksum.
  const plain = [...plansAt(ROW_CHECKSUMS_LEVEL - 1)].filter(
    ([sql]) => !/^INSERT OR FAIL .* VALUES |^UPDATE OR FAIL main.state /.test(sql),
  );
  expect(Object.fromEntries(plansAt(ROW_CHECKSUMS_LEVEL))).toMatchObject(Object.fromEntries(plain));
});

test('both layouts, and a state that is converted on the way, give the same results and rows', async () => {
  const anyUndo = fc.tuple(fc.nat(3), fc.boolean());
  const steps = fc.array(fc.oneof({ arbitrary: anyWrite, weight: 3 }, anyUndo), {
    minLength: 30,
    maxLength: 40,
  });
  const property = fc.property(steps, (all) => {
    const nodes = [open('old'), open('new')];
    for (const [i, step] of all.entries()) {
      const [{ file, state }] = nodes as [(typeof nodes)[number]];
      if (i === 10) {
        buildSnapshot({ stateFile: file, to: `${file}.copy`, cluster: null });
        giveNewLayout(`${file}.copy`);
        nodes.push({ file: `${file}.copy`, state: StateMachine.open(`${file}.copy`, TIGHT) });
      }
      const command = Array.isArray(step) ? undo(Math.max(state.version - step[0], 1), step[1]) : step;
      const [first, ...others] = nodes.map((node) => applyCommands(node.state, command));
      for (const other of others) expect(other).toEqual(first);
    }
    const [first, ...others] = nodes.map(({ file }) => [dump(file), hashOf(file)]);
    for (const { state } of nodes) state.close();
    for (const other of others) expect(other).toEqual(first);
  });
  await fc.assert(property, { numRuns: isLong ? 100 : 8 });
});

test.for([1, 2] as const)('a state of format %i is converted', (format) => {
  const [stateFile, to] = [join(temporaryDirectory(), 'state.db'), join(temporaryDirectory(), 'copy.db')];
  createOldState(stateFile, format);
  StateMachine.open(stateFile).close();
  buildSnapshot({ stateFile, to, cluster: null });
  giveNewLayout(to);
  expect(withoutRowIds(to)).toEqual(['mapping']);
  expect(dump(to)).toEqual(dump(stateFile));
});

test('a node and its backups keep the old layout, and a restore converts it', async () => {
  const directory = temporaryDirectory();
  const first = Store.open(directory);
  writeCommands(first, LEVEL, branch('/a', 10_001), branch('/b', 600), remove('/a'), remove('/b/1'));
  first.close();
  giveOldLayout(join(directory, 'state.db'));
  const store = openStore(directory);
  const backup = join(temporaryDirectory(), 'backup.db');
  await store.writeBackup(backup, NEVER);
  const old = ['data', 'kept', 'kept_data_3', 'mapping', 'rules', 'settings'];
  expect([withoutRowIds(store.stateFile), withoutRowIds(backup)]).toEqual([old, old]);

  const dataDir = join(temporaryDirectory(), 'restored');
  const identity = { node: nodeId(1), instance: 'i', cluster: 'c' };
  restoreBackup({ backup, dataDir, membership: membershipOf(1), identity });
  const { stateFile } = openStore(dataDir);
  expect(withoutRowIds(stateFile)).toEqual(['mapping']);
  const rowsOf = (file: string) => ({ ...dump(file).tables, state: null, history: null, settings: null });
  expect(rowsOf(stateFile)).toEqual(rowsOf(store.stateFile));
  expect(hashOf(stateFile)).toMatch(/^[0-9a-f]+$/);
});
