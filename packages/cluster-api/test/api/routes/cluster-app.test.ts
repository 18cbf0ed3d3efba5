import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeCommand as encode, StateDatabase, Store, version, writeOf } from '@metad/kv-store';
import { decodeCommand } from '@metad/kv-store/internal';
import type { BarrierOutcome } from '@metad/metad-api';
import { type Problem, Transfers } from '@metad/metad-api/internal';
import { EMPTY_MEMBERSHIP, type Entry, logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Credential, settingOfToken } from '../../../../metad-api/src/core/credentials/credential.ts';
import { storedCredential } from '../../../../metad-api/src/extensions/credentials/credential-settings.ts';
import type { OpenBackup } from '../../../src/api/routes/backups.ts';
import { createClusterApp } from '../../../src/api/routes/cluster-app.ts';
import type { NodeStatus } from '../../../src/api/routes/status-schema.ts';
import { loadConfig } from '../../../src/config/load-config.ts';
import { WriteTrace } from '../../../src/node/metrics/write-trace.ts';
import { ClusterToken } from '../../../src/peers/handshake/cluster-token.ts';
import type { Call, CallOutcome } from '../../../src/peers/wire/call.ts';

let dir: string;
let store: Store;
let state: StateDatabase;
let calls: Call[];
let refuseWith: CallOutcome | null;
let barrier: BarrierOutcome;
let caughtUp: boolean;
let damage: string | null;
let quarantine: string | null;
let errors: unknown[];
let backup: OpenBackup | Problem;

/** Replaces the cluster: applies each command to a real state machine at once. */
function execute(call: Call): Promise<CallOutcome> {
  calls.push(call);
  if (refuseWith) return Promise.resolve(refuseWith);
  const logId = { term: term(1), leader: nodeId(1), index: logIndex(store.state.applied.index + 1) };
  const data = call.type === 'propose' ? call.command : null;
  const entry: Entry = { ...logId, payload: data ? { type: 'command', data } : { type: 'blank' } };
  const [result] = store.state.apply([entry]).results;
  if (result === undefined) throw new Error('an entry has a result');
  return Promise.resolve({ type: 'done', logId, result, membership: EMPTY_MEMBERSHIP });
}

function app(clusterToken: string | null = null, ...flags: string[]) {
  const outcome = loadConfig(flags, {});
  if (outcome.type !== 'config') throw new Error(outcome.output);
  return createClusterApp({
    node: {
      readBarrier: () => Promise.resolve(barrier),
      state: {
        role: 'leader',
        term: 1,
        leader: nodeId(1),
        caughtUp,
        showsLastState: false,
        isRemoved: false,
        refusal: null,
        waitsFor: null,
        lackOfSpace: null,
        stateLock: null,
        damage,
        quarantine,
      },
    },
    router: { execute },
    trace: new WriteTrace(),
    transfers: new Transfers({ maxReceivedBytes: 1_000_000 }),
    state,
    backups: { open: () => Promise.resolve(backup) },
    limits: { ...outcome.config.limits, maxBodyBytes: 4096, maxValueBytes: 64, maxPathDepth: 4 },
    currentConfig: () => outcome.config,
    clusterToken: new ClusterToken(clusterToken === null ? [] : [clusterToken]),
    moved: {
      accept: (addresses) => [...addresses.keys()].find((node) => node > 3) ?? null,
      findUnmoved: async () => new Map(),
      isAt: () => true,
    },
    status: () => ({ id: 1 }) as NodeStatus,
    allowFounding: () => null,
    takeSnapshot: () => store.takeSnapshot(),
    shrink: async () => ({ before: 2, after: 1 }),
    compare: async () => ({ reason: 'conflict', message: 'not in this test' }),
    memberStatuses: async () => [],
    addressOf: () => '127.0.0.1:21002',
    isOwnName: () => false,
    onRequest: () => undefined,
    onError: (error) => errors.push(error),
  }).app;
}

