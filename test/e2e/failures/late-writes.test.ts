import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import type { Description } from '../../harness/openapi.ts';

// An attempt is delayed, its client retries with the same Idempotency-Key, and an operator then reverses the write. The
// delayed attempt must not undo that reversal.

const cluster = useCluster();
const TOKEN = 'a-manage-token-for-late-writes';

/** `METHOD PATH`, and the body. */
type Step = readonly [request: string, body?: unknown];

interface Story {
  readonly before?: readonly Step[];
  readonly write: Step;
  readonly reversal: readonly Step[];
  /** A path whose content the write changes. Without it, only the response shows that nothing was applied. */
  readonly shownAt?: string;
  /** The status of the late attempt. Default: 200, marked as replayed. */
  readonly status?: number;
}

function start(id: number, [request, body]: Step, key?: string, onSent?: () => void): Promise<Reply> {
  const [method, path = ''] = request.split(' ');
  const { manage, cluster: clusterPort } = cluster.node(id).ports;
  return send({
    port: path.startsWith('/v1/') ? manage : clusterPort,
    method,
    path,
    headers: { Accept: 'application/json', ...cluster.authorization, ...(key && { 'Idempotency-Key': key }) },
    body: JSON.stringify(body),
    onSent,
  });
}

async function run(step: Step, key?: string): Promise<Reply> {
  const reply = await start(1, step, key);
  expect(reply.status, `${step[0]}: ${reply.text}`).toBe(200);
  return reply;
}

/** The content at a path, without the ages that change by themselves. */
async function read(path: string): Promise<string> {
  return (await start(1, [`GET ${path}`])).text.replaceAll(/"(age_ms|now)":[^,}]*/g, '');
}

/** The stories of a record that `put` creates and DELETE removes. */
function created(put: Step, shownAt = put[0].split(' ')[1] ?? ''): Story {
  return { write: put, reversal: [[`DELETE ${put[0].split(' ')[1]}`]], shownAt };
}
function removed(put: Step, shownAt?: string): Story {
  const { reversal, ...story } = created(put, shownAt);
  return { ...story, before: [put], write: reversal[0] ?? put, reversal: [put] };
}
function replaced(request: string, value: unknown, next: unknown, shownAt = request.split(' ')[1]): Story {
  return { write: [request, value], reversal: [[request, next]], ...(shownAt && { shownAt }) };
}

function gateway(name: string): Step {
  const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
  return [`PUT /v1/gateways/${name}`, { networks: ['red'], managedBridges: ['br*'], publicKey }];
}

async function backup(): Promise<Step> {
  const { Ok } = json(await run(['GET /v1/cluster/last-backup'])) as { Ok: { cluster: string } };
  const place = { name: '/backups', scheduled: true, checked: false };
  const file = { location: '/backups/a', version: 1, checksum: 'a'.repeat(64), bytes: 1, encrypted: false };
  return ['POST /v1/cluster/last-backup', { cluster: Ok.cluster, ...file, every_seconds: 3600, place }];
}

const DATA = { a: '1' };
const MAPPING = { '10.0.0.1': { node: '/a' } };
const RULES = { '10.0.0.2': [{ path: '/', mode: 1 }] };
const NO_RULES: Step = ['DELETE /v1/rule?hosts=10.0.0.2'];
const PROFILE: Step = ['PUT /v1/profiles/base', { data: DATA }];
const RANGE: Step = ['PUT /v1/ranges/10.0.8.0/24', { mapping: { config: '/a' } }];
const HOST: Step = ['PUT /v1/hosts/web', { addresses: ['10.0.7.1'] }];
const ADDRESS: Step = ['PUT /v1/hosts/web/addresses/10.0.7.2'];
const MONITOR: Step = ['PUT /v1/hosts/monitor', { addresses: ['10.0.7.9'], mapping: { db: '/nodes/db' } }];
const EXPOSURE: Step = ['PUT /v1/exposures/monitor', { paths: { '/nodes/db': ['red'] } }];
const NETWORK: Step = ['PUT /v1/networks/green', { maxLag: 5 }];
const ISSUER: Step = ['PUT /v1/identity', { issuer: 'https://id.example.com', algorithms: ['ES256'] }];
const CERTIFICATE: Step = ['PUT /v1/credentials/ci', { scopes: { read: true }, certificate: true }];
const RETIRE: Step = ['DELETE /v1/cluster/backup-places?name=/backups'];
const INVITE: Step = ['POST /v1/cluster/invitations', {}];
const BLUE = { network: 'blue', bridge: 'br0', vlan: 20 };

