import { generateKeyPairSync } from 'node:crypto';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send } from '../../harness/http.ts';
import { checkAnswer, type Description, schemaOf, strictAnswerOf } from '../../harness/openapi.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Both administrative ports describe themselves at /openapi.json. These tests compare the descriptions with a
// running node. Every described operation has an example here, and every other method must be refused.

const GATEWAY_KEY = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });

const cluster = useCluster();

interface Example {
  /** Replaces the path from its first parameter on, or is appended to the path. */
  readonly at?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** 200 if absent. */
  readonly status?: number;
}

/**
 * The examples of each operation, in the order in which they are sent. Later ones use the data of earlier
 * ones.
 */
const EXAMPLES: Readonly<Record<'manage' | 'cluster', Readonly<Record<string, readonly Example[]>>>> = {
  manage: {
    'POST /v1/data': [{ body: { a: { b: '1' } } }, { body: 'no tree', status: 400 }],
    'PUT /v1/data': [{ body: { 'with space': 'x' } }],
    'GET /v1/data': [{}, { at: '?limit=1' }, { at: '?version=1&pretty=1' }, { at: '?limit=0', status: 400 }],
    'POST /v1/data/{path}': [{ at: 'a/c', body: ['x'] }],
    'PUT /v1/data/{path}': [
      { at: 'a/b', body: 2, headers: { 'Idempotency-Key': 'k', 'X-Metad-Author': 'me' } },
      { at: 'a/b', body: 3, headers: { 'If-None-Match': '*' }, status: 412 },
      { at: 'a/b', body: 3, headers: { 'Idempotency-Key': 'k' }, status: 422 },
    ],
    'GET /v1/data/{path}': [
      { at: 'a/b' },
      { at: 'a', headers: { Accept: 'application/yaml' } },
      { at: 'a', headers: { Accept: 'text/plain' } },
      { at: 'a', headers: { 'If-None-Match': '*' }, status: 304 },
      { at: 'missing', status: 404 },
    ],
    'DELETE /v1/data/{path}': [{ at: 'a?subs=b,c' }],
    'DELETE /v1/data': [{}],
    'POST /v1/mapping': [{ body: { '10.0.0.1': { node: '/a' } } }],
    'PUT /v1/mapping': [
      { body: { '10.0.0.2': { group: { one: '/a' } } } },
      { body: { host: {} }, status: 400 },
    ],
    'GET /v1/mapping': [{}],
    'POST /v1/mapping/{path}': [{ at: '10.0.0.1', body: { node: '/b' } }],
    'PUT /v1/mapping/{path}': [{ at: '10.0.0.1/other', body: '/c' }],
    'GET /v1/mapping/{path}': [{ at: '10.0.0.1/node' }],
    'DELETE /v1/mapping/{path}': [{ at: '10.0.0.1/node' }],
    'DELETE /v1/mapping': [{ at: '?subs=10.0.0.9' }],
    'POST /v1/rule': [{ body: { '10.0.0.1': [{ path: '/', mode: 1 }] } }],
    'PUT /v1/rule': [
      { body: { '10.0.0.2': null } },
      { body: { '10.0.0.2': [{ path: '/', mode: 7 }] }, status: 400 },
    ],
    'GET /v1/rule': [{}, { at: '?hosts=10.0.0.1' }],
    'DELETE /v1/rule': [{ at: '?hosts=10.0.0.2' }],
    'PUT /v1/ranges/{name}': [
      { at: '10.0.8.0/24@red', body: { mapping: { config: ['/a', '/b'] } } },
      { at: '10.0.8.1/24', body: { mapping: {} }, status: 400 },
    ],
    'PUT /v1/exposures/{name}': [
      { at: '10.0.8.0/24@red', body: { paths: {} } },
      { at: '10.0.8.0/24@red', body: { paths: { '/nodes': ['blue'] } }, status: 409 },
    ],
    'GET /v1/exposures': [{ at: '?reader=10.0.8.0/24@red' }],
    'GET /v1/leftovers': [{}],
    'DELETE /v1/exposures/{name}': [{ at: '10.0.8.0/24@red' }],
    'GET /v1/ranges/{name}': [{ at: '10.0.8.0/24@red' }, { at: '10.0.8.0/24', status: 404 }],
    'GET /v1/ranges': [{ at: '?network=red' }],
    'DELETE /v1/ranges/{name}': [{ at: '10.0.8.0/24@red' }],
    'POST /v1/batch': [
      { body: { do: [{ put: '/v1/data/x', value: '1' }] } },
      {
        body: { do: [{ put: '/v1/data/_metad/groups/shop', value: { hosts: ['web'], presence: '/live' } }] },
      },
      { body: { do: [] }, status: 400 },
    ],
    'GET /v1/names': [{ at: '?limit=1' }],
    'GET /v1/names/{path}': [{ at: 'a?prefix=b' }, { at: 'a?cursor=x', status: 400 }],
    'GET /v1/hidden': [{ at: '?limit=1' }],
    'GET /v1/hidden/{path}': [{ at: 'a' }, { at: 'a?cursor=x', status: 400 }],
    'GET /v1/search': [{ at: '?text=a' }, { status: 400 }],
    'GET /v1/search/{path}': [{ at: 'a?text=b' }],
    'GET /v1/explain': [{ at: '?ip=10.0.0.1&path=/self' }, { status: 400 }],
    'GET /v1/preview': [{ at: '?ip=10.0.0.1' }],
    'GET /v1/preview/{path}': [{ at: 'x?ip=10.0.0.1' }, { at: 'x?ip=nobody', status: 400 }],
    'GET /v1/fleet': [{}],
    'GET /v1/states': [{}],
    'GET /v1/roster': [{ at: '?sort=state&limit=1' }, { at: '?state=well', status: 400 }],
    'GET /v1/guests': [{}],
    'GET /v1/activity': [{ at: '?ids=h-none' }, { status: 400 }],
    'GET /v1/readers': [{}, { at: '?cursor=x', status: 400 }],
    'GET /v1/readers/{path}': [{ at: 'x?limit=1' }],
    'GET /v1/requests': [{}, { at: '?unknown=true' }, { at: '?host=none', status: 404 }],
    'GET /v1/rollout/{version}': [{ at: '2?state=idle,behind&active=60' }, { at: '999', status: 410 }],
    'GET /v1/delivery': [{ at: '?version=2&wait=true&timeout=0.1' }, { status: 400 }],
    'GET /v1/delivery/{path}': [{ at: 'x?version=2' }, { at: 'x?version=999', status: 410 }],
    'GET /v1/history': [{ at: '?limit=3' }],
    'GET /v1/history/{path}': [{ at: 'a' }],
    'GET /v1/changes': [{ at: '?from=1' }, { at: '?from=999999', status: 410 }],
    'GET /v1/diff': [{ at: '?from=1' }, { at: '?from=2&to=1', status: 400 }],
    'POST /v1/batch-preview': [
      { at: '?reach=true', body: { do: [{ put: '/v1/hosts/tried', value: { addresses: [] } }] } },
    ],
    'POST /v1/undo-preview': [{ body: { version: 1_000_000 }, status: 410 }],
    'PUT /v1/networks-preview/{name}': [{ at: 'tried', body: { maxLag: 5 } }],
    'PATCH /v1/networks-preview/{name}': [{ at: 'tried', body: { maxLag: 5 } }],
    'DELETE /v1/networks-preview/{name}': [{ at: 'tried' }],
    'PUT /v1/sessions-preview': [{ at: '?reach=true', body: { default: 'required' } }],
    'POST /v1/undo': [
      { body: { version: 1 }, status: 412 },
      { body: { version: 1, overwrite: true, expose: true } },
      { body: { version: 999 }, status: 410 },
      { body: {}, status: 400 },
    ],
    'PUT /v1/networks/{name}': [
      { at: 'red', body: { proxies: ['10.0.9.0/28'], maxLag: 5, session: 'off' } },
      { at: 'blue', body: { neutron: true } },
      { at: 'red', body: { proxies: ['proxy'] }, status: 400 },
    ],
    'PATCH /v1/networks/{name}': [{ at: 'red', body: { maxLag: 6 } }],
    'GET /v1/networks': [{}, { at: '?limit=1' }],
    'GET /v1/networks/{name}': [{ at: 'red' }, { at: 'green', status: 404 }],
    'DELETE /v1/networks/{name}': [{ at: 'blue' }],
    'PUT /v1/hosts/{name}': [
      { at: 'web', body: { addresses: ['10.0.7.1'], rules: null, cloudInit: { 'user-data': 'x' } } },
      { at: 'db', body: { addresses: ['10.0.7.1'] }, status: 409 },
    ],
    'PATCH /v1/hosts/{name}': [
      {
        at: 'web',
        body: {
          rules: [
            { path: '/a/*/key', mode: 0 },
            { path: '/a', mode: 1 },
          ],
        },
      },
    ],
    'PUT /v1/hosts/{name}/addresses/{address}': [{ at: 'web/addresses/10.0.7.2@red' }],
    'DELETE /v1/hosts/{name}/addresses/{address}': [{ at: 'web/addresses/10.0.7.1' }],
    'GET /v1/hosts': [{ at: '?network=red' }],
    'GET /v1/hosts/{name}': [{ at: 'web' }, { at: 'db', status: 404 }],
    'GET /v1/hosts/{name}/files/{file}': [{ at: 'web/files/user-data' }],
    'GET /v1/hosts/{name}/files/{file}/sha256/{hash}': [
      { at: 'web/files/user-data/sha256/2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881' },
      { at: `web/files/user-data/sha256/${'0'.repeat(64)}`, status: 404 },
    ],
    'PUT /v1/profiles/{name}': [
      { at: 'base', body: { tenant: 'shop', cloudInit: { 'user-data': 'x' }, data: { a: '1' } } },
      { at: 'a,b', body: {}, status: 400 },
    ],
    'GET /v1/profiles': [{}],
    'GET /v1/profiles/{name}': [{ at: 'base' }, { at: 'other', status: 404 }],
    'GET /v1/profiles/{name}/files/{file}': [{ at: 'base/files/user-data' }],
    'GET /v1/profiles/{name}/files/{file}/sha256/{hash}': [
      { at: 'base/files/user-data/sha256/2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881' },
    ],
    'DELETE /v1/profiles/{name}': [{ at: 'base?data=true' }],
    'GET /v1/groups': [{}],
    'GET /v1/group-members': [{ at: '?group=shop' }, { at: '?group=other', status: 404 }],
    'DELETE /v1/slots/{name}': [{ at: 'web' }, { at: 'db', status: 404 }],
    'GET /v1/reports': [{}],
    'GET /v1/reports/{name}': [{ at: 'web' }, { at: 'db', status: 404 }],
    'DELETE /v1/reports/{name}': [{ at: 'web' }],
    'DELETE /v1/hosts/{name}': [{ at: 'web?data=true' }],
    'GET /v1/orphans': [{}, { at: '?network=nowhere', status: 409 }, { at: '?network=a/b', status: 400 }],
    'PUT /v1/enrollments/{address}': [
      { at: '52:54:00:00:00:01@red', status: 409 },
      { at: 'web', status: 400 },
    ],
    'GET /v1/clients': [{}],
    'GET /v1/sessions': [{}],
    'PUT /v1/sessions': [
      { body: { default: 'reported', clients: { '10.0.0.1': 'off', '10.0.0.2': null } } },
      { body: { clients: { web: 'off' } }, status: 400 },
    ],
    'GET /v1/whoami': [{}],
    'PUT /v1/identity': [
      { body: { issuer: 'https://id.example.com', algorithms: ['ES256'] } },
      { body: { issuer: 'nowhere' }, status: 400 },
    ],
    'GET /v1/identity': [{}],
    'GET /.well-known/openid-configuration': [{}],
    'GET /.well-known/jwks.json': [{}],
    'POST /v1/identity/rotate': [{ body: { after: 10 } }],
    'DELETE /v1/identity/keys/{id}': [{ at: 'all' }, { at: 'some', status: 400 }],
    'DELETE /v1/identity': [{}],
    'GET /v1/credentials': [{}],
    // The port of this test is open. See credentials.test.ts for one with a token.
    'PUT /v1/credentials/{name}': [
      { at: 'ci', body: { scopes: { read: ['/apps'] } }, status: 409 },
      { at: 'ci', body: { scopes: { read: 1 } }, status: 400 },
    ],
    'DELETE /v1/credentials/{name}': [{ at: 'ci', status: 404 }],
    'PUT /v1/gateways/{name}': [
      {
        at: 'hv1',
        body: { managedBridges: ['br*'], networks: ['red'], publicKey: GATEWAY_KEY, expires: '90d' },
      },
      { at: 'hv1', body: { networks: [], publicKey: GATEWAY_KEY }, status: 400 },
    ],
    'PATCH /v1/gateways': [
      { body: { gateways: 'all', add: [{ network: 'blue', bridge: 'br0', vlan: 20 }] } },
      { body: { gateways: ['hv2'] }, status: 404 },
    ],
    'GET /v1/gateways': [{}],
    'PUT /v1/gateway-status/{name}': [
      { at: 'hv1', body: { off: true } },
      { at: 'hv1', body: { off: 'yes' }, status: 400 },
    ],
    'GET /v1/gateway-status': [{}],
    'GET /v1/gateway-status/{name}': [{ at: 'hv1' }, { at: 'hv2', status: 404 }],
    'DELETE /v1/gateways/{name}': [{ at: 'hv1' }, { at: 'hv1', status: 404 }],
    'GET /v1/cluster/status': [{}],
    'GET /v1/cluster/members': [{}],
    'POST /v1/cluster/add-learner': [{ body: [9, 'nowhere'], status: 400 }],
    'POST /v1/cluster/remove-learner': [{ body: 9, status: 404 }],
    'POST /v1/cluster/change-membership': [{ body: [1] }, { body: [], status: 400 }],
    'POST /v1/cluster/transfer-leader': [{ body: 'x', status: 400 }],
    'POST /v1/cluster/found': [{ status: 409 }],
    'POST /v1/cluster/moved': [
      { body: [[9, '127.0.0.1:9']], status: 404 },
      { body: [], status: 400 },
    ],
    'POST /v1/cluster/invitations': [
      { body: {} },
      { body: { uses: null, expires: '90d', removeAfter: null, reports: true } },
      { body: { uses: 0 }, status: 400 },
    ],
    'GET /v1/cluster/invitations': [{}],
    'DELETE /v1/cluster/invitations/{id}': [
      { at: '0123456789ab', status: 404 },
      { at: 'x', status: 400 },
    ],
    'POST /v1/cluster/last-backup': [
      {
        body: {
          cluster: 'other',
          location: '/b',
          version: 1,
          checksum: 'a'.repeat(64),
          bytes: 1,
          encrypted: true,
          every_seconds: 60,
        },
        status: 409,
      },
      { body: {}, status: 400 },
    ],
    'GET /v1/cluster/last-backup': [{}],
    'DELETE /v1/cluster/backup-places': [{ at: '?name=unknown', status: 404 }, { status: 400 }],
    'POST /v1/cluster/snapshot': [{}],
    'POST /v1/cluster/shrink': [{}],
    'POST /v1/cluster/debug': [
      { body: { duration_ms: 100 } },
      { body: { duration_ms: 60_001 }, status: 400 },
    ],
    'POST /v1/cluster/compare': [
      { body: {} },
      { body: { trust: 9 }, status: 409 },
      { body: { trust: 0 }, status: 400 },
    ],
    'POST /v1/leases/{path}': [
      { at: 'locks/a', body: { ttl: 600, holder: 'me' } },
      { at: 'locks/a', body: { ttl: 600 }, status: 409 },
    ],
    'GET /v1/leased': [{}],
    'GET /v1/leased/{path}': [{ at: 'locks?limit=1' }],
    'GET /v1/leases': [{}],
    'GET /v1/leases/{path}': [{ at: 'locks?limit=1' }],
    'PUT /v1/leases/{path}': [{ at: 'locks/a?token=1', status: 412 }],
    'DELETE /v1/leases/{path}': [{ at: 'locks/a?token=1', status: 412 }],
    'POST /v1/erase-preview': [{ body: { path: '/nodes' } }],
    'POST /v1/erase': [{ body: { path: '/nodes' } }, { body: { path: '' }, status: 400 }],
    'DELETE /v1/restore-hold': [{}],
    'GET /v1/cluster/backup': [{ at: '?consistency=local' }],
    'GET /health': [{}],
    'GET /ready': [{}],
    'GET /current': [{}],
    'GET /metrics': [{}],
    'GET /openapi.json': [{}],
  },
  cluster: {
    'GET /health': [{}],
    'POST /write': [{ body: { Put: { key: 'k', value: 'v' } } }, { body: { Put: {} }, status: 400 }],
    'POST /read': [{ body: 'k' }, { body: '', status: 400 }],
    'GET /read-all': [{}, { at: '?consistency=local' }],
    'POST /add-learner': [{ body: [9, 'nowhere'], status: 400 }],
    'POST /remove-learner': [{ body: 9, status: 404 }],
    'POST /change-membership': [{ body: [1] }, { body: [], status: 400 }],
    'POST /transfer-leader': [{ body: 'x', status: 400 }],
    'POST /found': [{ status: 409 }],
    'POST /moved': [
      { body: [[9, '127.0.0.1:9']], status: 404 },
      { body: [], status: 400 },
    ],
    'POST /join': [{ headers: { 'X-Metad-Challenge': 'ask' }, status: 401 }],
    'GET /metrics': [{}],
    'POST /snapshot': [{}],
    'POST /shrink': [{}],
    'POST /compare': [{ body: {} }],
    'GET /backup': [{ at: '?consistency=local' }],
    'GET /openapi.json': [{}],
  },
};

