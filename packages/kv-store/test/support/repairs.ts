import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Entry, logIndex, nodeId, type SnapshotMeta, term } from '@metad/raft-core';
import { expect } from 'vitest';
import { COMPARISON_LEVEL } from '../../src/commands/feature-level.ts';
import type { Store, StoreOptions } from '../../src/store.ts';
import {
  commandEntry,
  entry,
  membershipOf,
  openStore,
  put,
  temporaryDirectory,
  writeSynced,
} from './fixtures.ts';

/** The index of the entry that adds the fourth voter. */
export const GROWN_AT = 15;

/** The log of a cluster that can repair: three voters, later four. */
export function clusterEntry(index: number): Entry {
  if (index === 1) return entry(1, { type: 'membership', membership: membershipOf(1, 2, 3) });
  if (index === 2) return commandEntry(2, { type: 'setFeatureLevel', level: COMPARISON_LEVEL });
  if (index === GROWN_AT) return entry(index, { type: 'membership', membership: membershipOf(1, 2, 3, 4) });
  return commandEntry(index, put(`/n/${index % 7}`, `value ${index} `.repeat(30)));
}

/** Appends the entries up to `last` as committed ones, with a vote for node 1. */
export function appendUpTo(store: Store, last: number, entryAt = clusterEntry): Entry[] {
  const first = store.log.lastLog.index + 1;
  const entries = Array.from({ length: last - first + 1 }, (_, at) => entryAt(first + at));
  const hardState = { term: term(1), votedFor: nodeId(1), committed: logIndex(last) };
  writeSynced(store, { snapshot: null, entries, hardState });
  return entries;
}

/** The store of node 2, which has applied the entries up to `last`. */
export function member(
  last: number,
  {
    directory = temporaryDirectory(),
    entryAt = clusterEntry,
    ...options
  }: StoreOptions & { directory?: string; entryAt?: typeof clusterEntry } = {},
): Store {
  const store = openStore(directory, { repairs: true, ...options });
  store.log.saveIdentity({ node: nodeId(2), instance: 'i', cluster: 'c' });
  store.state.apply(appendUpTo(store, last, entryAt));
  store.rememberMembership();
  return store;
}

/** Gives `store` a snapshot of the state of `sender`, as a received one. */
export function receiveFrom(sender: Store, store: Store): SnapshotMeta {
  if (sender.snapshots.newest?.last.index !== sender.state.applied.index) sender.takeSnapshotSync();
  const reader = sender.snapshots.openNewestSync();
  if (reader === null) throw new Error('the sender has no snapshot');
  const receiver = store.snapshots.receive(reader.manifest);
  receiver.writeSync(0, reader.readSync(0, reader.manifest.bytes));
  expect(receiver.finishSync().type).toBe('complete');
  reader.closeSync();
  return reader.manifest.meta;
}

/** A copy of a directory, as a crash would leave it. */
export function copyOf(directory: string): string {
  const copy = temporaryDirectory();
  cpSync(directory, copy, { recursive: true });
  return copy;
}

/** The databases of a data directory and its snapshots. The number of a placeholder is `N`. */
export function databasesOf(directory: string): string[] {
  const names = [...readdirSync(directory), ...readdirSync(join(directory, 'snapshots'))];
  return names
    .filter((name) => /\.(db|part)$/.test(name))
    .map((name) => name.replace(/^placeholder-\d+/, 'placeholder-N'))
    .sort();
}
