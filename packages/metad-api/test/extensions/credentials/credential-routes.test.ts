import { writeOf } from '@metad/kv-store';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { settingOfToken } from '../../../src/core/credentials/credential.ts';
import type { AuditEntry } from '../../../src/core/http/observer.ts';
import { ManagePort } from '../../support/manage-port.ts';
import { JSON_TYPE, TestNode } from '../../support/test-node.ts';

const OWN = 'the-own-token-of-the-port';

interface Asked {
  readonly status: number;
  /** The parsed body, or null. */
  readonly body: Record<string, unknown>;
  readonly message: string;
}

type Ask = (method: string, path: string, body?: unknown, headers?: Record<string, string>) => Promise<Asked>;

/** Sends requests with this token. */
function asking(node: TestNode, token: string | null): Ask {
  const authorization: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` };
  return async (method, path, body, headers = {}) => {
    const response = await node.manage(method, path, body, {
      headers: { ...JSON_TYPE, ...authorization, ...headers },
    });
    const document = (await response.json()) as Record<string, unknown>;
    return { status: response.status, body: document, message: String(document.message) };
  };
}

/** A node whose port has a token, and a function that makes a credential and sends requests with its token. */
function guarded() {
  const audit: AuditEntry[] = [];
  const node = new TestNode({ manageTokens: [OWN] }, { onAudit: (entry) => audit.push(entry) });
  const admin = asking(node, OWN);
  const make = async (name: string, scopes: object, more: object = {}): Promise<Ask> => {
    const { status, body } = await admin('PUT', `/v1/credentials/${name}`, { scopes, ...more });
    expect(status).toBe(200);
    return asking(node, String(body.token));
  };
  return { node, admin, make, audit };
}

async function statusOf(asked: Promise<Asked>): Promise<number> {
  return (await asked).status;
}

describe('a credential', () => {
  test('is made with a random token, of which the state has only a hash', async () => {
    const { node, admin } = guarded();
    const made = await admin('PUT', '/v1/credentials/ci', {
      scopes: { read: ['/apps'], metrics: true },
      expires: '2999-01-31',
    });
    const shown = {
      name: 'ci',
      type: 'token',
      scopes: { read: ['/apps'], metrics: true },
      created: expect.any(String),
      expires: '2999-01-31T00:00:00.000Z',
    };
    expect(made.body).toEqual({ ...shown, token: expect.stringMatching(/^metad_[\w-]{32}$/) });
    const token = String(made.body.token);
    const listed = await admin('GET', '/v1/credentials');
    expect(listed.body).toEqual({ credentials: [shown] });
    const settings = node.replica.state.read((view) => view.settings(''));
    expect(settings.map(([name]) => name)).toEqual([settingOfToken(token)]);
    expect(JSON.stringify([settings, node.replica.writes])).not.toContain(token);
  });

  test('can have several tokens, so that they are changed without an interruption', async () => {
    const { admin, make } = guarded();
    const first = await make('ci', { read: true });
    const second = await make('ci', { read: true });
    expect([await statusOf(first('GET', '/v1/data')), await statusOf(second('GET', '/v1/data'))]).toEqual([
      200, 200,
    ]);
    expect(await statusOf(admin('DELETE', '/v1/credentials/ci?keep='))).toBe(400);
    expect(await statusOf(admin('DELETE', '/v1/credentials/ci?keep=newest'))).toBe(200);
    expect([await statusOf(first('GET', '/v1/data')), await statusOf(second('GET', '/v1/data'))]).toEqual([
      401, 200,
    ]);
    expect(await statusOf(admin('DELETE', '/v1/credentials/ci'))).toBe(200);
    expect(await statusOf(second('GET', '/v1/data'))).toBe(401);
    expect((await admin('DELETE', '/v1/credentials/ci')).message).toBe('there is no credential "ci"');
  });

  test('stops working when it expires, and is removed when the name gets a new token', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const { node, admin, make } = guarded();
    const short = await make('ci', { read: true }, { expires: '1h' });
    expect(await statusOf(short('GET', '/v1/data'))).toBe(200);
    vi.setSystemTime(Date.now() + 3_601_000);
    expect(await statusOf(short('GET', '/v1/data'))).toBe(401);
    await make('ci', { read: true }, { expires: '1y' });
    expect(node.replica.state.read((view) => view.settings('')).length).toBe(1);
    const { credentials } = (await admin('GET', '/v1/credentials')).body as {
      credentials: { expires: string }[];
    };
    expect(Date.parse(credentials[0]?.expires ?? '') / 86_400_000).toBeCloseTo(
      Date.now() / 86_400_000 + 365,
      1,
    );
  });

  test("expires by the cluster's time, not by this node's clock", async () => {
    const { node, make } = guarded();
    let now = Date.now() - 86_400_000;
    Object.assign(node.replica, { clusterTime: () => now });
    const short = await make('ci', { read: true }, { expires: '1h' });
    expect(await statusOf(short('GET', '/v1/data'))).toBe(200);
    now += 3_600_000;
    expect(await statusOf(short('GET', '/v1/data'))).toBe(401);
  });

  test('that was made while the time was ahead does not count as the newest one', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const { admin, make } = guarded();
    const early = await make('ci', { read: true });
    vi.setSystemTime(Date.now() - 86_400_000);
    const [second, third] = [await make('ci', { read: true }), await make('ci', { read: true })];
    await admin('DELETE', '/v1/credentials/ci?keep=newest');
    const statuses = [early, second, third].map((ask) => statusOf(ask('GET', '/v1/data')));
    expect(await Promise.all(statuses)).toEqual([401, 401, 200]);
  });

  test('can be the name in a client certificate', async () => {
    let certificate: string | null = 'backup.example';
    const node = new TestNode({ manageTokens: [OWN] }, { certificateOf: () => certificate });
    const [admin, client] = [asking(node, OWN), asking(node, null)];
    expect(await statusOf(client('GET', '/v1/data'))).toBe(401);
    const made = await admin('PUT', '/v1/credentials/backup.example', {
      scopes: { read: true },
      certificate: true,
    });
    expect(made.body).toMatchObject({ type: 'certificate', expires: null });
    expect(made.body).not.toHaveProperty('token');
    expect(await statusOf(client('GET', '/v1/data'))).toBe(200);
    // A browser shows the certificate for each page, also for one that took the name of another host.
    expect(await statusOf(client('GET', '/v1/data', undefined, { host: 'evil.example' }))).toBe(403);
    certificate = 'other.example';
    expect(await statusOf(client('GET', '/v1/data'))).toBe(401);
  });

  test.each([
    ['ci', {}, /scopes/],
    ['ci', { scopes: {} }, /specify at least one of read, write/],
    ['ci', { scopes: { reed: true } }, /reed/],
    ['ci', { scopes: { read: ['apps'] } }, /expected true, or a list of paths that start with "\/"/],
    ['ci', { scopes: { read: [] } }, /expected true, or a list of paths/],
    ['ci', { scopes: { rules: ['/apps'] } }, /expected true/],
    ['ci', { scopes: { read: true }, expires: 'soon' }, /expires: expected a date such as/],
    ['ci', { scopes: { read: true }, expires: '90' }, /expires: expected a date such as/],
    ['ci', { scopes: { read: true }, expires: '2027-02-31' }, /expires: expected a date such as/],
    ['ci', { scopes: { read: true }, expires: '2001-01-01' }, /is in the past/],
    ['a%20b', { scopes: { read: true } }, /"a b" can't be the name/],
    ['a/b', { scopes: { read: true } }, /"a\/b" can't be the name/],
  ])('%s with %j is refused', async (name, body, message) => {
    const { admin } = guarded();
    const answer = await admin('PUT', `/v1/credentials/${name}`, body);
    expect([answer.status, answer.message]).toEqual([400, expect.stringMatching(message)]);
  });

  test('is refused while the port is open to everybody, because it would close it', async () => {
    const node = new TestNode();
    const answer = await asking(node, null)('PUT', '/v1/credentials/ci', { scopes: { read: true } });
    expect([answer.status, answer.message]).toEqual([409, expect.stringContaining('--manage_token_file')]);
    // Made through another node, it closes this port as well.
    const [name, value] = [
      settingOfToken('x'),
      JSON.stringify({ name: 'x', scopes: { read: ['/'] }, expiresAt: null }),
    ];
    await node.replica.propose(writeOf([{ type: 'setSettings', settings: [[name, value]] }]));
    await expect.poll(() => statusOf(asking(node, null)('GET', '/v1/data')), { timeout: 5000 }).toBe(401);
    expect(await statusOf(asking(node, 'x')('GET', '/v1/data'))).toBe(200);
  });
});

describe('a limit to paths', () => {
  async function limited() {
    const all = guarded();
    const { admin, make } = all;
    await admin('PUT', '/v1/data', { apps: { a: '1', b: '2' }, secret: 's', 'apps-too': 't' });
    return { ...all, ci: await make('ci', { read: ['/apps'], write: ['/apps/a', '/new'] }) };
  }

  test.each([
    ['GET', '/v1/data/apps', 200],
    ['GET', '/v1/data/apps/a?version=1', 200],
    ['GET', '/v1/data', 403],
    ['GET', '/v1/data?limit=1', 403],
    ['GET', '/v1/data/secret', 403],
    ['GET', '/v1/data/secret?version=1', 403],
    ['GET', '/v1/data/missing', 403],
    ['GET', '/v1/data/apps-too', 403],
    ['GET', '/v1/data/apps/../secret', 403],
    ['GET', '/v1/data/apps%2F..%2Fsecret', 403],
    ['GET', '/v1/history/apps', 200],
    ['GET', '/v1/history', 403],
    ['GET', '/v1/history/secret', 403],
    ['GET', '/v1/history/apps?tree=mapping', 403],
    ['GET', '/v1/history?tree=rule', 403],
    ['GET', '/v1/diff?from=0&path=/apps', 200],
    ['GET', '/v1/diff?from=0', 403],
    ['GET', '/v1/diff?from=0&path=/apps/../secret', 403],
    ['GET', '/v1/mapping', 403],
    ['GET', '/v1/rule', 403],
    ['GET', '/v1/explain?ip=10.0.0.1', 403],
    ['GET', '/v1/preview/apps?ip=10.0.0.1', 403],
    ['PUT', '/v1/data/apps/a', 200, 'x'],
    ['PUT', '/v1/data/new/b', 200, { c: 'x' }],
    ['PUT', '/v1/data', 200, { apps: { a: 'x' }, new: 'y' }],
    ['PUT', '/v1/data', 403, { apps: { a: 'x' }, secret: 'y' }],
    ['PUT', '/v1/data/apps', 403, { b: 'x' }],
    ['POST', '/v1/data', 403, { apps: { a: 'x' } }],
    ['POST', '/v1/data/apps/a', 200, { deep: 'x' }],
    ['DELETE', '/v1/data/apps/a', 200],
    ['DELETE', '/v1/data/apps?subs=a', 200],
    ['DELETE', '/v1/data/apps?subs=a,b', 403],
    ['DELETE', '/v1/data', 403],
    ['PUT', '/v1/mapping/10.0.0.1/x', 403, '/apps'],
    ['PUT', '/v1/rule', 403, { '10.0.0.1': [] }],
  ] as const)('%s %s is answered with %i', async (method, path, status, body?: unknown) => {
    const { node, ci } = await limited();
    const before = node.replica.writes.length;
    expect(await statusOf(ci(method, path, body))).toBe(status);
    const isWritten = method !== 'GET' && status === 200;
    expect(node.replica.writes.length - before).toBe(isWritten ? 1 : 0);
  });

  test('counts for each item of a batch, and for its conditions', async () => {
    const { ci } = await limited();
    const put = (path: string) => ({ put: `/v1/data${path}`, value: 'x' });
    const batch = async (body: object) => {
      const { status, message } = await ci('POST', '/v1/batch', body);
      return status === 200 ? status : message;
    };
    const lacks = (position: string, scope: string, path: string) =>
      `${position}: the credential "ci" does not have the scope ${scope} for ${path}`;
    expect(await batch({ do: [put('/apps/a'), put('/new')] })).toBe(200);
    expect(await batch({ do: [put('/apps/a'), put('/secret')] })).toBe(lacks('do[1]', '"write"', '/secret'));
    const rule = { put: '/v1/rule', value: { '10.0.0.1': [] } };
    expect(await batch({ do: [rule] })).toBe(lacks('do[0]', '"rules"', 'all paths'));
    const mapping = { put: '/v1/mapping/10.0.0.1/x', value: '/apps' };
    expect(await batch({ do: [put('/new'), mapping] })).toBe(lacks('do[1]', '"rules"', 'all paths'));
    const guess = { path: '/secret', equals: 's' };
    expect(await batch({ if: [guess], do: [put('/new')] })).toBe(lacks('if[0]', '"read"', '/secret'));
    const own = { path: '/new', equals: 'x' };
    expect(await batch({ if: [own], do: [put('/new')] })).toBe(lacks('if[0]', '"read"', '/new'));
    expect(await batch({ if: [{ path: '/new', present: true }], do: [put('/new')] })).toBe(200);
  });

  test('counts for all changes that an undo reverts', async () => {
    const { admin, ci, make } = await limited();
    const undo = async (ask: Ask, version: unknown) => statusOf(ask('POST', '/v1/undo', { version }));
    const wrote = async (ask: Ask, path: string, body: unknown) => {
      await ask('PUT', path, body);
      const { changes } = (await admin('GET', '/v1/history?limit=1')).body as {
        changes: { version: number }[];
      };
      return changes[0]?.version;
    };
    expect(await undo(ci, await wrote(admin, '/v1/data', { apps: { a: '3' } }))).toBe(200);
    expect(await undo(ci, await wrote(admin, '/v1/data', { apps: { a: '4', b: '4' } }))).toBe(403);
    const rules = await wrote(admin, '/v1/rule', { '10.0.0.1': [{ path: '/', mode: 1 }] });
    expect(await undo(ci, rules)).toBe(403);
    const writer = await make('writer', { write: true });
    expect(await undo(writer, rules)).toBe(403);
    expect(await undo(await make('both', { write: true, rules: true }), rules)).toBe(200);
    expect(await undo(ci, 999)).toBe(403);
  });

  test('hides which other paths a version has changed', async () => {
    const { node, admin, ci } = await limited();
    await admin('PUT', '/v1/data', { apps: { a: '3' }, customers: { acme: '4' } });
    const { status, message } = await ci('POST', '/v1/undo', { version: node.replica.version() });
    expect([status, message]).toEqual([
      403,
      'cannot undo this version, because it changed more than the credential may write; use a credential whose scopes cover all of the changes',
    ]);
  });

  test('hides which client could see the content that an undo restores', async () => {
    const { node, admin, ci } = await limited();
    await ci('DELETE', '/v1/data/apps/a');
    const version = node.replica.version();
    await admin('PUT', '/v1/rule', { '10.0.0.7': [{ path: '/', mode: 1 }] });
    const messages = [
      await ci('POST', '/v1/undo', { version }),
      await admin('POST', '/v1/undo', { version }),
    ];
    expect(messages.map(({ message }) => /content to (.*), whose/.exec(message)?.[1])).toEqual([
      'a client',
      '10.0.0.7',
    ]);
  });

  test('hides a version whose changes are unknown, if they lie outside those paths', async () => {
    const { admin, ci } = await limited();
    const long = 'x'.repeat(900_000);
    await admin('PUT', '/v1/data/secret', { a: long, b: long, c: long });
    await admin('DELETE', '/v1/data/secret');
    const versions = async (ask: Ask, path: string) => {
      const { changes } = (await ask('GET', `/v1/history${path}`)).body as {
        changes: { changed: unknown }[];
      };
      return changes.map(({ changed }) => changed !== null);
    };
    expect(await versions(admin, '/secret')).toEqual([false, true, true]);
    expect(await versions(ci, '/apps')).toEqual([true]);
  });
});

test('the history names the credential, whatever the client says', async () => {
  const { admin, make } = guarded();
  const ci = await make('ci', { write: true });
  const asserted = { 'x-metad-author': 'somebody' };
  await ci('PUT', '/v1/data/a', '1', asserted);
  await admin('PUT', '/v1/data/a', '2', asserted);
  const { changes } = (await admin('GET', '/v1/history/a')).body as { changes: { author: string }[] };
  expect(changes.map(({ author }) => author)).toEqual(['somebody (127.0.0.1)', 'ci (127.0.0.1)']);
});

test('the audit log has refusals and administrative actions, without tokens', async () => {
  const { admin, make, audit } = guarded();
  const ci = await make('ci', { read: true, write: ['/a'] });
  await ci('GET', '/v1/data');
  await ci('GET', '/v1/whoami');
  await ci('PUT', '/v1/data/a', '1');
  await ci('PUT', '/v1/data/b', '1');
  await ci('GET', '/metrics');
  await admin('PUT', '/v1/rule', { '10.0.0.1': [] });
  await admin('POST', '/v1/batch', { do: [{ put: '/v1/data/a', value: '1' }] });
  await admin('POST', '/v1/batch', { do: [{ put: '/v1/mapping/10.0.0.1/a', value: '/a' }] });
  await admin('POST', '/v1/undo', { version: 3 });
  await admin('DELETE', '/v1/credentials/ci');
  await ci('GET', '/v1/data?secret=1');
  expect(audit.map(({ name, method, path, status }) => `${name} ${method} ${path} ${status}`)).toEqual([
    'null PUT /v1/credentials/ci 200',
    'ci PUT /v1/data/b 403',
    'null PUT /v1/rule 200',
    'null POST /v1/batch 200',
    'null POST /v1/undo 200',
    'null DELETE /v1/credentials/ci 200',
    'null GET /v1/data 401',
  ]);
  expect(audit[0]).toMatchObject({ app: 'manage', address: '127.0.0.1' });
  expect(JSON.stringify(audit)).not.toMatch(/metad_|token/);
});

describe('the scope "addresses"', () => {
  test('names networks, and allows no reads', async () => {
    const port = ManagePort.open();
    const hook = await port.withScopes({ addresses: ['red', '/default'] });
    expect((await port.get('/v1/credentials')).credentials).toMatchObject([
      { scopes: { addresses: ['red', 'default'] } },
    ]);
    expect(await hook.status('GET /v1/mapping?network=red')).toBe(403);
    // As paths, the first three would stand for all networks.
    for (const name of ['', '/', '..', 'Red', 'a/b'])
      expect(await port.refusal('PUT /v1/credentials/x', { scopes: { addresses: [name] } })).toContain(
        'network',
      );
  });
});
