import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { isLong } from '../../../../test/runner/effort.ts';
import type { Command } from '../../src/commands/command.ts';
import { MAX_FEATURE_LEVEL } from '../../src/commands/feature-level.ts';
import { findDifferences } from '../../src/compare/state-differences.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, put, temporaryDirectory } from '../support/fixtures.ts';
import { applyRandomLog, SMALL_LIMITS, seeded } from '../support/random-log.ts';

const SEEDS = Array.from({ length: isLong ? 20 : 2 }, (_, i) => i + 1);

test.for(SEEDS)('no difference between two points of log %i counts as damage', (seed) => {
  const [directory, below] = [temporaryDirectory(), seeded(seed)];
  const entries = applyRandomLog(join(directory, 'all.db'), {
    seed,
    level: seed % 2 === 0 ? 6 : MAX_FEATURE_LEVEL,
    length: 200,
  });
  const files: string[] = [];
  const causes = new Set<string>();
  for (let at = 0; at < entries.length;) {
    const [file, before] = [join(directory, `${at}.db`), files.at(-1)];
    if (before !== undefined) copyFileSync(before, file);
    const state = StateMachine.open(file, SMALL_LIMITS);
    at += state.apply(entries.slice(at, at + 1 + below(2) * below(20))).results.length;
    state.close();
    files.push(file);
    for (const other of [before ?? file, files[below(files.length)] ?? file]) {
      const { listed, unreadable } = findDifferences(below(2) === 0 ? [file, other] : [other, file], 1000);
      expect([...listed.filter(({ cause }) => cause === 'none'), ...unreadable], `${other} ${file}`).toEqual(
        [],
      );
      for (const { cause } of listed) causes.add(cause);
    }
  }
  expect(causes).toEqual(new Set(['write', 'unknown']));
});

const RECORD: Command = { type: 'recordBackup', value: 'first' };

function stateAfter(commands: readonly Command[], sql = ''): string {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  applyCommands(
    state,
    { type: 'setFeatureLevel', level: 6 },
    put('/a', '1'),
    put('/b', '1'),
    RECORD,
    ...commands,
  );
  state.close();
  new Database(file).exec(sql).close();
  return file;
}

function listed(one: string, other: string): string[] {
  return findDifferences([one, other], 9).listed.map((difference) => Object.values(difference).join());
}

test('a record without a version is damage only if no write lies between the states', () => {
  const one = stateAfter([]);
  const compared = stateAfter([{ type: 'compareRows', trusted: null }], "UPDATE settings SET value = 'x'");
  expect(listed(one, compared)).toEqual(['settings,backup/last,,none']);
  expect(listed(one, stateAfter([RECORD]))).toEqual(['settings,backup/last,,unknown']);
});

test('a note on a gateway is no damage, although it makes no version', () => {
  const level: Command = { type: 'setFeatureLevel', level: 7 };
  const note: Command = { type: 'setSettings', settings: [['gateway/note/heard/hv1', 'true']] };
  expect(listed(stateAfter([level]), stateAfter([level, note]))).toEqual([
    'settings,gateway/note/heard/hv1,second,unknown',
  ]);
});

test.for<Command>([
  { type: 'advanceLeases', elapsedMs: 100 },
  { type: 'skipVersions', time: 2e12 },
])('$type is no damage, although it makes no version', (command) => {
  const before: Command[] = [
    { type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL },
    { type: 'acquireLease', name: '/lock', ttlMs: 5000, holder: 'a' },
  ];
  expect(listed(stateAfter(before), stateAfter([...before, command]))).toEqual([
    expect.stringMatching(/^settings,.*,unknown$/),
  ]);
});

test('damage is told from writes, also in the history and if a row is lost', () => {
  const damage = "DELETE FROM data WHERE path = '/a'; UPDATE history SET author = '' WHERE version = 1";
  expect(
    listed(stateAfter([]), stateAfter([{ type: 'deleteValue', tree: 'data', path: '/b' }], damage)),
  ).toEqual(['data,/a,first,none', 'history,1,,none', 'data,/b,first,write']);
});
