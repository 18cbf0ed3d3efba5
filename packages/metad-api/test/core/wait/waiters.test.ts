import { writeOf } from '@metad/kv-store';
import { describe, expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { Access } from '../../../src/core/view/access.ts';
import { JSON_TYPE, NOT_FOUND, settle, TestNode, versionOf } from '../../support/test-node.ts';

const CLIENT = '10.1.0.1';
const DATA = { nodes: { 1: { ip: 'a', name: 'one' }, 2: { ip: 'b', name: 'two' } }, other: 'x' };

async function openNode(...args: ConstructorParameters<typeof TestNode>): Promise<TestNode> {
  const node = new TestNode(...args);
  await node.write('PUT', '/v1/data', DATA);
  await node.allow(CLIENT, '/');
  return node;
}

describe('a wait ends after', () => {
  test('a change at or below its path, but not elsewhere', async () => {
    const node = await openNode();
    const held = await node.hold('/nodes/1?wait=true');
    await node.write('PUT', '/v1/data/nodes/2/name', 'dos');
    await node.write('PUT', '/v1/data/nodes/1/name', 'one');
    await node.write('PUT', '/v1/data/nodes/10', 'x');
    expect(await held.isAnswered()).toBe(false);
    const version = await node.write('PUT', '/v1/data/nodes/1/tags/role', 'db');
    const response = await held.response;
    expect([await response.json(), versionOf(response)]).toEqual([
      { ip: 'a', name: 'one', tags: { role: 'db' } },
      version,
    ]);
    expect(node.apps.waiters()).toBe(0);
    expect(node.clock.timersLater()).toBe(0);
  });

  test('the creation of a missing path, or the deletion of a parent', async () => {
    const node = await openNode();
    const missing = await node.hold('/new/thing?wait=true');
    const below = await node.hold('/other/below?wait=true');
    const present = await node.hold('/nodes/2/name?wait=true');
    await node.write('PUT', '/v1/data/new/other', '1');
    expect(await missing.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/new/thing', { a: '1' });
    expect(await missing.json()).toEqual({ a: '1' });
    await node.write('DELETE', '/v1/data/nodes');
    expect(await present.json()).toEqual(NOT_FOUND);
    expect(await below.isAnswered()).toBe(false);
  });

  test('no change that is hidden from the client', async () => {
    const node = await openNode();
    await node.write('POST', '/v1/rule', {
      [CLIENT]: [
        { path: '/nodes', mode: 1 },
        { path: '/nodes/2', mode: 0 },
      ],
    });
    const root = await node.hold('/?wait=true');
    const tree = await node.hold('/nodes?wait=true');
    const hidden = await node.hold('/other?wait=true');
    const unknownClient = await node.hold('/?wait=true', { client: '10.9.9.9' });
    await node.write('PUT', '/v1/data', { other: 'y', fresh: '1', nodes: { 2: { name: 'dos' } } });
    await node.write('DELETE', '/v1/data/nodes/2');
    for (const held of [root, tree, hidden, unknownClient]) expect(await held.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/nodes/1/name', 'uno');
    expect(await tree.json()).toEqual({ 1: { ip: 'a', name: 'uno' } });
    expect(await root.json()).toEqual({ nodes: { 1: { ip: 'a', name: 'uno' } } });
    expect(await hidden.isAnswered()).toBe(false);
    expect(await unknownClient.isAnswered()).toBe(false);
  });

  test('a change of rules that changes the view, but no other', async () => {
    const node = await openNode();
    await node.allow(CLIENT, '/nodes');
    const held = await node.hold('/other?wait=true');
    await node.allow('10.1.0.2', '/other');
    await node.allow(CLIENT, '/nodes/1', '/nodes/2');
    expect(await held.isAnswered()).toBe(false);
    await node.allow(CLIENT, '/other');
    expect(await held.json()).toBe('x');
    const open = await node.hold('/other?wait=true');
    await node.write('DELETE', `/v1/rule?hosts=${CLIENT}`);
    expect(await open.json()).toEqual(NOT_FOUND);
  });

  test('changes that are visible under new rules, but not under old ones only', async () => {
    const node = await openNode();
    await node.allow(CLIENT, '/nodes/1');
    const held = await node.hold('/new?wait=true');
    await node.allow(CLIENT, '/new');
    expect(await held.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/new', '1');
    expect(await held.json()).toBe('1');
    const closed = await node.hold('/later?wait=true');
    await node.allow(CLIENT, '/later');
    await node.allow(CLIENT, '/nodes/1');
    await node.write('PUT', '/v1/data/later', '1');
    expect(await closed.isAnswered()).toBe(false);
  });

  test('for /self: changes of the targets and of its own mapping', async () => {
    const node = new TestNode();
    await node.write('PUT', '/v1/data', DATA);
    const mapping = { [CLIENT]: { node: '/nodes/1', g: { o: '/other' } } };
    await node.write('PUT', '/v1/mapping', mapping);
    const self = await node.hold('/self?wait=true');
    const key = await node.hold('/self/node?wait=true');
    const below = await node.hold('/self/node/name?wait=true');
    await node.write('PUT', '/v1/data/nodes/2/name', 'dos');
    await node.write('PUT', '/v1/mapping', { '10.1.0.2': { node: '/nodes/1' } });
    await node.write('PUT', '/v1/mapping', mapping);
    for (const held of [self, key, below]) expect(await held.isAnswered()).toBe(false);
    await node.write('PUT', `/v1/mapping/${CLIENT}/extra`, '/not/there');
    expect(await self.json()).toEqual({ node: DATA.nodes[1], g: { o: 'x' } });
    expect(await key.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
    expect(await key.json()).toEqual({ ip: 'c', name: 'one' });
    expect(await below.isAnswered()).toBe(false);
    await node.write('PUT', `/v1/mapping/${CLIENT}/node`, '/nodes/2');
    expect(await below.json()).toBe('dos');
  });

  test('for the root of a client with a mapping: data at /self only through the mapping', async () => {
    const node = await openNode();
    await node.write('PUT', '/v1/mapping', { [CLIENT]: { n: '/nodes/1/name' } });
    const root = await node.hold('/?wait=true');
    await node.write('PUT', '/v1/data/self/mine', 'hidden');
    expect(await root.isAnswered()).toBe(false);
    await node.write('PUT', `/v1/mapping/${CLIENT}/m`, '/self/mine');
    expect(await root.json()).toMatchObject({ self: { n: 'one', m: 'hidden' } });
    const again = await node.hold('/?wait=true');
    await node.write('PUT', '/v1/data/self/mine', 'shown');
    expect(await again.json()).toMatchObject({ self: { m: 'shown' } });
  });

  test('changes of the new target after a change of the mapping, not of the old one', async () => {
    const node = new TestNode();
    await node.write('PUT', '/v1/data', DATA);
    await node.write('PUT', '/v1/mapping', { [CLIENT]: { a: '/nodes/1', b: '/other' } });
    const held = await node.hold('/self/b?wait=true');
    await node.write('PUT', `/v1/mapping/${CLIENT}/a`, '/nodes/2');
    await node.write('PUT', '/v1/data/nodes/2/ip', 'z');
    expect(await held.isAnswered()).toBe(false);
    await node.write('DELETE', `/v1/mapping/${CLIENT}`);
    expect(await held.json()).toEqual(NOT_FOUND);
    const unmapped = await node.hold('/self/b?wait=true');
    await node.write('PUT', '/v1/mapping', { [CLIENT]: { b: '/nodes' } });
    expect(await unmapped.json()).toMatchObject({ 1: { name: 'one' } });
  });

  test('a reset, because it is unknown what changed', async () => {
    const node = await openNode();
    const held = await node.hold('/none?wait=true');
    const batch = node.replica.applyAll([{ type: 'merge', tree: 'data', leaves: [['/unrelated', '1']] }]);
    expect(await held.isAnswered()).toBe(false);
    node.replica.publish({ ...batch, changes: [{ type: 'reset', version: batch.version }] });
    expect(await held.json()).toEqual(NOT_FOUND);
    const old = await node.metadata(`/none?wait=true&prev_version=${batch.version - 1}`);
    expect(old.status).toBe(404);
    await node.hold(`/none?wait=true&prev_version=${batch.version}`);
  });

  test('one write, for all clients that it concerns', async () => {
    const node = await openNode();
    const all = await Promise.all(
      Array.from({ length: 300 }, () => node.metadata('/nodes', {}).then(() => undefined)),
    );
    expect(all).toHaveLength(300);
    const pending = Array.from({ length: 700 }, (_, i) =>
      node.metadata(`/nodes/${1 + (i % 2)}?wait=true`, { headers: JSON_TYPE }),
    );
    await waitFor(() => expect(node.apps.waiters()).toBe(700));
    await node.write('PUT', '/v1/data/nodes/1/name', 'uno');
    const answers = await Promise.all(pending.filter((_, i) => i % 2 === 0));
    for (const answer of answers) expect(await answer.json()).toEqual({ ip: 'a', name: 'uno' });
    expect(node.apps.waiters()).toBe(350);
  });
});

describe('prev_version', () => {
  test('older than a visible change: answered at once', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
    for (const name of ['prev_version', 'pre_version']) {
      const response = await node.metadata(`/nodes/1/ip?wait=true&${name}=${version}`, {
        headers: JSON_TYPE,
      });
      expect([await response.json(), versionOf(response)]).toEqual(['c', version + 1]);
    }
    await node.hold(`/nodes/1/ip?wait=true&prev_version=${version + 1}&pre_version=${version}`);
  });

  test('older than other changes only: held', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    await node.write('PUT', '/v1/data/other', 'y');
    await node.allow('10.1.0.2', '/');
    await node.write('PUT', '/v1/mapping', { [CLIENT]: { x: '/other' } });
    const held = await node.hold(`/nodes/1?wait=true&prev_version=${version}`);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
    expect(await held.json()).toMatchObject({ ip: 'c' });
  });

  test('older than a change of rules or mapping that changes the view: answered at once', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    await node.write('PUT', '/v1/mapping', { [CLIENT]: { x: '/other' } });
    expect((await node.metadata(`/self?wait=true&prev_version=${version}`)).status).toBe(200);
    await node.allow(CLIENT, '/nodes');
    expect((await node.metadata(`/other?wait=true&prev_version=${version + 1}`)).status).toBe(404);
  });

  test('older than a change of rules that does not change the view: held', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    await node.allow(CLIENT, '/nodes', '/new');
    await node.write('PUT', '/v1/data/other', 'y');
    await node.allow(CLIENT, '/nodes/1', '/nodes/2');
    const held = await node.hold(`/nodes?wait=true&prev_version=${version}`);
    await node.write('PUT', '/v1/data/other', 'z');
    expect(await held.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
    expect(await held.json()).toMatchObject({ 1: { ip: 'c' } });
  });

  test('older than a change that only the old or only the new rules show: answered at once', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes'));
    await node.write('DELETE', '/v1/data/nodes/2');
    await node.allow(CLIENT, '/nodes/1');
    const closed = await node.metadata(`/nodes?wait=true&prev_version=${version}`, { headers: JSON_TYPE });
    expect(await closed.json()).toEqual({ 1: DATA.nodes[1] });
    await node.write('PUT', '/v1/data/nodes/3', 'x');
    await node.allow(CLIENT, '/nodes');
    const opened = await node.metadata(`/nodes?wait=true&prev_version=${version + 2}`, {
      headers: JSON_TYPE,
    });
    expect(await opened.json()).toEqual({ 1: DATA.nodes[1], 3: 'x' });
  });

  test('older than a change of rules, on a node that does not know the old ones: answered at once', async () => {
    const node = await openNode();
    const version = await node.write('PUT', '/v1/data/nodes/1/ip', 'b');
    await node.allow(CLIENT, '/nodes');
    const response = await node.metadata(`/nodes?wait=true&prev_version=${version}`);
    expect(response.status).toBe(200);
  });

  test('older than the change window: answered at once', async () => {
    const node = await openNode({ maxWindowChanges: 2 });
    const version = versionOf(await node.metadata('/nodes/1'));
    for (let i = 0; i < 2; i += 1) await node.write('PUT', '/v1/data/other', String(i));
    await node.hold(`/nodes/1?wait=true&prev_version=${version}`);
    await node.write('PUT', '/v1/data/other', 'more');
    expect((await node.metadata(`/nodes/1?wait=true&prev_version=${version}`)).status).toBe(200);
  });

  test('from the future: the node gets some time to catch up, then sends its state', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    const lost = await node.hold(`/nodes/1?wait=true&prev_version=${version + 1000}`);
    node.clock.advance(6000);
    const response = await lost.response;
    expect([response.status, versionOf(response)]).toEqual([200, version]);
  });

  test('from the future, with a short timeout: ends at the timeout', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    const lost = await node.hold(`/nodes/1?wait=true&timeout=1&prev_version=${version + 1000}`);
    node.clock.advance(1500);
    expect([(await lost.response).status, versionOf(await lost.response)]).toEqual([200, version]);
  });

  test('slightly ahead of the node: held after the node has caught up', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    const held = await node.hold(`/nodes/1?wait=true&prev_version=${version + 1}`);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'seen elsewhere');
    expect(await held.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'new');
    expect(await held.json()).toMatchObject({ ip: 'new' });
  });
});

