import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { authority, leaf } from '../../../packages/cluster-api/test/support/own-authority.ts';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { SecretFiles } from '../../harness/secret-files.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// The causes are in packages/cluster-api/test/config/tls-faults.test.ts.

const cluster = useCluster();
const files = new SecretFiles(cluster);
const root = await authority('root');
const issuer = await authority('issuer', root);

async function shownBy(id: number): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port: cluster.node(id).ports.cluster, ca: root.pem });
  await once(socket, 'secureConnect');
  const shown = String(socket.getPeerX509Certificate());
  socket.destroy();
  return shown;
}

test('--check and a new member refuse a certificate without its intermediate, and a single node warns', async () => {
  const own = await leaf('node:1', issuer);
  await cluster.add(
    1,
    ...files.write(1, { ...own.files, cert: own.pem, ca: root.pem }),
    '--tls_manage',
    'both',
  );
  for (const flag of ['--check', '--standby']) {
    const node = cluster.launch(1, flag);
    expect(await waitUntil(() => node.exit, 'the exit')).toMatchObject({ code: 2 });
    await waitUntil(() => node.log.includes('missing intermediate'), 'the cause');
  }
  await cluster.start(1);
  await waitUntil(() => /"warn".*missing intermediate/.test(cluster.process(1).log), 'a warning');
  await cluster.stop(1);
  // Now it has data.
  await cluster.start(1, '--standby');
});

test('a reload keeps the working certificate, and still withdraws a token', async () => {
  const working = await leaf('node:2', issuer);
  const { ports } = await cluster.add(
    2,
    ...files.write(2, { ...working.files, ca: root.pem, manageToken: 'stolen' }),
  );
  await cluster.start(2, '--tls_manage', 'both');
  const wrong = await leaf('node:2', issuer, { usages: ['serverAuth'] });
  expect(await files.reload(2, { ...wrong.files, manageToken: 'new' })).toMatch(/^cannot reload.*clientAuth/);
  expect(await shownBy(2)).toBe(working.pem);
  const request = { port: ports.manage, path: '/v1/data', headers: { Authorization: 'Bearer stolen' } };
  await waitUntil(async () => (await send(request)).status === 401, 'the end of the token');
  expect(cluster.process(2).log).not.toContain('reloaded');

  const renewed = await leaf('node:2', issuer);
  await files.reload(2, renewed.files);
  await waitUntil(async () => (await shownBy(2)) === renewed.pem, 'the new certificate');
});