function post(path: string, body: unknown, headers: Record<string, string> = {}): Promise<Response> {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return Promise.resolve(app().request(path, { method: 'POST', body: text, headers }));
}

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-cluster-app-'));
  store = Store.open(dir);
  state = StateDatabase.open(store.stateFile);
  calls = [];
  refuseWith = null;
  barrier = { type: 'ready' };
  quarantine = null;
  damage = null;
  caughtUp = true;
  errors = [];
  backup = { reason: 'unavailable', message: 'another backup is in progress' };
});

afterEach(() => {
  state.close();
  store.close();
  rmSync(dir, { recursive: true });
});

describe('/write and /read', () => {
  test('put a key, read it and delete it', async () => {
    const put = await post('/write', { Put: { key: 'foo', value: 'bar' } });
    expect([put.status, await put.text(), put.headers.get('X-Metad-Version')]).toEqual([200, '"OK"', '1']);
    const read = await post('/read', '"foo"');
    expect([await read.json(), read.headers.get('X-Metad-Version')]).toEqual([{ OK: 'bar' }, '1']);
    await post('/write', { Del: { key: '/foo' } });
    expect(await (await post('/read', '"foo"')).json()).toEqual({ OK: '' });
  });

  test('a write that is repeated with its Idempotency-Key gets the first answer, and is done once', async () => {
    const put = (value: string, key: string) =>
      post('/write', { Put: { key: 'foo', value } }, { 'Idempotency-Key': key });
    const seen = async (response: Response) => [
      response.status,
      await response.text(),
      response.headers.get('X-Metad-Version'),
      response.headers.get('Idempotency-Replayed'),
    ];
    expect(await seen(await put('1', 'k'))).toEqual([200, '"OK"', '1', null]);
    expect(await seen(await put('2', 'other'))).toEqual([200, '"OK"', '2', null]);
    expect(await seen(await put('1', 'k'))).toEqual([200, '"OK"', '1', 'true']);
    expect(await (await post('/read', '"foo"')).json()).toEqual({ OK: '2' });

    const reused = await put('3', 'k');
    expect(await seen(reused)).toEqual([422, '"Err"', '2', null]);
    expect(reused.headers.get('X-Metad-Error')).toContain('Idempotency-Key');
    for (const key of ['', 'two words', 'k'.repeat(256)]) expect((await put('4', key)).status).toBe(400);
    expect(store.state.version).toBe(2);
  });

  test('deleting a key keeps the keys below it', async () => {
    await post('/write', { Put: { key: 'a', value: '1' } });
    await post('/write', { Put: { key: 'a/b', value: '2' } });
    await post('/write', { Del: { key: 'a' } });
    expect(await (await post('/read', '"a"')).json()).toEqual({ OK: '' });
    expect(await (await post('/read', '"a/b"')).json()).toEqual({ OK: '2' });
  });

  test.each([
    ['{"Put":', 'invalid json'],
    ['{"Put":{"key":"a"}}', 'expected {"Put"'],
    ['{"Put":{"key":"a","value":1}}', 'expected {"Put"'],
    ['{"Put":{"key":"a","value":"x"},"Del":{"key":"a"}}', 'expected {"Put"'],
    ['{"Set":{"key":"a","value":"x"}}', 'expected {"Put"'],
    ['{"Put":{"key":"","value":"x"}}', 'key is empty'],
    ['{"Del":{"key":"a/../b"}}', 'dot segment'],
    ['{"Put":{"key":"a/b/c/d/e","value":"x"}}', 'deeper than 4'],
    ['', 'invalid json'],
  ])('the write %j is refused with its reason', async (body, reason) => {
    const response = await post('/write', body);
    expect([response.status, await response.text()]).toEqual([400, '"Err"']);
    expect(response.headers.get('X-Metad-Error')).toContain(reason);
    expect(calls).toEqual([]);
  });

  test('a value over the limit is refused', async () => {
    const response = await post('/write', { Put: { key: 'a', value: 'x'.repeat(65) } });
    expect([response.status, response.headers.get('X-Metad-Error')]).toEqual([
      413,
      expect.stringContaining('64'),
    ]);
  });

  test('a body over the limit is refused before it is read', async () => {
    const response = await post('/write', { Put: { key: 'a', value: 'x'.repeat(5000) } });
    expect([response.status, await response.text()]).toEqual([413, '"Err"']);
    expect(response.headers.get('X-Metad-Error')).toContain('4096');
  });

  test.each([
    [{ type: 'refused', error: { type: 'forwardToLeader', leader: null } }, 503, 'no leader'],
    [{ type: 'refused', error: { type: 'overloaded' } }, 503, 'too many writes'],
    [{ type: 'refused', error: { type: 'tooLarge', maxBytes: 9 } }, 413, 'too large'],
    [{ type: 'refused', error: { type: 'stateFull', maxBytes: 9 } }, 507, 'delete something'],
    [{ type: 'refused', error: { type: 'disksFull', nodes: [nodeId(2)] } }, 507, 'nearly full: node 2'],
    [{ type: 'unknown', message: 'no quorum confirmed it in time' }, 504, 'may still take effect'],
  ] as const)('the outcome %j has its own status and message', async (outcome, status, reason) => {
    refuseWith = outcome;
    const response = await post('/write', { Put: { key: 'a', value: 'x' } });
    expect([response.status, await response.text()]).toEqual([status, '"Err"']);
    expect(response.headers.get('X-Metad-Error')).toContain(reason);
    const seconds = { 503: '1', 507: reason.startsWith('nearly') ? '30' : null }[status as number];
    expect(response.headers.get('Retry-After')).toBe(seconds ?? null);
  });

  test('a write is proposed as a command', async () => {
    await post('/write', { Put: { key: 'a/b', value: 'x' } });
    const [call] = calls;
    expect(call?.type === 'propose' && decodeCommand(call.command)).toEqual(
      writeOf([{ type: 'merge', tree: 'data', leaves: [['/a/b', 'x']] }]),
    );
  });

  test.each(['{}', '1', 'null', '', '"a//b"'])('the read %j is refused', async (body) => {
    const response = await post('/read', body);
    expect(response.status).toBe(400);
    expect(await response.json()).toEqual({ err: { code: 400, message: expect.any(String) } });
  });

  test('without a quorum, a linearizable read is 503, but a local one is answered', async () => {
    await post('/write', { Put: { key: 'a', value: 'x' } });
    barrier = { type: 'unavailable', message: 'no leader' };
    expect((await post('/read', '"a"')).status).toBe(503);
    expect(await (await post('/read?consistency=local', '"a"')).json()).toEqual({ OK: 'x' });
    expect((await post('/read?consistency=eventual', '"a"')).status).toBe(400);
    caughtUp = false;
    expect((await post('/read?consistency=local', '"a"')).status).toBe(503);
  });
});

