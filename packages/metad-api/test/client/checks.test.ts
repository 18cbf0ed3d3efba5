import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../test/runner/effort.ts';
import { MetadClient, MetadError, MetadManageClient } from '../../src/client/index.ts';
import { clientOf, failure, IN_ORDER, StubNode, show } from '../support/client-stub.ts';
import { listening } from '../support/listening.ts';
import { TestNode } from '../support/test-node.ts';

/** A client of a real manage API, and the number of requests that it has sent. */
async function start() {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: 9 }]);
  const sent = { count: 0 };
  const { port } = await listening((request, response) => {
    sent.count += 1;
    node.apps.manage.listener(request, response);
  });
  const endpoint = `http://127.0.0.1:${port}`;
  const manage = new MetadManageClient({ endpoints: [endpoint] });
  onTestFinished(() => manage.close());
  return { node, manage, sent, endpoint };
}

class Point {
  x = 1;
}

class Sealed {
  readonly #x = 1;
  valueOf(): number {
    return this.#x;
  }
}

const LOST = Symbol('JSON would lose a part of the value');
type Stored = string | { [name: string]: Stored } | undefined;
/** A value, and what a read must return after it was written. */
type Sample = readonly [value: unknown, stored: Stored | typeof LOST];

const cycle: Record<string, unknown> = {};
cycle.self = cycle;

const LOSSY: readonly unknown[] = [
  ...[Promise.resolve({ a: 1 }), new Map([['a', 1]]), new Set([1]), new WeakMap(), new Error('a'), /a/],
  ...[Number.NaN, Number.POSITIVE_INFINITY, 1n, Symbol('a'), () => 1, new Date(Number.NaN), 'a\ud800'],
  ...[Buffer.from('a'), new Uint16Array(1), new ArrayBuffer(1), new URLSearchParams('a=1'), [1].values()],
  ...[new Sealed(), Object.create({ a: 1 }), cycle, [undefined], Array(1), { '\ud800': 1 }],
];
const UNUSUAL: readonly Sample[] = [
  [null, ''],
  [new Date(0), '1970-01-01T00:00:00.000Z'],
  [new URL('http://a/b'), 'http://a/b'],
  [new Point(), { x: '1' }],
  [Object('a'), 'a'],
  [Object(JSON).rawJSON('1.10'), '1.10'],
  [{ a: 1, b: undefined }, { a: '1' }],
  [{ 'a/b': 'x' }, { a: { b: 'x' } }],
  [Object.assign(Object.create(null), { a: 1 }), { a: '1' }],
  [runInNewContext('({ a: [1], b: {} })'), { a: { 0: '1' } }],
];

