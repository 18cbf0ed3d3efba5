import type { Leaf } from '@metad/kv-store';
import { expect, onTestFinished, test } from 'vitest';
import { finish, finishWithin } from '../../../src/core/steps.ts';
import { Access } from '../../../src/core/view/access.ts';
import { LeafReader, type ReadLimits } from '../../../src/core/view/leaf-reader.ts';
import { readMetadataAtOnce } from '../../../src/core/view/metadata-read.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { manyLeaves } from '../../support/large-tree.ts';

const UNLIMITED: ReadLimits = { maxLeaves: 1e9, maxBytes: 1e9 };
const ALL = { tree: 'data', path: '/', as: '', takes: null } as const;

function replicaWith(count: number, value: string): InProcessReplica {
  const replica = new InProcessReplica();
  onTestFinished(() => replica.close());
  replica.applyAll([{ type: 'merge', tree: 'data', leaves: manyLeaves(value, count) }]);
  return replica;
}

test.each([
  { limits: { maxLeaves: 1000, maxBytes: 1e9 }, isOver: false },
  { limits: { maxLeaves: 999, maxBytes: 1e9 }, isOver: true },
  // The last leaf may exceed the limit.
  { limits: { maxLeaves: 1e9, maxBytes: 9991 }, isOver: false },
  { limits: { maxLeaves: 1e9, maxBytes: 9990 }, isOver: true },
])('1000 leaves of ten bytes with $limits: isOver is $isOver', ({ limits, isOver }) => {
  const replica = replicaWith(1000, '0123456789');
  replica.state.read((view) => {
    const reader = new LeafReader(view, limits);
    const leaves = finish(reader.read(ALL));
    expect(reader.isOverLimit).toBe(isOver);
    // Reading stops at the first leaf over the limit.
    expect(leaves).toEqual(view.leaves('data', '/').slice(0, isOver ? 999 : 1000));
    // The limits apply to all reads together.
    finish(reader.read(ALL));
    expect(reader.isOverLimit).toBe(true);
  });
});

test('a step has a few hundred small leaves, or a few large ones', () => {
  for (const [count, value] of [
    [5000, 'x'],
    [500, 'x'.repeat(2000)],
  ] as const) {
    const replica = replicaWith(count, value);
    replica.state.read((view) => {
      let steps = 1;
      const reading = new LeafReader(view, UNLIMITED).read(ALL);
      while (!reading.next().done) steps += 1;
      expect(steps).toBeGreaterThan(7);
      expect(steps).toBeLessThan(20);
      expect(finishWithin(new LeafReader(view, UNLIMITED).read(ALL), 4)).toBeNull();
      expect(finishWithin(new LeafReader(view, UNLIMITED).read(ALL), 20)).toHaveLength(count);
    });
  }
});

test('after the first page, values of 1 MiB are read one at a time', () => {
  const replica = replicaWith(28, 'x'.repeat(2 ** 20));
  replica.state.read((view) => {
    const limits: number[] = [];
    const watched = Object.create(view, {
      leavesPage: {
        value: (...asked: Parameters<typeof view.leavesPage>) => {
          limits.push(asked[2].limit);
          return view.leavesPage(...asked);
        },
      },
    });
    expect(finish(new LeafReader(watched, UNLIMITED).read(ALL))).toHaveLength(28);
    expect(limits).toEqual([16, ...Array.from({ length: 13 }, () => 1)]);
  });
});

test('reading can continue after the last leaf within the limits', () => {
  const replica = replicaWith(200, 'x');
  replica.state.read((view) => {
    const pages: Leaf[] = [];
    for (let after: string | null = null; ; after = pages.at(-1)?.[0] ?? null) {
      const reader = new LeafReader(view, { maxLeaves: 70, maxBytes: 1e9 });
      pages.push(...finish(reader.read({ ...ALL, as: null, after })));
      if (!reader.isOverLimit) break;
    }
    expect(pages).toEqual(view.leaves('data', '/'));
  });
});

test('many small reads are divided into steps, too', () => {
  const replica = replicaWith(1000, 'x');
  replica.state.read((view) => {
    const reader = new LeafReader(view, UNLIMITED);
    let steps = 0;
    for (const [path] of view.leaves('data', '/')) {
      const reading = reader.read({ ...ALL, path });
      while (!reading.next().done) steps += 1;
    }
    expect(steps).toBeGreaterThan(5);
  });
});

test('skipped leaves count for the step, but not for the limits', () => {
  const replica = replicaWith(5000, 'x');
  replica.state.read((view) => {
    const reader = new LeafReader(view, { maxLeaves: 1, maxBytes: 1e9 });
    const [first] = view.leaves('data', '/');
    const reading = reader.read({ ...ALL, takes: (path) => path === first?.[0] });
    let steps = 1;
    let step = reading.next();
    for (; !step.done; step = reading.next()) steps += 1;
    expect(step.value).toEqual([first]);
    expect([reader.isOverLimit, steps > 7]).toEqual([false, true]);
  });
});

test('no leaf after a skipped branch is lost, wherever a page ends', () => {
  const before = Array.from({ length: 8 }, (_, i): Leaf => [`/${i}`, '']);
  const closed = [['/a'], ['/a/x', '/a/y', '/a/z']].map((paths) => paths.map((path): Leaf => [path, '']));
  const behind = ['/a-b', '/a0', '/b'].map((path): Leaf => [path, '']);
  const replica = new InProcessReplica();
  onTestFinished(() => replica.close());
  const takes = (path: string) => path !== '/a' && !path.startsWith('/a/');
  for (const branch of closed) {
    for (let count = 0; count <= before.length; count += 1) {
      const open = [...before.slice(0, count), ...behind];
      replica.applyAll([{ type: 'replace', tree: 'data', path: '/', leaves: [...open, ...branch] }]);
      replica.state.read((view) => {
        const reader = new LeafReader(view, UNLIMITED);
        const found = finish(reader.read({ ...ALL, takes, closedBranch: () => '/a' }));
        expect(found).toEqual(open);
      });
    }
  }
});

test('readMetadataAtOnce returns null for a result that is too large for one turn', () => {
  const replica = replicaWith(5000, 'x');
  const entitlement = { id: 1, access: Access.ofTargets(['/']), mapping: null, hasRules: false };
  replica.state.read((view) => {
    expect(readMetadataAtOnce(new LeafReader(view, UNLIMITED), entitlement, '/', null)).toBeNull();
    expect(readMetadataAtOnce(new LeafReader(view, UNLIMITED), entitlement, '/none', null)).toEqual({
      type: 'missing',
    });
  });
});
