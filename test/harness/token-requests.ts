import http from 'node:http';
import type { Cluster } from './cluster.ts';
import { json, send } from './http.ts';

/** The own token of the manage and the cluster port. */
export const OWN = '0f8fad5bd9cb469fa16570867728950e';
export const FLAGS = ['--manage_token', OWN, '--cluster_token', OWN];

/** Requests with a token to nodes that were started with `FLAGS`. */
export function tokenRequests(cluster: Cluster) {
  /** `line` is "METHOD PATH". Paths outside /v1 belong to the cluster port. */
  function requestOf(token: string, line: string, headers: object, id: number) {
    const [method = '', path = ''] = line.split(' ');
    const port = cluster.node(id).ports[path.startsWith('/v1') ? 'manage' : 'cluster'];
    return {
      port,
      method,
      path,
      headers: { Accept: 'application/json', Authorization: `Bearer ${token}`, ...headers },
    };
  }

  const ask = (token: string, line: string, body?: unknown, headers = {}, id = 1) =>
    send({ ...requestOf(token, line, headers, id), body: JSON.stringify(body) });
  const open = (token: string, line: string, headers = {}, id = 1) =>
    http.request({ ...requestOf(token, line, headers, id), host: '127.0.0.1', agent: false });
  const statusOf = async (...request: Parameters<typeof ask>) => (await ask(...request)).status;
  const revoke = (name: string) => ask(OWN, `DELETE /v1/credentials/${name}`);

  /** Returns a new token when every node knows it. */
  async function make(name: string, scopes: object) {
    const { token } = json(await ask(OWN, `PUT /v1/credentials/${name}`, { scopes })) as { token: string };
    for (const id of cluster.ids) await ask(OWN, 'GET /v1/credentials', undefined, {}, id);
    return token;
  }

  /** Writes with an idempotency key. Returns the status, or "replayed". */
  async function putKeyed(token: string, key: string, value: string, line = 'PUT /v1/data/keyed', id = 1) {
    const body = line.startsWith('PUT') ? value : { Put: { key: 'keyed', value } };
    const { status, headers } = await ask(token, line, body, { 'Idempotency-Key': key }, id);
    return headers['idempotency-replayed'] ? 'replayed' : status;
  }

  return { requestOf, ask, open, statusOf, revoke, make, putKeyed };
}
