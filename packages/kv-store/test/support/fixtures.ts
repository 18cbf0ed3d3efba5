import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Entry, logIndex, type Membership, nodeId, type Payload, term } from '@metad/raft-core';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { onTestFinished } from 'vitest';
import type { AppliedBatch } from '../../src/apply/tables/change.ts';
import {
  type Command,
  type ContentCommand,
  type Precondition,
  type WriteCommand,
  writeOf,
} from '../../src/commands/command.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { hashState } from '../../src/compare/row-hash.ts';
import type { LogStore } from '../../src/log/log-store.ts';
import type { LogBatch } from '../../src/log/log-writes.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import type { StateView } from '../../src/state/state-view.ts';
import { type PersistedReady, Store, type StoreOptions } from '../../src/store.ts';
import { encodeOldCommand } from './old-commands.ts';

/** An empty directory, which is removed after the test. */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'metad-kv-store-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** A new state with a reader. Both are closed after the test. */
export function openBoth(): { readonly state: StateMachine; readonly reader: StateDatabase } {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  const reader = StateDatabase.open(file);
  onTestFinished(() => {
    reader.close();
    state.close();
  });
  return { state, reader };
}

export function entry(index: number, payload: Payload, entryTerm = 1): Entry {
  return { term: term(entryTerm), leader: nodeId(1), index: logIndex(index), payload };
}

export function blank(index: number, entryTerm = 1): Entry {
  return entry(index, { type: 'blank' }, entryTerm);
}

/** An entry with a write, as for a client's request. Each third one has an idempotency key. */
export function commandEntry(index: number, command: Command, entryTerm = 1): Entry {
  if (
    command.type === 'write' ||
    command.type === 'setFeatureLevel' ||
    command.type === 'compareRows' ||
    command.type === 'renewVersion' ||
    command.type === 'skipVersions'
  )
    return bareEntry(index, command, entryTerm);
  const idempotencyKey = index % 3 === 0 ? `key-${index}` : '';
  const write = writeOf([command], { author: '127.0.0.1', idempotencyKey });
  return bareEntry(index, { ...write, time: 1_000_000 + index }, entryTerm);
}

/** An entry with the command itself. A write has its oldest format, so that it does not raise the state's level. */
export function bareEntry(index: number, command: Command, entryTerm = 1): Entry {
  return entry(index, { type: 'command', data: encodeOldCommand(command) }, entryTerm);
}

export function membershipOf(...voters: number[]): Membership {
  const ids = voters.map(nodeId);
  return { configs: [ids], nodes: new Map(ids.map((id) => [id, { addr: `127.0.0.1:2100${id}` }])) };
}

/** Applies each command as the next entry. */
export function applyCommands(state: StateMachine, ...commands: Command[]) {
  const next = state.applied.index + 1;
  return state.apply(commands.map((command, offset) => commandEntry(next + offset, command)));
}

/** A new store, which is closed after the test. */
export function openStore(directory = temporaryDirectory(), options: StoreOptions = {}): Store {
  const store = Store.open(directory, options);
  onTestFinished(() => store.close());
  return store;
}

/** Appends a batch and syncs. */
export function appendSynced(log: LogStore, batch: Omit<LogBatch, 'sync'>): void {
  log.append({ ...batch, sync: true });
  log.syncNow();
}

/** Writes a Ready and syncs. */
export function writeSynced(store: Store, ready: Omit<PersistedReady, 'mustSync'>): AppliedBatch | null {
  const installed = store.write({ ...ready, mustSync: true });
  store.log.syncNow();
  return installed;
}

/** Appends, commits and applies commands. */
export function writeCommands(store: Store, ...commands: Command[]): void {
  const next = store.log.lastLog.index + 1;
  const entries = commands.map((command, offset) => commandEntry(next + offset, command));
  const committed = logIndex(next + commands.length - 1);
  const hardState = { ...store.log.hardState, term: term(1), committed };
  writeSynced(store, { snapshot: null, entries, hardState });
  store.state.apply(entries);
}

/** Applies all entries that are only in the log. */
export function catchUp(store: Store): void {
  const from = logIndex(store.state.applied.index + 1);
  const to = logIndex(store.log.lastLog.index + 1);
  if (from < to) store.state.apply(store.log.entries({ from, to, maxBytes: 1e9 }));
}

/** A command that sets one leaf. */
export function put(path: string, value: string): ContentCommand {
  return { type: 'merge', tree: 'data', leaves: [[path, value]] };
}

/** Reads a state file through a new connection. */
export function lookInto<T>(file: string, look: (view: StateView) => T): T {
  const database = StateDatabase.open(file);
  try {
    return database.read(look);
  } finally {
    database.close();
  }
}

/** The version that has set a value of the data; undefined if there is none. */
export function rowVersion(file: string, path: string): number | undefined {
  const db = new Database(file, { readonly: true });
  try {
    const query = 'SELECT max(data.version, version_floor) FROM data, state WHERE path = ?';
    return db.prepare<[string], number>(query).pluck().get(path);
  } finally {
    db.close();
  }
}