describe('a state that is ahead of the published changes', () => {
  test('a late publication does not end a wait if the client has seen the change', async () => {
    const node = await openNode();
    node.replica.holdBack();
    node.replica.applyAll([{ type: 'merge', tree: 'data', leaves: [['/nodes/1/ip', 'c']] }]);
    const seen = await node.metadata('/nodes/1?consistency=linearizable');
    const held = await node.hold(`/nodes/1?wait=true&prev_version=${versionOf(seen)}`);
    const fresh = await node.hold('/nodes/1?wait=true');
    node.replica.publishHeldBack();
    expect(await held.isAnswered()).toBe(false);
    expect(await fresh.isAnswered()).toBe(false);
  });

  test('a late publication ends a wait if the client has not seen the change', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    node.replica.holdBack();
    node.replica.applyAll([
      { type: 'merge', tree: 'data', leaves: [['/nodes/1/ip', 'c']] },
      { type: 'setRules', rules: [['10.1.0.2', [{ path: '/', mode: 1 }]]] },
      { type: 'merge', tree: 'mapping', leaves: [['/10.1.0.3/x', '/other']] },
    ]);
    const data = await node.hold(`/nodes/1?wait=true&prev_version=${version}`);
    const rules = await node.hold(`/other?wait=true&prev_version=${version}`, { client: '10.1.0.2' });
    const mapping = await node.hold(`/self?wait=true&prev_version=${version}`, { client: '10.1.0.3' });
    const unrelated = await node.hold(`/other?wait=true&prev_version=${version}`);
    node.replica.publishHeldBack();
    expect(await data.json()).toMatchObject({ ip: 'c' });
    expect(await rules.json()).toBe('x');
    expect(await mapping.json()).toEqual({ x: 'x' });
    expect(await unrelated.isAnswered()).toBe(false);
  });

  test('a path that is forbidden and then deleted ends the wait, even before it is published', async () => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/'));
    await node.allow(CLIENT, '/nodes');
    node.replica.holdBack();
    node.replica.applyAll([{ type: 'delete', tree: 'data', paths: ['/other'] }]);
    const response = await node.metadata(`/?wait=true&prev_version=${version}`, { headers: JSON_TYPE });
    expect(await response.json()).toEqual({ nodes: DATA.nodes });
  });

  test('a path that is forbidden and deleted in one batch ends the wait', async () => {
    const node = await openNode();
    const held = await node.hold('/?wait=true');
    node.replica.applyAll([
      { type: 'setRules', rules: [[CLIENT, [{ path: '/nodes', mode: 1 }]]] },
      { type: 'delete', tree: 'data', paths: ['/other'] },
    ]);
    expect(await held.json()).toEqual({ nodes: DATA.nodes });
  });
});

