import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import { canonicalRange } from '../../../src/core/http/range.ts';
import { ManagePort } from '../../support/manage-port.ts';

const ONE = '/v1/ranges/10.0.8.0/24';
const GRANT = { mapping: { config: ['/a', '/b'], group: { k: '/c' } }, rules: [{ path: '/a', mode: 1 }] };

test.each([
  ['10.0.8.0/24@default', '10.0.8.0/24'],
  ['0.0.0.0/0@red', '0.0.0.0/0@red'],
  ['FD00:0:0::/64', 'fd00::/64'],
  ['::1/128', '::1/128'],
])('the range %s is stored as %s', (text, stored) => {
  expect(canonicalRange(text)).toBe(stored);
});

test('a bad range or body gets a 400 that names the mistake', async () => {
  const port = ManagePort.open();
  for (const [range, why] of [
    ['10.0.8.5/24@red', 'it has host bits set; the range that contains it is 10.0.8.0/24@red'],
    ['10.0.8.0/33', 'expected a prefix length from 0 to 32'],
    ['10.0.8.0/024', 'expected a prefix length'],
    ['10.0.8.0/24/k', 'expected a prefix length'],
    ['fd00::/129', 'expected a prefix length from 0 to 128'],
    ['::ffff:10.0.8.0/120', 'write an IPv4 range'],
    ['10.0.8.0', 'expected a form'],
    ['10.0.8/24', 'expected a form'],
    ['10.0.8.0/24@Red', 'after "@"'],
  ]) {
    for (const [method, body] of [['GET'], ['DELETE'], ['PUT', GRANT]])
      expect(await port.refusal(`${method} /v1/ranges/${range}`, body)).toContain(
        `"${range}" is not a range: ${why}`,
      );
  }
  const rules = Array.from({ length: 1001 }, (_, i) => ({ path: `/${i}` }));
  for (const [body, why] of [
    [null, 'expected an object'],
    [{}, '"mapping": expected an object'],
    [{ mapping: {}, rule: [] }, '"rule"'],
    [{ mapping: { k: 'a' } }, 'the target of /self/k'],
    [{ mapping: {}, rules: [{ path: '/', mode: 2 }] }, 'rules[0][mode]'],
    [{ mapping: {}, rules }, 'at most 1000'],
  ])
    expect(await port.refusal(`PUT ${ONE}`, body)).toContain(why);
  expect(await port.refusal('GET /v1/ranges?cursor=x')).toContain('cursor');
});

test('a range has ETags, idempotency and undo, and is no mapping', async () => {
  const port = ManagePort.open();
  const once = { 'if-none-match': '*', 'idempotency-key': 'k' };
  await port.must(`PUT ${ONE}`, GRANT, once);
  expect((await port.must(`PUT ${ONE}`, GRANT, once)).headers.get('idempotency-replayed')).toBe('true');
  expect(await port.status(`PUT ${ONE}`, GRANT, { 'if-none-match': '*' })).toBe(412);
  expect(await port.get('/v1/ranges/10.0.8.0%2F24')).toEqual({ range: '10.0.8.0/24', ...GRANT });
  expect(await port.get('/v1/mapping')).toEqual({});
  const { etag } = await port.must(`GET ${ONE}`);
  await port.must('PUT /v1/ranges/10.0.9.0/24', GRANT);
  expect(await port.status(`GET ${ONE}`, undefined, { 'if-none-match': etag })).toBe(304);
  await port.must(`PUT ${ONE}`, { mapping: {} }, { 'if-match': etag });
  await port.must(`GET ${ONE}`, undefined, { 'if-none-match': etag });
  expect(await port.status(`DELETE ${ONE}`, undefined, { 'if-match': etag })).toBe(412);
  const { version } = await port.must(`DELETE ${ONE}`);
  expect(await port.status(`GET ${ONE}`)).toBe(404);
  await port.must('POST /v1/undo', { version });
  expect(await port.get(ONE)).toEqual({ range: '10.0.8.0/24', mapping: {}, rules: null });
});

test('an undo of data needs consent if a range no longer excludes some clients', async () => {
  const port = ManagePort.open();
  await port.must(`PUT ${ONE}`, GRANT);
  await port.must('PUT /v1/ranges/10.0.8.0/25', { rules: [] });
  await port.must('PUT /v1/data/a/secret', 'x');
  const { version } = await port.must('DELETE /v1/data/a/secret');
  await port.must('DELETE /v1/ranges/10.0.8.0/25');
  expect(await port.status('POST /v1/undo', { version })).toBe(412);
  await port.must('POST /v1/undo', { version, expose: true });
});

test('a range needs no mapping beside its rules', async () => {
  const port = ManagePort.open();
  await port.must(`PUT ${ONE}`, { rules: [] });
  expect(await port.get(ONE)).toMatchObject({ mapping: {}, rules: [] });
});

test.for([
  [ONE, GRANT, '/v1/ranges/10.0.9.0/24'],
  ['/v1/networks/red', { maxLag: 5 }, '/v1/networks/blue'],
] as const)('%s can be written back as it was read, but not to another name', async ([path, body, other]) => {
  const port = ManagePort.open();
  const { version } = await port.must(`PUT ${path}`, body);
  const read = await port.get(path);
  expect((await port.must(`PUT ${path}`, read)).version).toBe(version);
  expect(await port.refusal(`PUT ${other}`, read)).toContain('but the URL path specifies');
});

test('ranges are listed in pages, and by network', async () => {
  const port = ManagePort.open();
  const names = Array.from({ length: 600 }, (_, i) => `1:${i + 1000}::/32${i % 299 === 0 ? '@red' : ''}`);
  const grant = { mapping: [], rules: null };
  await port.node.replica.propose(writeOf(names.map((name) => ({ type: 'setRange', name, grant }))));
  const pages = async (query: string, after = ''): Promise<string[][]> => {
    type Page = { ranges: { range: string }[]; cursor: string | null };
    const { ranges, cursor } = await port.get<Page>(`/v1/ranges?${query}&cursor=${after}`);
    return [ranges.map(({ range }) => range), ...(cursor === null ? [] : await pages(query, cursor))];
  };
  expect(await pages('limit=300')).toEqual([names.slice(0, 300), names.slice(300)]);
  expect(await pages('network=red&limit=2')).toEqual([[names[0], names[299]], [names[598]]]);
});
