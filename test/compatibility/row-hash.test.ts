import { execFileSync } from 'node:child_process';
import { copyFileSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeCommand, StateMachine, Store } from '@metad/kv-store';
import { findDifferences, hashState, MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { logIndex } from '@metad/raft-core';
import { expect, onTestFinished, test } from 'vitest';
import { readReleases } from './release.ts';

// After an upgrade, one node has rows that an earlier release has written, and another has made them of the same
// entries with this release. A comparison must find them equal.

test.for(readReleases())('the state that $name wrote has the hash of its replayed log', ({ archive }) => {
  const files = mkdtempSync(join(tmpdir(), 'metad-row-hash-'));
  onTestFinished(() => rmSync(files, { recursive: true }));
  execFileSync('tar', ['-xzf', archive, '-C', files]);
  // Without its write-ahead log, the state is empty, or as an erase has copied it. The node's log has the entries since.
  const replayedFile = join(files, 'replayed.db');
  const [name = ''] = globSync('state*.db', { cwd: join(files, 'data') });
  copyFileSync(join(files, 'data', name), replayedFile);
  const store = Store.open(join(files, 'data'));
  onTestFinished(() => store.close());
  const { log, state, stateFile } = store;
  const backup = join(files, 'backup');
  expect(findDifferences([backup, stateFile], 10)).toMatchObject({ counts: { none: 0 }, unreadable: [] });

  const replayed = StateMachine.open(replayedFile);
  onTestFinished(() => replayed.close());
  expect(replayed.applied.index).toBeLessThan(state.applied.index);
  const end = logIndex(log.lastLog.index + 1);
  const data = encodeCommand({ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL });
  for (const one of [state, replayed]) {
    const from = logIndex(one.applied.index + 1);
    const entries = from < end ? log.entries({ from, to: end, maxBytes: 1e9 }) : [];
    one.apply([...entries, { ...log.lastLog, index: end, payload: { type: 'command', data } }]);
  }
  expect(hashState(stateFile).type).toBe('hashed');
  expect(hashState(replayedFile)).toEqual(hashState(stateFile));
});