const STORIES: Readonly<Record<string, () => Story | Promise<Story>>> = {
  'POST /v1/data': () => created(['POST /v1/data', DATA]),
  'PUT /v1/data': () => created(['PUT /v1/data', DATA]),
  'DELETE /v1/data': () => removed(['PUT /v1/data', DATA]),
  'POST /v1/data/{path}': () => created(['POST /v1/data/b', DATA]),
  'PUT /v1/data/{path}': () => created(['PUT /v1/data/b', DATA]),
  'DELETE /v1/data/{path}': () => removed(['PUT /v1/data/b', DATA]),
  'POST /v1/mapping': () => created(['POST /v1/mapping', MAPPING]),
  'PUT /v1/mapping': () => created(['PUT /v1/mapping', MAPPING]),
  'DELETE /v1/mapping': () => removed(['PUT /v1/mapping', MAPPING]),
  'POST /v1/mapping/{path}': () => created(['POST /v1/mapping/10.0.0.3', { node: '/a' }]),
  'PUT /v1/mapping/{path}': () => created(['PUT /v1/mapping/10.0.0.3', { node: '/a' }]),
  'DELETE /v1/mapping/{path}': () => removed(['PUT /v1/mapping/10.0.0.3', { node: '/a' }]),
  'POST /v1/rule': () => ({ write: ['POST /v1/rule', RULES], reversal: [NO_RULES], shownAt: '/v1/rule' }),
  'PUT /v1/rule': () => ({ write: ['PUT /v1/rule', RULES], reversal: [NO_RULES], shownAt: '/v1/rule' }),
  'DELETE /v1/rule': () => ({ ...removed(['PUT /v1/rule', RULES]), write: NO_RULES }),
  'PUT /v1/profiles/{name}': () => created(PROFILE),
  'DELETE /v1/profiles/{name}': () => removed(PROFILE),
  'PUT /v1/ranges/{name}': () => created(RANGE),
  'DELETE /v1/ranges/{name}': () => removed(RANGE),
  'PUT /v1/hosts/{name}': () => created(HOST),
  'DELETE /v1/hosts/{name}': () => removed(HOST),
  'PATCH /v1/hosts/{name}': () => ({
    ...replaced('PATCH /v1/hosts/web', { rules: [{ path: '/', mode: 1 }] }, { rules: [] }),
    before: [HOST],
  }),
  'PUT /v1/hosts/{name}/addresses/{address}': () => ({
    ...created(ADDRESS, '/v1/hosts/web'),
    before: [HOST],
  }),
  'DELETE /v1/hosts/{name}/addresses/{address}': () => ({
    ...removed(ADDRESS, '/v1/hosts/web'),
    before: [HOST, ADDRESS],
  }),
  'PUT /v1/exposures/{name}': () => ({ ...created(EXPOSURE, '/v1/exposures'), before: [MONITOR] }),
  'DELETE /v1/exposures/{name}': () => ({
    ...removed(EXPOSURE, '/v1/exposures'),
    before: [MONITOR, EXPOSURE],
  }),
  'DELETE /v1/reports/{name}': () => ({ before: [HOST], write: ['DELETE /v1/reports/web'], reversal: [] }),
  'DELETE /v1/slots/{name}': () => ({ before: [HOST], write: ['DELETE /v1/slots/web'], reversal: [] }),
  'POST /v1/batch': () => ({
    write: ['POST /v1/batch', { do: [{ put: '/v1/data/c', value: '1' }] }],
    reversal: [['DELETE /v1/data/c']],
    shownAt: '/v1/data/c',
  }),
  'POST /v1/undo': async () => ({
    write: ['POST /v1/undo', { version: versionOf(await run(['PUT /v1/data/d', '1'])), overwrite: true }],
    reversal: [['PUT /v1/data/d', '2']],
    shownAt: '/v1/data/d',
  }),
  'POST /v1/erase': () => ({
    write: ['POST /v1/erase', { path: '/e' }],
    reversal: [['PUT /v1/data/e', '1']],
  }),
  'PUT /v1/networks/{name}': () => created(NETWORK),
  'DELETE /v1/networks/{name}': () => removed(NETWORK),
  'PATCH /v1/networks/{name}': () => replaced('PATCH /v1/networks/green', { maxLag: 6 }, { maxLag: 7 }),
  'PUT /v1/gateways/{name}': () => created(gateway('hv1'), '/v1/gateways'),
  'DELETE /v1/gateways/{name}': () => removed(gateway('hv2'), '/v1/gateways'),
  'PATCH /v1/gateways': () => ({
    before: [gateway('hv3')],
    write: ['PATCH /v1/gateways', { gateways: ['hv3'], add: [BLUE] }],
    reversal: [['PATCH /v1/gateways', { gateways: ['hv3'], remove: [{ network: 'blue' }] }]],
    shownAt: '/v1/gateway-status/hv3',
  }),
  'PUT /v1/gateway-status/{name}': () => ({
    ...replaced('PUT /v1/gateway-status/hv4', { off: true }, { off: false }),
    before: [gateway('hv4')],
  }),
  'PUT /v1/sessions': () =>
    replaced('PUT /v1/sessions', { default: 'off', newKey: true }, { default: 'reported' }),
  'PUT /v1/identity': () => created(ISSUER),
  // The nodes add signing keys by themselves, so these stories cannot compare what `/v1/identity` shows.
  'DELETE /v1/identity': () => ({ before: [ISSUER], write: ['DELETE /v1/identity'], reversal: [ISSUER] }),
  'POST /v1/identity/rotate': () => ({ write: ['POST /v1/identity/rotate', {}], reversal: [] }),
  'DELETE /v1/identity/keys/{id}': () => ({ write: ['DELETE /v1/identity/keys/all'], reversal: [] }),
  'PUT /v1/credentials/{name}': () => created(CERTIFICATE, '/v1/credentials'),
  'DELETE /v1/credentials/{name}': () => removed(CERTIFICATE, '/v1/credentials'),
  'POST /v1/cluster/last-backup': async () => ({
    write: await backup(),
    reversal: [RETIRE],
    shownAt: '/v1/cluster/last-backup',
  }),
  'DELETE /v1/cluster/backup-places': async () => ({
    before: [await backup()],
    write: RETIRE,
    reversal: [await backup()],
    shownAt: '/v1/cluster/last-backup',
  }),
  'POST /v1/cluster/invitations': () => ({ write: INVITE, reversal: [], status: 409 }),
  'POST /write': () =>
    replaced('POST /write', { Put: { key: 'f', value: '1' } }, { Del: { key: 'f' } }, '/v1/data/f'),
};

