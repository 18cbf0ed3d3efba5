import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { STATE_LIMITS, type StateLimits } from '../../../src/apply/command-applier.ts';
import {
  type Command,
  type ContentCommand,
  type Operations,
  type Precondition,
  writeOf,
} from '../../../src/commands/command.ts';
import { encodeCommand } from '../../../src/commands/command-codec.ts';
import { isAtOrBelow } from '../../../src/commands/path.ts';
import type { TreeName } from '../../../src/commands/state-content.ts';
import { version } from '../../../src/commands/version.ts';
import { buildSnapshot } from '../../../src/snapshots/build-snapshot.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { entry, lookInto, put, temporaryDirectory } from '../../support/fixtures.ts';

// Conditions on branches against a model that keeps every change. With these limits, the history expires after three
// versions and lists only small writes, and a removal of four rows is large.

const LIMITS: StateLimits = {
  ...STATE_LIMITS,
  history: { ...STATE_LIMITS.history, maxVersions: 3, maxVersionBytes: 50 },
  large: { rows: 3, bytes: 1e9, names: 5 },
};
const RUNS = {
  numRuns: Number(process.env.CONDITION_RUNS ?? (isLong ? 100 : 12)),
  ...(!isLong && { seed: 7 }),
};
const [RED, PLAIN] = ['/10.0.0.1@red', '/10.0.0.2'];
const PATHS = {
  data: [
    '/a',
    '/a/b',
    '/a/b/c',
    '/a/b/d',
    '/a/e/f',
    '/a/e/g',
    '/a-b/x',
    '/nodes/h/x',
    '/nodes/h/y',
    '/nodes/i/x',
  ],
  mapping: [`${RED}/k`, `${RED}/g/m`, `${RED}/g/n`, `${PLAIN}/k`, `${PLAIN}/l`],
};
const BRANCHES = {
  data: ['/', '/a', '/a/b', '/a/e', '/a-b', '/nodes', '/nodes/h'],
  mapping: ['/', '/@red', RED, `${RED}/g`, PLAIN],
};

class Node {
  file = join(temporaryDirectory(), 'state.db');
  state = StateMachine.open(this.file, LIMITS);

  apply(...commands: Command[]) {
    const first = this.state.applied.index + 1;
    return this.state.apply(
      commands.map((one, at) => entry(first + at, { type: 'command', data: encodeCommand(one) })),
    ).results;
  }

  write(operations: Operations): number {
    return this.apply({ ...writeOf(operations), undoBytes: 1e9 })[0]?.version ?? 0;
  }

  holds(...conditions: Precondition[]): boolean[] {
    return this.apply(...conditions.map((one) => writeOf([], { preconditions: [one] }))).map(
      ({ type }) => type === 'applied',
    );
  }

  continueFromSnapshot(): void {
    const to = join(temporaryDirectory(), 'state.db');
    this.state.close();
    buildSnapshot({ stateFile: this.file, to, cluster: null });
    [this.file, this.state] = [to, StateMachine.open(to, LIMITS)];
  }

  /** The values by tree and path, and the paths that have a record. */
  read() {
    return lookInto(this.file, (view) => ({
      values: new Map<string, string>(
        (['data', 'mapping'] as const).flatMap((tree) =>
          view
            .values(tree, { after: null, limit: 100 })
            .map(([path, value]) => [`${tree} ${path}`, value] as const),
        ),
      ),
      records: view.settings('deleted/data').map(([name]) => name.slice('deleted/data'.length)),
    }));
  }
}

function since(tree: Precondition['tree'], path: string, at: number): Precondition {
  return { type: 'unchangedSince', tree, path, version: version(at) };
}

function operationsOf(tree: TreeName): fc.Arbitrary<ContentCommand> {
  const leaves = fc.uniqueArray(
    fc.tuple(fc.constantFrom(...PATHS[tree]), fc.constantFrom('/x', '/x', '/y')),
    {
      selector: ([path]) => path,
      size: 'max',
      maxLength: 6,
    },
  );
  const path = fc.constantFrom(...PATHS[tree], ...BRANCHES[tree]);
  return fc.oneof(
    leaves.map((all): ContentCommand => ({ type: 'merge', tree, leaves: all })),
    path.map((one): ContentCommand => ({ type: 'delete', tree, paths: [one] })),
    fc.constantFrom(...PATHS[tree]).map((one): ContentCommand => ({ type: 'deleteValue', tree, path: one })),
    fc
      .tuple(fc.constantFrom(...BRANCHES[tree].filter((one) => one !== '/@red')), leaves)
      .map(([at, all]): ContentCommand => {
        const isInside = (leaf: string) => concerns(tree, at, `${tree} ${leaf}`);
        return { type: 'replace', tree, path: at, leaves: all.filter(([leaf]) => isInside(leaf)) };
      }),
  );
}

