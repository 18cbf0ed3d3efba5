import { EventEmitter } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { Budget, budgetAccountAt } from '../../../src/core/http/budget.ts';
import type { Form } from '../../../src/core/http/negotiate.ts';
import { CLIENT_GONE, unavailable } from '../../../src/core/http/problem.ts';
import { FairQueue } from '../../../src/core/read/fair-queue.ts';
import { formKeyOf } from '../../../src/core/render/render.ts';
import { scheduler } from '../../../src/core/scheduler.ts';
import { Access } from '../../../src/core/view/access.ts';
import { storedOnce } from '../../support/in-process-replica.ts';
import { Cursors, manyLeaves, writeDirectly, writeMany } from '../../support/large-tree.ts';
import { type NodeParts, requestOf, settle, TestNode, versionOf } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';
import { readWhole, renderWhole } from '../../support/whole-reads.ts';

const CLIENT = '10.1.0.1';
const ACCEPT = { text: 'text/plain', json: 'application/json', yaml: 'application/yaml' } as const;
const FORMS: readonly Form[] = [
  { format: 'text', pretty: false },
  { format: 'json', pretty: false },
  { format: 'json', pretty: true },
  { format: 'yaml', pretty: false },
];

const largeState = storedOnce((replica) => {
  writeMany({ replica }, '/big', 'one');
  writeDirectly(replica, { type: 'merge', tree: 'mapping', leaves: [[`/${CLIENT}/big`, '/big']] });
});

/** A node with one large tree, which the client sees at `/big` and at `/self/big`. */
function largeNode(more: NodeParts = {}): TestNode {
  return new TestNode({}, { ...more, stored: largeState() });
}

/** Requests for the tree on each API. */
const ASKS = {
  manage: (node: TestNode, path: string, headers: Record<string, string>, method = 'GET') =>
    node.manage(method, `/v1/data/big${path}`, undefined, { headers }),
  metadata: (node: TestNode, path: string, headers: Record<string, string>, method = 'GET') =>
    node.metadata(`/big${path}`, { headers, method }),
  self: (node: TestNode, path: string, headers: Record<string, string>, method = 'GET') =>
    node.metadata(`/self/big${path}`, { headers, method }),
};

