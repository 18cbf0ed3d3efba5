import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueAuthority, issueNode } from '../../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../../integrations/metadctl/src/certificates/sign.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlProcess } from '../../harness/metadctl.ts';
import { Stranger } from './stranger.ts';

// Anybody can take over the address of a dead member. metadctl asks all members, but tells strangers no token.

const TOKEN = '6b1f0c5a94e2d37788aa01c3f5e9b24d6b1f0c5a94e2d37788aa01c3f5e9b24d';

const cluster = useCluster();
const company = await issueAuthority({ name: 'company', days: 1 });
let stranger: Stranger;
let files: { readonly token: string; readonly ca: string };

function pem({ certificate }: Credentials): string {
  return certificate.toString();
}

function keyOf({ key }: Credentials): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

beforeAll(async () => {
  const directory = cluster.scratch('files');
  const save = async (name: string, content: string): Promise<string> => {
    await writeFile(join(directory, name), content, { mode: 0o600 });
    return join(directory, name);
  };
  files = { token: await save('token', TOKEN), ca: await save('ca.crt', pem(company)) };
  for (const id of [1, 2, 3]) {
    const own = await issueNode(company, { id: nodeId(id), addresses: [], days: 1 });
    await cluster.add(
      id,
      ...['--tls_cert', await save(`${id}.crt`, pem(own)), '--tls_key', await save(`${id}.key`, keyOf(own))],
      ...['--tls_ca', files.ca, '--cluster_token_file', files.token],
    );
  }
  await cluster.form(3, '--tls_cluster', 'both', '--tls_manage', 'both');
  await cluster.stop(3);
  // This certificate is valid for the address, but it is not that of node 3.
  const own = await issueNode(company, { id: nodeId(7), addresses: [], days: 1 });
  stranger = await Stranger.listen(cluster.node(3).ports.cluster, { cert: pem(own), key: keyOf(own) });
});
afterAll(() => stranger?.close());

/** Runs metadctl as on a machine that trusts the company for everything. */
function metadctl(command: string, ...words: string[]) {
  return metadctlProcess({ NODE_EXTRA_CA_CERTS: files.ca }, command, '--token_file', files.token, ...words);
}

test('status', async () => {
  const { code, output } = await metadctl('status', ...cluster.endpoints(1));
  expect([code, output]).toEqual([0, expect.stringMatching(/^3 .* voter .*node 1 is not connected to it$/m)]);
  expect(stranger.heard).not.toContain(TOKEN);
});

test('the stranger hears what it is told', async () => {
  const { output } = await metadctl('status', '--endpoints', cluster.node(3).addr);
  expect(output).toContain('the body is not a list of members');
  expect(stranger.heard).toContain(TOKEN);
});
