import { writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LeafPage } from '../../../../src/client/documents.ts';
import { ManagePort } from '../../../support/manage-port.ts';

const open = () => ManagePort.open(MAX_FEATURE_LEVEL);

/** All values, including the hidden ones. */
async function stored(port: ManagePort): Promise<Record<string, string>> {
  const { status, text } = await port.ask('GET /v1/data?hidden=true');
  return status === 404 ? {} : (JSON.parse(text) as LeafPage).leaves;
}

test('a list replaces the old list, and an object changes one item', async () => {
  const port = open();
  await port.must('PUT /v1/data', { keys: ['ann', 'bob', 'eve'], users: [{ name: 'bob', sudo: 'ALL' }] });
  const lists = { keys: ['ann', 'bob'], users: [{ name: 'ann' }] };
  const { version } = await port.must('PUT /v1/data', lists);
  expect(await stored(port)).toEqual({ '/keys/0': 'ann', '/keys/1': 'bob', '/users/0/name': 'ann' });
  expect((await port.must('PUT /v1/data', lists)).version).toBe(version);
  await port.must('POST /v1/batch', { do: [{ put: '/v1/data', value: { keys: { 0: 'joe' }, users: [] } }] });
  expect(await stored(port)).toEqual({ '/keys/0': 'joe', '/keys/1': 'bob' });
});

test('a value or a list for a branch gets 409, unless the same batch removes the branch', async () => {
  const port = open();
  for (const value of ['off', ['a'], []]) {
    await port.must('POST /v1/data', { app: { 0: 'x', port: '80' } });
    const put = { put: '/v1/data', value: { other: '1', app: value } };
    for (const [line, body] of [
      ['PUT /v1/data', put.value],
      ['POST /v1/batch', { do: [put] }],
      ['POST /v1/batch-preview', { do: [put] }],
    ] as const)
      expect(await port.ask(line, body)).toMatchObject({
        status: 409,
        text: expect.stringMatching(/app.*use POST/),
      });
    expect(await stored(port)).toEqual({ '/app/0': 'x', '/app/port': '80' });
    await port.must('POST /v1/batch', { do: [{ delete: '/v1/data/app', subs: ['0', 'port'] }, put] });
  }
});

test('a list does not replace a map with numbers as names, but may repeat a list that has a gap', async () => {
  const port = open();
  const data = { ports: { 80: 'http', 443: 'https' }, nodes: { 1: { ip: 'a' }, 2: { ip: 'b' } } };
  await port.must('PUT /v1/data', { ...data, gap: ['a', {}, 'b'] });
  const before = await stored(port);
  for (const path of Object.keys(data))
    for (const list of [[], ['x']]) expect(await port.status(`PUT /v1/data/${path}`, list)).toBe(409);
  await port.must('PUT /v1/data/gap', ['a', {}, 'b']);
  expect(await stored(port)).toEqual(before);
});

test("a host's data follows the same rules, also in the preview of a registration", async () => {
  const port = open();
  const batchWith = (data: object) => ({ do: [{ put: '/v1/hosts/web', value: { addresses: [], data } }] });
  for (const line of ['POST /v1/batch-preview', 'POST /v1/batch'])
    expect(await port.status(line, batchWith({ a: '1', 'a/b': '2' }))).toBe(409);
  await port.must('PUT /v1/data/nodes', 'old');
  const { text } = await port.must('POST /v1/batch-preview', batchWith({ a: '1' }));
  expect(JSON.parse(text).changes).toContainEqual({
    kind: 'data',
    path: '/nodes',
    before: 'old',
    after: null,
  });
});

test('a credential needs the scope for a list that it empties', async () => {
  const port = open();
  await port.must('PUT /v1/data/keys', ['ann']);
  expect(await (await port.withScopes({ write: ['/own'] })).status('PUT /v1/data', { keys: [] })).toBe(403);
});

type Json = string | Json[] | { [name: string]: Json };
type Values = Record<string, string>;

const isBelow = (path: string, above: string) => path.startsWith(`${above}/`);
const hasChildren = (values: Values, path: string) => Object.keys(values).some((one) => isBelow(one, path));
const without = (values: Values, isGone: (path: string) => boolean): Values =>
  Object.fromEntries(Object.entries(values).filter(([path]) => !isGone(path)));
const cleared = (values: Values, path: string) =>
  without(values, (one) => one === path || isBelow(one, path));

/** Returns the values after a PUT, or null for a conflict. `visible` has the paths that reads showed before the write. */
function merged(values: Values, path: string, document: Json, visible: readonly string[]): Values | null {
  if (typeof document === 'string') {
    if (hasChildren(values, path)) return null;
    return { ...without(values, (one) => isBelow(path, one) && visible.includes(one)), [path]: document };
  }
  const isList = Array.isArray(document);
  const below = Object.keys(values).filter((one) => isBelow(one, path));
  const names = [...new Set(below.map((one) => one.slice(path.length + 1).split('/')[0]))].sort();
  const isWritten = (name = '') => /[xy]/.test(JSON.stringify(Object(document)[name] ?? ''));
  if (isList && names.some((name, at) => name !== String(at)) && !names.every(isWritten)) return null;
  return Object.entries(document).reduce<Values | null>(
    (now, [name, child]) => now && merged(now, `${path}/${name}`, child, visible),
    isList ? cleared(values, path) : values,
  );
}

const NAME = fc.constantFrom('a', 'a-b', '0', '1');
const PATH = fc.array(NAME, { minLength: 1, maxLength: 3 }).map((names) => `/${names.join('/')}`);
const { document: DOCUMENT } = fc.letrec<{ document: Json }>((tie) => ({
  document: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom('x', 'y'),
    fc.array(tie('document'), { maxLength: 2 }),
    fc.dictionary(NAME, tie('document'), { maxKeys: 2 }),
  ),
}));

test('random writes agree with a simple model, and an undo restores what each has replaced', async () => {
  const port = open();
  const write = fc.tuple(fc.constantFrom('PUT', 'PUT', 'POST'), PATH, DOCUMENT);
  await fc.assert(
    fc.property(fc.uniqueArray(PATH, { maxLength: 6 }), write, async (keys, [method, path, document]) => {
      // Flat keys, as /write stores them. Some are hidden.
      const leaves = keys.map((key) => [key, 'old'] as const);
      await port.must('DELETE /v1/data');
      port.node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves }])]);
      const [before, oldVersion] = [Object.fromEntries(leaves), port.node.replica.version()];
      const visible = keys.filter((key) => !hasChildren(before, key));
      const expected = merged(method === 'POST' ? cleared(before, path) : before, path, document, visible);
      const { status, version } = await port.ask(`${method} /v1/data${path}`, document);
      expect([status, await stored(port)]).toEqual(expected === null ? [409, before] : [200, expected]);
      if (version === oldVersion) return;
      await port.must('POST /v1/undo', { version });
      expect(await stored(port)).toEqual(before);
    }),
    { numRuns: 400 },
  );
});