/** The hash by which nodes compare their rows. */
export function hashOf(file: string): string {
  const result = hashState(file);
  if (result.type === 'damaged') throw new Error(`${file} is damaged: ${result.reason}`);
  return result.hash;
}

/** The whole state as plain data: the leaves and rules that readers see, and all rows of all tables. */
export function dump(file: string) {
  const seen = lookInto(file, (view) => ({
    applied: view.applied(),
    version: view.version(),
    digest: view.digest(),
    data: view.values('data', { after: null, limit: 1e6 }),
    shown: view.leaves('data', '/'),
    mapping: view.values('mapping', { after: null, limit: 1e6 }),
    rules: [...view.eachRules()],
    history: view.history({ before: null, limit: 1e6 }),
  }));
  return { ...seen, tables: dumpTables(file) };
}

function dumpTables(file: string) {
  const db = new Database(file, { readonly: true });
  try {
    const names = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'manifest' ORDER BY name";
    const tables = db.prepare<[], string>(names).pluck().all();
    const key = db.prepare<[string], string>(
      'SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk',
    );
    const rowsOf = (name: string) =>
      db.prepare(`SELECT * FROM ${name} ORDER BY ${key.pluck().all(name)}`).all();
    return Object.fromEntries(tables.map((name) => [name, rowsOf(name)]));
  } finally {
    db.close();
  }
}

/** Only a few names, so that paths collide. Some are next to `/` in byte order, or have a different order in UTF-16. */
const anyName = fc.constantFrom('a', 'b', 'a-b', 'a0', 'a b', '~', '～', '𐐀', '__proto__');

export const anyPath = fc
  .array(anyName, { minLength: 1, maxLength: 4 })
  .map((names) => `/${names.join('/')}`);

const anyLeaf: fc.Arbitrary<Leaf> = fc.tuple(anyPath, fc.constantFrom('', 'x', 'y', '\0z'));
const anyPathOrRoot = fc.oneof({ weight: 9, arbitrary: anyPath }, { weight: 1, arbitrary: fc.constant('/') });
const anyTree = fc.constantFrom('data' as const, 'mapping' as const);
const anyLeaves = fc.array(anyLeaf, { maxLength: 6 });
const anyHost = fc.constantFrom('10.0.0.1', '10.0.0.2', 'fe80::1');
const anyRules = fc.array(fc.record({ path: anyPathOrRoot, mode: fc.constantFrom(0 as const, 1 as const) }), {
  maxLength: 3,
});

export const anyCommand: fc.Arbitrary<ContentCommand> = fc.oneof(
  fc.record({ type: fc.constant('merge' as const), tree: anyTree, leaves: anyLeaves }),
  fc.record({
    type: fc.constant('replace' as const),
    tree: anyTree,
    path: anyPathOrRoot,
    leaves: anyLeaves,
  }),
  fc.record({
    type: fc.constant('delete' as const),
    tree: anyTree,
    paths: fc.array(anyPathOrRoot, { maxLength: 3 }),
  }),
  fc.record({ type: fc.constant('deleteValue' as const), tree: anyTree, path: anyPathOrRoot }),
  fc.record({
    type: fc.constant('setRules' as const),
    rules: fc.array(fc.tuple(anyHost, anyRules), { maxLength: 3 }),
  }),
  fc.record({ type: fc.constant('deleteRules' as const), hosts: fc.array(anyHost, { maxLength: 2 }) }),
);

const anyPrecondition: fc.Arbitrary<Precondition> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('unchangedSince' as const),
      tree: anyTree,
      path: anyPathOrRoot,
      version: fc.nat(25).map(version),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constantFrom('absent', 'present'), tree: anyTree, path: anyPathOrRoot }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('equals' as const),
      tree: anyTree,
      path: anyPath,
      value: fc.constantFrom('', 'x', 'y'),
    }),
  },
);

const HOUR_MS = 60 * 60 * 1000;

/** Times can go back, as with several leaders. Some steps are long enough for idempotency keys to expire. */
export const anyWrite: fc.Arbitrary<WriteCommand> = fc.record({
  type: fc.constant('write' as const),
  time: fc.integer({ min: 1, max: 60 }).map((hours) => 1.7e12 + hours * HOUR_MS),
  author: fc.constantFrom('', '10.0.0.9', 'Jörg (::1)'),
  idempotencyKey: fc.oneof(
    { weight: 2, arbitrary: fc.constant('') },
    { weight: 1, arbitrary: fc.constantFrom('k1', 'k2', '~'.repeat(255)) },
  ),
  preconditions: fc.oneof(
    { weight: 2, arbitrary: fc.constant([]) },
    { weight: 1, arbitrary: fc.array(anyPrecondition, { maxLength: 3 }) },
  ),
  undoBytes: fc.constant(1e9),
  operations: fc.array(anyCommand, { maxLength: 3 }),
});
