import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import {
  type AppliedBatch,
  type Change,
  type Command,
  encodeCommand,
  StateDatabase,
  Store,
  version,
  writeOf,
} from '@metad/kv-store';
import { decodeCommand } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { AppliedVersion } from '../../../src/api/worker/applied-version.ts';
import { ChannelReplica } from '../../../src/api/worker/channel-replica.ts';
import type { ToConsensus, ToHttp } from '../../../src/api/worker/messages.ts';
import {
  type PackedBatch,
  type PackedProposals,
  packChange,
  unpackProposals,
} from '../../../src/api/worker/packing.ts';

let dir: string;
let store: Store;
let state: StateDatabase;
let consensus: MessagePort;
let http: MessagePort;
let replica: ChannelReplica;
let received: ToConsensus[];
let applied: AppliedVersion;
let notices: string[];

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-port-'));
  store = Store.open(dir);
  state = StateDatabase.open(store.stateFile);
  const { port1, port2 } = new MessageChannel();
  [consensus, http] = [port1, port2];
  received = [];
  consensus.on('message', (message: ToConsensus) => received.push(message));
  const status = { caughtUp: false, hasLeader: false };
  applied = new AppliedVersion();
  notices = [];
  replica = new ChannelReplica({
    channel: http,
    state,
    status,
    appliedVersion: applied,
    maxEntryBytes: 200,
    onListenerError: (error) => notices.push(String(error)),
    onStatus: () => notices.push('status'),
    onDrain: () => notices.push('drain'),
    onStop: () => undefined,
    onReload: () => undefined,
  });
  http.on('message', (message: Exclude<ToHttp, { type: 'stop' }>) => replica.receive(message));
});

afterEach(() => {
  consensus.close();
  http.close();
  state.close();
  store.close();
  rmSync(dir, { recursive: true });
});