/** The routes with an `Idempotency-Key` that have no story here. */
const WITHOUT_STORY = [
  // It needs a gateway. See gateway-watch.test.ts in metad-api.
  'PUT /v1/enrollments/{address}',
  // It cannot be reversed: nothing makes a revoked invitation valid again.
  'DELETE /v1/cluster/invitations/{id}',
  // Only a restore creates a hold, and that starts a new cluster.
  'DELETE /v1/restore-hold',
  // A token is valid only once. See lease-routes.test.ts in metad-api.
  'POST /v1/leases/{path}',
  'DELETE /v1/leases/{path}',
];

/** Routes that change no replicated state, or that can take effect only once. */
const NOT_WRITING = /-preview|\/(read|snapshot|shrink|debug|compare|found|join)$/;
/** These have a condition instead of a key. See late-changes.test.ts. */
const MEMBERSHIP = /\/(add-learner|remove-learner|change-membership|transfer-leader|moved)$/;

beforeAll(async () => {
  const file = join(cluster.scratch('tokens'), 'token');
  writeFileSync(file, TOKEN, { mode: 0o600 });
  cluster.useToken(TOKEN);
  await cluster.form(3, '--manage_token_file', file, '--cluster_token_file', file);
  await cluster.client([1], { token: TOKEN }).networks.put('red', {});
  if ((await cluster.leader()) !== 1) await run(['POST /transfer-leader', 1]);
});

