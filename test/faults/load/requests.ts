import { json, type Reply, type Request, send } from '../../harness/http.ts';
import type { Node } from '../../harness/node-set.ts';

/** The result of a write, as its client knows it. */
export type Written = 'ok' | 'failed' | 'unknown';
/** The result of a read: null if there is no value, undefined if there was no answer. */
export type Seen = string | null | undefined;

/** The client address of reads through the metadata API. It may read everything. */
export const READER_IP = '192.0.2.7';

/** Allows READER_IP to read everything. */
export async function allowReader({ ports }: Node): Promise<void> {
  const body = JSON.stringify({ [READER_IP]: [{ path: '/', mode: 1 }] });
  const reply = await send({ port: ports.manage, method: 'PUT', path: '/v1/rule', body });
  if (reply.status !== 200) throw new Error(`the rule was not accepted: ${reply.status} ${reply.text}`);
}

type Api = (node: Node, key: string) => Pick<Request, 'port' | 'path' | 'method' | 'headers' | 'body'>;

const JSON_HEADERS = { 'Content-Type': 'application/json', Accept: 'application/json' };

/** Puts a value through the KV API or the manage API. */
export async function put(api: number, node: Node, key: string, value: string): Promise<Written> {
  return write(putRequest(api, node, key, value));
}

export function putRequest(api: number, node: Node, key: string, value: string): Request {
  return api % 2 === 0 ? kvWrite(node, { Put: { key, value } }) : managePut(node, key, value);
}

export function managePut(node: Node, key: string, value: string, conditions = {}): Request {
  const headers = { ...JSON_HEADERS, ...conditions };
  return { ...manage(node, key), method: 'PUT', headers, body: JSON.stringify(value) };
}

function kvWrite({ ports }: Node, command: unknown): Request {
  const body = JSON.stringify(command);
  return { port: ports.cluster, path: '/write', method: 'POST', headers: JSON_HEADERS, body };
}

export function del(node: Node, key: string): Promise<Written> {
  return write(kvWrite(node, { Del: { key } }));
}

/** Reads a value through one of three APIs, linearizably. */
export async function read(api: number, node: Node, key: string): Promise<Seen> {
  try {
    const reply = await send({ ...readRequest(api, node, key), timeoutMs: READ_TIMEOUT_MS });
    return seenIn(reply);
  } catch {
    return undefined;
  }
}

export function readRequest(api: number, node: Node, key: string): Request {
  if (node.isInvited) return metadata(node, key);
  return (READ_APIS[api % READ_APIS.length] ?? kv)(node, key);
}

/** Longer than any answer of a node takes. After that, the result is unknown. */
const WRITE_TIMEOUT_MS = 7_000;
const READ_TIMEOUT_MS = 7_000;

async function write(request: Request): Promise<Written> {
  try {
    const { status } = await send({ ...request, timeoutMs: WRITE_TIMEOUT_MS });
    if (status === 200) return 'ok';
    // A 503 promises that the write was not applied and never will be.
    return status === 503 ? 'failed' : 'unknown';
  } catch (error) {
    const refused = error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
    return refused ? 'failed' : 'unknown';
  }
}

const kv: Api = ({ ports }, key) => ({
  port: ports.cluster,
  path: '/read',
  method: 'POST',
  headers: JSON_HEADERS,
  body: JSON.stringify(key),
});

const manage: Api = ({ ports }, key) => ({
  port: ports.manage,
  path: `/v1/data/${key}`,
  headers: JSON_HEADERS,
});

const metadata: Api = ({ ports }, key) => ({
  port: ports.metadata,
  path: `/${key}?consistency=linearizable`,
  headers: { ...JSON_HEADERS, 'X-Forwarded-For': READER_IP },
});

const READ_APIS = [kv, manage, metadata];

export function seenIn(reply: Reply): Seen {
  if (reply.status === 404) return null;
  if (reply.status !== 200) return undefined;
  const answer = json(reply);
  if (typeof answer === 'string') return answer;
  const { OK } = answer as { OK?: string };
  if (OK === undefined) throw new Error(`unexpected answer to a read: ${reply.text.slice(0, 300)}`);
  return OK === '' ? null : OK;
}
