import { LARGE_VERSIONS_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import type { HistoryPage } from '../../../src/client/documents.ts';
import { ManagePort } from '../../support/manage-port.ts';

test('a very large deletion and its undo leave the history of other paths intact', async () => {
  const port = ManagePort.open(LARGE_VERSIONS_LEVEL);
  const history = async (path: string) => (await port.get<HistoryPage>(`/v1/history${path}`)).changes;
  await port.must('PUT /v1/data/big', Array(12_000).fill('x'));
  await port.must('PUT /v1/hosts/web', { addresses: ['::1'], mapping: { big: '/big' } });
  const { version: first } = await port.must('PUT /v1/data', { other: '1', big: { 7: 'y' } });
  const { version: deleted } = await port.must('DELETE /v1/data/big');
  const expectOtherIntact = async () => {
    const change = { path: '/other', before: null, after: '1' };
    expect(await history('/other')).toMatchObject([{ version: first, changed: [change] }]);
    expect((await history('')).find(({ version }) => version === first)?.changed).toEqual([
      { kind: 'data', ...change },
      // The large version has changed this path again.
      { kind: 'data', path: '/big/7', before: 'x' },
    ]);
    expect(await history('/web?tree=host')).toHaveLength(1);
    expect(await port.get(`/v1/data/other?version=${first}`)).toBe('1');
    expect(await port.get(`/v1/diff?from=${first - 1}&path=/other`)).toMatchObject({ changes: [change] });
    expect(await port.status(`GET /v1/changes?from=${first}&path=/other`)).toBe(200);
    for (const path of ['/big/7', '/big', ''])
      expect(await port.status(`GET /v1/data${path}?version=${first}`)).toBe(410);
  };
  await expectOtherIntact();
  const preview = await port.must('POST /v1/undo-preview?reach=true', { version: deleted });
  expect(JSON.parse(preview.text)).toMatchObject({ undo: false, reach: { hosts: 1 } });
  const undone = await port.must('POST /v1/undo', { version: deleted });
  expect(undone.headers.get('x-metad-undo')).toBe('none');
  await expectOtherIntact();
  expect((await history('/big/7')).slice(0, 2)).toMatchObject([
    { version: undone.version, changed: null },
    { version: deleted, changed: null },
  ]);
});

test('a version that has left the history, but can be undone, is marked as trimmed', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data/one', '1');
  const { version } = await port.must('DELETE /v1/data/one');
  for (let i = 0; i < 20; i += 1) await port.must('PUT /v1/data/filler', String(i).padEnd(1_000_000));
  expect(await port.get('/v1/history/one')).toMatchObject({
    changes: [{ version, changed: null, trimmed: true, undo: true }],
  });
});