describe.each(Object.entries(ASKS))('a large tree, read through %s', (_, ask) => {
  test.each(FORMS)('has the same answer as a read in one turn: %o', async (form) => {
    const node = largeNode();
    const cursors = new Cursors(node);
    const access = Access.ofTargets(['/big']);
    const expected = node.replica.state.read((view) => {
      const found = readWhole(view, { id: 1, access, mapping: null, hasRules: false }, '/big');
      if (found.type === 'missing') throw new Error('it is there');
      return renderWhole(found, form);
    });
    const headers = { accept: ACCEPT[form.format] };
    const query = form.pretty ? '?pretty=true' : '';
    const response = await ask(node, query, headers);
    expect(response.status).toBe(200);
    expect(await response.text()).toBe(expected);
    expect(cursors).toMatchObject({ opened: 1, open: 0 });
    const version = node.replica.version();
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'content-length': String(Buffer.byteLength(expected)),
      'x-metad-version': String(version),
      etag: `"${version}.${form.format}"`,
    });
    const head = await ask(node, query, headers, 'HEAD');
    expect(await head.text()).toBe('');
    for (const name of ['content-type', 'content-length', 'etag', 'x-metad-version']) {
      expect([name, head.headers.get(name)]).toEqual([name, response.headers.get(name)]);
    }
  });

  test('shows a single version, despite concurrent writes', async () => {
    const node = largeNode();
    let isDone = false;
    const answer = ask(node, '', { accept: ACCEPT.text }).finally(() => {
      isDone = true;
    });
    const written = new Map([[node.replica.version() as number, 'one']]);
    for (let i = 0; !isDone; i += 1) {
      await settle();
      writeMany(node, '/big', `value ${i}`, 4000);
      written.set(node.replica.version(), `value ${i}`);
    }
    const response = await answer;
    const text = await response.text();
    expect(written.size).toBeGreaterThan(2);
    const value = written.get(versionOf(response)) ?? '';
    const first = new Set(
      text
        .trimEnd()
        .split('\n')
        .map((line) => line.split('\t')[1]),
    );
    expect([...first].sort()).toEqual([...new Set([value, 'one'])].sort());
  });

  test('does not block other requests', async () => {
    const node = largeNode();
    await node.write('PUT', '/v1/data/big/small', 'x');
    let isDone = false;
    const answer = ask(node, '', { accept: ACCEPT.json }).finally(() => {
      isDone = true;
    });
    let answered = 0;
    while (!isDone) {
      await new Promise((resolve) => setImmediate(resolve));
      expect((await node.metadata('/big/small')).status).toBe(200);
      answered += 1;
    }
    // Of the 6000 leaves, at most 512 are read or rendered in one turn.
    expect(answered).toBeGreaterThan(20);
    expect((await answer).status).toBe(200);
  });

  test('is made once for all concurrent requests', async () => {
    const node = largeNode();
    const cursors = new Cursors(node);
    const asked = Array.from({ length: 50 }, () => ask(node, '', { accept: ACCEPT.json }));
    const bodies = await Promise.all(asked.map(async (response) => (await response).text()));
    expect(new Set(bodies).size).toBe(1);
    expect(cursors).toMatchObject({ opened: 1, open: 0 });
    // A request after a write must not join an answer that began before it.
    const early = ask(node, '', { accept: ACCEPT.text });
    await settle();
    await node.write('PUT', '/v1/data/big/new', 'x');
    const late = ask(node, '', { accept: ACCEPT.text });
    expect(await (await late).text()).toContain('/new\tx\n');
    expect((await early).status).toBe(200);
  });

  test('gives 304 to a client that already has it', async () => {
    const node = largeNode();
    const first = await ask(node, '', { accept: ACCEPT.json });
    const etag = first.headers.get('etag') ?? '';
    await node.write('PUT', '/v1/data/elsewhere', 'x');
    const again = await ask(node, '', { accept: ACCEPT.json, 'if-none-match': etag });
    expect([again.status, await again.text()]).toEqual([304, '']);
    await node.write('PUT', '/v1/data/big/new', 'x');
    const changed = await ask(node, '', { accept: ACCEPT.json, 'if-none-match': etag });
    expect(changed.status).toBe(200);
    expect(await changed.json()).toMatchObject({ new: 'x' });
  });

  test('gives 500 after a fault, which is reported', async () => {
    const onError = vi.fn();
    const node = largeNode({ onError });
    const cursors = new Cursors(node);
    let reads = 0;
    cursors.onRead = () => {
      reads += 1;
      if (reads === 5) throw new Error('the disk is gone');
    };
    const failed = await ask(node, '', { accept: ACCEPT.json });
    expect(failed.status).toBe(500);
    expect(onError).toHaveBeenCalledWith(new Error('the disk is gone'), expect.any(String));
    expect(cursors.open).toBe(0);
    expect((await ask(node, '', { accept: ACCEPT.json })).status).toBe(200);
  });

  test('is given up when it takes too long', async () => {
    const node = largeNode();
    const cursors = new Cursors(node);
    const answer = ask(node, '', { accept: ACCEPT.json });
    await settle();
    node.clock.advance(61_000);
    const late = await answer;
    expect([late.status, late.headers.get('retry-after')]).toEqual([503, '1']);
    expect(cursors).toMatchObject({ opened: 1, open: 0 });
  });

  test('is given up when all its clients have disconnected', async () => {
    const node = largeNode();
    const cursors = new Cursors(node);
    const gone = new AbortController();
    const leaving = Array.from({ length: 2 }, () =>
      node.metadata('/big', { headers: { accept: ACCEPT.yaml }, signal: gone.signal }),
    );
    const staying = node.metadata('/big', { headers: { accept: ACCEPT.json } });
    await settle();
    expect(cursors.open).toBe(2);
    gone.abort();
    expect((await Promise.all(leaving)).map(({ status }) => status)).toEqual([499, 499]);
    await settle();
    expect(cursors.open).toBe(1);
    expect((await staying).status).toBe(200);
    expect(cursors).toMatchObject({ opened: 2, open: 0 });
  });
});

