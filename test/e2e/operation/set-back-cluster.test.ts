import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { commandsIn } from '../../system/document.ts';
import { sh } from '../../system/shell.ts';

const cluster = useCluster();

test('after all disks were set back, the runbook ends the reuse of versions', async () => {
  await cluster.form(1);
  const { dataDir, addr, ports } = cluster.node(1);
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
  expect((await read(held)).status, 'no node can notice it').toBe(304);

  const metadctl = `metadctl() { '${process.execPath}' '${METADCTL}' "$@" ${cluster.endpoints(1).join(' ')}; }`;
  const blocks = commandsIn('docs/operations/backup-and-restore.md', '## All nodes were rolled back');
  await sh([metadctl, `cd '${folder}'`, ...blocks].join('\n'));
  await cluster.stop(1);
  rmSync(dataDir, { recursive: true });
  await metadctlOk(
    'restore',
    join(folder, 'metad.backup'),
    '--data_dir',
    dataDir,
    '--id',
    '1',
    '--advertise_cluster',
    addr,
  );
  await cluster.start(1);
  await metadctlOk('confirm-restore', '--yes', ...cluster.endpoints(1));
  expect(await read(held)).toMatchObject({ status: 200, text: 'kept' });
});
