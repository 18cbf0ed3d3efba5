import { version } from '@metad/kv-store';
import { KEPT_LIMITS } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import { DEFAULT_METAD_SETTINGS } from '../src/core/settings.ts';
import { EntitlementHistory } from '../src/core/view/entitlement-history.ts';
import { Entitlements } from '../src/core/view/entitlements.ts';
import { RecordCache } from '../src/core/view/record-cache.ts';
import { ChangeFeed } from '../src/core/wait/change-feed.ts';
import { BOOT_VIEWS } from '../src/features/boot-files/boot-files.ts';
import { EndedHosts } from '../src/features/isolation/ended-hosts.ts';
import { ClientRecord, PathEntry } from '../src/features/request-log/client-record.ts';
import { FormerRecords } from '../src/features/request-log/former-records.ts';
import { TestNode } from './support/test-node.ts';

// What the caches and indexes keep of removed hosts. The response cache has its tests in read/answer-cache.test.ts.

function start() {
  const node = new TestNode();
  return { node, feed: new ChangeFeed(node.replica, DEFAULT_METAD_SETTINGS) };
}

test('an entitlement is released once no client and no long poll can need it', async () => {
  const { node, feed } = start();
  const entitlements = new Entitlements({ maxCachedClients: 32 }, BOOT_VIEWS);
  feed.listen((changes) => {
    for (const change of changes) entitlements.follow(change);
  });
  const add = async (client: string, path: string) => {
    await node.allow(client, path);
    return feed.read((view, at) => entitlements.load(view, client, { version: at, changesKnownTo: at }));
  };
  const [live, old, recent] = [
    await add('10.0.0.1', '/a'),
    await add('10.0.0.2', '/b'),
    await add('10.0.0.3', '/c'),
  ];
  const oldestNeeded = await node.write('DELETE', '/v1/rule?hosts=10.0.0.2');
  await node.write('DELETE', '/v1/rule?hosts=10.0.0.3');
  entitlements.sweep((at) => at >= oldestNeeded);
  expect(entitlements.earlier('10.0.0.2', version(oldestNeeded - 1))).toBeNull();
  expect(entitlements.earlier('10.0.0.3', version(oldestNeeded))).toBe(recent);
  expect(await add('10.0.1.1', '/a')).toBe(live);
  expect((await add('10.0.1.2', '/b')).access).not.toBe(old.access);
  expect(await add('10.0.1.3', '/c')).toBe(recent);
});

test('reused addresses do not multiply the size of the entitlement history', () => {
  const history = new EntitlementHistory<number>({ maxCachedClients: 100 });
  for (let n = 1; n <= 1000; n += 1)
    history.add(`10.0.0.${n % 50}`, { entitlement: n, from: version(n), until: version(n) });
  expect([...history.entitlements()].length).toBeLessThanOrEqual(100);
  expect(history.at('10.0.0.0', version(1000))).toBe(1000);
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

test('the index of removed hosts forgets an old name only if its data are gone', async () => {
  const { node, feed } = start();
  await node.write('PUT', '/v1/data/nodes/with-data/key', 'secret');
  const page = (last: number | null, ...names: string[]) => ({
    last,
    hosts: names.map((name) => [name, { id: name, networks: ['red'], tenant: 'red' }] as const),
  });
  feed
    .read((view) => vi.spyOn(view.effects(), 'endedHosts'))
    .mockReturnValueOnce(page(1, 'with-data', 'without-data'))
    .mockReturnValueOnce(page(2 + KEPT_LIMITS.maxVersions, 'recent', 'other'))
    .mockReturnValueOnce(page(null));
  const ended = new EndedHosts(feed);
  Array.from(ended.update());
  expect(['with-data', 'without-data', 'recent'].map((name) => ended.livesOf(name).length)).toEqual([
    1, 0, 1,
  ]);
});
