import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, type Request, send } from '../../harness/http.ts';
import { checkAnswer, type Description, type Operation, schemaOf } from '../../harness/openapi.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { read } from '../../manual/markdown.ts';
import { readFiles, sourcesIn } from '../../repository/rule.ts';
import { ROOT } from '../../runner/parts.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';

// The metadata port declares no routes, so its OpenAPI description is written by hand. These tests compare it with a
// node. They run in order: the first ones need features that are still off, and the last ones have no quorum.

const description: Description = parse(read('docs/openapi/metadata.yaml'));

/** By names such as `GET /self/{path}`. */
const OPERATIONS = new Map<string, Operation>(
  Object.entries(description.paths).flatMap(([path, { parameters: _, ...methods }]) =>
    Object.entries(methods).map(([method, one]) => [`${method.toUpperCase()} ${path}`, one] as const),
  ),
);

const [WEB, WITH_SESSION, UNKNOWN] = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const ORIGIN = 'https://panel.example';
const TOKEN = 'PUT /latest/api/token';
const IDENTITY = 'POST /identity/token';
const PHONE_HOME = 'POST /phone-home';
const GET_PASSWORD = 'GET /openstack/{version}/password';
const POST_PASSWORD = 'POST /openstack/{version}/password';
const GROUP_REQUESTS = ['up', 'down', 'take', 'release'].map((action) => `PUT /group/${action}`);

type Options = Partial<Request>;

const FOR_VAULT: Options = { headers: { 'Content-Type': 'application/json' }, body: '{"audience":"vault"}' };
const EC2_LIFETIME = { 'X-aws-ec2-metadata-token-ttl-seconds': '60' };
const PASSWORD = { path: '/openstack/latest/password', body: 'c2VjcmV0' };
const BOOT_REPORT = { body: 'instance_id=i-web&hostname=web' };

const DATA_READS = [
  ['GET /', '/'],
  ['GET /{path}', '/nodes/web/role'],
  ['GET /self', '/self'],
  ['GET /self/{path}', '/self/node'],
] as const;
const BOOT_READS = [
  ['GET /nocloud/{path}', '/nocloud/user-data'],
  ['GET /openstack/{path}', '/openstack/latest/meta_data.json'],
  ['GET /latest/{path}', '/latest/meta-data/instance-id'],
] as const;

const cluster = useCluster();
/** The responses that the node has given, such as `GET /self 200`. */
const seen = new Set<string>();

function ask(name: string, options: Options = {}): Promise<Reply> {
  const [method, path = ''] = name.split(' ');
  return send({ port: cluster.node(1).ports.metadata, method, path, ...options });
}

/** Sends a request of an operation, and expects this status, with the described headers and body. */
async function expectStatus(name: string, status: number, options: Options = {}): Promise<Reply> {
  const reply = await ask(name, options);
  expect(reply.status, `${name} ${JSON.stringify(options)}: ${reply.text}`).toBe(status);
  noteReply(name, reply);
  return reply;
}

function noteReply(name: string, reply: Reply): void {
  const { responses = {} } = OPERATIONS.get(name) ?? {};
  expect(responses, name).toHaveProperty(String(reply.status));
  checkAnswer(reply, responses, description);
  for (const [header, { required }] of Object.entries(responses[reply.status]?.headers ?? {}))
    if (required) expect(reply.headerNames, name).toContain(header);
  seen.add(`${name} ${reply.status}`);
}

async function expectRateLimit(name: string, options: Options): Promise<void> {
  await waitUntil(async () => {
    const replies = await Promise.all(Array.from({ length: 10 }, () => ask(name, options)));
    for (const reply of replies) noteReply(name, reply);
    return replies.some(({ status }) => status === 429);
  }, `the rate limit of ${name}`);
}

async function put(path: string, body: object): Promise<void> {
  expect(await cluster.manage(1, 'PUT', path, body)).toMatchObject({ status: 200 });
}

async function addHost(name: string, address: string, more: object = {}): Promise<void> {
  await put(`/v1/hosts/${name}`, {
    addresses: [address],
    instanceId: `i-${name}`,
    data: { role: 'shop' },
    cloudInit: { 'user-data': '#cloud-config\n' },
    ...more,
  });
}

beforeAll(async () => {
  const limits = ['--catch_up_wait', '10ms', '--max_waiters_per_address', '1'];
  await cluster.form(2, '--allowed_origins', ORIGIN, ...limits);
  await addHost('web', WEB);
});

test('a generated client parses the format that it requests by default', () => {
  for (const [name] of DATA_READS)
    for (const status of [200, 404])
      expect(Object.keys(OPERATIONS.get(name)?.responses?.[status]?.content ?? {})[0]).toBe(
        'application/json',
      );
});

