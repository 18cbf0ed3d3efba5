import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Cursors } from '../../../support/large-tree.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { settle } from '../../../support/test-node.ts';

const BARE = { '10.0.0.5': { k: '/bare' } };
const RED = { '10.0.0.5@red': { k: '/red' } };
const BLUE = { '10.0.0.5@blue': { k: '/blue' } };
const ALLOW = [{ path: '/', mode: 1 }];

async function withTenants() {
  const port = ManagePort.open();
  const { version } = await port.must('PUT /v1/mapping', { ...BARE, ...RED, ...BLUE });
  const all = (query = '') =>
    Promise.all(['', '&network=red', '&network=blue'].map((one) => port.get(`/v1/mapping?${query}${one}`)));
  return { port, version, all };
}

describe('the mappings of networks', () => {
  test.each([
    ['DELETE /v1/mapping', undefined, [{}, RED, BLUE]],
    ['DELETE /v1/mapping?network=default', undefined, [{}, RED, BLUE]],
    ['DELETE /v1/mapping?network=red', undefined, [BARE, {}, BLUE]],
    ['DELETE /v1/mapping?subs=10.0.0.5@red', undefined, [BARE, {}, BLUE]],
    ['DELETE /v1/mapping?subs=10.0.0.5&network=red', undefined, [BARE, {}, BLUE]],
    ['DELETE /v1/mapping/::ffff:10.0.0.5@red', undefined, [BARE, {}, BLUE]],
    ['POST /v1/mapping', { '10.0.0.5@red': { n: '/n' } }, [{}, { '10.0.0.5@red': { n: '/n' } }, BLUE]],
    ['POST /v1/mapping', {}, [{}, RED, BLUE]],
    ['POST /v1/mapping?network=red', { '::1': { n: '/n' } }, [BARE, { '::1@red': { n: '/n' } }, BLUE]],
    ['POST /v1/mapping/10.0.0.5?network=red', { n: '/n' }, [BARE, { '10.0.0.5@red': { n: '/n' } }, BLUE]],
  ])('%s touches one network, and leaves earlier versions', async (line, body, expected) => {
    const { port, version, all } = await withTenants();
    await port.must(line, body);
    expect(await all()).toEqual(expected);
    expect(await all(`version=${version}`)).toEqual([BARE, RED, BLUE]);
  });

  test.each([
    ['DELETE /v1/mapping/@red', undefined, '"@red" is not an IP address with a network'],
    ['DELETE /v1/mapping?network=', undefined, 'network: the value is empty'],
    ['DELETE /v1/mapping?network=Red', undefined, 'not "Red"'],
    ['DELETE /v1/data?network=red', undefined, 'no parameter "network"'],
    ['DELETE /v1/mapping?network=red&subs=::1@blue', undefined, '::1@blue is not in the network red'],
    ['DELETE /v1/rule?network=red&hosts=::1@default', undefined, '::1@default is not in the network red'],
    ['POST /v1/mapping?network=red', BLUE, '10.0.0.5@blue is not in the network red'],
    ['PUT /v1/mapping?network=red', { ...BARE, ...RED }, '10.0.0.5@red occurs twice'],
    ['PUT /v1/rule', { '10.0.0.5@': [] }, '"10.0.0.5@" is not an IP address with a network'],
    ['PUT /v1/mapping/::1/k', [], '/::1/k has 0 layers'],
    ['PUT /v1/mapping/::1/k', Array(17).fill('/a'), '/::1/k has 17 layers; expected 1 to 16'],
    ['PUT /v1/mapping/::1/k', ['/a', ['/b']], 'layer 2 of /::1/k must be a path'],
    ['PUT /v1/mapping/::1/k', '["/a"]', 'must be a path'],
  ])('%s with %j is refused', async (line, body, message) => {
    expect(await ManagePort.open().refusal(line, body)).toContain(message);
  });

  test.each(['default', 'red'])(
    'a condition on all of the network %s ignores the others',
    async (network) => {
      const { port, version } = await withTenants();
      const clear = (headers: Record<string, string>) =>
        port.status(`POST /v1/mapping?network=${network}`, {}, headers);
      const [absent, unchanged] = [{ 'if-none-match': '*' }, { 'if-match': `"${version}"` }];
      await port.must('PUT /v1/mapping/::1@blue/k', '/k');
      expect([await clear(absent), await clear(unchanged)]).toEqual([412, 200]);
      expect([await clear(absent), await clear(unchanged)]).toEqual([200, 412]);
    },
  );

  test('a wait ends with a change in its own network only', async () => {
    const { port } = await withTenants();
    const held = { 'if-none-match': (await port.must('GET /v1/mapping')).etag };
    const waiting = port.must('GET /v1/mapping?network=red&wait=true', undefined, held);
    await port.must('DELETE /v1/mapping?network=blue');
    await settle();
    await port.must('DELETE /v1/mapping?network=red');
    expect((await waiting).text).toBe('{}');
    expect(await port.status('GET /v1/mapping', undefined, held)).toBe(304);
  });

  test('a page passes the clients of other networks in steps', async () => {
    const port = ManagePort.open();
    const many = Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [`k${i}`, '/x']));
    await port.must('PUT /v1/mapping', { '::1@red': { k: '/1' }, '::2': many, '::3@red': { k: '/3' } });
    const cursors = new Cursors(port.node);
    const first = await port.get('/v1/mapping?network=red&limit=1');
    const second = await port.get(`/v1/mapping?network=red&limit=1&cursor=${first.cursor}`);
    expect(first.leaves).toEqual({ '/::1@red/k': '/1' });
    expect(second).toEqual({ leaves: { '/::3@red/k': '/3' }, cursor: null });
    expect(cursors).toMatchObject({ opened: 2, open: 0 });
  });
});

