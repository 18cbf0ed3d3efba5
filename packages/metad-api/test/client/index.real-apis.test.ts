import type { RequestListener } from 'node:http';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import {
  type MetadataState,
  MetadClient,
  type MetadClientOptions,
  MetadManageClient,
} from '../../src/client/index.ts';
import type { MetadSettings } from '../../src/core/settings.ts';
import { SYSTEM_CLOCK } from '../../src/core/wait/deadlines.ts';
import { listening } from '../support/listening.ts';
import { TestNode } from '../support/test-node.ts';

// The client against the two real APIs, over a store in this process.

async function serve(listener: RequestListener): Promise<string> {
  const { port } = await listening(listener);
  return `http://127.0.0.1:${port}`;
}

/** The address of the clients in these tests. */
const here = '127.0.0.1';

async function start(settings: Partial<MetadSettings> = {}, options: Partial<MetadClientOptions> = {}) {
  const node = new TestNode(settings);
  const endpoints = [await serve(node.apps.metadataListener)];
  const client = new MetadClient({ endpoints, ...options });
  const manage = new MetadManageClient({
    endpoints: [await serve(node.apps.manage.listener)],
    author: 'tests',
  });
  onTestFinished(() => {
    client.close();
    manage.close();
  });
  return { node, client, manage };
}

describe('the metadata API', () => {
  test('gives a boot file as text, or else in base64, also in a preview', async () => {
    const { node, client, manage } = await start();
    node.replica.applyAll([{ type: 'setFeatureLevel', level: 3 }]);
    const cloudInit = { 'user-data': Buffer.from([0x1f, 0x8b]), 'vendor-data': '{"a": "1"}' };
    await manage.hosts.put('web', { addresses: [here], cloudInit });
    for (const [path, value] of [
      ['/nocloud/user-data', { base64: 'H4s=' }],
      ['/nocloud/vendor-data', '{"a": "1"}'],
      ['/nocloud/network-config', ''],
    ] as const) {
      expect(await client.get(path)).toMatchObject({ value });
      expect(await manage.preview({ ip: here, path })).toMatchObject({ value });
    }
  });

  test('shows this client only the data that it may see', async () => {
    const { client, manage } = await start();
    await manage.data.merge('/', { nodes: { 'a b': { ip: '10.0.0.1', n: 1 } }, secret: 'x' });
    expect(await client.self()).toMatchObject({ found: false });
    await manage.mapping.merge(`/${here}`, { node: '/nodes/a b' });
    const { version } = await manage.rules.set({ [here]: [{ path: '/nodes', mode: 1 }] });
    expect(await client.get('/nodes', { minVersion: version })).toEqual({
      found: true,
      value: { 'a b': { ip: '10.0.0.1', n: '1' } },
      version,
    });
    expect(await client.get('/nodes/a b/ip')).toEqual({ found: true, value: '10.0.0.1', version });
    expect(await client.self('node', { consistency: 'linearizable' })).toMatchObject({
      value: { ip: '10.0.0.1', n: '1' },
    });
    expect(await client.get('/secret')).toEqual({ found: false, version });
  });

  test('gets session tokens as soon as there are some, and new ones when they become invalid', async () => {
    const { node, client } = await start({}, { sessionTokens: true });
    await node.write('PUT', '/v1/data/a', '1');
    await node.allow(here, '/');
    expect(await client.get('/a')).toMatchObject({ value: '1' });
    for (const change of [{ default: 'required' }, { newKey: true }]) {
      await node.write('PUT', '/v1/sessions', change);
      expect(await client.get('/a')).toMatchObject({ value: '1' });
    }
    // One read before the first token, and one with a token of the old key.
    expect(node.apps.readsWithoutToken()).toEqual({ reported: 0, required: 2 });
    const without = new MetadClient({ endpoints: [await serve(node.apps.metadataListener)] });
    onTestFinished(() => without.close());
    await expect(without.get('/a')).rejects.toMatchObject({
      kind: 'forbidden',
      message: expect.stringContaining('session token'),
    });
  });

  test('watches on while session tokens become required and their key changes', async () => {
    const { node, client } = await start({}, { sessionTokens: true });
    await node.write('PUT', '/v1/data/a', '1');
    const since = await node.allow(here, '/');
    const next = client.watch('/a', { since }).next();
    for (const change of [{ default: 'required' }, { newKey: true }, { newKey: true }]) {
      await vi.waitFor(() => expect(node.apps.waiters()).toBe(1), 30_000);
      await node.write('PUT', '/v1/sessions', change);
    }
    await node.write('PUT', '/v1/data/a', '2');
    expect((await next).value).toMatchObject({ value: '2' });
  });

  test('watches /self through changes of data, mapping and rules', async () => {
    const { node, client, manage } = await start();
    const abort = new AbortController();
    const states: MetadataState[] = [];
    const watching = (async () => {
      for await (const state of client.watch('/self', { signal: abort.signal })) states.push(state);
    })();
    const seen = (): unknown => {
      const state = states.at(-1);
      return state?.found ? state.value : null;
    };
    const shows = (value: unknown) => waitFor(() => expect(seen()).toEqual(value));
    await waitFor(() => expect(node.apps.waiters() + states.length).toBeGreaterThan(0));
    await manage.data.merge('/', { nodes: { a: { ip: '1' }, b: { ip: '2' } } });
    await manage.mapping.replace(`/${here}`, { node: '/nodes/a' });
    await shows({ node: { ip: '1' } });
    await manage.data.merge('/nodes/b/ip', '3');
    await manage.mapping.replace(`/${here}`, { node: '/nodes/b' });
    await shows({ node: { ip: '3' } });
    const { version } = await manage.rules.set({ [here]: [{ path: '/nodes/a', mode: 1 }] });
    await waitFor(() => expect(states.at(-1)?.version).toBe(version));
    expect(seen()).not.toEqual({ node: { ip: '3' } });
    abort.abort();
    await watching;
    await waitFor(() => expect(node.apps.waiters()).toBe(0));
    const versions = states.map((state) => state.version);
    expect(versions).toEqual([...new Set(versions)].sort((a, b) => a - b));
  });

  test('yields nothing to a watch since a version if nothing visible has changed', async () => {
    const { node, client, manage } = await start();
    await manage.data.merge('/', { a: 'x', b: 'y' });
    await manage.rules.set({ [here]: [{ path: '/a', mode: 1 }] });
    const { version } = await client.get('/a');
    await manage.data.merge('/b', 'z');
    const watch = client.watch('/a', { since: version, waitSeconds: 10 });
    const next = watch.next();
    await waitFor(() => expect(node.apps.waiters()).toBe(1));
    // The wait times out, with a newer version and the same state.
    node.clock.advance(11_000);
    await waitFor(() => expect(node.apps.waiters()).toBe(1));
    const { version: changed } = await manage.data.merge('/a', 'new');
    expect(await next).toEqual({ done: false, value: { found: true, value: 'new', version: changed } });
    await watch.return();
  });
});