test('features that are off', async () => {
  await expectStatus(TOKEN, 405, { headers: { 'X-Metad-Token-TTL-Seconds': '60' } });
  await expectStatus(IDENTITY, 405, FOR_VAULT);
  await expectStatus(PHONE_HOME, 405, BOOT_REPORT);
  await expectStatus(POST_PASSWORD, 405, PASSWORD);
  await expectStatus(GET_PASSWORD, 404, { path: PASSWORD.path });

  await put('/v1/networks/default', { reports: true });
  await put('/v1/identity', { issuer: 'https://id.example.com', algorithms: ['ES256'] });
  await put('/v1/hosts/web', { addresses: [WEB], identity: { audiences: ['vault'] } });
  await addHost('db', WITH_SESSION, { session: 'required' });
});

test.for([...DATA_READS, ...BOOT_READS])('%s', LINUX_ONLY, async ([name, path]) => {
  for (const Accept of ['text/plain', 'application/json', 'application/yaml']) {
    const { headers } = await expectStatus(name, 200, { path, headers: { Accept } });
    await expectStatus(name, 304, { path, headers: { Accept, 'If-None-Match': headers.etag } });
    await expectStatus(name, 404, { path, headers: { Accept }, from: UNKNOWN });
  }
  const envelope = schemaOf({ $ref: '#/components/schemas/Envelope' }, description, { isStrict: true });
  envelope.parse(json(await expectStatus(name, 200, { path: `${path}?envelope=true` })));
  envelope.parse(json(await expectStatus(name, 404, { path: `${path}?envelope=true`, from: UNKNOWN })));
  await expectStatus(name, 200, { path: `${path}?wait=true&timeout=0.01` });
  await expectStatus(name, 400, { path: `${path}?consistency=eventual` });
  await expectStatus(name, 401, { path, from: WITH_SESSION });
  await expectStatus(name, 403, { path, headers: { 'X-Instance-ID': 'i-web' } });
  await expectStatus(name, 503, { path: `${path}?min_version=1000000` });
});

test('a patch', async () => {
  const strict = (name: string) =>
    schemaOf({ $ref: `#/components/schemas/${name}` }, description, { isStrict: true });
  const whole = json(await expectStatus('GET /self', 200, { path: '/self?patch=true' }));
  strict('Envelope').parse(whole);
  await put('/v1/data/nodes/web/zone', { name: 'a' });
  const path = `/self?patch=true&base=${Object(whole).cursor}`;
  const patched = strict('PatchEnvelope').parse(json(await expectStatus('GET /self', 200, { path })));
  expect(patched).toHaveProperty('patch.node.zone.name', 'a');
});

test('each query parameter takes a value of its schema', async () => {
  const values: Record<string, string> = { consistency: 'linearizable', step: 'check&failed=1' };
  Object.assign(values, { failed: '1&step=check', wait: 'true&timeout=0.01', max_lag: '60' });
  for (const { name, in: place, schema } of OPERATIONS.get('GET /self')?.parameters ?? []) {
    if (place !== 'query') continue;
    const value = values[name] ?? (Object(schema).type === 'boolean' ? 'true' : '1');
    await expectStatus('GET /self', 200, { path: `/self?${name}=${value}` });
  }
});

test('a stream, and a long poll too many', async () => {
  const stream = await fetch(`http://127.0.0.1:${cluster.node(1).ports.metadata}/self`, {
    headers: { Accept: 'text/event-stream' },
  });
  onTestFinished(() => stream.body?.cancel());
  const headers = Object.fromEntries(stream.headers);
  noteReply('GET /self', { status: stream.status, headers, headerNames: [], text: '' });
  expect(headers['content-type']).toContain('text/event-stream');
  for (const [name, path] of [...DATA_READS, ...BOOT_READS])
    await expectStatus(name, 429, { path: `${path}?wait=true` });
});

test('a preflight', async () => {
  await expectStatus('OPTIONS /{path}', 200, { path: '/nodes', headers: { Origin: ORIGIN } });
  await expectStatus('OPTIONS /{path}', 405, {
    path: '/nodes',
    headers: { Origin: 'https://other.example' },
  });
});

test('session tokens', LINUX_ONLY, async () => {
  await expectStatus(TOKEN, 200, { headers: { 'X-Metad-Token-TTL-Seconds': '21600' } });
  await expectStatus(TOKEN, 400, { headers: { 'X-Metad-Token-TTL-Seconds': '21601' } });
  await expectStatus(TOKEN, 403, { headers: { ...EC2_LIFETIME, 'X-Forwarded-For': '10.0.0.1, 10.0.0.2' } });
  const { text } = await expectStatus(TOKEN, 200, { headers: EC2_LIFETIME, from: WITH_SESSION });
  for (const header of ['X-Metad-Token', 'X-aws-ec2-metadata-token'])
    await expectStatus('GET /self', 200, { headers: { [header]: text }, from: WITH_SESSION });
});

