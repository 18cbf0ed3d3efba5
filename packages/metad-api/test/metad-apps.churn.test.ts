import { KEPT_LIMITS } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import { DEFAULT_METAD_SETTINGS } from '../src/core/settings.ts';
import { Clients } from '../src/core/view/clients.ts';
import { ChangeFeed } from '../src/core/wait/change-feed.ts';
import { HOST_GRANTS } from '../src/vm/grants/host-grants.ts';
import { RecordCache } from '../src/vm/records/record-cache.ts';
import { ClientRecord, PathEntry } from '../src/vm/request-log/client-record.ts';
import { FormerRecords } from '../src/vm/request-log/former-records.ts';
import { TestNode } from './support/test-node.ts';

// What the caches and indexes keep of removed hosts. The response cache has its tests in read/answer-cache.test.ts.

function start() {
  const node = new TestNode();
  return { node, feed: new ChangeFeed(node.replica, DEFAULT_METAD_SETTINGS) };
}

test('an entitlement is released once no client and no long poll can need it', async () => {
  const node = new TestNode();
  const feed = new ChangeFeed(node.replica, { ...DEFAULT_METAD_SETTINGS, maxWindowChanges: 4 });
  const clients = new Clients(feed, 32, HOST_GRANTS);
  const [live, old, recent, unknown] = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
  const writeAndSweep = async (count: number) => {
    for (let n = 0; n < count; n += 1) {
      await node.write('PUT', '/v1/data/other', `${feed.version}`);
      clients.sweep();
    }
  };
  for (const client of [live, old, recent]) await node.allow(client, `/${client}`);
  const [ofLive, , ofRecent] = [live, old, recent, unknown].map((client) => clients.of(client).entitlement());
  await node.write('DELETE', `/v1/rule?hosts=${old}`);
  await writeAndSweep(5);
  await node.write('DELETE', `/v1/rule?hosts=${recent}`);
  await writeAndSweep(1);
  expect([live, unknown].map((client) => clients.of(client).knownEntitlement(feed.version))).toEqual([
    ofLive,
    null,
  ]);
  for (const client of [old, recent]) clients.of(client).entitlement();
  const earlierOf = (client: string) => clients.of(client).earlierEntitlement(feed.version)?.entitlement;
  expect([old, recent].map(earlierOf)).toEqual([undefined, ofRecent]);
  await writeAndSweep(5);
  expect(earlierOf(recent)).toBeUndefined();
});

test('an entitlement that is read again after its eviction has the same id', async () => {
  const { node, feed } = start();
  await node.allow('10.0.0.1', '/a');
  await node.allow('10.0.0.2', '/b');
  const idOf = (client: string) => new Clients(feed, 32, HOST_GRANTS).of(client).entitlement().id;
  expect(idOf('10.0.0.1')).toBe(idOf('10.0.0.1'));
  expect(idOf('10.0.0.1')).not.toBe(idOf('10.0.0.2'));
});

test('a record cache forgets idle unknown clients, and keeps known and active ones', async () => {
  const { node, feed } = start();
  const load = vi.fn((_view: unknown, name: string) => name === 'known');
  const cache = new RecordCache({ feed, maxEntries: 100, changedBy: ['rules'], load });
  for (const name of ['known', 'idle', 'active', 'active']) cache.get(name);
  const clients = Array.from({ length: 1024 }, (_, n) => [`10.0.${n >> 8}.${n & 255}`, []]);
  await node.write('PUT', '/v1/rule', Object.fromEntries(clients));
  load.mockClear();
  for (const name of ['known', 'idle', 'active']) cache.get(name);
  expect(load.mock.calls.map(([, name]) => name)).toEqual(['idle']);
});

test('the reads of a removed machine are kept only while an undo can bring it back', async () => {
  const { node, feed } = start();
  const oldestUndo = (await node.allow('10.0.0.1', '/a')) - KEPT_LIMITS.maxVersions;
  const record = new ClientRecord('10.0.0.9', {
    serial: 1,
    category: { type: 'registered', group: '' },
    epoch: 0,
  });
  record.add(new PathEntry('GET', '/self'));
  const former = new FormerRecords(10);
  const machines = { '10.0.0.1': oldestUndo - 1, 'h-old': oldestUndo - 1, 'h-recent': oldestUndo };
  for (const [machine, at] of Object.entries(machines)) former.maybeAdd(machine, record, 0, at);
  feed.read((view) => former.tidy(view, 0));
  expect(Object.keys(machines).map((machine) => former.of(machine).length)).toEqual([1, 0, 1]);
});