const PARAMETER = /\{.+\}/;
const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS'];

beforeAll(() => cluster.form(1));

describe.each(['manage', 'cluster'] as const)('the %s port', (port) => {
  let description: Description;
  const ask = (method: string, path: string, { body, headers }: Example = {}): Promise<Reply> =>
    send({
      port: cluster.node(1).ports[port],
      method,
      path,
      headers: { Accept: 'application/json', ...headers },
      body: body === undefined ? undefined : JSON.stringify(body),
    });

  beforeAll(async () => {
    description = json(await ask('GET', '/openapi.json')) as Description;
  });

  test('describes each operation once, with valid paths', () => {
    expect(description.openapi).toBe('3.1.0');
    const paths = Object.keys(description.paths);
    expect(paths.filter((path) => !/^(?:\/[\w.-]+(?:\/\{\w+\})?)+$/.test(path))).toEqual([]);
    const operations = Object.entries(description.paths).flatMap(([path, item]) =>
      Object.keys(item).map((method) => `${method.toUpperCase()} ${path}`),
    );
    expect(operations.sort()).toEqual(Object.keys(EXAMPLES[port]).sort());
  });

  test('gives each operation an id of its own, and each parameter a type', () => {
    const operations = Object.values(description.paths).flatMap((item) => Object.values(item));
    expect(new Set(operations.flatMap(({ operationId }) => operationId ?? [])).size).toBe(operations.length);
    for (const parameter of operations.flatMap(({ parameters }) => parameters))
      expect(parameter).toMatchObject({ schema: { type: expect.any(String) } });
    expect(JSON.stringify(description)).not.toContain('"items":false');
  });

  test.each(Object.entries(EXAMPLES[port]))('%s answers as described', async (name, examples) => {
    const [method = '', path = ''] = name.split(' ');
    const operation = description.paths[path]?.[method.toLowerCase()];
    if (operation === undefined) throw new Error(`${name} is not described`);
    for (const example of examples) {
      const at = example.at ?? '';
      const target = PARAMETER.test(path) ? path.replace(PARAMETER, at) : path + at;
      const reply = await ask(method, target, example);
      expect([target, reply.status, reply.text.slice(0, 200)]).toEqual([
        target,
        example.status ?? 200,
        expect.anything(),
      ]);
      checkAnswer(reply, operation.responses, description);
    }
  });

  test('refuses other methods, and lists the allowed ones', async () => {
    for (const [path, item] of Object.entries(description.paths)) {
      const taken = Object.keys(item).map((method) => method.toUpperCase());
      for (const method of METHODS.filter((other) => !taken.includes(other))) {
        const { status, headers } = await ask(method, path.replaceAll(/\{\w+\}/g, '10.0.0.1'));
        expect([method, path, status]).toEqual([method, path, 405]);
        const allowed = String(headers.allow).split(', ');
        expect(allowed.filter((other) => other !== 'HEAD').sort()).toEqual(taken.sort());
      }
    }
    for (const method of METHODS) expect((await ask(method, '/not/described')).status).toBe(404);
  });

  test('accepts only bodies that match their schemas', () => {
    for (const [name, examples] of Object.entries(EXAMPLES[port])) {
      const [method = '', path = ''] = name.split(' ');
      const schema =
        description.paths[path]?.[method.toLowerCase()]?.requestBody?.content['application/json'];
      if (schema === undefined) continue;
      for (const { body, status = 200 } of examples) {
        const fits = schemaOf(schema.schema, description).safeParse(body).success;
        if (status === 200) expect([name, body, fits]).toEqual([name, body, true]);
      }
    }
  });
});

