import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ManagePort } from '../../../support/manage-port.ts';
import { TestNode } from '../../../support/test-node.ts';

const CLIENT = '10.1.0.1';
const forbidding = (path: string) => [{ path, mode: 0 }];

test.for([
  ['/self/node/key', "forbid the mapping's target"],
  ['/nodes/web-1/key*', 'a wildcard must be a whole name'],
  ['/nodes/*/key ', 'white space'],
  ['/web/secret,/web/port', 'one rule for each path'],
  ['/web/{secret,key}', 'one rule for each path'],
  ['/web/secre?', 'one rule for each path'],
  ['/web-[12]/secret', 'one rule for each path'],
  ['/web/secret\u200b', 'invisible character'],
  ['/web/cafe\u0301', 'Unicode NFC'],
  ['/teams/a%40b', 'percent-encoded'],
  ['/v1/data/nodes', 'leave out /v1/data'],
  ['', '"" is empty'],
  ['.', 'as a name'],
  ['/a/../b', 'as a name'],
] as const)('every route refuses a rule that forbids %j', async ([path, cause]) => {
  const [port, rules] = [ManagePort.open(), forbidding(path)];
  const batch = {
    do: [
      { put: '/v1/data/a', value: '1' },
      { put: '/v1/rule', value: { '::1': rules } },
    ],
  };
  for (const [line, body] of [
    ['PUT /v1/rule', { '::1': rules }],
    ['PUT /v1/hosts/web', { addresses: ['::1'], rules }],
    ['PUT /v1/ranges/::/0', { mapping: {}, rules }],
  ] as const)
    expect(await port.refusal(line, body), line).toContain(cause);
  for (const line of ['POST /v1/batch', 'POST /v1/batch-preview'])
    expect(await port.refusal(line, batch)).toMatch(/^do\[1\]: /);
});

test.for(['..', '.', '%2e%2E', 'b%2F..%2Fc', '../c'])('no write resolves the name %s', async (name) => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data', { a: { b: '1', '...': '2' }, c: '3' });
  const [target, path] = [`/v1/data/a/${name}`, `/a/${decodeURIComponent(name)}`];
  for (const [line, body] of [
    [`DELETE ${target}`, undefined],
    [`POST ${target}?pretty`, { d: '4' }],
    ['POST /v1/batch', { do: [{ delete: target }] }],
    ['POST /v1/batch', { if: [{ path, absent: true }], do: [{ delete: '/v1/data/c' }] }],
    ['PUT /v1/mapping/::1', { key: path }],
  ] as const)
    expect(await port.refusal(line, body), line).toContain('as a name');
  await expect(port.withScopes({ write: [path] })).rejects.toThrow('as a name');
  await port.must('DELETE /v1/data/a/...?subs=..');
  expect(await port.get('/v1/data/a/..')).toEqual({ a: { b: '1', '...': '2' }, c: '3' });
});

test('a mapping with a pattern, or with a prefix length in its URL, is refused', async () => {
  const port = ManagePort.open();
  expect(await port.refusal('PUT /v1/mapping/::1/k', ['/a', '/b/*'])).toContain('only rules have wildcards');
  expect(await port.refusal('PUT /v1/hosts/web', { addresses: [], mapping: { a: '/a ' } })).toContain(
    'space',
  );
  for (const range of ['10.0.0.0/24', 'fd00::/64@red', '0.0.0.0/0'])
    expect(await port.refusal(`PUT /v1/mapping/${range}`, { a: '/a' })).toContain('/v1/ranges');
  await port.must('PUT /v1/mapping/10.0.0.0', { 24: '/a' });
});

test('a suspect name is accepted if the data has it, or the same request writes it', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data/certs/*.example.com/cert', 'x');
  await port.must('PUT /v1/rule', { '::1': forbidding('/certs/*.example.com/key') });
  await port.must('PUT /v1/hosts/web', {
    addresses: [],
    data: { 'a ': '1' },
    rules: forbidding('/nodes/web/a '),
  });
});

test('a literal batch stores any rule, and /v1/guests lists it for those who may read rules', async () => {
  const port = ManagePort.open();
  const others = Array.from({ length: 100 }, (_, i) => [`10.0.0.${i}`, forbidding('/*/key')]);
  await port.must('PUT /v1/rule', Object.fromEntries(others));
  expect(await port.get('/v1/guests')).not.toHaveProperty('misspelledRules');
  await port.must('POST /v1/batch', {
    literal: true,
    if: [{ path: '/a%40b', absent: true }],
    do: [
      { put: '/v1/rule', value: { '::1': forbidding('/key*'), '::2': forbidding('/key*') } },
      { put: '/v1/ranges/::/0', value: { mapping: {}, rules: forbidding('/self/key') } },
    ],
  });
  expect(await port.get('/v1/rule?hosts=::1')).toEqual({ '::1': forbidding('/key*') });
  expect(await port.get('/v1/guests')).toHaveProperty('misspelledRules', [
    expect.stringContaining('::1, the path "/key*"'),
    expect.stringContaining('::/0, the path "/self/key"'),
  ]);
  const monitor = await port.withScopes({ metrics: true });
  expect(await monitor.get('/v1/guests')).not.toHaveProperty('misspelledRules');
});

