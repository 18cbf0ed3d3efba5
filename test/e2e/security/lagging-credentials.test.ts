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
import { useCluster } from '../../harness/cluster.ts';
import { Database } from '../../harness/sqlite.ts';
import { FLAGS, OWN } from '../../harness/token-requests.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// A credential's write passes no read barrier. These tests send it to a node that has missed an acknowledged change.

const cluster = useCluster();
const authority = await issueAuthority({ name: 'company', days: 1 });
const certificate = await issueClient(authority, { name: 'ops', days: 1 });

type Port = 'manage' | 'cluster';
type Sender = string | Credentials;

const pemOf = (own: Credentials) => ({
  cert: own.certificate.toString(),
  key: own.key.export({ type: 'pkcs8', format: 'pem' }).toString(),
});

beforeAll(async () => {
  const directory = cluster.scratch('files');
  for (const id of [1, 2, 3]) {
    const own = await issueNode(authority, { id: nodeId(id), addresses: [], days: 1 });
    const flags: string[] = [];
    for (const [name, content] of Object.entries({ ...pemOf(own), ca: pemOf(authority).cert })) {
      const file = join(directory, `${name}-${id}`);
      await writeFile(file, content, { mode: 0o600 });
      flags.push(`--tls_${name}`, file);
    }
    await cluster.add(id, ...flags);
  }
  cluster.useToken(OWN);
  await cluster.form(3, ...FLAGS, '--tls_cluster', 'both', '--tls_manage', 'both');
  for (const id of cluster.ids)
    await waitUntil(async () => {
      const { feature_level, max_feature_level } = (await cluster.metrics(id)).Ok;
      return feature_level === max_feature_level;
    }, 'the feature level');
});

/** `line` is "METHOD PATH". Paths outside /v1 belong to the cluster port. */
function begin(id: number, sender: Sender, line: string, body?: unknown) {
  const [method, path = ''] = line.split(' ');
  const port = cluster.node(id).ports[path.startsWith('/v1') ? 'manage' : 'cluster'];
  const headers = {
    Accept: 'application/json',
    ...(typeof sender === 'string' && { Authorization: `Bearer ${sender}` }),
  };
  const tls = { ca: pemOf(authority).cert, ...(typeof sender !== 'string' && pemOf(sender)) };
  const request = https.request({ host: '127.0.0.1', port, method, path, headers, agent: false, ...tls });
  request.end(JSON.stringify(body));
  const reply = once(request, 'response').then(async ([response]) => ({
    status: response.statusCode,
    text: await text(response),
  }));
  return { sent: once(request, 'finish'), reply };
}

const ask = (...request: Parameters<typeof begin>) => begin(...request).reply;

async function asAdmin(line: string, body?: unknown): Promise<string> {
  const reply = await ask(await cluster.leader(), OWN, line, body);
  expect(reply.status, reply.text).toBe(200);
  return reply.text;
}

async function createToken(name: string, path: string): Promise<string> {
  const body = { scopes: { write: [path] } };
  return JSON.parse(await asAdmin(`PUT /v1/credentials/${name}`, body)).token;
}

const writeAt = (id: number, port: Port, sender: Sender, path: string) =>
  port === 'manage'
    ? begin(id, sender, `PUT /v1/data${path}`, 'written')
    : begin(id, sender, 'POST /write', { Put: { key: path, value: 'written' } });

/** Returns a follower that applies nothing until it is disposed, because its state is locked. */
async function laggingFollower() {
  const leader = await cluster.leader();
  const id = cluster.ids.find((one) => one !== leader) ?? 0;
  await cluster.converged();
  const db = new Database(join(cluster.node(id).dataDir, 'state.db'));
  db.prepare('BEGIN IMMEDIATE').run();
  return { id, [Symbol.dispose]: () => db.close() };
}

/** Makes a change that a follower misses, and returns the status of a write that the follower has proposed regardless. */
async function writeAfter(change: () => Promise<unknown>, port: Port, sender: Sender, path: string) {
  const lastIndex = async () => (await cluster.metrics(await cluster.leader())).Ok.last_log_index ?? 0;
  using follower = await laggingFollower();
  await change();
  const before = await lastIndex();
  const { reply } = writeAt(follower.id, port, sender, path);
  await waitUntil(async () => (await lastIndex()) > before, "the follower's proposal");
  follower[Symbol.dispose]();
  const { status } = await reply;
  expect((await ask(follower.id, OWN, `GET /v1/data${path}`)).status).toBe(status === 200 ? 200 : 404);
  return status;
}

const PORTS = ['manage', 'cluster'] as const;

test.for(PORTS)('a revoked token writes nothing through the %s port', async (port) => {
  const token = await createToken('revoked', '/revoked');
  expect(await writeAfter(() => asAdmin('DELETE /v1/credentials/revoked'), port, token, '/revoked/a')).toBe(
    401,
  );
});

test.for(PORTS)('a certificate loses and keeps its paths on the %s port', async (port) => {
  const allow = (...write: string[]) =>
    asAdmin('PUT /v1/credentials/ops', { certificate: true, scopes: { write } });
  await allow('/narrowed', '/kept');
  expect(await writeAfter(() => allow('/kept'), port, certificate, '/narrowed/a')).toBe(403);
  expect(await writeAfter(() => allow('/kept', '/more'), port, certificate, `/kept/${port}`)).toBe(200);
});

test.for(PORTS)('a token displaces no new value above its path on the %s port', async (port) => {
  const token = await createToken('below', `/above-${port}/own`);
  const setAbove = () => asAdmin(`PUT /v1/data/above-${port}`, 'foreign');
  expect(await writeAfter(setAbove, port, token, `/above-${port}/own`)).toBe(403);
  expect(await asAdmin(`GET /v1/data/above-${port}`)).toBe('"foreign"');
});

test.for(PORTS)('a new token can write through the %s port at once', async (port) => {
  using follower = await laggingFollower();
  const { sent, reply } = writeAt(follower.id, port, await createToken('new', '/new'), `/new/${port}`);
  await sent;
  // The follower has read that request by the time it responds to a later one.
  expect(
    (await ask(follower.id, 'unknown', port === 'manage' ? 'GET /v1/data' : 'GET /read-all')).status,
  ).toBe(401);
  follower[Symbol.dispose]();
  expect((await reply).status).toBe(200);
  expect(await asAdmin(`GET /v1/data/new/${port}`)).toBe('"written"');
});
