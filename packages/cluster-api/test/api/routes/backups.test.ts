import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Store } from '@metad/kv-store';
import { verifyBackup } from '@metad/kv-store/internal';
import type { Problem } from '@metad/metad-api/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { Backups, type OpenBackup } from '../../../src/api/routes/backups.ts';

/** Free disk space beyond the reserve. */
const SPARE_BYTES = 2 ** 30;

let dir: string;
let store: Store;
let backups: Backups;
const first = { term: term(1), leader: nodeId(1), index: logIndex(1) };
const never = new AbortController().signal;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-backups-'));
  store = Store.open(dir);
  store.state.apply([{ ...first, payload: { type: 'blank' } }]);
  backups = new Backups(store, dir, () => SPARE_BYTES);
});

afterEach(() => {
  store.close();
  rmSync(dir, { recursive: true });
});

const unavailable = (text: string) => ({ reason: 'unavailable', message: expect.stringContaining(text) });
const BUSY = { ...unavailable('try again later'), details: { remedy: 'waitForBackup' } };

function opened(outcome: OpenBackup | Problem): OpenBackup {
  if ('reason' in outcome) throw new Error(`no backup: ${JSON.stringify(outcome)}`);
  return outcome;
}

async function bytesOf(body: OpenBackup['body']): Promise<Buffer> {
  return Buffer.from(await new Response(body).arrayBuffer());
}

function copies(): string[] {
  return readdirSync(dir).filter((name) => name.startsWith('backup'));
}

test('the stream is a complete backup, and its file is deleted', async () => {
  const { manifest, body } = opened(await backups.open(never));
  expect(copies()).toEqual([]);
  const file = join(dir, 'downloaded.db');
  writeFileSync(file, await bytesOf(body));
  expect(verifyBackup(file)).toEqual(manifest);
});

test('a node without a state has no backup', async () => {
  const empty = Store.open(join(dir, 'empty'));
  expect(await new Backups(empty, join(dir, 'empty'), () => SPARE_BYTES).open(never)).toMatchObject(
    unavailable('nothing to back up'),
  );
  empty.close();
});

test('the next backup is possible when the first one is read or cancelled', async () => {
  const [one, other] = await Promise.all([backups.open(never), backups.open(never)]);
  expect(other).toMatchObject(BUSY);
  await bytesOf(opened(one).body);
  const next = opened(await backups.open(never));
  expect(await backups.open(never)).toMatchObject(BUSY);
  await next.body.cancel();
  await opened(await backups.open(never)).body.cancel();
});

test('a client that reads nothing for a minute does not keep others from their backups', async () => {
  opened(await backups.open(never));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await waitFor(() => expect(vi.getTimerCount()).toBe(1));
  expect(await backups.open(never)).toMatchObject(BUSY);
  await vi.advanceTimersByTimeAsync(60_000);
  vi.useRealTimers();
  await vi.waitFor(async () => opened(await backups.open(never)).body.cancel(), 30_000);
});

test('a backup is aborted when the client leaves, or when the node stops', async () => {
  const client = new AbortController();
  const requested = backups.open(client.signal);
  client.abort();
  expect(await requested).toMatchObject(unavailable('aborted'));
  expect(copies()).toEqual([]);
  const open = backups.open(never);
  backups.stop();
  expect(await open).toMatchObject(unavailable('aborted'));
  expect(await backups.open(never)).toMatchObject(unavailable('aborted'));
});

test('a backup that fails has a message, and does not block the next one', async () => {
  const stateFile = store.stateFile;
  const directory = join(dir, 'gone');
  const elsewhere = new Backups(
    { state: store.state, writeBackup: () => store.writeBackup(join(directory, 'x'), never) },
    dir,
    () => SPARE_BYTES,
  );
  expect(await elsewhere.open(never)).toMatchObject({
    reason: 'internal',
    message: expect.stringContaining('gone'),
  });
  expect(existsSync(stateFile)).toBe(true);
  expect(await elsewhere.open(never)).toMatchObject({ reason: 'internal' });
});

test('a backup that needs the disk reserve is refused', async () => {
  const full = new Backups(
    {
      state: { applied: first, bytes: SPARE_BYTES + 1 },
      writeBackup: () => Promise.reject(new Error('unexpected call')),
    },
    dir,
    () => SPARE_BYTES,
  );
  expect(await full.open(never)).toMatchObject({
    reason: 'noRoom',
    message: expect.stringContaining('free some space'),
  });
});

test('an unfinished copy of an earlier process is removed', () => {
  writeFileSync(join(dir, 'backup.part'), 'half');
  new Backups(store, dir, () => SPARE_BYTES);
  expect(copies()).toEqual([]);
});