/** The next message to the consensus thread. */
async function next(): Promise<ToConsensus> {
  for (;;) {
    const message = received.shift();
    if (message) return message;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function answer(message: ToHttp): void {
  consensus.postMessage(message);
}

const put = (path: string, value = 'x') =>
  replica.propose(writeOf([{ type: 'merge', tree: 'data', leaves: [[path, value]] }]));

const CHANGE: Change = { type: 'data', version: version(1), paths: ['/a', '/b'], appeared: 1 };

function packed(batch: AppliedBatch): PackedBatch {
  const changes: (string | number)[] = [];
  for (const change of batch.changes) packChange(change, changes);
  return { ...batch, changes };
}

function unpacked(proposals: PackedProposals): { id: number; command: Command }[] {
  const found: { id: number; command: Command }[] = [];
  unpackProposals(proposals, (id, command) => found.push({ id, command: decodeCommand(command) }));
  return found;
}

test('an applied write can be read in the same turn', () => {
  const leaf = () => replica.state.read((view) => view.value('data', '/a'));
  expect(leaf()).toBeUndefined();
  const command = encodeCommand({ type: 'merge', tree: 'data', leaves: [['/a', '1']] });
  const id = { term: term(1), leader: nodeId(1), index: logIndex(1) };
  store.state.apply([{ ...id, payload: { type: 'command', data: command } }]);
  applied.set(store.state.version);
  expect(leaf()).toBe('1');
});

test('the commands of one turn are one message, and each gets its own outcome', async () => {
  const outcomes = [put('/a'), put('/b')];
  const message = await next();
  if (message.type !== 'propose') throw new Error(`unexpected ${message.type}`);
  const proposals = unpacked(message.proposals);
  expect(proposals.map(({ command }) => command)).toMatchObject([
    { operations: [{ leaves: [['/a', 'x']] }] },
    { operations: [{ leaves: [['/b', 'x']] }] },
  ]);
  const [a, b] = proposals;
  answer({
    type: 'outcomes',
    batch: null,
    applied: [a?.id ?? 0, 4],
    others: [{ id: b?.id ?? 0, outcome: { type: 'unknown', message: 'who knows' } }],
  });
  expect(await Promise.all(outcomes)).toEqual([
    { type: 'applied', version: 4, repeated: false },
    { type: 'unknown', message: 'who knows' },
  ]);
});

test('commands of several turns, with barriers between them, get their own outcomes', async () => {
  const outcomes = [];
  const ids: number[] = [];
  for (const path of ['/a', '/b', '/c']) {
    outcomes.push(put(path));
    const message = await next();
    if (message.type !== 'propose') throw new Error(`unexpected ${message.type}`);
    ids.push(...unpacked(message.proposals).map(({ id }) => id));
    void replica.readBarrier();
    await next();
  }
  answer({ type: 'outcomes', batch: null, applied: ids.flatMap((id, i) => [id, 10 + i]), others: [] });
  expect(await Promise.all(outcomes)).toMatchObject([{ version: 10 }, { version: 11 }, { version: 12 }]);
});

test('the batch of an outcome is published before the outcome', async () => {
  const order: string[] = [];
  const outcome = put('/a').then(() => order.push('outcome'));
  const message = await next();
  if (message.type !== 'propose') throw new Error(`unexpected ${message.type}`);
  replica.subscribe(({ changes }) => order.push(`batch of ${changes.length}`));
  const batch = packed({ applied: store.state.applied, version: version(1), changes: [CHANGE] });
  answer({ type: 'outcomes', batch, applied: [message.proposals.firstId, 1], others: [] });
  await outcome;
  expect(order).toEqual(['batch of 1', 'outcome']);
});

test('a command that is too large for a log entry is refused without a message', async () => {
  expect(await put('/a', 'x'.repeat(300))).toMatchObject({ type: 'refused', reason: 'tooLarge' });
  expect(received).toEqual([]);
});

test('read barriers of one turn are shared; later ones are not', async () => {
  const first = [replica.readBarrier(), replica.readBarrier()];
  const asked = await next();
  const second = replica.readBarrier();
  const askedAgain = await next();
  if (asked.type !== 'call' || askedAgain.type !== 'call') throw new Error('expected barriers');
  answer({ type: 'answer', id: asked.id, result: { outcome: { type: 'ready' } } });
  answer({
    type: 'answer',
    id: askedAgain.id,
    result: { outcome: { type: 'unavailable', message: 'no leader' } },
  });
  expect(await Promise.all(first)).toEqual([{ type: 'ready' }, { type: 'ready' }]);
  expect(await second).toMatchObject({ type: 'unavailable' });
});

test('subscribers get each batch until they unsubscribe, and status() returns the latest status', async () => {
  const seen: AppliedBatch[] = [];
  const unsubscribe = replica.subscribe((batch) => seen.push(batch));
  const changes: Change[] = [
    CHANGE,
    { type: 'mapping', version: version(2), hosts: ['10.0.0.1'] },
    { type: 'rules', version: version(3), hosts: ['10.0.0.1', '10.0.0.2'] },
    { type: 'data', version: version(4), paths: [], appeared: 0 },
    { type: 'settings', version: version(4) },
    { type: 'lease', version: version(5) },
    { type: 'reset', version: version(5) },
  ];
  const batch: AppliedBatch = { applied: store.state.applied, version: version(1), changes };
  answer({ type: 'applied', batch: packed(batch) });
  answer({ type: 'status', status: { caughtUp: true, hasLeader: true } });
  while (!replica.status().caughtUp) await new Promise((resolve) => setImmediate(resolve));
  unsubscribe();
  answer({ type: 'applied', batch: packed(batch) });
  answer({ type: 'status', status: { caughtUp: true, hasLeader: false } });
  while (replica.status().hasLeader) await new Promise((resolve) => setImmediate(resolve));
  expect(seen).toEqual([batch]);
});

test('the version is known before the batch arrives', () => {
  expect(replica.version()).toBe(0);
  applied.set(version(7));
  expect(replica.version()).toBe(7);
});

/** Creates another state file, as a snapshot does, with one version for each value. */
function replacedState(name: string, values: readonly string[]): string {
  const other = Store.open(join(dir, name));
  values.forEach((value, i) => {
    const data = encodeCommand({ type: 'merge', tree: 'data', leaves: [['/a', value]] });
    const entry = { term: term(1), leader: nodeId(1), index: logIndex(i + 1) };
    other.state.apply([{ ...entry, payload: { type: 'command', data } }]);
  });
  const { stateFile } = other;
  other.close();
  return stateFile;
}

function replaceState(stateFile: string, versionAfter: number): void {
  const changed = version(versionAfter);
  const changes = [{ type: 'reset', version: changed }] as const;
  const batch = packed({ applied: store.state.applied, version: changed, changes, stateFile });
  answer({ type: 'applied', batch });
  applied.noteReplacement();
  applied.set(changed);
}

test('a read uses the replaced state file as soon as its version is known', async () => {
  const seen: AppliedBatch[] = [];
  replica.subscribe((batch) => seen.push(batch));
  answer({ type: 'applied', batch: { applied: store.state.applied, version: version(0), changes: [] } });
  replaceState(replacedState('one', ['first']), 1);
  // In the same turn, so the event loop has not delivered the messages yet.
  expect(replica.version()).toBe(1);
  expect(replica.state.read((view) => [view.version(), view.value('data', '/a')])).toEqual([1, 'first']);
  expect(seen.map(({ changes }) => changes.length)).toEqual([0, 1]);
  expect(await next()).toEqual({ type: 'reopened' });
});

test('a status and a drain are announced, also when a read takes them from the channel', () => {
  answer({ type: 'status', status: { caughtUp: true, hasLeader: true } });
  answer({ type: 'drain' });
  replaceState(replacedState('one', ['first']), 1);
  replica.state.read((view) => view.version());
  expect(notices).toEqual(['status', 'drain']);
  expect(replica.status()).toEqual({ caughtUp: true, hasLeader: true, isStopping: true });
});

test('a subscriber reads the state of its batch, even when another replacement follows at once', async () => {
  const read: unknown[] = [];
  replica.subscribe(() => read.push(replica.state.read((view) => view.value('data', '/a'))));
  replaceState(replacedState('one', ['first']), 1);
  replaceState(replacedState('two', ['first', 'second']), 2);
  expect(replica.state.read((view) => view.value('data', '/a'))).toBe('second');
  expect(read).toEqual(['first', 'second']);
  expect([await next(), await next()]).toEqual([{ type: 'reopened' }, { type: 'reopened' }]);
});

test.for<ToHttp>([
  { type: 'outcomes', batch: null, applied: [1, 0], others: [] },
  { type: 'answer', id: 1, result: { outcome: { type: 'ready' } } },
])('a read after $type shows what has made no version, such as a report', (message) => {
  const level = () => replica.state.read((view) => view.featureLevel());
  expect(level()).toBe(1);
  const data = encodeCommand({ type: 'setFeatureLevel', level: 2 });
  store.state.apply([
    { term: term(1), leader: nodeId(1), index: logIndex(1), payload: { type: 'command', data } },
  ]);
  replica.receive(message);
  expect(level()).toBe(2);
});