test('a condition is refused if the write has the same spelling but another meaning', async () => {
  const port = ManagePort.open();
  const { version } = await port.must('PUT /v1/data', { 'a%40b': 'literal', 'a@b': 'decoded' });
  for (const check of [{ absent: true }, { present: true }, { version }, { equals: 'literal' }]) {
    const batch = { if: [{ path: '/a%40b', ...check }], do: [{ put: '/v1/data/a%40b', value: '1' }] };
    expect(await port.refusal('POST /v1/batch', batch)).toMatch(/^if\[0\]: .*percent-encoded/);
  }
  const host = {
    if: [{ tree: 'host', path: '/a%2Db', absent: true }],
    do: [{ put: '/v1/hosts/a%2Db', value: { addresses: [] } }],
  };
  expect(await port.refusal('POST /v1/batch', host)).toContain('percent-encoded');
  // This is how metadctl and the console write such a name.
  await port.must('POST /v1/batch', {
    if: [
      { path: '/a%40b', version },
      { path: '/c%40d', absent: true },
    ],
    do: [
      { put: '/v1/data/a%2540b', value: '1' },
      { put: '/v1/data', value: { 'c%40d/e': '1' } },
    ],
  });
});

const NAME = fc
  .string({
    unit: fc.constantFrom('a', 'b', '@', '+', ':', 'ü', '北', ' ', '%', '*'),
    minLength: 1,
    maxLength: 3,
  })
  .filter((name) => name !== '*');
const escapeAll = (name: string) => Buffer.from(name).toString('hex').replace(/../g, '%$&');
/** Each returns the text of a path. */
const SPELLING = fc.constantFrom<(names: string[]) => string>(
  (names) => `/${names.join('/')}`,
  (names) => `/${names.map(encodeURIComponent).join('/')}`,
  (names) => `/${names.map(escapeAll).join('/')}`,
  (names) => `/${names.join('%2F')}`,
  (names) => `//${names.join('//')}/`,
  (names) => `/x/../${names.join('/./')}`,
);

test('a spelling of a path means the same value in every place, or is refused', async () => {
  const port = new ManagePort(new TestNode(), '');
  let runs = 0;
  const accepted = { rule: 0, mapping: 0, condition: 0 };
  await fc.assert(
    fc.property(fc.array(NAME, { minLength: 1, maxLength: 2 }), SPELLING, async (names, spell) => {
      runs += 1;
      await port.must('DELETE /v1/data');
      const path = spell(['top', ...names]);
      const route = await port.node.manage('PUT', `/v1/data${path}`, 'first');
      const write = { put: `/v1/data${path}`, value: 'secret' };
      expect(await port.status('POST /v1/batch', { do: [write] })).toBe(route.status);
      if (route.status === 400) return;
      expect(await (await port.node.manage('GET', '/v1/data')).text()).toMatch(/^[^\n]*\tsecret\n$/);
      const isAccepted = async (place: keyof typeof accepted, ...request: Parameters<ManagePort['ask']>) => {
        const status = await port.status(...request);
        expect(status, place).toBeOneOf([400, place === 'condition' ? 412 : 200]);
        accepted[place] += Number(status !== 400);
        return status !== 400;
      };
      await isAccepted('condition', 'POST /v1/batch', { if: [{ path, absent: true }], do: [write] });
      const seen = async (target: string) => (await port.node.metadata(target, { client: CLIENT })).text();
      await port.must(`DELETE /v1/rule?hosts=${CLIENT}`);
      if (await isAccepted('mapping', `POST /v1/mapping/${CLIENT}`, { key: path }))
        expect(await seen('/self/key')).toBe('secret');
      if (
        await isAccepted('rule', 'PUT /v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }, ...forbidding(path)] })
      )
        expect(await seen('/')).not.toContain('secret');
    }),
    { numRuns: 150 },
  );
  for (const count of Object.values(accepted)) expect(count).toBeGreaterThan(runs / 20);
});

test('a write may repeat the suspect paths of its own host, client or range, and of nobody else', async () => {
  const port = ManagePort.open();
  const grant = { mapping: { cert: '/certs/*.example.com', old: '/old/' }, rules: forbidding('/key*') };
  const repeats = [
    { put: '/v1/hosts/web', value: { addresses: ['::1'], ...grant } },
    { put: '/v1/hosts/parked', value: { addresses: [], ...grant } },
    { put: '/v1/ranges/fd00::/64', value: grant },
    { put: '/v1/mapping/::3', value: grant.mapping },
    { put: '/v1/rule', value: { '::3': grant.rules } },
  ];
  await port.must('POST /v1/batch', { literal: true, do: repeats });
  for (const operation of repeats) await port.must('POST /v1/batch', { do: [operation] });
  await port.must('POST /v1/batch', {
    do: [
      { patch: '/v1/hosts/web', value: { addresses: ['::1', '::2'] } },
      { post: '/v1/mapping/::2', value: grant.mapping },
    ],
  });
  await port.must('PUT /v1/hosts/new', { addresses: ['::3'], takeOver: true, ...grant });
  expect(await port.refusal('PUT /v1/mapping/::4', { old: '/old/' })).toContain('ends with "/"');
  expect(await port.refusal('PATCH /v1/hosts/web', { mapping: { more: '/more/*' } })).toContain('/more/*');
  const next = { default: { mapping: { more: '/more/' }, rules: null } };
  expect(await port.refusal('PATCH /v1/hosts/web', { next })).toContain('/more/');
});

test('a scope with a wildcard is refused, unless the data has that name or the credential has that scope', async () => {
  const port = ManagePort.open();
  const scopes = { write: ['/apps/*/members'] };
  await expect(port.withScopes(scopes)).rejects.toThrow('only rules have wildcards');
  await port.must('PUT /v1/data/apps/*/name', 'star');
  await port.withScopes(scopes);
  await port.must('DELETE /v1/data/apps');
  await port.withScopes(scopes);
  await expect(port.withScopes(scopes, 'other')).rejects.toThrow('400');
});
