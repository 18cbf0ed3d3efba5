import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../test/runner/effort.ts';
import { STATE_LIMITS, type StateLimits } from '../../src/apply/command-applier.ts';
import {
  type ContentCommand,
  type Precondition,
  type WriteCommand,
  writeOf,
} from '../../src/commands/command.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { buildSnapshot } from '../../src/snapshots/build-snapshot.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import type { StateView } from '../../src/state/state-view.ts';
import { anyWrite, bareEntry, dump, hashOf, temporaryDirectory } from '../support/fixtures.ts';
import { NaiveWrites } from '../support/naive-history.ts';

/** Low limits, so that trimming happens. */
const MAX_VERSIONS = 6;
const LIMITS: StateLimits = {
  ...STATE_LIMITS,
  history: { ...STATE_LIMITS.history, maxVersions: MAX_VERSIONS },
};

/** Also with large changes, and with versions that soon can't be undone any more. */
const TIGHT_LIMITS: StateLimits = {
  ...LIMITS,
  kept: { maxVersions: 4, purgedRows: 1 },
  large: { rows: 3, bytes: 1e9, names: 5 },
};

const anyWrites = fc.array(anyWrite, { minLength: 1, maxLength: 25 });

/** All values and rules by kind and name. */
function valuesOf(view: StateView): Map<string, string> {
  const trees = (['data', 'mapping'] as const).flatMap((tree) =>
    view
      .values(tree, { after: null, limit: 1000 })
      .map(([path, value]): [string, string] => [`${tree}:${path}`, value]),
  );
  const rules = [...view.eachRules()].map(([host, list]): [string, string] => [
    `rules:${host}`,
    JSON.stringify(list.map(({ path, mode }) => [path, mode])),
  ]);
  return new Map([...trees, ...rules]);
}

/** The paths of the leaves that differ between the two. */
function differing(before: readonly Leaf[], after: readonly Leaf[]): string[] {
  const [old, now] = [new Map(before), new Map(after)];
  const paths = new Set([...old.keys(), ...now.keys()]);
  return [...paths].filter((path) => old.get(path) !== now.get(path)).sort();
}

/** The values at each version in the history, found by reversing one version after the other. */
function valuesByVersion(view: StateView): Map<number, Map<string, string>> {
  const found = new Map<number, Map<string, string>>();
  const values = valuesOf(view);
  let at: number = view.version();
  found.set(at, new Map(values));
  for (const { version, changes } of view.history({ before: null, limit: 1000 })) {
    for (const { kind, path, before } of changes ?? []) {
      if (before === null) values.delete(`${kind}:${path}`);
      else values.set(`${kind}:${path}`, before);
    }
    at = version - 1;
    found.set(at, new Map(values));
  }
  expect(at).toBe(view.historyStart());
  return found;
}

test('writes have the same results and the same history as in a simple model', async () => {
  await fc.assert(
    fc.property(anyWrites, (writes) => {
      const file = join(temporaryDirectory(), 'state.db');
      const state = StateMachine.open(file, LIMITS);
      const reader = StateDatabase.open(file);
      onTestFinished(() => reader.close());
      const naive = new NaiveWrites(MAX_VERSIONS);
      for (const [at, write] of writes.entries()) {
        const before = reader.read((view) => view.leaves('data', '/'));
        const { results, batch } = state.apply([bareEntry(at + 1, write)]);
        expect(results).toEqual([naive.write(write)]);
        const after = reader.read((view) => view.leaves('data', '/'));
        const told = batch.changes.flatMap((change) => (change.type === 'data' ? change.paths : []));
        expect([...told].sort()).toEqual(differing(before, after));
        const [first] = batch.changes;
        const appeared = first?.type === 'data' ? first.appeared : 0;
        const shownBefore = new Map(before);
        expect(told.filter((path) => !shownBefore.has(path))).toEqual(told.slice(0, appeared));
      }
      state.close();
      reader.read((view) => {
        expect(view.historyStart()).toBe(naive.historyStart);
        const history = view.history({ before: null, limit: 1000 });
        const kept = naive.versions.filter(({ version }) => version > naive.historyStart).reverse();
        const plain = history.map(({ changes, isUndoable: _, ...entry }) => ({
          ...entry,
          changes: new Map(changes?.map(({ kind, path, before }) => [`${kind}:${path}`, before])),
        }));
        expect(plain).toEqual(kept);
        for (const [version, values] of valuesByVersion(view)) expect(values).toEqual(naive.values[version]);
      });
    }),
    { numRuns: isLong ? 800 : 50 },
  );
});

