import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { nodeId } from '@metad/raft-core';
import { beforeAll, expect, test } from 'vitest';
import {
  issueAuthority,
  issueClient,
  issueNode,
} from '../../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../../integrations/metadctl/src/certificates/sign.ts';
import { connect } from '../../../packages/cluster-api/src/tls/connect.ts';
import { sharedKeyOf } from '../../../packages/cluster-api/src/tls/shared-key.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';

// A client certificate opens the manage and the cluster port as far as its name has scopes, and no further.

const TOKEN = '0f2e4d6c8b0a19283746556473829100f2e4d6c8b0a192837465564738291000';
const cluster = useCluster();
const company = await issueAuthority({ name: 'company', days: 1 });
const CERTIFICATES = {
  ops: await issueClient(company, { name: 'ops', days: 1 }),
  'another client': await issueClient(company, { name: 'other', days: 1 }),
  'the same name of another authority': await issueClient(await issueAuthority({ name: 'forger', days: 1 }), {
    name: 'ops',
    days: 1,
  }),
  'a node': await issueNode(company, { id: nodeId(2), addresses: [], days: 1 }),
  nobody: null,
} as const;
const files: Record<string, string> = {};

beforeAll(async () => {
  const directory = cluster.scratch('files');
  const own = await issueNode(company, { id: nodeId(1), addresses: [], days: 1 });
  const contents = {
    token: TOKEN,
    ca: pem(company),
    cert: pem(own),
    key: keyOf(own),
    opsCert: pem(CERTIFICATES.ops),
    opsKey: keyOf(CERTIFICATES.ops),
  };
  for (const [name, content] of Object.entries(contents)) {
    files[name] = join(directory, name);
    await writeFile(files[name], content, { mode: 0o600 });
  }
  const { token = '', ca = '', cert = '', key = '' } = files;
  await cluster.add(
    1,
    ...['--tls_cert', cert, '--tls_key', key, '--tls_ca', ca],
    ...['--cluster_token_file', token, '--manage_token_file', token],
  );
  await cluster.form(1, '--tls_cluster', 'both', '--tls_manage', 'both');
  const credential = JSON.stringify({ certificate: true, scopes: { metrics: true, read: ['/ops'] } });
  const headers = { Authorization: `Bearer ${TOKEN}` };
  const made = await ask(
    'manage',
    'nobody',
    { method: 'PUT', path: '/v1/credentials/ops', headers },
    credential,
  );
  expect(made.status, made.text).toBe(200);
});

function pem({ certificate }: Credentials): string {
  return certificate.toString();
}

function keyOf({ key }: Credentials): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

async function ask(
  port: 'manage' | 'cluster',
  client: keyof typeof CERTIFICATES,
  options: https.RequestOptions,
  body?: string,
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  const shown = CERTIFICATES[client];
  const own = shown === null ? {} : { cert: pem(shown), key: keyOf(shown) };
  const target = { host: '127.0.0.1', port: cluster.node(1).ports[port], ca: pem(company), agent: false };
  const request = https.request({ ...target, ...own, ...options });
  request.end(body);
  const [response] = await once(request, 'response');
  return { status: response.statusCode, text: await text(response) };
}

test.for(['manage', 'cluster'] as const)('the %s port knows a client by its certificate', async (port) => {
  for (const client of Object.keys(CERTIFICATES) as (keyof typeof CERTIFICATES)[]) {
    const { status } = await ask(port, client, { path: '/metrics' });
    expect([client, status]).toEqual([client, client === 'ops' ? 200 : 401]);
  }
});

test('only the scopes of the name count', async () => {
  const reads = [
    await ask('manage', 'ops', { path: '/v1/data/ops' }),
    await ask('manage', 'ops', { path: '/v1/data/other' }),
    await ask('cluster', 'ops', { method: 'POST', path: '/read' }, '"ops/a"'),
    await ask('cluster', 'ops', { method: 'POST', path: '/read' }, '"other"'),
    await ask('cluster', 'ops', { path: '/backup' }),
  ];
  expect(reads.map(({ status }) => status)).toEqual([404, 403, 200, 403, 403]);
  const audits = () =>
    cluster
      .process(1)
      .log.split('\n')
      .filter((line) => line.includes('"msg":"audit"'))
      .map((line) => JSON.parse(line).audit);
  // The log is written in the background.
  await expect
    .poll(audits)
    .toContainEqual(expect.objectContaining({ app: 'cluster', name: 'ops', path: '/backup', status: 403 }));
});

test.for([
  ['on an open connection', true],
  // The agent resumes its TLS session, in which the server doesn't check the certificate again.
  ['in a resumed session', false],
] as const)('an expired certificate is refused %s', async ([, keepAlive]) => {
  const brief = await issueClient(company, { name: 'ops', days: 4 / 86_400 });
  const agent = new https.Agent({ keepAlive, maxSockets: 1 });
  const own = { cert: pem(brief), key: keyOf(brief), agent };
  const statuses = async () => [
    (await ask('manage', 'nobody', { ...own, path: '/metrics' })).status,
    (await ask('cluster', 'nobody', { ...own, path: '/metrics' })).status,
  ];
  expect(await statuses()).toEqual([200, 200]);
  await expect.poll(statuses, { timeout: 15_000, interval: 500 }).toEqual([401, 401]);
  agent.destroy();
});

test('a key that is derived from the cluster token is no certificate', async () => {
  const target = { host: '127.0.0.1', port: cluster.node(1).ports.cluster };
  const answer = await new Promise<string>((resolve, reject) => {
    connect(target, [{ type: 'sharedKey', sharedKey: sharedKeyOf(TOKEN) }], (outcome) => {
      if (outcome instanceof Error) return reject(outcome);
      outcome.socket.write('GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
      return resolve(text(outcome.socket));
    });
  });
  expect(answer).toMatch(/^HTTP\/1.1 401 /);
});

test('metadctl shows a certificate instead of a token', async () => {
  const { ca = '', opsCert = '', opsKey = '', key = '' } = files;
  const endpoint = ['--endpoints', `https://127.0.0.1:${cluster.node(1).ports.manage}`, '--ca', ca];
  const own = [...endpoint, '--cert', opsCert, '--key', opsKey];
  expect(await metadctl('status', ...own)).toMatchObject({
    code: 0,
    output: expect.stringMatching(/^1 .* leader /m),
  });
  for (const [code, words, reason] of [
    [1, ['transfer-leader', ...own], 'the credential "ops" does not have the scope "membership"'],
    [1, ['status', ...endpoint], 'token'],
    [2, ['status', ...endpoint, '--cert', opsCert], '--cert and --key must be used together'],
    [1, ['status', ...endpoint, '--cert', key, '--key', opsKey], 'expected PEM files'],
    [1, ['status', ...endpoint, '--cert', opsCert, '--key', key], 'is not the private key of'],
    [
      2,
      ['status', ...cluster.endpoints(1), '--cert', opsCert, '--key', opsKey],
      'a certificate needs TLS; write --endpoints https://',
    ],
  ] as const) {
    expect(await metadctl(...words)).toEqual({ code, output: expect.stringContaining(reason) });
  }
  const withoutCa = await metadctl('status', ...endpoint.slice(0, 2));
  expect(withoutCa).toEqual({
    code: 5,
    output: expect.stringContaining('pass the ca.crt of the cluster with --ca'),
  });
});
