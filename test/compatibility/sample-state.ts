import { json, type Reply, send, versionOf } from '../harness/http.ts';
import type { Node } from '../harness/node-set.ts';

const TOKEN = 'a-token-for-compatibility-tests';
export const TOKEN_FLAGS = ['--manage_token', TOKEN, '--cluster_token', TOKEN];
export const AS_ADMIN = { Authorization: `Bearer ${TOKEN}` };

/** Also the name of a value and of a credential, so that it fits the path parameter of every route. */
export const CLIENT = '10.0.0.1';
/** Needs a session token, in releases that have them. */
export const GUARDED_CLIENT = '10.0.0.2';

/** The status and the body for each `WHO PATH`. `WHO` is `manage`, or the address of a metadata client. */
export type Answers = Readonly<Record<string, { readonly status: number; readonly body?: unknown }>>;

export const QUESTIONS = [
  ...['data', 'mapping', 'rule', 'history'].map((name) => `manage /v1/${name}`),
  ...['/', '/self', '/nodes/web/secret'].map((path) => `${CLIENT} ${path}`),
  `${GUARDED_CLIENT} /self`,
  'fd00::3 /self',
];

export function manage({ ports }: Node, method: string, path: string, body?: unknown): Promise<Reply> {
  return send({ port: ports.manage, method, path, headers: AS_ADMIN, body: JSON.stringify(body) });
}

/** Writes some of everything, partly before a snapshot. Returns the token of a credential, if the release has them. */
export async function writeSample(node: Node): Promise<string | null> {
  const write = async (method: string, path: string, body?: unknown) =>
    done(await manage(node, method, path, body));
  await write('PUT', '/v1/data', {
    nodes: {
      web: { name: 'Grüße, 世界 🌍', secret: 'hidden', ports: [80, 443], empty: '' },
      old: { name: 'old' },
    },
    seed: { 'meta-data': { 'instance-id': 'i-1' }, 'user-data': '#cloud-config\n\t"quoted"\n' },
    [CLIENT]: 'a value',
  });
  await write('PUT', '/v1/mapping', {
    [CLIENT]: { node: '/nodes/web', 'cloud-init': '/seed' },
    [GUARDED_CLIENT]: { name: '/nodes/web/name' },
  });
  done(await send({ port: node.ports.cluster, method: 'POST', path: '/snapshot', headers: AS_ADMIN }));
  await write('PUT', '/v1/mapping', { 'fd00::3': { group: { ports: '/nodes/web/ports' } } });
  await write('PUT', '/v1/rule', {
    [CLIENT]: [
      { path: '/', mode: 1 },
      { path: '/nodes/*/secret', mode: 0 },
    ],
  });
  await write('DELETE', '/v1/data/nodes/old');
  if ((await manage(node, 'GET', '/v1/credentials')).status === 404) return null;
  await write('PUT', '/v1/sessions', { clients: { [GUARDED_CLIENT]: 'required' } });
  const created = await write('PUT', `/v1/credentials/${CLIENT}`, { scopes: { read: true } });
  return (json(created) as { token: string }).token;
}

/** A write with an idempotency key. Returns the version that it made the first time. */
export async function writeOnce({ ports }: Node): Promise<number> {
  const headers = { ...AS_ADMIN, 'Idempotency-Key': 'the-last-write' };
  return versionOf(
    done(await send({ port: ports.manage, method: 'PUT', path: '/v1/data/last', headers, body: '"1"' })),
  );
}

export async function readAnswer(node: Node, question: string): Promise<Answers[string]> {
  const [who = '', path = ''] = question.split(' ');
  const port = who === 'manage' ? node.ports.manage : node.ports.metadata;
  const sender = who === 'manage' ? AS_ADMIN : { 'X-Forwarded-For': who };
  const reply = await send({ port, path, headers: { ...sender, Accept: 'application/json' } });
  return reply.status === 200 ? { status: 200, body: json(reply) } : { status: reply.status };
}

function done(reply: Reply): Reply {
  if (reply.status !== 200) throw new Error(`the node answers ${reply.status}: ${reply.text}`);
  return reply;
}
