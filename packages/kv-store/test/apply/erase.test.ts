import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { filesWith } from '../../../../test/harness/file-search.ts';
import { STATE_LIMITS } from '../../src/apply/command-applier.ts';
import { type Command, writeOf } from '../../src/commands/command.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import type { Store } from '../../src/store.ts';
import {
  applyCommands,
  catchUp,
  dump,
  openStore,
  put,
  temporaryDirectory,
  writeCommands,
} from '../support/fixtures.ts';

const SECRET = 'correct-horse-battery-staple';
const LEVEL: Command = { type: 'setFeatureLevel', level: 3 };
const ERASE: Command = { type: 'erase', path: '/secret' };
const DELETE: Command = { type: 'delete', tree: 'data', paths: ['/secret'] };
const NEVER = new AbortController().signal;

/** With these limits, few values are a large deletion or too large for the history. */
function openSmall(file: string): StateMachine {
  const { history, large } = STATE_LIMITS;
  const limits = {
    ...STATE_LIMITS,
    history: { ...history, maxVersions: 8, maxVersionBytes: 300 },
    large: { ...large, rows: 5 },
  };
  const state = StateMachine.open(file, limits);
  onTestFinished(() => state.close());
  return state;
}

const many = (count: number): Command => ({
  type: 'merge',
  tree: 'data',
  leaves: Array.from({ length: count }, (_, i): Leaf => [`/secret/${i}`, SECRET]),
});
const later = Array.from({ length: 20 }, (_, i) => put('/other', String(i)));

test.for([
  ['the history', [put('/secret', SECRET), put('/secret', 'new')]],
  ['kept values', [put('/secret', SECRET.repeat(20)), put('/secret', 'new')]],
  ['a table of a large deletion', [many(20), DELETE]],
  ['kept values that have left the history', [many(2), DELETE, ...later]],
] as const)('an erase removes a value from %s, equally with and without a restart', ([, commands]) => {
  const [file, other] = [join(temporaryDirectory(), 'state.db'), join(temporaryDirectory(), 'state.db')];
  const [state, stopped] = [openSmall(file), openSmall(other)];
  for (const one of [state, stopped]) applyCommands(one, LEVEL, ...commands);
  expect(JSON.stringify(dump(file).tables)).toContain(SECRET);
  for (const one of [state, stopped]) applyCommands(one, ERASE);
  expect(JSON.stringify(dump(file).tables)).not.toContain(SECRET);
  expect(state.erasedVersion).toBe(state.version);

  stopped.close();
  const restarted = openSmall(other);
  expect(state.bytes).toBe(restarted.bytes);
  const undo = writeOf([{ type: 'undo', version: version(2), overwrites: true, exposes: true }]);
  for (const one of [state, restarted]) {
    const [refusal] = applyCommands(one, undo, ...later).results;
    expect(refusal).toMatchObject({ type: 'undoRefused', obstacle: { type: 'notKept' } });
  }
  expect(dump(file)).toEqual(dump(other));
});

test.for([
  [3, true],
  [4, false],
] as const)('at feature level %i, hidden values stay after an erase: %s', ([level, stay]) => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = openSmall(file);
  // More rows than one page of the search has, and more hidden values than the history can name.
  const below = Array.from({ length: 600 }, (_, i): Leaf => [`/secret/${i}/below`, 'x']);
  const hiding: Command = { type: 'merge', tree: 'data', leaves: [...below, ['/secret-b/c', 'x']] };
  const values = [put('/secret', SECRET), many(600), put('/secret-b', 'elsewhere')];
  applyCommands(state, { type: 'setFeatureLevel', level }, ...values, hiding, ERASE);
  const { tables } = dump(file);
  expect(JSON.stringify(tables).includes(SECRET)).toBe(stay);
  expect(tables.data).toHaveLength(stay ? 1203 : 602);
});

async function clear(store: Store, meanwhile: () => void): Promise<void> {
  const copy = await store.copyState(NEVER);
  meanwhile();
  expect(store.adoptCopy(copy)).toMatchObject({ stateFile: store.stateFile, changes: [] });
  store.removeReplacedStates();
  expect(await store.removeFilesBefore(copy.index)).toBe(true);
  store.compact(copy.index);
  expect(store.log.rewrite(copy.erasedVersion)).toBe(true);
}

test('a rewrite leaves no byte of an erased value, and a crash at any step loses no write', async () => {
  const directory = temporaryDirectory();
  const crashes: { readonly directory: string; readonly version: number }[] = [];
  const crash = () => {
    crashes.push({ directory: temporaryDirectory(), version: store.state.version });
    cpSync(directory, crashes.at(-1)?.directory ?? '', { recursive: true });
  };
  const store: Store = openStore(directory, { onStep: () => crash() });
  writeCommands(store, LEVEL, many(500), put('/other', '1'));
  store.takeSnapshotSync();
  writeCommands(store, DELETE, ERASE);
  const erased = store.state.version;
  await clear(store, () => writeCommands(store, put('/other', '2')));
  crash();

  const last = crashes.at(-1)?.directory ?? '';
  expect(filesWith(SECRET, last)).toEqual([]);
  for (const { directory: left, version: acknowledged } of crashes) {
    const reopened = openStore(left);
    catchUp(reopened);
    expect([reopened.state.version, reopened.log.clearedVersion]).toEqual([
      acknowledged,
      left === last ? erased : 0,
    ]);
    expect(readdirSync(left).filter((name) => /^state.*\.(db|part)$/.test(name))).toHaveLength(1);
  }
  expect(dump(join(last, 'state-2.db'))).toEqual(dump(store.stateFile));
});

test('a copy replays large entries, waits for a backup, and is given up when the copy of the state database cannot catch up', async () => {
  const store = openStore();
  writeCommands(store, LEVEL, put('/secret', SECRET));
  const copy = await store.copyState(NEVER);
  writeCommands(store, DELETE, ERASE);
  expect(store.adoptCopy(copy)).toBe('behind');
  expect(await copy.advance()).toBe(true);
  // The copy was made before this erase, so it needs another one.
  expect([copy.state.erasedVersion, copy.erasedVersion]).toEqual([3, 0]);

  const backup = store.writeBackup(join(temporaryDirectory(), 'backup'), NEVER);
  expect(store.adoptCopy(copy)).toBe('behind');
  await backup;

  writeCommands(store, put('/other', '1'));
  store.compact(store.state.applied.index);
  expect(store.adoptCopy(copy)).toBe('behind');
  await expect(copy.advance()).rejects.toThrow('rewriting the state database into a new file failed');
});

test('a snapshot that is being sent keeps a node from finishing', async () => {
  const store = openStore();
  writeCommands(store, LEVEL, put('/secret', SECRET));
  store.takeSnapshotSync();
  const reader = store.snapshots.openNewestSync();
  writeCommands(store, DELETE, ERASE);
  expect(await store.removeFilesBefore(store.state.applied.index)).toBe(false);
  reader?.closeSync();
  expect(await store.removeFilesBefore(store.state.applied.index)).toBe(true);
  expect(store.snapshots.newest).toBeNull();
});