describe('the duration of a wait', () => {
  test.each([
    ['', 25],
    ['&timeout=', 25],
    ['&prev_version=0', 1],
    ['&prev_version=0&timeout=0.5', 0.5],
    ['&prev_version=00', 25],
    ['&_=17', 25],
    ['&prev_version=undefined', 1],
    ['&version=1', 1],
    ['&index=1', 1],
    ['&prev_verison=1', 1],
    ['&v=1', 1],
    ['&base=1', 1],
    ['&patch=true&cursor=1.2.b3', 1],
    ['&patch=true&base=undefined', 1],
    ['&timeout=2', 2],
    ['&timeout=0.5', 0.5],
    ['&timeout=999999', 600],
  ])('%s: %d s', async (parameter, seconds) => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/nodes/1'));
    const found = await node.hold(`/nodes/1?wait=true${parameter}`);
    const missing = await node.hold(`/none?wait=true${parameter}`, { method: 'HEAD' });
    node.clock.advance(seconds * 1000 - 200);
    expect(await found.isAnswered()).toBe(false);
    node.clock.advance(400);
    const responses = await Promise.all([found.response, missing.response]);
    expect(responses.map((response) => [response.status, versionOf(response)])).toEqual([
      [200, version],
      [404, version],
    ]);
    expect(node.clock.timersLater()).toBe(0);
  });

  test.each(['index=1&wait=5m', 'prev_version=2&wait=1'])('%s does not return at once', async (query) => {
    const node = await openNode();
    const held = await node.hold(`/nodes/1?${query}`);
    node.clock.advance(1200);
    expect((await held.response).headers.get('x-metad-warning')).toContain('pass wait=true');
  });

  test('min_version is a version to wait from', async () => {
    const node = await openNode();
    const seen = versionOf(await node.metadata('/nodes/1'));
    const version = await node.write('PUT', '/v1/data/nodes/1/new', 'x');
    expect(versionOf(await node.metadata(`/nodes/1?wait=true&min_version=${seen}`))).toBe(version);
  });

  test('ends when the client disconnects', async () => {
    const node = await openNode();
    const controller = new AbortController();
    await node.hold('/nodes/1?wait=true', { signal: controller.signal });
    const other = await node.hold('/nodes/1?wait=true');
    controller.abort();
    await waitFor(() => expect(node.apps.waiters()).toBe(1));
    expect(await other.isAnswered()).toBe(false);
    await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
    expect((await other.response).status).toBe(200);
  });

  test('ends when the node stops; plain reads still work', async () => {
    const node = await openNode();
    const held = await node.hold('/nodes/1?wait=true');
    const behind = await node.hold('/nodes/1?min_version=1000');
    node.apps.stop();
    // Answered as at a time-out: the client repeats its request, and finds another node.
    expect(await held.json()).toEqual(DATA.nodes[1]);
    expect(await node.json('/nodes/1?wait=true')).toEqual(DATA.nodes[1]);
    expect((await behind.response).status).toBe(503);
    expect([node.apps.waiters(), node.replica.listenerCount, node.clock.timerCount]).toEqual([0, 0, 0]);
    // No more changes are published, but reads must still see them.
    node.replica.applyAll([{ type: 'merge', tree: 'data', leaves: [['/nodes/1/ip', 'late']] }]);
    expect(await node.json('/nodes/1/ip')).toBe('late');
    node.replica.applyAll([{ type: 'merge', tree: 'data', leaves: [['/nodes/1/ip', 'later']] }]);
    expect(await node.json('/nodes/1/ip')).toBe('later');
    await node.allow(CLIENT, '/other');
    expect(await node.json('/nodes/1/ip')).toEqual(NOT_FOUND);
  });

  test('is zero without a free wait: one more gets 503', async () => {
    const node = await openNode({ maxWaiters: 2 });
    await node.hold('/nodes/1?wait=true');
    await node.hold('/nodes/1?wait=true');
    const refused = await node.metadata('/nodes/1?wait=true');
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1']);
    expect((await node.metadata('/nodes/1')).status).toBe(200);
  });
});

