import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile, rename, writeFile } from 'node:fs/promises';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { connect } from 'node:tls';
import { type NodeId, nodeId } from '@metad/raft-core';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  issueAuthority,
  issueClient,
  issueNode,
} from '../../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../../integrations/metadctl/src/certificates/sign.ts';
import { useCluster } from '../../harness/cluster.ts';
import { dialAsStranger } from '../../harness/dial.ts';
import { send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { whenReloaded } from './reload.ts';

const DAYS = 30;
/** Only the long test needs peers. */
const IDS = LONG_ONLY.skip ? [1] : [1, 2, 3];
const cluster = useCluster();
const first = await issueAuthority({ name: 'first', days: 2 * DAYS });
const second = await issueAuthority({ name: 'second', days: 2 * DAYS });
/** What clients trust: both, as the documents say for a change of the authority. */
const TRUSTED = pem(first) + pem(second);
let directory: string;

beforeAll(async () => {
  directory = cluster.scratch('certificates');
  await writeFile(join(directory, 'ca.crt'), pem(first));
  for (const id of IDS) {
    await install(id, await issueNode(first, { id: nodeId(id), addresses: [], days: DAYS }));
    await cluster.add(id, ...flagsOf(id));
  }
  await cluster.form(IDS.length, '--tls_metadata', 'both');
});

function flagsOf(id: number): string[] {
  const file = (name: string) => join(directory, name);
  return [
    ...['--tls_cert', file(`${id}.crt`), '--tls_key', file(`${id}.key`), '--tls_ca', file('ca.crt')],
    // The harness asks there whether the node is ready.
    ...['--tls_manage', 'both'],
  ];
}

function pem({ certificate }: Credentials): string {
  return certificate.toString();
}

function keyOf({ key }: Credentials): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Replaces both files one after the other, as `cp` does. */
async function install(id: number, own: Credentials): Promise<void> {
  await replace(`${id}.key`, keyOf(own));
  await replace(`${id}.crt`, pem(own));
}

async function replace(name: string, content: string): Promise<void> {
  const file = join(directory, name);
  await writeFile(`${file}.new`, content, { mode: 0o600 });
  await rename(`${file}.new`, file);
}

interface SecureRequest {
  readonly port: number;
  readonly path: string;
  readonly method?: string;
  readonly body?: string;
  readonly ca?: string;
}

async function ask({ port, path, method = 'GET', body, ca = TRUSTED }: SecureRequest) {
  const request = https.request({ host: '127.0.0.1', port, path, method, ca, agent: false });
  request.end(body);
  const [response] = await once(request, 'response');
  return { status: response.statusCode, text: await text(response), issuer: request.socket };
}

describe('ports', () => {
  test('answer over TLS to clients that know the authority', async () => {
    const { ports } = cluster.node(1);
    const written = await ask({ port: ports.manage, method: 'PUT', path: '/v1/data/a', body: '"secret"' });
    expect(written.status).toBe(200);
    for (const [port, path] of [
      [ports.manage, '/v1/data/a'],
      [ports.cluster, '/read-all'],
    ] as const)
      expect((await ask({ port, path })).text).toContain('secret');
    expect((await ask({ port: ports.metadata, path: '/self' })).status).toBe(404);
    await expect(ask({ port: ports.manage, path: '/v1/data/a', ca: pem(second) })).rejects.toThrow(
      /certificate/,
    );
  });

  test('serve a client that offers only HTTP/1.0 in the handshake', async () => {
    const port = cluster.node(1).ports.manage;
    const socket = connect({ host: '127.0.0.1', port, ca: TRUSTED, ALPNProtocols: ['http/1.0'] });
    socket.write('GET /health HTTP/1.0\r\n\r\n');
    expect(await text(socket)).toMatch(/^HTTP\/1\.1 200/);
  });

  test('refuse plain requests with the mode "only", and say why', async () => {
    for (const path of ['/read-all', '/health']) {
      const reply = await send({ port: cluster.node(1).ports.cluster, path });
      expect([reply.status, reply.text]).toEqual([400, 'this port accepts only TLS: use https://\n']);
    }
    expect((await send({ port: cluster.node(1).ports.metadata, path: '/self' })).status).toBe(404);
    const { output } = await metadctl('status', '--endpoints', cluster.node(1).addr);
    expect(output).toContain('metadctl: this port accepts only TLS: use https://');
  });
});

describe('a link', async () => {
  const way = (own: Credentials | null) =>
    ({
      type: 'certificate',
      ca: TRUSTED,
      certificate: own && { cert: pem(own), key: keyOf(own) },
      checkNames: () => null,
    }) as const;

  test.for([
    ['without a certificate', null, /requires its peers to present a certificate/],
    [
      'with that of another authority',
      await issueNode(second, { id: nodeId(9), addresses: [], days: 1 }),
      /requires its peers/,
    ],
    [
      'with that of a client',
      await issueClient(first, { name: 'ops', days: 1 }),
      /identifies urn:metad:client:ops, not/,
    ],
    [
      'with that of another node',
      await issueNode(first, { id: nodeId(2), addresses: [], days: 1 }),
      /node:2, not .*node:9/,
    ],
  ] as const)('%s is refused', async ([, own, reason]) => {
    const { addr } = cluster.node(1);
    const outcome = await dialAsStranger({ addr, token: null, ways: [way(own)] });
    expect(outcome).toMatchObject({ type: 'refused', reason: expect.stringMatching(reason) });
  });

  test('with its own certificate is checked like any other', async () => {
    const own = await issueNode(first, { id: nodeId(9), addresses: [], days: 1 });
    const outcome = await dialAsStranger({ addr: cluster.node(1).addr, token: null, ways: [way(own)] });
    expect(outcome).toMatchObject({
      type: 'refused',
      reason: expect.stringMatching(/not a member of this cluster yet/),
    });
  });
});

/** When the certificate of the manage port expires, as its metrics say. */
async function shownExpiry(id: number): Promise<number> {
  const { text } = await ask({ port: cluster.node(id).ports.manage, path: '/metrics' });
  const line = /^metad_tls_certificate_expiry_timestamp_seconds\{port="manage"\} (\d+)$/m.exec(text);
  return Number(line?.[1]);
}

async function realExpiry(id: number): Promise<number> {
  const certificate = new X509Certificate(await readFile(join(directory, `${id}.crt`)));
  return certificate.validToDate.getTime() / 1000;
}

test('certificates and authorities are replaced under load, and no request fails', LONG_ONLY, async () => {
  const expiry = await shownExpiry(1);
  expect(expiry).toEqual(await realExpiry(1));
  const stopped = new AbortController();
  const counts = { reads: 0, writes: 0, plain: 0 };
  const load = async (id: NodeId): Promise<void> => {
    const { ports } = cluster.node(id);
    while (!stopped.signal.aborted) {
      const path = `/v1/data/load/${id}`;
      const written = await ask({ port: ports.manage, method: 'PUT', path, body: String(counts.writes) });
      expect(written.status, written.text).toBe(200);
      counts.writes += 1;
      expect((await ask({ port: ports.cluster, path: '/metrics' })).status).toBe(200);
      expect((await ask({ port: ports.metadata, path: '/self' })).status).toBe(404);
      counts.reads += 2;
      await setTimeout(10);
    }
  };
  const loads = Promise.all(cluster.ids.map((id) => load(nodeId(id))));
  await whenReloaded(cluster, () => replace('ca.crt', TRUSTED));
  await whenReloaded(cluster, async () => {
    for (const id of cluster.ids)
      await install(id, await issueNode(second, { id: nodeId(id), addresses: [], days: DAYS + 1 }));
  });
  expect(await shownExpiry(1)).toEqual(await realExpiry(1));
  await whenReloaded(cluster, () => replace('ca.crt', pem(second)));
  stopped.abort();
  await loads;
  expect(Math.min(counts.writes, counts.reads)).toBeGreaterThan(10);

  const { ports } = cluster.node(2);
  for (const port of [ports.manage, ports.cluster, ports.metadata])
    expect((await ask({ port, path: '/health', ca: pem(second) })).status).toBe(
      port === ports.metadata ? 404 : 200,
    );
  // New links work with the new files alone.
  await cluster.stop(3);
  await cluster.start(3);
  expect((await ask({ port: ports.manage, path: '/v1/data/load/3' })).status).toBe(200);
});
