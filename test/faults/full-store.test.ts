import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeCommand, Store, writeOf } from '@metad/kv-store';
import { type Entry, type LogIndex, logIndex, nodeId, term } from '@metad/raft-core';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { skipFor } from '../runner/skips.ts';
import { SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';

// A store on a full disk refuses changes until there is space, and must then continue as if nothing had
// happened.

const root = mkdtempSync(join(tmpdir(), 'metad-full-store-'));
const missing = whyNoSmallDisk(join(root, 'probe'));

const FULL = expect.objectContaining({
  code: 'full',
  message: expect.stringContaining('free up space on this disk'),
});

let disk: SmallDisk;
let store: Store;
/** A store with the same entries on a disk with enough space. */
let twin: Store;

beforeEach(() => {
  if (missing) return;
  disk = new SmallDisk(join(root, 'full'), '24m');
  store = Store.open(join(root, 'full'));
  twin = Store.open(join(root, 'twin'));
});

afterEach(() => {
  if (missing) return;
  store.close();
  twin.close();
  disk.unmount();
  rmSync(join(root, 'twin'), { recursive: true });
});

afterAll(() => rmSync(root, { recursive: true }));

function entryAt(index: number): Entry {
  const leaf = [`/n/${index % 7}`, `${index}`.repeat(20_000)] as const;
  const write = writeOf([{ type: 'merge', tree: 'data', leaves: [leaf] }], { idempotencyKey: `${index}` });
  const logId = { term: term(1), leader: nodeId(1), index: logIndex(index) };
  return { ...logId, payload: { type: 'command', data: encodeCommand(write) } };
}

function append(to: Store, entry: Entry): void {
  const hardState = { term: term(1), votedFor: null, committed: entry.index };
  to.log.append({ entries: [entry], hardState, sync: true });
}

function lastIndex(): LogIndex {
  return store.log.lastLog.index;
}

test('a log accepts entries again as soon as there is space', skipFor(missing), () => {
  for (let index = 1; index <= 20; index += 1) append(store, entryAt(index));
  disk.fill();
  expect(() => {
    for (;;) append(store, entryAt(lastIndex() + 1));
  }).toThrow(FULL);
  const last = lastIndex();
  expect(() => append(store, entryAt(last + 1))).toThrow(FULL);
  const compacted = store.log.compact(logIndex(10)).index;
  expect(compacted, 'compacts fully or not at all').toBeOneOf([0, 10]);
  store.log.checkpointBeyond(0);
  disk.clear();
  append(store, entryAt(last + 1));
  store.log.syncNow();
  store.close();
  store = Store.open(join(root, 'full'));
  expect(lastIndex()).toBe(last + 1);
  expect(store.log.compacted.index, 'what it reported is on disk').toBe(compacted);
  const from = logIndex(compacted + 1);
  const entries = store.log.entries({ from, to: logIndex(last + 2), maxBytes: 2 ** 30 });
  expect(entries).toHaveLength(last + 1 - compacted);
  expect(entries.at(-1)).toEqual(entryAt(last + 1));
});

test('a state applies the refused entries as soon as there is space', skipFor(missing), () => {
  const apply = (to: Store, index: number) => to.state.apply([entryAt(index)]);
  for (let index = 1; index <= 20; index += 1) apply(store, index);
  disk.fill();
  expect(() => {
    for (;;) apply(store, store.state.applied.index + 1);
  }).toThrow(FULL);
  const failed = store.state.applied.index + 1;
  for (let attempt = 0; attempt < 3; attempt += 1) expect(() => apply(store, failed)).toThrow(FULL);
  disk.clear();
  for (let index = failed; index < failed + 20; index += 1) apply(store, index);
  for (let index = 1; index < failed + 20; index += 1) apply(twin, index);
  const { digest, version, bytes } = twin.state;
  expect(store.state).toMatchObject({ digest, version });
  expect(store.state.bytes).toBe(bytes);
});

test('a store on a full disk can be closed and opened again', skipFor(missing), () => {
  for (let index = 1; index <= 20; index += 1) {
    append(store, entryAt(index));
    store.state.apply([entryAt(index)]);
  }
  disk.fill();
  store.close();
  disk.fill();
  store = Store.open(join(root, 'full'));
  expect(store.state.applied.index).toBe(20);
});

test('a damaged state is set aside and repaired as soon as there is space', skipFor(missing), () => {
  for (const node of [store, twin]) {
    for (let index = 1; index <= 5; index += 1) {
      append(node, entryAt(index));
      node.state.apply([entryAt(index)]);
    }
  }
  twin.takeSnapshotSync();
  const receive = () => {
    const reader = twin.snapshots.openNewestSync();
    if (reader === null) throw new Error('expected the snapshot that was just taken');
    const receiver = store.snapshots.receive(reader.manifest);
    receiver.writeSync(0, reader.readSync(0, reader.manifest.bytes));
    reader.closeSync();
    expect(receiver.finishSync().type).toBe('complete');
    return reader.manifest.meta.last;
  };
  disk.fill();
  expect(() => store.setStateAside('outvoted', { lasting: true })).toThrow(FULL);
  expect([store.damage, store.state.erasedVersion], 'the state is still open').toEqual([null, 0]);
  disk.clear();
  store.setStateAside('outvoted', { lasting: true });
  const last = receive();
  disk.fill();
  expect(store.adoptRepair(last, 1)).toBe('full');
  expect([store.damage, store.lastRepair]).toEqual(['outvoted', null]);
  expect(readdirSync(join(root, 'full')).filter((name) => name.startsWith('state-'))).toEqual([]);
  disk.clear();
  expect(store.adoptRepair(receive(), 2)).toMatchObject({ applied: last });
  store.close();
  store = Store.open(join(root, 'full'));
  expect([store.state.digest, store.lastRepair?.time]).toEqual([twin.state.digest, 2]);
});