test('layers are read as they were written, in every form', async () => {
  const port = ManagePort.open();
  const all = { '::1': { config: ['/a', '/"b'], group: { one: ['/c'], plain: '/d' } } };
  await port.must('PUT /v1/data/text', '["/a"]');
  const { version } = await port.must('POST /v1/mapping', all);
  const as = (accept: string) => port.must('GET /v1/mapping', undefined, { accept });
  expect(parse((await as('application/yaml')).text)).toEqual(all);
  const { text, etag } = await as('application/json');
  expect((await port.must('POST /v1/mapping', JSON.parse(text))).version).toBe(version);
  expect(await port.status('GET /v1/mapping', undefined, { 'if-none-match': etag })).toBe(304);
  expect((await as('text/plain')).text).toContain('/::1/group/one\t["/c"]\n');
  expect(await port.get('/v1/mapping/::1/group/one')).toEqual(['/c']);
  expect(await port.get('/v1/mapping/::1/group?limit=5')).toEqual({
    leaves: { '/::1/group/one': '["/c"]', '/::1/group/plain': '/d' },
    layers: { '/::1/group/one': ['/c'] },
    cursor: null,
  });
  await port.must('PUT /v1/mapping/::1/config', ['/z']);
  expect(await port.get(`/v1/mapping?version=${version}`)).toEqual(all);
  expect((await port.get(`/v1/diff?from=${version}`)).changes).toMatchObject([
    { after: '["/z"]', beforeLayers: ['/a', '/"b'], afterLayers: ['/z'] },
  ]);
  expect(await port.get('/v1/data')).toEqual({ text: '["/a"]' });
});

describe('rules', () => {
  test('are listed by network, or by name', async () => {
    const port = ManagePort.open();
    await port.must('PUT /v1/rule', { '::1': [], '::1@blue': [] });
    await port.must('PUT /v1/rule?network=red', { '::1': ALLOW });
    expect(await port.get('/v1/rule')).toEqual({ '::1': [] });
    expect(await port.get('/v1/rule?network=red')).toEqual({ '::1@red': ALLOW });
    await port.must('DELETE /v1/rule?hosts=::1&network=blue');
    expect(await port.get('/v1/rule?hosts=::1,::1@red,::1@blue')).toEqual({ '::1': [], '::1@red': ALLOW });
  });

  test('lose no parallel edit with If-Match', async () => {
    const port = ManagePort.open();
    const forbid = async (path: string): Promise<void> => {
      const { text, etag } = await port.must('GET /v1/rule?hosts=::1');
      const rules = [...(JSON.parse(text)['::1'] ?? []), { path, mode: 0 }];
      if ((await port.status('PUT /v1/rule', { '::1': rules }, { 'if-match': etag })) === 412)
        await forbid(path);
    };
    await Promise.all(['/a', '/b', '/c', '/d'].map(forbid));
    expect((await port.get('/v1/rule'))['::1']).toHaveLength(4);
  });

  test('have conditions for each named client, and for no other', async () => {
    const port = ManagePort.open();
    const [absent, present] = [{ 'if-none-match': '*' }, { 'if-match': '*' }];
    const { version } = await port.must('PUT /v1/rule', { '::1': [] }, absent);
    const unchanged = { 'if-match': `"${version}"` };
    expect(await port.status('PUT /v1/rule', { '::2': [], '::1': [] }, absent)).toBe(412);
    expect(await port.status('DELETE /v1/rule?hosts=::1,::2', undefined, present)).toBe(412);
    await port.must('PUT /v1/rule', { '::1@red': [] });
    await port.must('DELETE /v1/rule?hosts=::1', undefined, unchanged);
    expect(await port.status('PUT /v1/rule', { '::1': [] }, unchanged)).toBe(412);
    const many = Object.fromEntries(Array.from({ length: 1001 }, (_, i) => [`1::${i}`, []]));
    expect(await port.refusal('PUT /v1/rule', many, absent)).toContain('1 to 1000 clients, not 1001');
  });
});