const nearPath = fc.constantFrom('/a', '/a/b', '/a/b/c', '/d');
const nearOperation: fc.Arbitrary<ContentCommand> = fc.oneof(
  fc.record({
    type: fc.constant('merge' as const),
    tree: fc.constant('data' as const),
    leaves: fc.array(fc.tuple(nearPath, fc.constantFrom('x', 'y')), { minLength: 1, maxLength: 2 }),
  }),
  fc.record({
    type: fc.constant('deleteValue' as const),
    tree: fc.constant('data' as const),
    path: nearPath,
  }),
  fc.record({
    type: fc.constant('delete' as const),
    tree: fc.constant('data' as const),
    paths: fc.array(nearPath, { maxLength: 2 }),
  }),
  fc.record({
    type: fc.constant('replace' as const),
    tree: fc.constant('data' as const),
    path: nearPath,
    leaves: fc.array(fc.tuple(nearPath, fc.constantFrom('x', 'y')), { maxLength: 2 }),
  }),
);

/** One operation or several, which may reverse each other. */
const nearWrites = fc.array(fc.array(nearOperation, { minLength: 1, maxLength: 4 }), {
  minLength: 1,
  maxLength: 9,
});

test('`unchangedSince` holds for the same paths and versions as in a simple model', async () => {
  await fc.assert(
    fc.property(nearWrites, (writes) => {
      const state = StateMachine.open(join(temporaryDirectory(), 'state.db'), LIMITS);
      const naive = new NaiveWrites(MAX_VERSIONS);
      const apply = (write: WriteCommand) => {
        const [result] = state.apply([bareEntry(state.applied.index + 1, write)]).results;
        expect(result).toEqual(naive.write(write));
      };
      const condition = (path: string, since: number): Precondition => {
        return { type: 'unchangedSince', tree: 'data', path, version: version(since) };
      };
      for (const operations of writes) {
        apply(writeOf(operations));
        for (let since = 0; since <= naive.state.version + 1; since++) {
          for (const path of ['/', '/a', '/a/b', '/a/b/c', '/d']) {
            apply(writeOf([], { preconditions: [condition(path, since)] }));
          }
        }
      }
      state.close();
    }),
    { numRuns: isLong ? 100 : 10 },
  );
});

/** With small undo budgets, or none. */
const budgetedWrites = fc.array(
  fc.tuple(anyWrite, fc.constantFrom(0, 200, 1e9)).map(([write, undoBytes]) => ({ ...write, undoBytes })),
  { minLength: 1, maxLength: 25 },
);

test('the same entries make the same rows in all tables: in batches, replayed, or continued from a snapshot', async () => {
  await fc.assert(
    fc.property(budgetedWrites, fc.array(fc.nat(24), { maxLength: 4 }), fc.nat(24), (writes, cuts, at) => {
      const entries = writes.map((write, index) => bareEntry(index + 1, write));
      const one = open();
      const results = entries.flatMap((entry) => one.state.apply([entry]).results);
      one.state.close();
      const expected = dump(one.file);

      const batched = open();
      const ends = [...new Set([...cuts, entries.length])].sort((a, b) => a - b);
      const found = ends.flatMap((end, i) => {
        const batch = entries.slice(ends[i - 1] ?? 0, end);
        return batch.length === 0 ? [] : batched.state.apply(batch).results;
      });
      batched.state.close();
      expect(dump(batched.file)).toEqual(expected);
      expect(hashOf(batched.file)).toBe(hashOf(one.file));
      expect(found).toEqual(results);

      // Simulates a crash here, and another node that continues with a copy.
      const [first, rest] = [entries.slice(0, at), entries.slice(at)];
      const crashed = open();
      if (first.length > 0) crashed.state.apply(first);
      crashed.state.close();
      const snapshot = join(temporaryDirectory(), 'snapshot.db');
      buildSnapshot({ stateFile: crashed.file, to: snapshot, cluster: null });
      for (const file of [crashed.file, copied(snapshot)]) {
        const again = StateMachine.open(file, TIGHT_LIMITS);
        const later = rest.length > 0 ? again.apply(rest).results : [];
        again.close();
        expect(dump(file)).toEqual(expected);
        expect(hashOf(file)).toBe(hashOf(one.file));
        expect(later).toEqual(results.slice(at));
      }
    }),
    { numRuns: isLong ? 160 : 10 },
  );
});

function open(): { readonly state: StateMachine; readonly file: string } {
  const file = join(temporaryDirectory(), 'state.db');
  return { state: StateMachine.open(file, TIGHT_LIMITS), file };
}

function copied(file: string): string {
  const to = join(temporaryDirectory(), 'state.db');
  copyFileSync(file, to);
  return to;
}
