import { expect, test } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';

/** Version 1 sets `/r/key`, and version 2 hides it. */
async function nodeWithHidden() {
  const calls = hostNode();
  calls.node.replica.allowHiding();
  await calls.must('PUT /v1/data', { r: { key: 'secret', 'key-2': 'other' } });
  await calls.must('PUT /v1/data/r/key/path', 'x');
  return calls;
}

test('a search finds and names hidden values', async () => {
  const { get } = await nodeWithHidden();
  for (const path of ['', '/r', '/r/key'])
    expect(await get(`/v1/search${path}?text=secret`)).toEqual({
      matches: { '/r/key': 'secret' },
      hidden: ['/r/key'],
      cursor: null,
    });
  const { cursor, matches } = await get('/v1/search/r/key?text=key&limit=1');
  expect([matches, await get(`/v1/search/r/key?text=key&cursor=${cursor}`)]).toEqual([
    { '/r/key': 'secret' },
    { matches: { '/r/key/': '' }, cursor: null },
  ]);
});

test('pages list each hidden value above, at and below a path once', async () => {
  const { get, must } = await nodeWithHidden();
  const names = Array.from({ length: 700 }, (_, i) => `key/${1000 + i}`);
  await must('PUT /v1/data', { r: 'top', s: 'beside', 's/a': 'x' });
  await must(
    'PUT /v1/data/r',
    Object.fromEntries(
      names.flatMap((name) => [
        [name, 'h'],
        [`${name}/a`, 'x'],
      ]),
    ),
  );
  for (const limit of [1, 300, 1000]) {
    const found: string[] = [];
    for (let query = ''; ;) {
      const { values, cursor } = await get(`/v1/hidden/r/key?limit=${limit}${query}`);
      found.push(...Object.keys(values));
      if (cursor === null) break;
      query = `&cursor=${cursor}`;
    }
    expect(found).toEqual(['/r', '/r/key', ...names.map((name) => `/r/${name}`)]);
  }
});

test('a credential gets no hidden value that it may not read', async () => {
  const { as, get } = await nodeWithHidden();
  expect((await get('/v1/hidden/r/key/path')).values).toEqual({ '/r/key': 'secret' });
  const reader = await as({ read: ['/r/key/path'] });
  expect((await reader('GET /v1/hidden/r/key/path')).body.values).toEqual({ '/r/key': null });
  expect((await reader('GET /v1/hidden/r/key')).status).toBe(403);
});

test('an erase removes hidden values, and neither an old read nor an undo brings them back', async () => {
  const { get, must, refused } = await nodeWithHidden();
  expect((await must('POST /v1/erase-preview', { path: '/r' })).body.hidden).toEqual({
    count: 1,
    erased: true,
  });
  const { version } = await must('POST /v1/erase', { path: '/r/key' });
  const history = await get('/v1/history');
  expect(history.changes[0]).toMatchObject({ undo: false, erased: [{ path: '/r/key' }] });
  expect(JSON.stringify(history)).not.toContain('secret');
  await refused(410, /was erased/, 'GET /v1/data/r/key?version=1');
  await refused(410, /no longer kept/, 'POST /v1/undo', { version, overwrite: true });
  await must('POST /v1/undo', { version: 2 });
  expect(await get('/v1/data')).toEqual({ r: { 'key-2': 'other' } });
});