test('identity tokens', LINUX_ONLY, async () => {
  await expectStatus(IDENTITY, 200, FOR_VAULT);
  await expectStatus(IDENTITY, 400, { ...FOR_VAULT, body: '{}' });
  await expectStatus(IDENTITY, 401, { ...FOR_VAULT, from: WITH_SESSION });
  await expectStatus(IDENTITY, 403, { ...FOR_VAULT, body: '{"audience":"other"}' });
  await expectRateLimit(IDENTITY, FOR_VAULT);
});

test('reports', LINUX_ONLY, async () => {
  for (const [name, report, otherBody] of [
    [PHONE_HOME, BOOT_REPORT, 'instance_id=i-other'],
    [POST_PASSWORD, PASSWORD, 'b3RoZXI='],
  ] as const) {
    await expectStatus(name, 200, report);
    await expectStatus(name, 400, { ...report, body: '?' });
    await expectStatus(name, 403, { ...report, headers: { Origin: ORIGIN } });
    await expectStatus(name, 409, { ...report, body: otherBody });
  }
  await expectStatus(POST_PASSWORD, 401, { ...PASSWORD, from: WITH_SESSION });
  await expectStatus(GET_PASSWORD, 401, { path: PASSWORD.path, from: WITH_SESSION });
  await expectStatus(GET_PASSWORD, 200, { path: PASSWORD.path });
  await expectRateLimit(PHONE_HOME, BOOT_REPORT);
  await expectRateLimit(POST_PASSWORD, PASSWORD);
});

test('groups', LINUX_ONLY, async () => {
  const [take, release, other] = ['PUT /group/take', 'PUT /group/release', '127.0.0.5'];
  await addHost('other', other);
  await put('/v1/data/_metad/groups/shop', { hosts: ['web', 'other', 'late'], presence: '/live', slots: 1 });
  for (const name of GROUP_REQUESTS) {
    await waitUntil(async () => (await ask(name)).status === 200, 'the coordinator');
    await expectStatus(name, 200);
    await expectStatus(name, 401, { from: WITH_SESSION });
    await expectStatus(name, 403, { headers: { Origin: ORIGIN } });
    await expectStatus(name, 405, { from: UNKNOWN });
  }
  await expectStatus(take, 409, { from: other });
  await expectStatus(release, 400, { path: '/group/release?slot=a.b' });
  for (const name of [release, take]) await expectRateLimit(name, {});
});

// `GET /{path}` describes every read. Other methods work only at fixed paths, which the sources must name.
test('no path in the sources takes a method that is not described', async () => {
  const sources = sourcesIn(readFiles(ROOT), 'metad-api');
  const paths = new Set(sources.flatMap(({ text }) => text.match(/(?<=')(?:\/[\w.-]+)+(?=')/g) ?? []));
  expect([...paths]).toEqual(expect.arrayContaining(['/phone-home', '/identity/token', '/latest/api/token']));
  for (const path of [...paths, '/', PASSWORD.path]) {
    const template = path.replace('/openstack/latest/', '/openstack/{version}/');
    for (const method of ['PUT', 'POST', 'PATCH', 'DELETE']) {
      const { status } = await ask(`${method} ${path}`, { headers: EC2_LIFETIME });
      expect(status !== 405, `${method} ${path}`).toBe(OPERATIONS.has(`${method} ${template}`));
    }
  }
});

test('a guest that must wait for its registration', LINUX_ONLY, async () => {
  await put('/v1/networks/default', { reports: true, holdUnregistered: true });
  for (const [name, path] of [...BOOT_READS, [TOKEN, '/latest/api/token'] as const]) {
    await expectStatus(name, 503, { path, from: UNKNOWN, headers: EC2_LIFETIME });
    const headers = { ...EC2_LIFETIME, 'X-Metad-Unregistered-Status': '425' };
    await expectStatus(name, 425, { path, from: UNKNOWN, headers });
  }
});

test('requests that need a quorum', LINUX_ONLY, async () => {
  // `web` has reached its rate limits.
  const from = '127.0.0.4';
  await addHost('late', from);
  await cluster.kill9(2);
  await Promise.all([
    expectStatus(IDENTITY, 503, { ...FOR_VAULT, from }),
    expectStatus(PHONE_HOME, 503, { body: 'instance_id=i-late', from }),
    expectStatus(POST_PASSWORD, 503, { ...PASSWORD, from }),
    expectStatus(GET_PASSWORD, 503, { path: PASSWORD.path, from }),
    ...GROUP_REQUESTS.map((name) => expectStatus(name, 503, { from })),
  ]);
});

test('the tests above have seen each described status of each operation', LINUX_ONLY, () => {
  const described = [...OPERATIONS].flatMap(([name, { responses }]) =>
    Object.keys(responses).map((status) => `${name} ${status}`),
  );
  expect([...seen].sort()).toEqual(described.sort());
});
