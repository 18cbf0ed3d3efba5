import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { authority, DAY_MS, leaf } from '../../../packages/cluster-api/test/support/own-authority.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { SecretFiles } from '../../harness/secret-files.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const files = new SecretFiles(cluster);
const folder = cluster.scratch('client');
const root = await authority('root');
const RENEW = 'run metadctl cluster renew';

function endpoint(id: number, ca: string): string[] {
  const file = join(folder, `ca-${id}.crt`);
  writeFileSync(file, ca);
  return ['--endpoints', `https://127.0.0.1:${cluster.node(id).ports.manage}`, '--ca', file];
}

test('each error about an expired certificate names the command that renews it, unless the CA has expired', async () => {
  for (const id of [1, 2]) {
    const own = await leaf(`node:${id}`, root);
    await cluster.add(id, ...files.write(id, { ...own.files, ca: root.pem }), '--tls_manage', 'both');
  }
  await cluster.add(3);
  const past = await authority('past', null, { endsInMs: -DAY_MS });
  const withPast = files.write(3, { ...(await leaf('node:3', past)).files, ca: past.pem });
  await cluster.start(3, ...withPast, '--tls_manage', 'both', '--tls_cluster', 'off');
  const members = [1, 2].map((id) => `${id}=${cluster.node(id).addr}`).join();
  for (const id of [1, 2]) cluster.launch(id, '--initial_cluster', members);
  for (const id of [1, 2]) await cluster.ready(id);
  await cluster.stop(2);
  files.write(2, (await leaf('node:2', root, { endsInMs: -DAY_MS })).files);
  cluster.launch(2);

  const logs = (id: number, text: RegExp) => waitUntil(() => text.test(cluster.process(id).log), `${text}`);
  await logs(1, /certificate has expired; to renew a node's tls_cert, run metadctl cluster renew/);
  await logs(2, /the certificate expired on [\d-]+; run metadctl cluster renew/);
  await logs(2, /if the peer's certificate has expired, run metadctl cluster renew/);

  const expired = endpoint(2, root.pem);
  const [ofCa, ...others] = await Promise.all([
    metadctl('status', ...endpoint(3, past.pem)),
    metadctl('status', ...expired),
    metadctl('check', 'health', ...expired),
    metadctl('backup', join(folder, 'backup'), '--local', ...expired),
    metadctl('check', 'health', ...endpoint(1, root.pem)),
  ]);
  for (const { output } of others) expect(output).toContain(RENEW);
  expect(ofCa.output).toMatch(/certificate has expired; the CA has expired, so rotate it\n$/);
});