function branchOf(children: readonly (readonly [string, Sample])[]): Sample[1] {
  if (children.some(([, [, stored]]) => stored === LOST)) return LOST;
  const kept = children.flatMap(([name, [, stored]]) => (stored === undefined ? [] : [[name, stored]]));
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

const { sample } = fc.letrec<{ sample: Sample }>((tie) => ({
  sample: fc.oneof(
    { maxDepth: 3 },
    fc
      .oneof(
        fc.string({ unit: 'binary' }),
        fc.boolean(),
        fc.integer().map((eighths) => eighths / 8),
      )
      .map((value): Sample => [value, String(value)]),
    fc.constantFrom(...UNUSUAL),
    fc.constantFrom(...LOSSY).map((value): Sample => [value, LOST]),
    fc
      .array(tie('sample'), { maxLength: 3 })
      .map((items): Sample => [items.map(([value]) => value), branchOf(Object.entries(items))]),
    fc
      .dictionary(fc.constantFrom('a', 'then', 'toJSON', 'Zürich'), tie('sample'))
      .map((fields) => Object.entries(fields))
      .map(
        (fields): Sample => [
          Object.fromEntries(fields.map(([name, [value]]) => [name, value])),
          branchOf(fields),
        ],
      ),
  ),
}));

type Write = (manage: MetadManageClient, value: never) => Promise<unknown>;

/** The methods that store a document, each with the path of that document. */
const STORING: Record<string, readonly [string, Write]> = {
  'data.merge': ['/a', (m, value) => m.data.delete('/a').then(() => m.data.merge('/a', value))],
  'data.replace': ['/a', (m, value) => m.data.replace('/a', value)],
  'data.compareAndSet': ['/a', (m, value) => m.data.compareAndSet('/a', { expected: m.version, value })],
  batch: ['/a', (m, value) => m.batch({ do: [{ post: '/v1/data/a', value }] })],
  'hosts.put': ['/nodes/h', (m, data) => m.hosts.put('h', { addresses: [], data })],
  'hosts.patch': ['/nodes/h', (m, data) => m.hosts.patch('h', { data })],
  'profiles.put': ['/profiles/p', (m, data) => m.profiles.put('p', { data })],
};

test.each(Object.entries(STORING))(
  '%s refuses a value, or stores it as the manual says',
  async (name, [path, write]) => {
    const { manage, sent } = await start();
    await manage.hosts.put('h', { addresses: [] });
    const property = fc.property(sample, async ([inner, stored]) => {
      await manage.data.replace(path, { old: 'x' });
      const requests = sent.count + (name === 'data.merge' ? 1 : 0);
      // The data of a host or a profile must be an object.
      const writing = write(manage, { v: inner } as never);
      if (stored === LOST) {
        expect(await failure(writing)).toMatchObject({ kind: 'invalid', status: null });
        expect(sent.count).toBe(requests);
        return;
      }
      await writing;
      const state = await manage.data.get(path);
      expect(state.found ? state.value : undefined).toEqual(stored === undefined ? undefined : { v: stored });
    });
    await fc.assert(property, { numRuns: isLong ? 1000 : 25 });
  },
);

const RULES = { '10.0.0.1': [] };
/** Every method that writes, with arguments that pass the client's checks. The options follow them. */
const WRITES: Record<string, readonly unknown[]> = {
  ...Object.fromEntries(
    ['data', 'mapping'].flatMap((tree) => [
      [`${tree}.merge`, ['/a', {}]],
      [`${tree}.replace`, ['/a', {}]],
      [`${tree}.delete`, ['/a']],
      [`${tree}.compareAndSet`, ['/a', { expected: 'absent', value: {} }]],
    ]),
  ),
  batch: [{ do: [] }],
  undo: [1],
  erase: ['/a'],
  'rules.set': [RULES],
  'rules.delete': [['10.0.0.1']],
  'hosts.put': ['h', {}],
  'hosts.patch': ['h', {}],
  'hosts.delete': ['h'],
  'hosts.bind': ['h', '10.0.0.1'],
  'hosts.release': ['h', '10.0.0.1'],
  'hosts.enroll': ['nic'],
  'profiles.put': ['p', {}],
  'profiles.delete': ['p'],
  'reports.delete': ['h'],
  'ranges.put': ['10.0.0.0/8', {}],
  'ranges.delete': ['10.0.0.0/8'],
  'networks.put': ['n', {}],
  'networks.patch': ['n', {}],
  'networks.delete': ['n'],
  'gateways.add': ['g', {}],
  'gateways.remove': ['g'],
  'gateways.assign': [{}],
  'gateways.setOff': ['g', true],
  'identity.put': [{}],
  'identity.delete': [],
  'identity.rotate': [],
  'identity.withdraw': ['k'],
  'credentials.make': ['c', {}],
  'credentials.revoke': ['c'],
  'cluster.transferLeader': [1],
  'cluster.addLearner': [1, 'a:1'],
  'cluster.removeLearner': [1],
  'cluster.setVoters': [[1]],
  'cluster.invite': [{}],
  'cluster.revokeInvitation': ['i'],
  'cluster.found': [],
  'cluster.takeSnapshot': [],
  'cluster.compare': [],
  'cluster.shrink': [],
  'cluster.recordBackup': [{}],
  'cluster.retireBackupPlace': ['p'],
};

function invoke(client: object, name: string, args: readonly unknown[]): Promise<unknown> {
  const [first = '', second] = name.split('.');
  const owner = second === undefined ? client : Reflect.get(client, first);
  return owner[second ?? first](...args);
}

async function refusingNode() {
  const node = await StubNode.start((_, response) => response.writeHead(403).end());
  const manage = new MetadManageClient({ endpoints: [node.url] });
  onTestFinished(() => manage.close());
  return { node, manage };
}

test.each(Object.entries(WRITES))('%s checks each argument and its options', async (name, valid) => {
  const { node, manage } = await refusingNode();
  for (let position = 0; position <= valid.length; position += 1) {
    for (const value of [Promise.resolve({}), new Map([['a', 1]]), Number.NaN, Symbol('a'), () => 1]) {
      const args = [...valid, {}].with(position, value);
      expect(await failure(invoke(manage, name, args))).toMatchObject({ kind: 'invalid', status: null });
    }
  }
  for (const options of [null, 5, 'absent', ['a'], { dryRun: true }, { onlyif: 'absent' }, { onlyIf: 5 }])
    expect((await failure(invoke(manage, name, [...valid, options]))).kind).toBe('invalid');
  expect(node.received).toEqual([]);
  const harmless = { comment: 'a', dryRun: false, signal: null, timeoutMs: '5000' };
  expect((await failure(invoke(manage, name, [...valid, harmless]))).kind).toBe('forbidden');
});

test.each(Object.entries(WRITES))('%s is never sent without its fence', async (name, valid) => {
  const { node, manage } = await refusingNode();
  const { kind } = await failure(invoke(manage, name, [...valid, { ifLease: { id: '1/l' } }]));
  const fences = node.received
    .filter(({ method }) => method !== 'GET')
    .map(({ headers }) => headers['x-metad-if-lease']);
  expect([kind, fences]).toEqual(kind === 'invalid' ? ['invalid', []] : ['forbidden', ['1/l']]);
});

test('arbitrary arguments of a write cause no error other than a MetadError', async () => {
  const { manage } = await refusingNode();
  const all = { withBigInt: true, withBoxedValues: true, withDate: true, withMap: true, withSet: true };
  const anything = fc.anything({ ...all, withTypedArray: true, withSparseArray: true, maxDepth: 2 });
  const writes = fc.constantFrom(...Object.entries(WRITES));
  const property = fc.property(writes, fc.nat(), anything, async ([name, valid], position, value) => {
    const args = [...valid, {}].with(position % (valid.length + 1), value);
    expect((await failure(invoke(manage, name, args))).kind).toMatch(/^(?:invalid|forbidden)$/);
  });
  await fc.assert(property, { numRuns: isLong ? 10_000 : 300 });
});

test('a value that JSON would lose leaves the branch and the boot files intact', async () => {
  const { manage } = await start();
  await manage.hosts.put('h', { addresses: [], data: { a: 'x' }, cloudInit: { 'user-data': '#!/bin/sh' } });
  const { version } = manage;
  for (const value of [...LOSSY, undefined])
    expect((await failure(manage.data.replace('/nodes/h', value as never))).kind).toBe('invalid');
  // @ts-expect-error A promise is also an error at compile time.
  expect((await failure(manage.data.replace('/nodes/h', Promise.resolve({})))).message).toContain('await');
  await failure(manage.hosts.patch('h', { cloudInit: new Map() as never }));
  await failure(manage.hosts.delete('h', { data: 'false' as never }));
  await failure(manage.data.delete('/nodes/h', { subs: 'a' as never }));
  await failure(manage.batch({ do: [{ delete: '/v1/data/nodes' }] }, { onlyIf: 'absent' } as never));
  expect(await manage.data.get('/nodes/h')).toEqual({ found: true, value: { a: 'x' }, version });
});

test('an object whose type is an interface can be written', async () => {
  interface Release {
    readonly name: string;
    readonly parts: readonly Release[];
  }
  const value: Release = { name: 'a', parts: [] };
  const { manage } = await start();
  await manage.data.merge('/a', { value });
  await manage.batch({ do: [{ put: '/v1/data/b', value }] });
  await manage.hosts.put('h', { addresses: [], data: value });
  const stored = { name: 'a' };
  expect(await manage.data.get()).toMatchObject({
    value: { a: { value: stored }, b: stored, nodes: { h: stored } },
  });
});

test.each([
  { timeoutMs: Number.NaN },
  { maxBackoffMs: -1 },
  { startAt: 'last' },
  { headers: new Headers({ a: 'b' }) },
  { headers: { 'a b': 'c' } },
  { tls: { ca: Promise.resolve('') } },
  { tls: { cert: './client.crt' } },
  { dryRun: true },
  { network: 'blue' },
  { token: 'secret\n' },
  { author: 'a\nb' },
])('a constructor refuses %o', (options) => {
  const create = () => new MetadManageClient({ endpoints: ['http://127.0.0.1:1'], ...Object(options) });
  expect(create).toThrow(MetadError);
  expect(create).not.toThrow('secret');
});

test('a deletion is refused if it would ignore a restriction', async () => {
  const { node, manage } = await refusingNode();
  const names = 'sub Subs keys children ifNotExists onlIf onyIf cas preview dry idempotencykey'.split(' ');
  const options = [...names.map((name) => ({ [name]: ['a'] })), { subs: null }, { recursive: false }];
  const calls = options.map((one) => manage.data.delete('/a', one as never));
  for (const error of await Promise.all(calls.map(failure))) expect(error.kind).toBe('invalid');
  expect(node.received).toEqual([]);
  await failure(manage.data.delete('/a', { recursive: true, iface: 'eth0', idempotencyKey: 'k' } as never));
  expect(node.received).toHaveLength(1);
});

test.for(['', '.', '..'])('no write takes %j for everything', async (text) => {
  const { node, manage } = await refusingNode();
  // A merge deletes nothing, and the node checks the text in a body or a query.
  const exempt = /merge|erase|addLearner|retireBackupPlace|hosts\.(?:bind|release) 1/;
  for (const [name, valid] of Object.entries(WRITES))
    for (const [position, argument] of valid.entries()) {
      if (typeof argument !== 'string' || exempt.test(`${name} ${position}`)) continue;
      expect((await failure(invoke(manage, name, valid.with(position, text)))).kind, name).toBe('invalid');
    }
  expect(node.received).toEqual([]);
});

test('an empty list of names deletes nothing', async () => {
  const { manage } = await start();
  await manage.data.replace('/', { a: { b: 'x' } });
  await manage.mapping.replace('/', { '10.0.0.1': { a: '/a' } });
  await manage.rules.set({ '10.0.0.1': [{ path: '/a', mode: 1 }] });
  const read = async () => [
    { ...(await manage.data.get()), version: 0 },
    { ...(await manage.mapping.get()), version: 0 },
    (await manage.rules.get()).rules,
  ];
  const before = await read();
  for (const subs of [[], [''], ['', '']]) {
    const deletions = ['', '/', '/a'].map((path) => manage.data.delete(path, { subs }));
    await Promise.allSettled([...deletions, manage.mapping.delete('', { subs }), manage.rules.delete(subs)]);
  }
  expect(await read()).toEqual(before);
});

test('reads and watches check their arguments', async () => {
  const { node, manage } = await refusingNode();
  const client = clientOf([node.url]);
  const promise = Promise.resolve('a') as never;
  const calls = [
    client.get(promise),
    client.self(promise),
    client.get('/a', { minVersion: promise }),
    client.get('/a', { claim: { applied: Number.NaN } }),
    client.identityToken(promise),
    client.watch('/a', promise).next(),
    client.watch('/a', { since: Number.NaN }).next(),
    client.watch('/a', { since: 1, claim: () => promise }).next(),
    manage.data.watch('/a', { onFailure: promise }).next(),
    manage.follow('/a', { from: promise }).next(),
    manage.hosts.page({ prefix: promise }),
  ];
  for (const error of await Promise.all(calls.map(failure))) expect(error.kind).toBe('invalid');
  expect(node.received).toEqual([]);
});

test('a watch and a follower report a response that is too large', async () => {
  const { node, manage, endpoint } = await start();
  await node.allow('127.0.0.1', '/');
  const { version } = await manage.data.replace('/a', { b: 'small' });
  const { port } = await listening(node.apps.metadataListener);
  const client = clientOf([`http://127.0.0.1:${port}`], { maxResponseBytes: 1000 });
  const limited = new MetadManageClient({ endpoints: [endpoint], maxResponseBytes: 1000 });
  onTestFinished(() => limited.close());
  const watches = [client.watch('/a'), limited.data.watch('/a')];
  for (const watch of watches) expect((await watch.next()).value).toMatchObject({ value: { b: 'small' } });
  await manage.data.replace('/a/b', 'x'.repeat(2000));
  for (const events of [...watches, client.watch('/a'), limited.follow('/a', { from: version })])
    expect(await failure(events.next())).toMatchObject({
      kind: 'invalid',
      message: expect.stringContaining('maxResponseBytes'),
    });
});

describe('a MetadClient that is given a manage port', () => {
  test('fails at once, also in a watch', async () => {
    const { endpoint } = await start();
    const client = clientOf([endpoint]);
    const error = { kind: 'invalid', message: expect.stringContaining('not a metadata port') };
    for (const path of ['/', '/self']) {
      expect(await failure(client.watch(path).next())).toMatchObject(error);
      expect(await failure(client.get(path))).toMatchObject(error);
    }
  });

  test('uses another endpoint if there is one', async () => {
    const good = await StubNode.start((_, response) => show(response, 1, 'x'));
    const client = new MetadClient({ endpoints: [(await start()).endpoint, good.url], ...IN_ORDER });
    onTestFinished(() => client.close());
    expect((await client.watch('/a').next()).value).toMatchObject({ value: 'x' });
  });
});