test('the cost of a change does not depend on waits elsewhere', async () => {
  const node = await openNode({ maxWaiters: 5000 });
  await node.write(
    'POST',
    '/v1/rule',
    Object.fromEntries(
      Array.from({ length: 2000 }, (_, i) => [
        `10.2.${i >> 8}.${i & 255}`,
        [{ path: `/hosts/${i}`, mode: 1 }],
      ]),
    ),
  );
  const pending = Array.from({ length: 2000 }, (_, i) =>
    node.metadata('/?wait=true', { client: `10.2.${i >> 8}.${i & 255}`, headers: JSON_TYPE }),
  );
  await waitFor(() => expect(node.apps.waiters()).toBe(2000));
  await node.write('PUT', '/v1/data/hosts/7/x', '1');
  expect(await (await pending[7])?.json()).toEqual({ hosts: { 7: { x: '1' } } });
  await settle();
  expect(node.apps.waiters()).toBe(1999);
});

describe('data, rules and mapping that change in one version', () => {
  const close = { type: 'setRules', rules: [[CLIENT, [{ path: '/nodes', mode: 1 }]]] } as const;
  const drop = { type: 'delete', tree: 'data', paths: ['/other'] } as const;

  test.each([
    ['forbidden, then deleted', [close, drop]],
    ['deleted, then forbidden', [drop, close]],
  ])('a path that is %s ends the wait', async (_name, operations) => {
    const node = await openNode();
    const version = versionOf(await node.metadata('/'));
    const held = await node.hold('/?wait=true');
    const leaf = await node.hold('/other?wait=true');
    const elsewhere = await node.hold('/nodes?wait=true');
    node.replica.applyAll([writeOf(operations)]);
    expect(await held.json()).toEqual({ nodes: DATA.nodes });
    expect(await leaf.json()).toEqual(NOT_FOUND);
    expect(await elsewhere.isAnswered()).toBe(false);
    const late = await node.metadata(`/?wait=true&prev_version=${version}`, { headers: JSON_TYPE });
    expect(await late.json()).toEqual({ nodes: DATA.nodes });
  });

  test('a path that is allowed and created ends the wait', async () => {
    const node = await openNode();
    await node.allow(CLIENT, '/nodes');
    const held = await node.hold('/new?wait=true');
    const open = { type: 'setRules', rules: [[CLIENT, [{ path: '/new', mode: 1 }]]] } as const;
    const create = { type: 'merge', tree: 'data', leaves: [['/new', '1']] } as const;
    node.replica.applyAll([writeOf([open, create])]);
    expect(await held.json()).toBe('1');
  });

  test.each([
    ['below a missing path', '/new', []],
    ['beside visible data', '/', [{ path: '/other', mode: 1 }]],
  ] as const)(
    'a path that is created and forbidden %s ends no wait, now or later',
    async (_name, path, more) => {
      const node = await openNode();
      await node.write('PUT', '/v1/rule', { [CLIENT]: [{ path: '/new', mode: 1 }, ...more] });
      const version = versionOf(await node.metadata(path));
      const held = await node.hold(`${path}?wait=true&timeout=600`);
      const shut = { type: 'setRules', rules: [[CLIENT, more]] } as const;
      const create = { type: 'merge', tree: 'data', leaves: [['/new/secret', '1']] } as const;
      node.replica.applyAll([writeOf([create, shut])]);
      await node.write('PUT', '/v1/data/new/secret', '2');
      expect(await held.isAnswered()).toBe(false);
      const late = await node.hold(`${path}?wait=true&timeout=600&prev_version=${version}`);
      expect(await late.isAnswered()).toBe(false);
      await node.allow(CLIENT, '/new/secret', ...more.map((rule) => rule.path));
      expect(JSON.stringify([await held.json(), await late.json()])).toMatch(/"2".*"2"/);
    },
  );
});

