import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';

const cluster = useCluster();
const [GUEST, EXEMPT] = ['192.0.2.1', '192.0.2.2'];

async function tokenFrom(id: number): Promise<Record<string, string>> {
  const headers = { 'X-Forwarded-For': GUEST, 'X-Metad-Token-TTL-Seconds': '600' };
  const { text } = await send({
    port: cluster.node(id).ports.metadata,
    method: 'PUT',
    path: '/latest/api/token',
    headers,
  });
  return { 'X-Metad-Token': text };
}

test('a restore keeps the session modes and replaces the key', async () => {
  await cluster.form(1);
  await cluster.write(1, 'name', 'web');
  await cluster.manage(1, 'PUT', '/v1/mapping', { [GUEST]: { name: '/name' }, [EXEMPT]: { name: '/name' } });
  await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'required', clients: { [EXEMPT]: 'off' } });
  const old = await tokenFrom(1);
  expect(await cluster.metadata(1, '/self', GUEST, old)).toMatchObject({ status: 200 });
  const backup = join(cluster.scratch('backup'), 'backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(1));

  await cluster.add(2);
  await cluster.start(2, '--trust_backup', '--restore', backup);
  expect(await cluster.metadata(2, '/self', GUEST)).toMatchObject({ status: 401 });
  expect(await cluster.metadata(2, '/self', GUEST, old)).toMatchObject({ status: 401 });
  expect(await cluster.metadata(2, '/self', GUEST, await tokenFrom(2))).toMatchObject({ status: 200 });
  expect(await cluster.metadata(2, '/self', EXEMPT)).toMatchObject({ status: 200 });
});
