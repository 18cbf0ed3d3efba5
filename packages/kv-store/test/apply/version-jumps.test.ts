import { expect, test } from 'vitest';
import { MIN_SKIP, SkippedVersions, versionAfterSkip } from '../../src/apply/history/skipped-versions.ts';
import { type Command, writeOf } from '../../src/commands/command.ts';
import { version } from '../../src/commands/version.ts';
import { applyCommands, openBoth, put } from '../support/fixtures.ts';

const NOW = Date.UTC(2027, 0, 1);
const YEAR = 365 * 86_400_000;
const skipAt = (time: number): Command => ({ type: 'skipVersions', time });

function openAtVersion2() {
  const both = openBoth();
  applyCommands(both.state, { type: 'setFeatureLevel', level: 10 }, put('/a/x', '1'), put('/b/x', '1'));
  return both;
}

test('a skip creates no version, and the next write that changes something continues at the clock', () => {
  const { state, reader } = openAtVersion2();
  expect(applyCommands(state, skipAt(NOW - 5), skipAt(NOW), put('/a/x', '1')).batch).toMatchObject({
    version: 2,
    changes: [],
  });
  const { results } = applyCommands(state, put('/a/x', '2'), put('/a/x', '3'));
  expect(results.map((result) => result.version)).toEqual([NOW * 100, NOW * 100 + 1]);
  const skipped = reader.read((view) => view.skippedVersions());
  const numbers = [2, 3, NOW * 100 - 2, NOW * 100 - 1, NOW * 100];
  expect(numbers.map((number) => skipped.has(number))).toEqual([false, true, true, false, false]);
  expect(skipped.distance(1, state.version)).toBe(3);
});

test.for(['/a', '/a/x'])(
  'a condition on %s fails for a skipped version, and holds for an earlier one',
  (path) => {
    const { state } = openAtVersion2();
    applyCommands(state, skipAt(NOW), put('/b/x', '2'));
    const writeSince = (since: number) => {
      const condition = { type: 'unchangedSince', tree: 'data', path, version: version(since) } as const;
      return applyCommands(state, writeOf([], { preconditions: [condition] })).results[0]?.type;
    };
    expect([2, 3, NOW * 100].map(writeSince)).toEqual(['applied', 'preconditionFailed', 'applied']);
  },
);

test('a renewal after a skip exceeds the versions of a node that has run ahead', () => {
  const renewed = [0, 1].map((step) => {
    const { state } = openAtVersion2();
    applyCommands(state, skipAt(NOW), ...[1, 2, 3, 4].map((write) => put('/c', String(write * step))));
    applyCommands(state, { type: 'renewVersion' });
    return state.version;
  });
  expect(renewed[0]).toBeGreaterThan(NOW * 100 + 3);
  expect(renewed[1]).toBe(renewed[0]);
});

test('versions keep rising, and stay safe integers, whatever the clock shows', () => {
  const clocks = [NOW + YEAR, NOW - YEAR, NOW, 0, Date.UTC(9999, 0, 1), Number.MAX_SAFE_INTEGER];
  let state = { version: 7, time: NOW };
  for (let skip = 0; skip < 100; skip += 1) {
    const time = clocks[skip % clocks.length] ?? 0;
    const next = versionAfterSkip(state, time);
    expect(next - state.version).toBeGreaterThanOrEqual(MIN_SKIP);
    state = { version: next, time };
  }
  expect(state.version).toBeLessThan(2 ** 53 - 2 ** 30);
});

test('copies of a state that is ahead of the clock continue at different versions', () => {
  const state = { version: (NOW + YEAR) * 100, time: NOW };
  for (const clock of [NOW + 1000, NOW - YEAR])
    expect(Math.abs(versionAfterSkip(state, clock + 1000) - versionAfterSkip(state, clock))).toBe(100_000);
});

test('the record stays small, and forgets no skipped version', () => {
  let skipped = new SkippedVersions(version(0));
  const starts = Array.from({ length: 100 }, (_, skip) => 5 + skip * 100);
  for (const start of starts) skipped = skipped.with(version(start), version(start + 50));
  expect(JSON.stringify(skipped).length).toBeLessThan(500);
  expect(starts.filter((start) => !skipped.has(start + 1))).toEqual([]);
  expect([5, 9905, 9955].filter((number) => skipped.has(number))).toEqual([]);
});

test('a restore by release 0.10.0 is still known after a skip', () => {
  const current = version(2 * 2 ** 40 + 9);
  const text = JSON.stringify(SkippedVersions.parse('', current).with(current, version(NOW * 100)));
  expect(SkippedVersions.parse(text, version(NOW * 100)).restoredAt).toBe(2 * 2 ** 40);
});