test('the cost of a hidden change does not depend on the number of clients with the same rules', async () => {
  const node = await openNode({ maxWaiters: 5000 });
  // Their different mappings do not matter for paths outside of /self.
  const rules = [
    { path: '/nodes', mode: 1 },
    { path: '/nodes/secret', mode: 0 },
  ];
  const clients = Array.from({ length: 1000 }, (_, i) => `10.3.${i >> 8}.${i & 255}`);
  await node.write('POST', '/v1/rule', Object.fromEntries(clients.map((client) => [client, rules])));
  await node.write(
    'POST',
    '/v1/mapping',
    Object.fromEntries(clients.map((client, i) => [client, { n: `/nodes/${i}` }])),
  );
  const allows = vi.spyOn(Access.prototype, 'allows');
  const asked = async (waiters: number): Promise<number> => {
    for (const client of clients.slice(0, waiters)) void node.metadata('/nodes?wait=true', { client });
    await waitFor(() => expect(node.apps.waiters()).toBeGreaterThanOrEqual(waiters));
    allows.mockClear();
    await node.write('PUT', '/v1/data/nodes/secret', String(waiters));
    return allows.mock.calls.length;
  };
  const few = await asked(10);
  expect([await asked(1000), node.apps.waiters()]).toEqual([few, 1010]);
  allows.mockRestore();
});