describe('/read-all', () => {
  test('is an empty list at first', async () => {
    const response = await app().request('/read-all');
    expect(await response.json()).toEqual({ OK: [] });
    expect(response.headers.get('X-Metad-Version')).toBe('0');
  });

  test('HEAD opens no stream', async () => {
    const leaves = Array.from({ length: 5000 }, (_, i) => [`/k${i}`, 'x'] as const);
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves })]);
    const one = app();
    for (let i = 0; i < 20; i += 1) {
      const head = await one.request('/read-all', { method: 'HEAD' });
      expect([head.status, head.headers.get('X-Metad-Version')]).toEqual([200, '1']);
    }
    expect((await one.request('/read-all')).status).toBe(200);
  });

  test('refuses a ninth stream until one of the others ends', async () => {
    const leaves = Array.from({ length: 5000 }, (_, i) => [`/k${i}`, 'x'] as const);
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves })]);
    const one = app();
    const open = await Promise.all(Array.from({ length: 8 }, () => one.request('/read-all')));
    const refused = await one.request('/read-all');
    expect([refused.status, refused.headers.get('Retry-After')]).toEqual([503, '1']);
    await open[0]?.text();
    expect((await one.request('/read-all')).status).toBe(200);
  });

  test.each([1, 3, 4, 5, 131, 132, 133, 260, 1500])('returns all of %d keys in order', async (count) => {
    const names = Array.from({ length: count }, (_, i) => `k${String(i).padStart(5, '0')}`);
    const leaves = names.map((name) => [`/${name}`, name] as const);
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves })]);
    const body = (await (await app().request('/read-all')).json()) as { OK: { k: string; v: string }[] };
    expect(body.OK).toEqual(names.map((name) => ({ k: name, v: name })));
  });

  test('reads few rows at once when values are large', async () => {
    const value = 'v'.repeat(200_000);
    const leaves = Array.from({ length: 30 }, (_, i) => [`/k${String(i).padStart(2, '0')}`, value] as const);
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves })]);
    const response = await app().request('/read-all');
    const pieces: Uint8Array[] = [];
    for await (const piece of response.body ?? []) pieces.push(piece);
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(5 * value.length);
    expect(JSON.parse(Buffer.concat(pieces).toString()).OK).toHaveLength(30);
  });

  test('returns one version, despite a write between two pages', async () => {
    const leaves = Array.from({ length: 2000 }, (_, i) => [`/k${i}`, 'old'] as const);
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves })]);
    const response = await app().request('/read-all');
    const reader = response.body?.getReader();
    const first = await reader?.read();
    store.state.apply([commandEntry({ type: 'replace', tree: 'data', path: '/', leaves: [['/new', 'x']] })]);
    let text = new TextDecoder().decode(first?.value);
    for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
      text += new TextDecoder().decode(chunk.value);
    }
    const all = JSON.parse(text) as { OK: { v: string }[] };
    expect(all.OK).toHaveLength(2000);
    expect(all.OK.every(({ v }) => v === 'old')).toBe(true);
    expect(response.headers.get('X-Metad-Version')).toBe(String(version(1)));
  });
});