describe('the status', () => {
  const [LEADER, FOLLOWER, LEARNER, INVITED] = [1, 2, 3, 11];
  const STATUS = '/v1/cluster/status';
  const MEMBERS = '/v1/cluster/members';
  const read = async (id: number, port: 'manage' | 'cluster', path: string) =>
    json(await send({ port: cluster.node(id).ports[port], method: 'GET', path }));
  const strict = async (port: 'manage' | 'cluster', path: string) =>
    strictAnswerOf((await read(LEADER, port, '/openapi.json')) as Description, path);

  beforeAll(async () => {
    for (const id of [FOLLOWER, LEARNER]) {
      await cluster.add(id, '--standby');
      cluster.launch(id);
      await cluster.listening(id);
      await cluster.addLearner(LEADER, id);
    }
    await cluster.changeMembership(LEADER, [LEADER, FOLLOWER]);
    await cluster.addInvited(INVITED, (await cluster.client([LEADER]).cluster.invite()).invitation);
    await cluster.start(INVITED);
  }, 180_000);

  test('of each role has exactly the described fields, on both ports', async () => {
    const states: string[] = [];
    for (const id of [LEADER, FOLLOWER, LEARNER]) states.push((await cluster.metrics(id)).Ok.state);
    expect(states.sort()).toEqual(['Follower', 'Leader', 'Learner']);
    const [onManage, onCluster] = [await strict('manage', STATUS), await strict('cluster', '/metrics')];
    for (const id of [LEADER, FOLLOWER, LEARNER]) {
      onManage.parse(await read(id, 'manage', STATUS));
      onCluster.parse(await read(id, 'cluster', '/metrics'));
    }
  });

  test('is refused with a field too many, too few, or of another type', async () => {
    const schema = await strict('manage', STATUS);
    const answer = (await read(LEADER, 'manage', STATUS)) as { readonly Ok: Record<string, unknown> };
    const fits = (Ok: object) => schema.safeParse({ ...answer, Ok }).success;
    expect(fits(answer.Ok)).toBe(true);
    expect(fits({ ...answer.Ok, other: 1 })).toBe(false);
    expect(fits({ ...answer.Ok, strays: [{ id: 1, host: 'a', other: 1 }] })).toBe(false);
    for (const [name, value] of Object.entries(answer.Ok)) {
      const { [name]: _, ...others } = answer.Ok;
      expect(fits(others), `without ${name}`).toBe(false);
      expect(fits({ ...others, [name]: Array.isArray(value) ? 1 : [] }), `a wrong ${name}`).toBe(false);
    }
  });

  test('of all members is as described, also while one is silent', async () => {
    const schema = await strict('manage', MEMBERS);
    const listed = (count: number) => async () =>
      (schema.parse(await read(LEADER, 'manage', MEMBERS)) as { Ok: unknown[] }).Ok.length === count;
    await waitUntil(listed(4), 'the status of all members');
    await cluster.kill9(LEARNER);
    await waitUntil(listed(3), 'a silent member');
  });
});
