import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';

const cluster = useCluster();

test('after all disks were set back, the cluster uses no version again', async () => {
  await cluster.form(1);
  const { dataDir, ports } = cluster.node(1);
  const folder = cluster.scratch('set-back');
  const read = (headers = {}) => send({ port: ports.metadata, path: '/self/name', headers });
  await cluster.manage(1, 'PUT', '/v1/data/name', 'kept');
  await cluster.manage(1, 'PUT', '/v1/mapping/127.0.0.1', { name: '/name' });
  await cluster.stop(1);
  cpSync(dataDir, join(folder, 'disk'), { recursive: true });
  await cluster.start(1);
  await cluster.manage(1, 'PUT', '/v1/data/name', 'lost');
  const held = { 'If-None-Match': String((await read()).headers.etag) };

  await cluster.stop(1);
  rmSync(dataDir, { recursive: true });
  cpSync(join(folder, 'disk'), dataDir, { recursive: true });
  await cluster.start(1);
  await cluster.manage(1, 'PUT', '/v1/data/other', 'unrelated');
  expect(await read(held)).toMatchObject({ status: 200, text: 'kept' });
});