test('at most eight large answers are made at once; the others wait in the queue', async () => {
  const node = new TestNode();
  for (let i = 0; i < 20; i += 1) writeMany(node, `/t${i}`, 'x', 3000);
  const cursors = new Cursors(node);
  const ask = (i: number, signal?: AbortSignal) =>
    node.manage('GET', `/v1/data/t${i}`, undefined, signal === undefined ? {} : { signal });
  const gone = new AbortController();
  const leaving = ask(19, gone.signal);
  const responses = Array.from({ length: 19 }, (_, i) => ask(i));
  // The same request twice in the queue: the second one shares the answer of the first.
  const again = ask(18);
  await settle();
  expect(cursors.open).toBe(8);
  gone.abort();
  expect((await Promise.all(responses)).map(({ status }) => status)).toEqual(Array(19).fill(200));
  expect((await again).status).toBe(200);
  expect((await leaving).status).toBe(499);
  expect(cursors.open).toBe(0);
  expect(cursors.most).toBe(8);
});

test('the queue is limited, and skips clients that have disconnected', async () => {
  const queue = new FairQueue(new Budget({ things: 'requests', limit: 2, maxShare: 0 }));
  const claimant = budgetAccountAt(CLIENT);
  const gone = new EventEmitter();
  const patient = { claimant, onGone: () => () => undefined };
  const leaver = {
    claimant,
    onGone: (listener: () => void) => {
      gone.once('gone', listener);
      return () => void gone.off('gone', listener);
    },
  };
  const [first, second, third] = [queue.join(leaver), queue.join(patient), queue.join(patient)];
  expect(await third).toEqual({ type: 'problem', problem: unavailable('there are too many requests') });
  gone.emit('gone');
  expect(await first).toEqual({ type: 'problem', problem: CLIENT_GONE });
  queue.next();
  expect(await second).toEqual({ type: 'ok', value: null });
  queue.next();
});

test('the queue admits clients in rotation', async () => {
  const queue = new FairQueue(new Budget({ things: 'requests', limit: 100 }));
  const turns: string[] = [];
  const join = (name: string) => {
    const asker = { claimant: budgetAccountAt(name), onGone: () => () => undefined };
    void queue.join(asker).then(() => turns.push(name));
  };
  for (const name of ['a', 'a', 'a', 'a', 'b', 'c', 'b']) join(name);
  for (let i = 0; i < 8; i += 1) queue.next();
  await settle();
  expect(turns.join('')).toBe('abcabaa');
});

test('a tree with more leaves than one write may have gives 413', async () => {
  const node = new TestNode({ maxLeaves: 3000 });
  writeMany(node, '/big', 'x', 3000);
  expect((await node.manage('GET', '/v1/data/big')).status).toBe(200);
  await node.write('PUT', '/v1/data/big/more', 'x');
  for (const accept of Object.values(ACCEPT)) {
    const response = await node.manage('GET', '/v1/data', undefined, { headers: { accept } });
    expect(response.status).toBe(413);
    expect(versionOf(response)).toBe(node.replica.version());
    expect(await response.text()).toContain('limit=1000');
  }
});

