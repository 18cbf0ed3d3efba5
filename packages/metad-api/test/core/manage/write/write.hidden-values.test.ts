import { expect, test } from 'vitest';
import type { ChangePage, LeafPage } from '../../../../src/client/documents.ts';
import { ManagePort } from '../../../support/manage-port.ts';

test('"equals" fails for a hidden value', async () => {
  const port = ManagePort.open();
  port.node.replica.allowHiding();
  await port.must('PUT /v1/data', { a: 'free', 'a/owner': 'x' });
  const batch = { if: [{ path: '/a', equals: 'free' }], do: [{ post: '/v1/data/a', value: 'mine' }] };
  expect(await port.status('POST /v1/batch', batch)).toBe(412);
});

test('a page with hidden values does not get 304 after one of them has changed', async () => {
  const port = ManagePort.open();
  port.node.replica.allowHiding();
  await port.must('PUT /v1/data', { a: 'old', 'a/b': 'x' });
  const { etag } = await port.must('GET /v1/data?hidden=true');
  await port.must('PUT /v1/data/a', 'new');
  const { text } = await port.must('GET /v1/data?hidden=true&wait=true', undefined, {
    'if-none-match': etag,
  });
  expect(JSON.parse(text).leaves).toEqual({ '/a': 'new', '/a/b': 'x' });
  expect(await port.refusal('GET /v1/data?hidden=true&version=1')).toContain('"hidden"');
});

test('hidden=true lists the mappings of all clients that /v1/changes reports', async () => {
  const port = ManagePort.open();
  const { next } = await port.get<ChangePage>('/v1/changes');
  await port.must('PUT /v1/mapping', { '10.0.0.9': { n: '/a' } });
  await port.must('PUT /v1/hosts/web', {
    tenant: 'red',
    addresses: ['10.0.0.5@red'],
    macs: ['52:54:00:00:00:13@red'],
    data: { a: '1' },
  });
  const list = async (query: string): Promise<string[]> => {
    const paths: string[] = [];
    for (let cursor: string | null = ''; cursor !== null;) {
      const page: LeafPage = await port.get<LeafPage>(`/v1/mapping?limit=1&cursor=${cursor}${query}`);
      paths.push(...Object.keys(page.leaves));
      cursor = page.cursor;
    }
    return paths;
  };
  const { changes } = await port.get<ChangePage>(`/v1/changes?tree=mapping&from=${next}`);
  const reported = changes.flatMap(({ changed }) => changed.map(({ path }) => path)).sort();
  expect(reported.join()).toMatch(/10\.0\.0\.5@red.*52:54:00:00:00:13@red/);
  expect(await list('&hidden=true')).toEqual(reported);
  expect(await list('&hidden=true&network=default')).toEqual(['/10.0.0.9/n']);
  expect(await list('')).toEqual(['/10.0.0.9/n']);
  const limited = await port.withScopes({ read: ['/a'] });
  expect(await limited.status('GET /v1/mapping?hidden=true')).toBe(403);
});