describe('a cluster that is founded anew at the same address', () => {
  /** Returns a client that has seen version 3, and a function that founds the cluster anew, with `writes` before its rules. */
  async function startOver() {
    const found = async (value: string, writes: number): Promise<TestNode> => {
      const node = new TestNode({ catchUpTimeoutMs: 50 }, { clock: SYSTEM_CLOCK });
      for (let i = 0; i < writes; i += 1) await node.write('PUT', '/v1/data/count', `${i}`);
      await node.write('PUT', '/v1/data/a', value);
      await node.allow(here, '/a');
      return node;
    };
    let node = await found('old', 1);
    const { server, port } = await listening((request, response) =>
      node.apps.metadataListener(request, response),
    );
    const client = new MetadClient({ endpoints: [`http://127.0.0.1:${port}`], firstBackoffMs: 1 });
    onTestFinished(() => client.close());
    const replace = async (value: string, writes: number): Promise<TestNode> => {
      node = await found(value, writes);
      server.closeAllConnections();
      return node;
    };
    return { node, client, replace };
  }

  test.each([
    { writes: 0, value: 'new', version: 2 },
    { writes: 0, value: 'old', version: 2 },
    { writes: 1, value: 'new', version: 3 },
    { writes: 9, value: 'new', version: 11 },
  ])('a watch yields its state: "$value" at version $version', async ({ writes, value, version }) => {
    const { node, client, replace } = await startOver();
    const watch = client.watch('/a');
    expect((await watch.next()).value).toEqual({ found: true, value: 'old', version: 3 });
    const next = watch.next();
    await waitFor(() => expect(node.apps.waiters()).toBe(1));
    const successor = await replace(value, writes);
    expect((await next).value).toEqual({ found: true, value, version });
    const changed = watch.next();
    await waitFor(() => expect(successor.apps.waiters()).toBe(1));
    await successor.write('PUT', '/v1/data/a', 'newer');
    expect((await changed).value).toEqual({ found: true, value: 'newer', version: version + 1 });
    expect(await client.get('/a')).toEqual({ found: true, value: 'newer', version: version + 1 });
    await watch.return();
  });

  test('a watch since a version of the old cluster yields the new state, too', async () => {
    const { client, replace } = await startOver();
    await replace('new', 0);
    const watch = client.watch('/a', { since: 3 });
    expect((await watch.next()).value).toEqual({ found: true, value: 'new', version: 2 });
    await watch.return();
  });
});