test('every route that writes accepts an idempotency key or a condition', async () => {
  const keyed: string[] = [];
  for (const port of [cluster.node(1).ports.manage, cluster.node(1).ports.cluster]) {
    const reply = await send({ port, path: '/openapi.json', headers: cluster.authorization });
    for (const [path, operations] of Object.entries((json(reply) as Description).paths))
      for (const [method, { parameters = [] }] of Object.entries(operations)) {
        if (method === 'get' || NOT_WRITING.test(path)) continue;
        const route = `${method.toUpperCase()} ${path}`;
        // A late renewal can only make a lease last longer.
        if (route === 'PUT /v1/leases/{path}') continue;
        expect(
          parameters.map(({ name }) => name),
          route,
        ).toContain(MEMBERSHIP.test(path) ? 'x-metad-if-membership' : 'idempotency-key');
        if (!MEMBERSHIP.test(path)) keyed.push(route);
      }
  }
  expect(keyed.sort()).toEqual([...Object.keys(STORIES), ...WITHOUT_STORY].sort());
});

test.for(Object.entries(STORIES))(
  'a reversal lasts after %s was stuck at a paused node',
  async ([, tell]) => {
    const { before = [], write, reversal, shownAt, status = 200 } = await tell();
    for (const step of before) await run(step);
    const key = randomUUID();
    cluster.pause(2);
    const sent = Promise.withResolvers<void>();
    const late = start(2, write, key, sent.resolve);
    let reversed: string | undefined;
    try {
      await sent.promise;
      await run(write, key);
      const written = shownAt && (await read(shownAt));
      for (const step of reversal) await run(step);
      reversed = shownAt && (await read(shownAt));
      if (shownAt) expect(reversed).not.toBe(written);
    } finally {
      cluster.resume(2);
    }
    const reply = await late;
    expect(reply.status, reply.text).toBe(status);
    if (status === 200) expect(reply.headers['idempotency-replayed']).toBe('true');
    if (shownAt) expect(await read(shownAt)).toBe(reversed);
  },
);

test('a late attempt to create a token does not displace a newer token, and restores none', async () => {
  const create: Step = ['PUT /v1/credentials/app', { scopes: { read: true } }];
  const tokenOf = async (key: string) => (json(await run(create, key)) as { token: string }).token;
  const works = async (token: string) => {
    const headers = { Authorization: `Bearer ${token}` };
    return (await send({ port: cluster.node(1).ports.manage, path: '/v1/whoami', headers })).status === 200;
  };
  const keepNewest = () => run(['DELETE /v1/credentials/app?keep=newest']);

  // The client has either of these two.
  const attempts = [await tokenOf('first'), await tokenOf('first')];
  await keepNewest();
  expect(await Promise.all(attempts.map(works))).toEqual([true, true]);

  const next = await tokenOf('second');
  const spare = await tokenOf('first');
  await keepNewest();
  expect(await Promise.all([...attempts, spare, next].map(works))).toEqual([false, false, false, true]);

  await run(['DELETE /v1/credentials/app']);
  expect((await start(1, create, 'second')).status).toBe(409);
  expect(await read('/v1/credentials')).not.toContain('"app"');
});

test.for<[string, () => Step]>([
  ['credentials/twice', () => ['PUT /v1/credentials/twice', { scopes: { read: true } }]],
  ['gateways/twice', () => gateway('twice')],
])('a repeated revocation of %s succeeds, and spares what was created since', async ([name, create]) => {
  const list = `/v1/${name.split('/')[0]}`;
  for (const query of ['?keep=newest', '']) {
    const [revoke, key]: [Step, string] = [[`DELETE /v1/${name}${query}`], randomUUID()];
    for (const step of [create(), create()]) await run(step);
    await run(revoke, key);
    expect((await run(revoke, key)).headers['idempotency-replayed']).toBe('true');
    await run(create());
    const before = await read(list);
    expect((await run(revoke, key)).headers['idempotency-replayed']).toBe('true');
    expect(await read(list)).toBe(before);
  }
  // The state stores the idempotency keys of a named credential in another form.
  const { token } = json(await run(['PUT /v1/credentials/ops', { scopes: { admin: true } }])) as {
    token: string;
  };
  const headers = { Authorization: `Bearer ${token}`, 'Idempotency-Key': randomUUID() };
  const revokeAsOps = () =>
    send({ port: cluster.node(1).ports.manage, method: 'DELETE', path: `/v1/${name}`, headers });
  expect((await revokeAsOps()).status).toBe(200);
  expect((await revokeAsOps()).headers['idempotency-replayed']).toBe('true');
});