function concerns(tree: TreeName, branch: string, name: string): boolean {
  const [kind, path = ''] = name.split(' ');
  const below = tree === 'data' ? branch : ({ '/': PLAIN, '/@red': RED }[branch] ?? branch);
  return kind === tree && isAtOrBelow(path, below);
}

const STEP = fc.oneof(
  { weight: 8, arbitrary: fc.array(operationsOf('data'), { minLength: 1, maxLength: 2 }) },
  { weight: 3, arbitrary: operationsOf('mapping').map((one) => [one]) },
  { weight: 3, arbitrary: fc.constantFrom('undo' as const, 'erase' as const, 'snapshot' as const) },
);

test('a condition on a branch fails exactly if something at or below it has changed', {
  timeout: 600_000,
}, async () => {
  const property = fc.property(fc.array(STEP, { minLength: 8, maxLength: 12 }), (steps) => {
    const node = new Node();
    node.apply({ type: 'setFeatureLevel', level: 10 });
    const fill = (tree: TreeName): ContentCommand => ({
      type: 'merge',
      tree,
      leaves: PATHS[tree].map((path) => [path, '/x']),
    });
    const changes: [version: number, name: string][] = [];
    let [now, before, exactFrom] = [0, new Map<string, string>(), 0];
    for (const step of [[fill('data'), fill('mapping')], ...steps]) {
      const last = now;
      if (step === 'snapshot') node.continueFromSnapshot();
      else if (step === 'erase') now = node.write([{ type: 'erase', path: '/a' }]);
      else if (step === 'undo')
        now = node.write([{ type: 'undo', version: version(now), overwrites: true, exposes: true }]);
      else now = node.write(step);
      const { values, records } = node.read();
      const changed = [...new Set([...before.keys(), ...values.keys()])].filter(
        (name) => before.get(name) !== values.get(name),
      );
      changes.push(...changed.map((name): [number, string] => [now, name]));
      // The undo of a large removal restores rows with their old versions.
      if (step === 'undo' && now > last && changed.length >= LIMITS.large.rows) exactFrom = now;
      before = values;
      const has = (tree: TreeName, path: string) =>
        [...values.keys()].some((name) => concerns(tree, path, name));
      expect(records.filter((path) => path !== '/' && !has('data', path))).toEqual([]);
      const cases = [...Array(now + 1).keys()].flatMap((at) => [
        ...BRANCHES.data.map((path) => ({ tree: 'data' as const, path, at, asked: since('data', path, at) })),
        ...BRANCHES.mapping.map((path) => ({
          tree: 'mapping' as const,
          path,
          at,
          asked: since('mapping', path, at),
        })),
        { tree: 'data' as const, path: '/nodes/h', at, asked: since('hostData', '/h', at) },
      ]);
      const results = node.holds(...cases.map(({ asked }) => asked));
      const wrong = cases.filter(({ tree, path, at }, index) => {
        const isChanged = changes.some(([by, name]) => by > at && concerns(tree, path, name));
        const exists = path === '/' || path === '/@red' || has(tree, path);
        return results[index] ? isChanged : !isChanged && exists && at >= exactFrom;
      });
      expect(wrong).toEqual([]);
    }
    node.state.close();
  });
  await fc.assert(property, RUNS);
});

test('below level 10 nothing is recorded, so a condition from that time needs the history', () => {
  const node = new Node();
  const churn = () => [1, 2, 3, 4].map((n) => node.write([put('/busy', String(n))]));
  node.apply({ type: 'setFeatureLevel', level: 9 });
  const first = node.write([put('/a/b', '1'), put('/a/c', '1')]);
  const removal = node.write([{ type: 'delete', tree: 'data', paths: ['/a/b'] }]);
  const last = Math.max(...churn());
  expect([node.read().records, node.holds(since('data', '/a', removal))]).toEqual([[], [false]]);
  node.apply({ type: 'setFeatureLevel', level: 10 });
  churn();
  expect(node.holds(since('data', '/a', first), since('data', '/a', last))).toEqual([false, true]);
  node.state.close();
});
