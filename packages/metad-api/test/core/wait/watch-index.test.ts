import { expect, test } from 'vitest';
import { DEFAULT_METAD_SETTINGS } from '../../../src/core/settings.ts';
import { Access } from '../../../src/core/view/access.ts';
import { Clients } from '../../../src/core/view/clients.ts';
import { type Entitlement, NO_ENTITLEMENT } from '../../../src/core/view/entitlements.ts';
import { ChangeFeed } from '../../../src/core/wait/change-feed.ts';
import { WatchIndex } from '../../../src/core/wait/watch-index.ts';
import { TestNode } from '../../support/test-node.ts';

function entitlement(id: number, ...paths: string[]): Entitlement {
  const access = Access.ofRules(paths.map((path) => ({ path, mode: path === '/c/x' ? 0 : 1 })));
  return { id, access, mapping: null, hasRules: true };
}

function start() {
  const clients = new Clients(new ChangeFeed(new TestNode().replica, DEFAULT_METAD_SETTINGS), 2, null);
  const index = new WatchIndex(clients);
  const queryOf = (name: string | null, path = '/') => ({ client: clients.of(name), path });
  const add = (name: string | null, sees: Entitlement) => {
    const watch = index.create(queryOf(name), sees);
    index.start(watch, sees);
    return watch;
  };
  const at = (path: string) => {
    const found: unknown[] = [];
    index.eachShown(path, undefined, (watch) => found.push(watch.entitlement.id));
    return found;
  };
  return { clients, index, queryOf, add, at };
}

test('finds watches by visible path and by client, and removes them completely', () => {
  const { clients, index, add, at } = start();
  const some = entitlement(2, '/a/b', '/c', '/c/x');
  const watches = [
    add('h1', entitlement(1, '/')),
    add('h1', some),
    add('h2', { ...some, id: 3 }),
    add(null, NO_ENTITLEMENT),
  ];
  const paths = ['/a/b/x', '/a/b', '/a/bc', '/a', '/c/d/e', '/c/x/y'];
  expect(paths.map(at)).toEqual([[2, 3, 1], [2, 3, 1], [1], [1], [2, 3, 1], [1]]);
  expect([...index.ofClient('h1')]).toEqual(watches.slice(0, 2));
  expect(new Set(index.all())).toEqual(new Set(watches));
  for (const watch of watches) {
    index.pause(watch, 'idle');
    index.delete(watch);
  }
  expect([at('/a/b'), index.all(), clients.pinned.size]).toEqual([[], [], 0]);
});

test('an idle watch sees no change, and keeps its group until its entitlement changes', () => {
  const { index, queryOf, add, at } = start();
  const watch = add('h1', entitlement(1, '/a'));
  const { group } = watch;
  expect(index.findIdle(queryOf('h1'))).toBeNull();
  index.pause(watch, 'idle');
  expect([at('/a'), index.findIdle(queryOf('h2')), index.findIdle(queryOf('h1', '/a'))]).toEqual([
    [],
    null,
    null,
  ]);
  expect(index.findIdle(queryOf('h1'))).toBe(watch);
  index.start(watch, watch.entitlement);
  expect(watch.group).toBe(group);
  index.pause(watch, 'idle');
  index.start(watch, entitlement(2, '/b'));
  expect([at('/a'), at('/b')]).toEqual([[], [2]]);
});

test("a change finds a client's watches after its record was evicted, or was created twice", () => {
  const { clients, index, queryOf, add } = start();
  const earlyRequest = queryOf('h1');
  const evictAll = () => Array.from({ length: 100 }, (_, n) => clients.of(`other-${n}`));
  evictAll();
  const first = add('h1', NO_ENTITLEMENT);
  expect(first.client).not.toBe(earlyRequest.client);
  evictAll();
  expect(clients.of('h1')).toBe(first.client);
  const second = index.create(earlyRequest, NO_ENTITLEMENT);
  expect([...index.ofClient('h1')]).toEqual([first, second]);
});