describe('the manage API', () => {
  test.for([0, 1])('compareAndSet rejects the version of a missing path (version %i)', async (version) => {
    const {
      manage: { data },
    } = await start();
    if (version > 0) await data.merge('/other', 'x');
    expect(await data.get('/a')).toEqual({ found: false, version });
    const swap = (expected: number) => data.compareAndSet('/a', { expected, value: 'new' });
    await expect(swap(version)).rejects.toMatchObject({
      kind: 'invalid',
      message: expect.stringContaining("'absent'"),
    });
    // A concurrent creation or deletion is an ordinary conflict.
    const created = await data.merge('/a', 'x');
    expect(await swap(version)).toMatchObject({ swapped: false });
    await data.delete('/a');
    expect(await swap(created.version)).toMatchObject({ swapped: false });
  });

  test('the manage client refuses the metadata port, where guests can still read /v1', async () => {
    const { node, client, manage } = await start();
    await manage.data.merge('/', { a: '1', v1: { b: '2' } });
    await manage.rules.set({ [here]: [{ path: '/', mode: 1 }] });
    const wrong = new MetadManageClient({ endpoints: [await serve(node.apps.metadataListener)] });
    onTestFinished(() => wrong.close());
    for (const call of [
      () => wrong.data.get('/a'),
      () => wrong.data.names().next(),
      () => wrong.data.watch('/a').next(),
      () => wrong.data.merge('/a', '2'),
      () => wrong.hosts.get('web'),
      () => wrong.follow('/').next(),
    ])
      await expect(call()).rejects.toThrow('is a metadata port');
    expect(await client.get('/v1/b')).toMatchObject({ value: '2' });
    expect((await client.watch('/v1/b').next()).value).toMatchObject({ value: '2' });
  });

  test('lists hidden values on request', async () => {
    const {
      node,
      manage: { data },
    } = await start();
    node.replica.allowHiding();
    const stored = { '/a': '1', '/a/b': '2' };
    await data.merge('/', stored);
    expect((await data.firstLeaves('/a')).leaves).toEqual([['/a/b', '2']]);
    const listed = [];
    for await (const leaf of data.leaves('/a', { includeHidden: true, pageSize: 1 })) listed.push(leaf);
    expect(listed).toEqual(Object.entries(stored));
    expect((await data.firstLeaves('/', { includeHidden: true })).leaves).toEqual(Object.entries(stored));
  });

  test('swaps only content that has not changed', async () => {
    const { manage } = await start();
    const created = await manage.data.compareAndSet('/a', { expected: 'absent', value: '1' });
    expect(created).toMatchObject({ swapped: true });
    expect(await manage.data.compareAndSet('/a', { expected: 'absent', value: '1' })).toMatchObject({
      swapped: false,
    });
    const { version } = await manage.data.get('/a');
    await manage.data.merge('/elsewhere', 'x');
    expect(await manage.data.compareAndSet('/a', { expected: version, value: '2' })).toMatchObject({
      swapped: true,
    });
    expect(await manage.data.compareAndSet('/a', { expected: version, value: '3' })).toMatchObject({
      swapped: false,
      version: manage.version,
    });
    expect(await manage.data.get('/a')).toMatchObject({ value: '2' });
    const absent = manage.data.delete('/b', { onlyIf: 'present' });
    await expect(absent).rejects.toMatchObject({ kind: 'preconditionFailed', status: 412 });
  });

  test('applies a call once per idempotency key, and refuses the key for a different call', async () => {
    const { manage } = await start();
    const once = { idempotencyKey: 'deploy-7' };
    const first = await manage.data.merge('/a', 'x', once);
    await manage.data.merge('/a', 'y');
    expect(await manage.data.merge('/a', 'x', once)).toEqual({ version: first.version, replayed: true });
    expect(await manage.data.get('/a')).toMatchObject({ value: 'y' });
    const other = manage.data.merge('/a', 'z', once);
    await expect(other).rejects.toMatchObject({ kind: 'keyReused', status: 422 });
  });

  test('deletes only the named children, and nothing for an empty list', async () => {
    const { manage } = await start();
    await manage.data.merge('/a', { b: '1', c: '2', d: '3' });
    for (const subs of [[], [''], ['other']]) await manage.data.delete('/a', { subs });
    await manage.rules.delete([]);
    expect(await manage.data.get('/a')).toMatchObject({ value: { b: '1', c: '2', d: '3' } });
    await manage.data.delete('/a', { subs: ['b', 'c'] });
    expect(await manage.data.get('/a')).toMatchObject({ value: { d: '3' } });
    await manage.data.delete('/a');
    expect(await manage.data.get('/a')).toMatchObject({ found: false });
  });

  test('fails at once if a write is too large', async () => {
    const { manage } = await start({ maxBodyBytes: 100_000 });
    for (const length of [200_000, 20_000_000]) {
      const write = manage.data.merge('/large', { value: 'x'.repeat(length) });
      await expect(write).rejects.toMatchObject({ kind: 'invalid', status: 413, mayHaveApplied: false });
    }
  });

  test('applies a batch at one version, or not at all', async () => {
    const { manage } = await start();
    const { version } = await manage.data.merge('/old', 'x');
    const batch = {
      if: [
        { path: '/old', version },
        { path: '/new', absent: true as const },
      ],
      do: [
        { put: '/v1/data/new', value: { name: 'x' } },
        { post: '/v1/mapping/10.0.0.1', value: { node: '/new' } },
        { put: '/v1/rule', value: { '10.0.0.1': [{ path: '/new', mode: 1 }] } },
        { delete: '/v1/data/old' },
      ],
    };
    expect(await manage.batch(batch)).toEqual({ version: version + 1, replayed: false });
    expect(await manage.data.get()).toMatchObject({ value: { new: { name: 'x' } } });
    expect(await manage.mapping.get('/10.0.0.1')).toMatchObject({ value: { node: '/new' } });
    expect(await manage.rules.get({ hosts: ['10.0.0.1'] })).toMatchObject({
      rules: { '10.0.0.1': [{ path: '/new', mode: 1 }] },
    });
    expect(await manage.rules.get({ hosts: [] })).toMatchObject({ rules: {} });
    await expect(manage.batch(batch)).rejects.toMatchObject({ kind: 'preconditionFailed' });
    await expect(manage.batch({ do: [] })).rejects.toMatchObject({ kind: 'invalid', status: 400 });
    await manage.rules.delete(['10.0.0.1']);
    expect(await manage.rules.get()).toMatchObject({ rules: {} });
    await manage.mapping.delete('/10.0.0.1', { subs: ['node'] });
    expect(await manage.mapping.get('/10.0.0.1')).toMatchObject({ found: false });
  });
});

