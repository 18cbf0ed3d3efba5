import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

test.for([
  [8, 200],
  [9, 412],
])('at feature level %i, "equals" with a hidden value gets %i', async ([level, status]) => {
  const port = ManagePort.open(level);
  await port.must('PUT /v1/data', { a: 'free', 'a/owner': 'x' });
  const batch = { if: [{ path: '/a', equals: 'free' }], do: [{ post: '/v1/data/a', value: 'mine' }] };
  expect(await port.status('POST /v1/batch', batch)).toBe(status);
});

test('a page with hidden values does not get 304 after one of them has changed', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data', { a: 'old', 'a/b': 'x' });
  const { etag } = await port.must('GET /v1/data?hidden=true');
  await port.must('PUT /v1/data/a', 'new');
  const { text } = await port.must('GET /v1/data?hidden=true&wait=true', undefined, {
    'if-none-match': etag,
  });
  expect(JSON.parse(text).leaves).toEqual({ '/a': 'new', '/a/b': 'x' });
  expect(await port.refusal('GET /v1/data?hidden=true&version=1')).toContain('"hidden"');
});