test('a large answer contains no hidden data', async () => {
  const node = new TestNode();
  writeMany(node, '/big', 'x');
  await node.write('POST', '/v1/rule', {
    [CLIENT]: [
      { path: '/big', mode: 1 },
      { path: '/big/a', mode: 0 },
      { path: '/big/*/a-b7', mode: 0 },
    ],
  });
  const shown = (await node.json('/big')) as Record<string, unknown>;
  const expected = manyLeaves('x').filter(([path]) => !/^\/(?:a|[^/]*\/a-b7)\//.test(path));
  const text = await (await node.metadata('/big', { headers: { accept: ACCEPT.text } })).text();
  expect(text.trimEnd().split('\n')).toHaveLength(expected.length);
  expect(Object.keys(shown)).toEqual(['a-b', 'a.b', 'a0', 'é', '\uffee', '\u{1f511}']);
});

test('a large root shows the mapping at /self, not the data with that name', async () => {
  const node = largeNode();
  writeMany(node, '/self', 'hidden');
  writeMany(node, '/self-made', 'x', 100);
  await node.allow(CLIENT, '/');
  const shown = (await node.json('/')) as { self: object; 'self-made': object };
  expect(Object.keys(shown)).toEqual(['big', 'self', 'self-made']);
  expect(JSON.stringify(shown)).not.toContain('hidden');
  expect(shown.self).toEqual({ big: await node.json('/big') });
  const yaml = await node.metadata('/', { headers: { accept: ACCEPT.yaml } });
  expect(parseYaml(await yaml.text())).toEqual(shown);
});

test('an answer that began before a reset is neither shared nor cached', async () => {
  const node = largeNode();
  const cursors = new Cursors(node);
  const before = node.metadata('/big');
  await settle();
  const batch = node.replica.applyAll([]);
  node.replica.publish({ ...batch, changes: [{ type: 'reset', version: batch.version }] });
  const after = node.metadata('/big');
  expect((await before).status).toBe(200);
  expect((await after).status).toBe(200);
  expect(cursors.opened).toBe(2);
  // The second answer is cached.
  expect((await node.metadata('/big')).status).toBe(200);
  expect(cursors.opened).toBe(2);
});

test('all waits for a large tree share one rendering', async () => {
  const node = largeNode();
  const cursors = new Cursors(node);
  const held = [];
  for (let i = 0; i < 40; i += 1) held.push(await node.hold('/big?wait=true'));
  const version = await node.write('PUT', '/v1/data/big/new', 'x');
  const versions = new Set<number>();
  for (const one of held) {
    const response = await one.response;
    versions.add(versionOf(response));
    expect(await response.json()).toMatchObject({ new: 'x' });
  }
  expect([...versions]).toEqual([version]);
  expect(cursors).toMatchObject({ opened: 1, open: 0 });
});

describe('a stream of a large tree', () => {
  /** The head of the event and the first buffer are written together. */
  const FIRST_BATCH = 2;

  /** Each event takes several turns to write. */
  function nodeWithLargeEvents(): TestNode {
    const node = largeNode();
    writeMany(node, '/big/long', 'x'.repeat(10_000), 100);
    return node;
  }

  test('sends no heartbeat within an event', async () => {
    const node = nodeWithLargeEvents();
    const expected = await node.json('/big');
    const stream = await TestStream.open(node, '/big');
    await waitFor(async () => expect(await stream.data()).toEqual([expected]));
    await node.write('PUT', '/v1/data/big/new', 'x');
    const before = stream.chunks.length;
    // Each batch takes a whole turn.
    scheduler.clock = { now: () => 1000 * (node.clock.now() + stream.chunks.length) };
    while (stream.chunks.length === before) await new Promise((resolve) => setImmediate(resolve));
    // A heartbeat is due while the event is being sent.
    node.clock.advance(15_000);
    expect(stream.chunks.length).toBe(before + FIRST_BATCH);
    await waitFor(async () => expect(await stream.data()).toHaveLength(2));
    expect((await stream.data())[1]).toMatchObject({ new: 'x' });
    expect(stream.isCut).toBe(false);
  });

  test('sends an event as fast as the client reads, and completes it before it ends', async () => {
    const node = nodeWithLargeEvents();
    const expected = await node.json('/big');
    const stream = await TestStream.open(node, '/big');
    await waitFor(async () => expect(await stream.data()).toHaveLength(1));
    stream.pauseReading();
    const written = stream.chunks.length;
    await node.write('PUT', '/v1/data/big/new', 'x');
    await waitFor(() => expect(stream.chunks.length).toBe(written + FIRST_BATCH));
    for (let turn = 0; turn < 10; turn += 1) await settle();
    expect(stream.chunks.length).toBe(written + FIRST_BATCH);
    node.apps.stop();
    await stream.untilEnded();
    expect(await stream.data()).toEqual([expected, { ...(expected as object), new: 'x' }, null]);
  });
});

test('different forms have different cache keys', () => {
  expect(new Set(FORMS.map(formKeyOf)).size).toBe(FORMS.length);
});

test('a client that disconnected before its request was handled holds nothing', async () => {
  const node = largeNode();
  const cursors = new Cursors(node);
  const gone = AbortSignal.abort();
  const status = await new Promise<number>((resolve, reject) => {
    node.apps.metadata(requestOf('/big', { signal: gone }), {
      answer: (answer) => resolve(answer.status),
      open: () => {
        reject(new Error('it is not a stream'));
        throw new Error('it is not a stream');
      },
    });
  });
  expect(status).toBe(499);
  await settle();
  expect(cursors).toMatchObject({ opened: 0, open: 0 });
});