test('a change of rules is compared once for many equal waits of a client', async () => {
  const node = await openNode({ maxWaiters: 5000 });
  for (let i = 0; i < 500; i += 1) void node.metadata(`/nodes/${1 + (i % 2)}?wait=true`);
  await waitFor(() => expect(node.apps.waiters()).toBe(500));
  const reads = vi.spyOn(node.replica.state, 'read');
  await node.allow(CLIENT, '/nodes');
  expect(reads.mock.calls.length).toBeLessThan(10);
  await settle();
  expect(node.apps.waiters()).toBe(500);
  await node.allow(CLIENT, '/nodes/2');
  await waitFor(() => expect(node.apps.waiters()).toBe(250));
});

test('a wait with an old version does not search all changes elsewhere', async () => {
  const node = await openNode();
  const version = versionOf(await node.metadata('/nodes/1'));
  for (let i = 0; i < 200; i += 1) await node.write('PUT', '/v1/data/other', String(i));
  const allows = vi.spyOn(Access.prototype, 'allows');
  const held = await node.hold(`/nodes/1?wait=true&prev_version=${version}`);
  expect(allows.mock.calls.length).toBeLessThan(5);
  allows.mockRestore();
  await node.write('PUT', '/v1/data/nodes/1/ip', 'c');
  expect(await held.json()).toMatchObject({ ip: 'c' });
});