function commandEntry(command: Parameters<typeof encode>[0]): Entry {
  const at = { term: term(1), leader: nodeId(1), index: logIndex(store.state.applied.index + 1) };
  return { ...at, payload: { type: 'command', data: encode(command) } };
}

describe('/snapshot', () => {
  test('takes a snapshot', async () => {
    store.state.apply([commandEntry({ type: 'merge', tree: 'data', leaves: [['/a', 'x']] })]);
    expect((await post('/snapshot', '')).status).toBe(200);
  });

  test('a quarantined node refuses, with the reason', async () => {
    quarantine = 'in quarantine';
    const response = await post('/snapshot', '');
    expect(response.status).toBe(503);
    expect(await response.text()).toContain('this node is in quarantine');
  });
});

test('/moved accepts new addresses of members only, and needs no leader', async () => {
  const accepted = await post('/moved', [
    [1, '10.0.0.1:21001'],
    [2, '[::1]:2'],
  ]);
  expect([accepted.status, await accepted.json()]).toEqual([200, { Ok: null }]);
  const unknownNode = await post('/moved', [[9, '10.0.0.9:21001']]);
  expect([unknownNode.status, await unknownNode.json()]).toEqual([
    404,
    { err: { code: 404, message: 'node 9 is not a member, or has no address' } },
  ]);
  expect((await post('/moved', [[1, '0.0.0.0:1']])).status).toBe(400);
  expect(calls).toEqual([]);
});

