import { expect, test } from 'vitest';
import { hostNode } from '../../../support/host-calls.ts';

const ERASE = 'POST /v1/erase';

/** `/a/key` is set in version 1, replaced in 2 and deleted in 4. `/a-b` changes in 1 and 3. */
async function erasedNode() {
  const calls = hostNode();
  await calls.must('PUT /v1/data', { a: { key: 'secret 1' }, 'a-b': 'old' });
  await calls.must('PUT /v1/data', { a: { key: 'secret 2' }, c: 'new' }, { 'idempotency-key': 'second' });
  await calls.must('PUT /v1/data/a-b', 'new', { 'idempotency-key': 'third' });
  await calls.must('DELETE /v1/data/a');
  expect((await calls.must('POST /v1/erase-preview', { path: '/a' })).body).toEqual({
    path: '/a',
    versions: 2,
    present: false,
  });
  expect((await calls.must(ERASE, { path: '/a' })).version).toBe(5);
  return calls;
}

test('the history names erased values, and shows all others', async () => {
  const { get, must } = await erasedNode();
  const erased = [{ kind: 'data', path: '/a/key' }];
  const { changes } = await get('/v1/history');
  expect(changes).toMatchObject([
    { version: 4, undo: false, changed: [], erased },
    { version: 3, undo: true, changed: [{ before: 'old', after: 'new' }] },
    { version: 2, undo: false, changed: [{ path: '/c', before: null, after: 'new' }], erased },
    { version: 1, undo: true },
  ]);
  // The value after version 1 is unknown, on its own page too.
  for (const { changed } of [changes[3], (await get('/v1/history?before=2')).changes[0]])
    expect(changed).toContainEqual({ kind: 'data', path: '/a/key', before: null });
  expect((await must('POST /v1/erase-preview', { path: '/a' })).body.versions).toBe(0);
});

test('old reads and undos are refused only if they need an erased value', async () => {
  const { get, must, call, refused } = await erasedNode();
  for (const read of ['data?version=1', 'data/a/key?version=3', 'diff?from=1', 'diff?from=0&to=2'])
    await refused(410, /was erased/, `GET /v1/${read}`);
  expect(await get('/v1/data/a-b?version=2')).toBe('old');
  expect((await call('GET /v1/data/a?version=0')).status).toBe(404);
  expect((await get('/v1/diff?from=2&to=3')).changes).toMatchObject([{ path: '/a-b' }]);
  for (const version of [2, 4])
    await refused(410, /no longer kept/, 'POST /v1/undo', { version, overwrite: true, expose: true });
  await refused(409, /erase/, 'POST /v1/undo', { version: 5 });
  await refused(410, /does not exist/, 'POST /v1/undo', { version: 99 });
  await must('POST /v1/undo', { version: 3 });
});

test('a late retry does not write the secret again, and other retries work', async () => {
  const { must, refused } = await erasedNode();
  await refused(
    422,
    /Idempotency-Key/,
    'PUT /v1/data',
    { a: { key: 'secret 2' }, c: 'new' },
    { 'idempotency-key': 'second' },
  );
  expect((await must('PUT /v1/data/a-b', 'new', { 'idempotency-key': 'third' })).version).toBe(3);
});

test.for([
  ['/', ['web/user-data', 'web/vendor-data', 'web-2/user-data']],
  ['/nodes/web', ['web/user-data', 'web/vendor-data']],
  ['/nodes/web/cloud-init/user-data', ['web/user-data']],
  ['/nodes/web/other', []],
] as const)('an erase of %s covers the boot files %j', async ([path, files]) => {
  const { must, get } = hostNode();
  await must('PUT /v1/hosts/web', { addresses: [], cloudInit: { 'user-data': 'a', 'vendor-data': 'b' } });
  await must('PUT /v1/hosts/web-2', { addresses: [], cloudInit: { 'user-data': 'c' } });
  expect((await must('POST /v1/erase-preview', { path })).body.present).toBe(files.length > 0);
  for (const name of ['web-2', 'web']) await must(`DELETE /v1/hosts/${name}`);
  await must(ERASE, { path });
  const entries: { erased?: { path: string }[] }[] = (await get('/v1/history')).changes;
  expect(entries.flatMap(({ erased = [] }) => erased.map((one) => one.path))).toEqual(files);
});

test("an erase of a host still keeps an undo from giving its address's mapping back", async () => {
  const { must, refused } = hostNode();
  // So large that only the kept values have the host's record.
  await must('PUT /v1/hosts/web', {
    addresses: ['10.0.0.5'],
    cloudInit: { 'user-data': 'a'.repeat(1_000_000) },
  });
  const { version } = await must('PUT /v1/mapping/10.0.0.5', { node: '/nodes/web/part' });
  await must('DELETE /v1/hosts/web');
  await must(ERASE, { path: '/nodes/web' });
  await refused(409, /was removed/, 'POST /v1/undo', { version, overwrite: true, expose: true });
});

test('an erase needs the scope admin and an absolute path', async () => {
  const { refused, as } = hostNode();
  for (const body of [{}, { path: '' }, { path: 'a' }, { path: `/${'a'.repeat(3000)}` }])
    await refused(400, /path/, ERASE, body);
  const writer = await as({ read: true, write: true, rules: true });
  for (const line of [ERASE, 'POST /v1/erase-preview'])
    expect((await writer(line, { path: '/a' })).status).toBe(403);
});
