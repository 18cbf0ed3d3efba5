import { once } from 'node:events';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import { FLAGS, OWN, tokenRequests } from '../../harness/token-requests.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Credentials on real nodes. Each route is tried with each scope, and must behave as it is declared.

const SCOPES = ['read', 'write', 'rules', 'metrics', 'backup', 'membership', 'admin'];

const cluster = useCluster();
const requests = tokenRequests(cluster);

type Port = 'manage' | 'cluster';

interface Operation {
  readonly port: Port;
  readonly method: string;
  readonly path: string;
  /** Each of them is enough. Empty for an open route. */
  readonly scopes: readonly string[];
  readonly isLimited: boolean;
}

interface Description {
  readonly paths: Readonly<
    Record<
      string,
      Readonly<
        Record<
          string,
          {
            readonly security: readonly { readonly token?: string[] }[];
            readonly 'x-limited-to-paths'?: true;
          }
        >
      >
    >
  >;
}

interface Asked {
  readonly id?: number;
  readonly port?: Port;
  readonly method?: string;
  readonly token?: string;
  readonly body?: unknown;
}

function ask(path: string, { id = 1, port = 'manage', method = 'GET', token = OWN, body }: Asked = {}) {
  return send({
    port: cluster.node(id).ports[port],
    method,
    path,
    headers: { Accept: 'application/json', Authorization: `Bearer ${token}` },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
}

async function makeToken(name: string, scopes: object): Promise<string> {
  const reply = await ask(`/v1/credentials/${name}`, { method: 'PUT', body: { scopes } });
  expect(reply.status).toBe(200);
  return (json(reply) as { token: string }).token;
}

/** All routes of a port, as the port itself describes them. */
async function operationsOf(port: Port): Promise<Operation[]> {
  const { paths } = json(await ask('/openapi.json', { port })) as Description;
  return Object.entries(paths).flatMap(([path, item]) =>
    Object.entries(item).map(([method, { security, 'x-limited-to-paths': isLimited = false }]) => ({
      port,
      method: method.toUpperCase(),
      path,
      scopes: security.flatMap(({ token = [] }) => token),
      isLimited,
    })),
  );
}

beforeAll(() => cluster.form(3, ...FLAGS));

test.each(['manage', 'cluster'] as const)('every route of the %s port needs its scope', async (port) => {
  const tokens = new Map<string, string>();
  for (const scope of SCOPES) tokens.set(scope, await makeToken(scope, { [scope]: true }));
  const operations = await operationsOf(port);
  expect(operations.length).toBeGreaterThan(10);
  const isRefused = ({ status, text, headers }: Reply): boolean =>
    status === 403 && `${text} ${headers['x-metad-error']}`.includes('does not have the scope');
  for (const { method, path, scopes } of operations) {
    // The scope `rules` is enough for the history of rules, not for that of data.
    const query = /^\/v1\/(?:history|diff|changes)/.test(path) ? '?tree=rule' : '';
    const target = path.replace(/\{\w+\}/, '10.0.0.1') + query;
    for (const [scope, token] of tokens) {
      const reply = await ask(target, { port, method, token });
      const isEnough = scopes.length === 0 || scope === 'admin' || scopes.includes(scope);
      expect([method, path, scope, isRefused(reply)]).toEqual([method, path, scope, !isEnough]);
    }
    const unknown = await ask(target, { port, method, token: 'unknown' });
    // Joining nodes prove their token in another way.
    if (path !== '/join') expect([path, unknown.status === 401]).toEqual([path, scopes.length > 0]);
  }
});

test('a credential counts on every node, until it is revoked on one', async () => {
  const token = await makeToken('everywhere', { read: true });
  const statuses = async () => {
    const replies = await Promise.all(cluster.ids.map((id) => ask('/v1/data', { id, token })));
    return replies.map(({ status }) => status).join();
  };
  await waitUntil(async () => (await statuses()) === '200,200,200', 'a new token on all nodes');
  expect((await ask('/v1/credentials/everywhere', { id: 3, method: 'DELETE' })).status).toBe(200);
  await waitUntil(async () => (await statuses()) === '401,401,401', 'no access on any node');
  const entries = () =>
    cluster
      .process(3)
      .log.match(/.*"audit".*/g)
      ?.join();
  await expect.poll(entries).toContain('/v1/credentials/everywhere');
  expect(entries()).not.toContain('metad_');
});

test('each credential has its own idempotency keys', async () => {
  const { make, putKeyed } = requests;
  const tokens = [OWN, await make('ann', { write: true }), await make('bob', { write: true })];
  for (const line of ['PUT /v1/data/keyed', 'POST /write']) {
    const key = line.slice(0, 3);
    for (const token of tokens) {
      expect(await putKeyed(token, key, key, line, 1)).toBe(200);
      expect(await putKeyed(token, key, key, line, 2)).toBe('replayed');
      expect(await putKeyed(token, key, 'other', line, 3)).toBe(422);
    }
  }
});

test.for([
  ['PUT /v1/credentials/heir', { scopes: { admin: true } }, 2],
  ['PUT /v1/data/late', 'x', 3],
  ['POST /write', { Put: { key: 'late', value: 'x' } }, 2],
  ['POST /read', 'keyed', 3],
  ['POST /transfer-leader', null, 1],
] as const)('a revocation refuses %s whose body comes after it', async ([line, body, id]) => {
  const request = requests.open(
    await requests.make('thief', { admin: true }),
    line,
    { Expect: '100-continue' },
    id,
  );
  await once(request, 'continue');
  const revoked = await requests.revoke('thief');
  const [response] = await once(request.end(JSON.stringify(body)), 'response');
  expect(response.resume().statusCode).toBe(401);
  expect(versionOf(await ask('/v1/credentials'))).toBe(versionOf(revoked));
});

test('the typed client makes, lists and revokes credentials', async () => {
  const { credentials } = cluster.client([1, 2, 3], { token: OWN });
  const first = await credentials.make('typed', { scopes: { read: ['/apps'] }, expires: '1d' });
  const second = await credentials.make('typed', { scopes: { read: true } });
  const { token, ...listed } = second;
  expect(token).toMatch(/^metad_/);
  await credentials.revoke('typed', { keep: 'newest' });
  expect((await credentials.list()).filter(({ name }) => name === 'typed')).toEqual([listed]);
  expect((await cluster.client([1], { token }).data.get('/')).found).toBe(true);
  await expect(cluster.client([1], { token: first.token }).data.get('/apps')).rejects.toThrow('token');
  await credentials.revoke('typed');
  await expect(credentials.revoke('typed')).rejects.toThrow('there is no credential "typed"');
});

test('the own token of a port works without a majority', async () => {
  await cluster.stop(2);
  await cluster.stop(3);
  expect((await ask('/v1/data?consistency=local')).status).toBe(200);
});