describe('cluster calls', () => {
  test.each([
    ['/add-learner', [2, '127.0.0.1:21002'], { type: 'addLearner', node: 2, addr: '127.0.0.1:21002' }],
    ['/add-learner', { node_id: 2, addr: '[::1]:2' }, { type: 'addLearner', node: 2, addr: '[::1]:2' }],
    ['/remove-learner', 2, { type: 'removeLearner', node: 2 }],
    ['/change-membership', [1, 2], { type: 'changeMembership', voters: [1, 2] }],
    ['/transfer-leader', 2, { type: 'transferLeader', to: 2 }],
    ['/transfer-leader', null, { type: 'transferLeader', to: null }],
    ['/transfer-leader', '', { type: 'transferLeader', to: null }],
  ])('%s %j becomes a call', async (path, body, call) => {
    const response = await post(path, body);
    expect(response.status).toBe(200);
    expect(await response.json()).toMatchObject({
      Ok: { data: { value: null }, membership: { configs: [] } },
    });
    expect(calls).toEqual([call]);
  });

  test.each([
    ['/add-learner', [0, '127.0.0.1:1']],
    ['/add-learner', [2]],
    ['/add-learner', [2, 'nowhere']],
    ['/add-learner', [2, '127.0.0.1:99999']],
    ['/add-learner', [2, '127.0.0.1:0']],
    ['/add-learner', [2, ':21002']],
    ['/add-learner', [2, '0.0.0.0:21002']],
    ['/add-learner', [2, '[::]:21002']],
    ['/change-membership', { voters: [1] }],
    ['/change-membership', [1.5]],
    ['/remove-learner', 'x'],
    ['/transfer-leader', 'null x'],
  ])('%s %j is refused', async (path, body) => {
    const response = await post(path, body);
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({
      Err: { APIError: { BadRequest: { message: expect.any(String) } } },
    });
    expect(calls).toEqual([]);
  });
});

describe('other requests', () => {
  test('an unknown path is 404, an unknown method 405', async () => {
    expect((await app().request('/nothing')).status).toBe(404);
    const wrongMethod = await app().request('/write');
    expect([wrongMethod.status, wrongMethod.headers.get('Allow')]).toEqual([405, 'POST']);
  });

  test('a request from a web page of another origin is refused', async () => {
    const headers = { Origin: 'http://evil.example', Host: '127.0.0.1:21001' };
    const body = JSON.stringify({ Put: { key: 'a', value: 'x' } });
    expect((await app().request('/write', { method: 'POST', headers, body })).status).toBe(403);
    expect(calls).toEqual([]);
  });

  test('an internal error is reported to the node, but not to the client', async () => {
    state.close();
    const response = await post('/read', '"a"');
    expect([response.status, await response.json()]).toEqual([
      500,
      { err: { code: 500, message: 'Internal error' } },
    ]);
    expect(errors).toHaveLength(1);
    state = StateDatabase.open(store.stateFile);
  });

  test('with only a manage token, every route needs that token, except the status and the health check', async () => {
    const closed = app(null, '--manage_token', 'secret');
    const open: string[] = [];
    for (const { method, path } of closed.routes.filter(({ method }) => method !== 'ALL'))
      if ((await closed.request(path, { method })).status !== 401) open.push(path);
    expect([...new Set(open)].sort()).toEqual(['/health', '/metrics']);
    const headers = { Authorization: 'Bearer secret' };
    expect((await closed.request('/read-all', { headers })).status).toBe(200);
    expect((await app('other', '--manage_token', 'secret').request('/read-all', { headers })).status).toBe(
      401,
    );
  });

  test('with a cluster token, only the health check is open', async () => {
    const closed = app('secret');
    expect((await closed.request('/health')).status).toBe(200);
    expect((await closed.request('/metrics')).status).toBe(401);
    expect((await closed.request('/metrics', { headers: { Authorization: 'Bearer wrong' } })).status).toBe(
      401,
    );
    expect((await closed.request('/metrics', { headers: { Authorization: 'Bearer secret' } })).status).toBe(
      200,
    );
  });
});

