import { logIndex, ZERO_LOG_ID } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { isSnapshotCheaper } from '../../../src/node/snapshots/choice.ts';
import { DEFAULT_SNAPSHOT_LIMITS } from '../../../src/node/snapshots/limits.ts';

const MB = 1e6;
const APPLIED = 100_000;

function choose({ stateMb = 0, entries = 0, entryBytes = 0, spareMb = 1e6, damage = null as string | null }) {
  const store = {
    damage,
    state: { applied: { ...ZERO_LOG_ID, index: logIndex(APPLIED) }, usedBytes: stateMb * MB },
    log: { payloadBytes: (after: number, upTo: number) => (upTo - after) * entryBytes },
  };
  const options = { store, spareBytes: () => spareMb * MB, limits: DEFAULT_SNAPSHOT_LIMITS };
  return isSnapshotCheaper(logIndex(APPLIED - entries), options) ? 'a snapshot' : 'the log';
}

const IMPORT = { stateMb: 270, entries: 400, entryBytes: 150_000 };

test.for([
  ['the import of 100,000 hosts', 'a snapshot', IMPORT],
  ['a tenth of that import', 'the log', { ...IMPORT, entries: 40 }],
  ['25,000 writes to a small state', 'a snapshot', { stateMb: 5, entries: 25_000, entryBytes: 80 }],
  ['25,000 writes to a large state', 'the log', { stateMb: 270, entries: 25_000, entryBytes: 80 }],
  ['1,000 writes to a small state', 'the log', { stateMb: 1, entries: 1000, entryBytes: 80 }],
  ['no applied entry', 'the log', { stateMb: 1, entries: -5, entryBytes: 80 }],
  ['an import, if the leader has no space for a snapshot,', 'the log', { ...IMPORT, spareMb: 100 }],
  ['an import, if the leader is damaged,', 'the log', { ...IMPORT, damage: 'a bit has flipped' }],
] as const)('a node that has missed %s gets %s', ([, expected, situation]) => {
  expect(choose(situation)).toBe(expected);
});
