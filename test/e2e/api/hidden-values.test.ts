import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';

const cluster = useCluster();

test('/write warns about a value that the tree hides, and /read still returns it', async () => {
  await cluster.form(1);
  const put = (key: string, value: string) => cluster.post(1, '/write', { Put: { key, value } });
  expect((await put('app/port', '80')).headers).not.toHaveProperty('x-metad-warning');
  expect(await put('app', 'on')).toMatchObject({
    text: '"OK"',
    headers: { 'x-metad-warning': expect.stringContaining('stored but hidden') },
  });
  expect(await cluster.read(1, 'app')).toBe('on');
  expect(json(await cluster.manage(1, 'GET', '/v1/data/app'))).toEqual({ port: '80' });
  await cluster.manage(1, 'DELETE', '/v1/data/app/port');
  expect(json(await cluster.manage(1, 'GET', '/v1/data/app'))).toBe('on');
});