describe('/backup', () => {
  test('needs the cluster token', async () => {
    expect((await app('secret').request('/backup')).status).toBe(401);
  });

  test.each([
    [{ reason: 'unavailable', message: 'gone' }, 503, 'gone'],
    [{ reason: 'noRoom', message: 'full' }, 507, 'full'],
    [{ reason: 'internal', message: 'broken' }, 500, 'broken'],
  ] as const)('the outcome %j has its own status and message', async (outcome, status, reason) => {
    backup = outcome;
    const response = await app().request('/backup');
    expect(response.status).toBe(status);
    expect(await response.json()).toEqual({
      err: { code: status, message: expect.stringContaining(reason) },
    });
    expect(errors).toEqual([]);
  });

  test('needs a quorum, except with consistency=local', async () => {
    barrier = { type: 'unavailable', message: 'no quorum' };
    caughtUp = false;
    const ask = async (query: string) => (await app().request(`/backup${query}`)).text();
    expect(await ask('')).toContain('no quorum');
    expect(await ask('?consistency=local')).toMatch(/another backup/);
    expect(await ask('?consistency=none')).toMatch(/expected .*linearizable/);
  });
});

describe('credentials', () => {
  const ask = async (
    name: string,
    [method, path, body]: readonly [string, string, unknown?],
  ): Promise<{ readonly status: number; readonly text: string }> => {
    const headers = { Authorization: `Bearer token-of-${name}` };
    const init = { method, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
    const response = await app('own-token').request(path, init);
    const reason = response.headers.get('X-Metad-Error');
    return { status: response.status, text: reason ?? (await response.text()) };
  };

  const record = (name: string, scopes: Credential['scopes'], expiresAt: number | null = null) => {
    const setting = storedCredential(settingOfToken(`token-of-${name}`), { name, scopes, expiresAt });
    const command = encode(writeOf([{ type: 'setSettings', settings: [setting] }]));
    return execute({ type: 'propose', command });
  };

  test('a credential for a part of the data allows the keys in it, and stands in the history', async () => {
    await record('team', { read: ['/team'], write: ['/team/own'] });
    const put = (key: string) => ask('team', ['POST', '/write', { Put: { key, value: '1' } }]);
    for (const key of ['team/own', '/team/own/a'])
      expect([await put(key), await ask('team', ['POST', '/read', key])]).toEqual([
        { status: 200, text: '"OK"' },
        { status: 200, text: '{"OK":"1"}' },
      ]);
    expect(state.read((view) => view.history({ before: null, limit: 1 }))[0]?.author).toBe('team');
    for (const key of ['team', 'team/other', 'team/owner', 'other']) {
      expect((await put(key)).text).toContain(`for /${key}`);
      expect((await ask('team', ['POST', '/write', { Del: { key } }])).status).toBe(403);
    }
    expect((await ask('team', ['POST', '/read', 'teams'])).status).toBe(403);
    expect((await ask('team', ['GET', '/read-all'])).text).toContain('for all paths');
  });

  test('a credential ends when it expires, and when it is removed', async () => {
    await record('late', { metrics: ['/'] }, Date.now() - 1);
    await record('gone', { metrics: ['/'] });
    expect((await ask('late', ['GET', '/metrics'])).status).toBe(401);
    expect((await ask('gone', ['GET', '/metrics'])).status).toBe(200);
    const settings = [[settingOfToken('token-of-gone'), '']] as const;
    await execute({ type: 'propose', command: encode(writeOf([{ type: 'setSettings', settings }])) });
    expect((await ask('gone', ['GET', '/metrics'])).status).toBe(401);
  });

  test('as soon as there is one, nobody joins without a cluster token', async () => {
    const join = () => post('/join', '', { 'X-Metad-Join': '[4,"127.0.0.1:21004"]' });
    expect((await join()).status).toBe(200);
    await record('any', { metrics: ['/'] });
    calls = [];
    expect((await join()).status).toBe(401);
    expect(calls).toEqual([]);
  });
});
