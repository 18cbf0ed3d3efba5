import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';
import { NOT_FOUND } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

async function layered(data: object): Promise<ManagePort> {
  const port = ManagePort.open();
  await port.must('PUT /v1/data', data);
  await port.must('PUT /v1/mapping/10.1.0.1', { config: ['/site', '/role', '/own'] });
  return port;
}

const many = (count: number, value: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, value]));

test.for<[string, unknown, unknown, unknown]>([
  ['branches merge', { a: 's', 1: 's' }, { a: 'o', b: 'o' }, { a: 'o', b: 'o', 1: 's' }],
  ['a value replaces a branch', { 1: 's' }, 'o', 'o'],
  ['a branch replaces a value', 's', { 1: 'o' }, { 1: 'o' }],
  ['a short list inherits no tail', ['s', 's'], ['o'], { 0: 'o' }],
  ['a long list is a list', Array(12).fill('s'), { a: 'o' }, { a: 'o' }],
  ['elements do not merge', [{ a: 's' }], [{ b: 'o' }], { 0: { b: 'o' } }],
  ['a list replaces a branch', { 1: 's' }, ['o'], { 0: 'o' }],
  ['numbers with a gap are no list', { 1: 's' }, { 0: 'o', 2: 'o' }, { 0: 'o', 1: 's', 2: 'o' }],
  ['a leading zero is no index', { 1: 's' }, { 0: 'o', '01': 'o' }, { 0: 'o', 1: 's', '01': 'o' }],
])('%s', async ([, site, own, merged]) => {
  const { node } = await layered({ site: { x: site }, own: { x: own } });
  expect(await node.json('/self')).toEqual({ config: { x: merged } });
  expect(await node.json('/self/config/x/1')).toEqual(Object(merged)[1] ?? NOT_FOUND);
});

test('a shadowed change wakes nobody, also in a large answer', async () => {
  const port = await layered({
    site: { ...many(3000, 's'), keys: ['a', 'b'] },
    own: { k1: 'o', keys: ['c'] },
  });
  const { node } = port;
  const etag = (await node.metadata('/self/config')).headers.get('etag') ?? '';
  const held = await node.hold('/self/config?wait=true');
  const stream = await TestStream.open(node, '/self/config/k1');
  await port.must('PUT /v1/data', { site: { k1: 'new', keys: ['x', 'y', 'z'] }, role: { k1: 'r' } });
  await port.must('DELETE /v1/data/site/keys');
  expect((await node.metadata('/self/config', { headers: { 'if-none-match': etag } })).status).toBe(304);
  expect(await held.isAnswered()).toBe(false);
  await port.must('DELETE /v1/data/own/k1');
  expect(await held.json()).toEqual({ ...many(3000, 's'), k1: 'r', keys: { 0: 'c' } });
  expect(await stream.data()).toEqual(['o', 'r']);
});

test('a wait ends when a change beside its path turns the branch above into a list', async () => {
  const port = await layered({ site: { x: { a: 's' } }, own: { x: { 0: 'o', b: 'o' } } });
  const held = await port.node.hold('/self/config/x/a?wait=true');
  await port.must('DELETE /v1/data/own/x/b');
  expect(await held.json()).toEqual(NOT_FOUND);
});

test('a wait ends although the state stays ahead of the published changes', async () => {
  const port = await layered({ site: { a: '1' } });
  const { node } = port;
  const seen = node.replica.version();
  await port.must('PUT /v1/data/site/a', '2');
  node.replica.holdBack();
  await port.must('PUT /v1/data/other', '1');
  const held = await node.hold(`/self/config/a?wait=true&prev_version=${seen}`);
  node.clock.advance(1001);
  expect(await held.json()).toBe('2');
});

test('a late change of rules is not missed while a shadowed change is checked', async () => {
  const port = await layered({ site: { a: 's' }, own: { a: 'o', b: 'o' } });
  const { node } = port;
  const seen = node.replica.version();
  node.replica.holdBack();
  await port.must('PUT /v1/data/site/a', 'new');
  await port.must('PUT /v1/rule', { '10.1.0.1': [{ path: '/*/a', mode: 1 }] });
  const held = await node.hold(`/self/config?wait=true&prev_version=${seen}`);
  node.replica.publishHeldBack();
  expect(await held.isAnswered()).toBe(true);
});

test('explain names the layer of each value, and a forbidden value shadows nothing', async () => {
  const port = await layered({ site: { a: 's' }, role: { a: 'r' }, own: { a: 'o' } });
  await port.must('PUT /v1/rule', {
    '10.1.0.1': [
      { path: '/', mode: 1 },
      { path: '/own', mode: 0 },
    ],
  });
  expect(await port.get('/v1/explain?ip=10.1.0.1&path=/self/config')).toMatchObject({
    branches: [
      {
        target: '/site',
        layer: 0,
        leaves: [{ path: '/self/config/a', visible: false, shadowedBy: '/role' }],
      },
      { target: '/role', layer: 1, leaves: [{ data: '/role/a', visible: true }] },
      { target: '/own', layer: 2, leaves: [{ visible: false, rule: { index: 1 } }] },
    ],
    answer: { document: { a: 'r' } },
  });
});
