import { createPublicKey, verify, type webcrypto } from 'node:crypto';
import type { Cluster } from './cluster.ts';
import { json, type Reply, send } from './http.ts';
import { waitUntil } from './wait-until.ts';

export interface JwkSet {
  readonly keys: readonly Readonly<Record<string, unknown>>[];
}

/** The claims of a token and its `kid`, if the key set verifies it. It does not use jose, which has signed. */
export function verified(token: string, { keys }: JwkSet): Record<string, unknown> | null {
  const [head = '', payload = '', signature = ''] = token.split('.');
  const { kid, alg } = decoded(head);
  const jwk = keys.find((key) => key.kid === kid && key.alg === alg);
  if (jwk === undefined) return null;
  const key = createPublicKey({ key: jwk as webcrypto.JsonWebKey, format: 'jwk' });
  const signed = Buffer.from(`${head}.${payload}`);
  const isValid = verify(
    'sha256',
    signed,
    { key, dsaEncoding: 'ieee-p1363' },
    Buffer.from(signature, 'base64url'),
  );
  return isValid ? { ...decoded(payload), kid, alg } : null;
}

export function decoded(part: string | undefined): Record<string, unknown> {
  return JSON.parse(Buffer.from(part ?? '', 'base64url').toString());
}

/** Asks a real node once, as the client with this address. */
export function askToken(cluster: Cluster, id: number, client: string): Promise<Reply> {
  return send({
    port: cluster.node(id).ports.metadata,
    method: 'POST',
    path: '/identity/token',
    headers: { 'Content-Type': 'application/json', 'X-Forwarded-For': client },
    body: '{"audience": "vault"}',
  });
}

export function tokenFrom(cluster: Cluster, id: number, client: string): Promise<string> {
  return waitUntil(
    async () => succeeded(await askToken(cluster, id, client)).text,
    `a token from node ${id}`,
  );
}

export function keySetOf(cluster: Cluster, id: number): Promise<JwkSet> {
  const read = async () =>
    json(succeeded(await cluster.manage(id, 'GET', '/.well-known/jwks.json'))) as JwkSet;
  return waitUntil(read, `the key set of node ${id}`);
}

function succeeded(reply: Reply): Reply {
  if (reply.status !== 200) throw new Error(`${reply.status} ${reply.text}`);
  return reply;
}