describe('history and explanation', () => {
  test('reads earlier versions, authors and differences', async () => {
    const { manage } = await start();
    const first = await manage.data.merge('/', { a: '1', b: { c: 'x' } });
    const second = await manage.data.merge('/a', '2', { author: 'somebody' });
    await manage.rules.set({ '10.0.0.1': [{ path: '/', mode: 1 }] });
    expect(await manage.data.get('/a', { atVersion: first.version })).toEqual({
      found: true,
      value: '1',
      version: first.version,
    });
    const page = await manage.history('/a');
    expect(page).toMatchObject({
      changes: [
        { version: second.version, changed: [{ kind: 'data', path: '/a', before: '1', after: '2' }] },
        { version: first.version, changed: [{ path: '/a', before: null, after: '1' }] },
      ],
      next: null,
    });
    expect(page.changes[0]?.author).toContain('somebody');
    expect(page.changes[1]?.author).toContain('tests');
    const rules = await manage.history('/', { tree: 'rule', limit: 1 });
    expect(rules.changes).toMatchObject([{ changed: [{ kind: 'rule', path: '10.0.0.1', before: null }] }]);
    expect(await manage.diff({ from: first.version, to: second.version })).toMatchObject({
      changes: [{ kind: 'data', path: '/a', before: '1', after: '2' }],
      truncated: false,
    });
    const undone = await manage.undo(second.version, { expose: true });
    expect(await manage.data.get('/a')).toMatchObject({ value: '1', version: undone.version });
    await expect(manage.undo(second.version)).rejects.toMatchObject({ kind: 'preconditionFailed' });
    await expect(manage.undo(1e6)).rejects.toMatchObject({ kind: 'gone' });
    // Reading an earlier version does not lower the client's own version.
    expect(manage.version).toBeGreaterThan(second.version);
  });

  test('explains and previews the content that a client sees', async () => {
    const { manage } = await start();
    await manage.data.merge('/nodes', { a: { ip: '1', secret: 'x' } });
    await manage.mapping.replace('/10.0.0.1', { node: '/nodes/a' });
    const rules = [
      { path: '/nodes', mode: 1 as const },
      { path: '/nodes/*/secret', mode: 0 as const },
    ];
    await manage.rules.set({ '10.0.0.1': rules });
    const explained = await manage.explain({ ip: '10.0.0.1', path: '/self/node' });
    expect(explained).toMatchObject({ ip: '10.0.0.1', path: '/self/node', rules: 2, truncated: false });
    expect(explained.branches).toMatchObject([{ path: '/self/node', data: '/nodes/a', target: '/nodes/a' }]);
    const verdicts = explained.branches[0]?.leaves.map(({ data, visible }) => [data, visible]);
    expect(verdicts).toEqual([
      ['/nodes/a/ip', true],
      ['/nodes/a/secret', false],
    ]);
    const seen = { found: true, value: { ip: '1' }, version: manage.version };
    expect(await manage.preview({ ip: '10.0.0.1', path: '/self/node' })).toEqual(seen);
    expect(await manage.preview({ ip: '10.0.0.2', path: '/self/node' })).toMatchObject({ found: false });
    await expect(manage.explain({ ip: 'nobody' })).rejects.toMatchObject({ kind: 'invalid' });
  });

  test('reads all leaves page by page', async () => {
    const { manage } = await start();
    const entries = Array.from(
      { length: 25 },
      (_, i) => [`k${String(i).padStart(2, '0')}`, `v${i}`] as const,
    );
    await manage.data.merge('/many', Object.fromEntries(entries));
    await manage.data.merge('/other', 'x');
    const leaves: (readonly [string, string])[] = [];
    for await (const leaf of manage.data.leaves('/many', { pageSize: 7 })) leaves.push(leaf);
    expect(leaves).toEqual(entries.map(([name, value]) => [`/many/${name}`, value]));
    for await (const leaf of manage.data.leaves('/nothing')) throw new Error(`there is ${leaf[0]}`);
  });

  test('lists the names below a path, without the content of branches', async () => {
    const { manage } = await start();
    const large = Object.fromEntries(Array.from({ length: 2500 }, (_, i) => [`v${i}`, 'x']));
    await manage.data.merge('/', { a: large, 'a-b': large, 'a-b-c': 'x', b: { a: large }, bc: 'x', ц: 'x' });
    const names = async (path?: string, prefix = '') => {
      const found: string[] = [];
      for await (const name of manage.data.names(path, { prefix })) found.push(name);
      return found;
    };
    expect(await names()).toEqual(['a-b-c', 'a-b/', 'a/', 'b/', 'bc', 'ц']);
    expect(await names('/', 'a')).toEqual(['a-b-c', 'a-b/', 'a/']);
    expect(await names('/', 'bc')).toEqual(['bc']);
    expect(await names('/', 'ц')).toEqual(['ц']);
    expect(await names('/b')).toEqual(['a/']);
    expect(await names('/bc')).toEqual([]);
    expect(await names('/nothing')).toEqual([]);
  });
});
