import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StateDatabase, Store, version, type WriteResult } from '@metad/kv-store';
import { continueOnRead, Transfers } from '@metad/metad-api/internal';
import { EMPTY_MEMBERSHIP, logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { createClusterApp } from '../../../src/api/routes/cluster-app.ts';
import { loadConfig } from '../../../src/config/load-config.ts';
import { WriteTrace } from '../../../src/node/metrics/write-trace.ts';
import { ClusterToken } from '../../../src/peers/handshake/cluster-token.ts';
import type { CallOutcome } from '../../../src/peers/wire/call.ts';

interface Answer {
  readonly status: number | undefined;
  readonly headers: Record<string, unknown>;
  readonly body: string;
}

let outcome: CallOutcome | Error;
let errors: unknown[];
let authors: Uint8Array[];
let servers: Server[];
let store: Store;
let state: StateDatabase;
let port: number;

function config() {
  const loaded = loadConfig([], {});
  if (loaded.type !== 'config') throw new Error(loaded.output);
  return loaded.config;
}

function limits() {
  return { ...config().limits, maxBodyBytes: 4096, maxValueBytes: 64, maxPathDepth: 4 };
}

function done(result: WriteResult): CallOutcome {
  const logId = { term: term(1), leader: nodeId(1), index: logIndex(1) };
  return { type: 'done', logId, result, membership: EMPTY_MEMBERSHIP };
}

const absent = (): never => {
  throw new Error('this test sends only writes');
};

async function open(listener: RequestListener): Promise<number> {
  const server = createServer(listener);
  continueOnRead(server);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

beforeEach(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'metad-write-request-'));
  store = Store.open(directory);
  state = StateDatabase.open(store.stateFile);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  outcome = done({ type: 'applied', version: version(7) });
  errors = [];
  authors = [];
  servers = [];
  const settings = config();
  const { listener } = createClusterApp({
    router: {
      execute: (call) => {
        if (call.type === 'propose') authors.push(call.command);
        return outcome instanceof Error ? Promise.reject(outcome) : Promise.resolve(outcome);
      },
    },
    trace: new WriteTrace(),
    transfers: new Transfers({ maxReceivedBytes: 1_000_000 }),
    limits: limits(),
    currentConfig: () => settings,
    clusterToken: new ClusterToken([]),
    moved: { accept: absent, findUnmoved: absent, isAt: absent },
    node: {
      readBarrier: absent,
      state: {
        role: 'leader',
        term: 1,
        leader: null,
        caughtUp: true,
        showsLastState: false,
        isRemoved: false,
        refusal: null,
        waitsFor: null,
        lackOfSpace: null,
        stateLock: null,
        damage: null,
        quarantine: null,
      },
    },
    state,
    backups: { open: absent },
    status: absent,
    allowFounding: () => null,
    takeSnapshot: absent,
    shrink: absent,
    compare: async () => ({ reason: 'conflict', message: 'not in this test' }),
    memberStatuses: async () => [],
    addressOf: () => null,
    isOwnName: () => false,
    onRequest: () => undefined,
    onError: (error) => errors.push(error),
  });
  port = await open(listener);
});

afterEach(() => {
  state.close();
  store.close();
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
});

function ask(
  port: number,
  options: {
    path?: string;
    method?: string;
    chunks: readonly (string | Buffer)[];
    isChunked?: boolean;
    key?: string;
    headers?: Record<string, string>;
  },
): Promise<Answer> {
  const { path = '/write', method = 'POST', chunks, isChunked = false, key } = options;
  const length = chunks.reduce((sum, chunk) => sum + Buffer.byteLength(chunk), 0);
  const headers = {
    ...(isChunked ? { 'transfer-encoding': 'chunked' } : { 'content-length': length }),
    ...(key === undefined ? {} : { 'Idempotency-Key': key }),
    ...options.headers,
  };
  return new Promise((resolve, reject) => {
    const sent = request({ port, path, method, headers, agent: false }, (response) => {
      let body = '';
      response.on('data', (chunk) => (body += chunk));
      response.on('end', () => {
        const { date: _, 'x-metad-requestid': __, ...rest } = response.headers;
        resolve({ status: response.statusCode, headers: rest, body });
      });
    });
    sent.on('error', reject);
    for (const chunk of chunks) sent.write(chunk);
    sent.end();
  });
}

const PUT = '{"Put":{"key":"a","value":"1"}}';

test.each([
  ['a write', 200, { chunks: [PUT] }],
  ['a write in pieces', 200, { chunks: ['{"Put":{"key":"a",', '"value":"ä"}}'] }],
  ['a write with a key', 200, { chunks: [PUT], key: 'k-1' }],
  ['an invalid Idempotency-Key', 400, { chunks: [PUT], key: 'two words' }],
  ['a write with If-Match', 400, { chunks: [PUT], headers: { 'If-Match': '"1"' } }],
  ['a write with If-None-Match', 400, { chunks: [PUT], headers: { 'If-None-Match': '*' } }],
  ['a deletion', 200, { chunks: ['{"Del":{"key":"/a/b"}}'] }],
  ['a byte order mark', 200, { chunks: [`\ufeff${PUT}`] }],
  ['no body', 400, { chunks: [] }],
  ['invalid JSON', 400, { chunks: ['{"Put":'] }],
  ['another shape', 400, { chunks: ['{"Put":{"key":"a"}}'] }],
  ['a key that is too deep', 400, { chunks: ['{"Del":{"key":"a/b/c/d/e/f"}}'] }],
  [
    'a value that is too long',
    413,
    { chunks: [JSON.stringify({ Put: { key: 'a', value: 'x'.repeat(65) } })] },
  ],
  ['an ill-formed value', 400, { chunks: ['{"Put":{"key":"a","value":"\\ud800"}}'] }],
  ['a body of unknown length', 200, { chunks: [PUT], isChunked: true }],
  ['a body that is too large', 413, { chunks: ['x'.repeat(5000)] }],
])('%s is answered with status %i', async (_, status, options) => {
  const answer = await ask(port, options);
  expect([answer.status, answer.body]).toEqual([status, status === 200 ? '"OK"' : '"Err"']);
  expect(authors).toHaveLength(status === 200 ? 1 : 0);
});

test.each([
  [['{"Put":{"key":"a","value":"', Buffer.from([0xc3]), '"}}']],
  [[Buffer.concat([Buffer.from('{"Put":{"key":"a'), Buffer.from([0xff]), Buffer.from('","value":""}}')])]],
])('a write with invalid UTF-8 is refused', async (chunks) => {
  const answer = await ask(port, { chunks });
  expect([answer.status, answer.body]).toEqual([400, '"Err"']);
  expect(answer.headers['x-metad-error']).toMatch(/^invalid json: .* not valid UTF-8$/);
  expect((await ask(port, { chunks, path: '/read' })).status).toBe(400);
  expect(authors).toEqual([]);
});

test.each<[string, number, CallOutcome]>([
  ['repeated', 200, done({ type: 'repeated', version: version(3) })],
  ['keyReused', 422, done({ type: 'keyReused', version: version(3) })],
  ['preconditionFailed', 412, done({ type: 'preconditionFailed', version: version(3), precondition: 0 })],
  ['unknown', 504, { type: 'unknown', message: 'no quorum' }],
  ['overloaded', 503, { type: 'refused', error: { type: 'overloaded' } }],
  ['tooLarge', 413, { type: 'refused', error: { type: 'tooLarge', maxBytes: 5 } }],
  ['stateFull', 507, { type: 'refused', error: { type: 'stateFull', maxBytes: 5 } }],
])('the outcome %s is answered with status %i', async (_, status, next) => {
  outcome = next;
  expect((await ask(port, { chunks: [PUT] })).status).toBe(status);
});

test('an internal error is reported to the node, not to the client', async () => {
  outcome = new Error('broken');
  const answer = await ask(port, { chunks: [PUT] });
  expect(answer.status).toBe(500);
  expect(errors).toEqual([outcome]);
});

test('an incomplete body ends only its connection', async () => {
  const broken = request({ port, path: '/write', method: 'POST', headers: { 'content-length': 50 } });
  const gone = new Promise((resolve) => broken.on('error', resolve));
  const taken = Promise.race(servers.map((server) => once(server, 'request')));
  broken.write('{');
  const [incoming] = await taken;
  const closed = new Promise((resolve) => incoming.on('close', resolve));
  broken.destroy();
  await Promise.all([gone, closed]);
  expect((await ask(port, { chunks: [PUT] })).status).toBe(200);
  expect(authors).toHaveLength(1);
  expect(errors).toEqual([]);
});

test('Expect: 100-continue gets 100 Continue, unless the body is too large', async () => {
  const hold = (length: number) =>
    new Promise<[invited: boolean, status: number | undefined, connection: string | undefined]>((resolve) => {
      let invited = false;
      const headers = { expect: '100-continue', 'content-length': length };
      const held = request({ port, path: '/write', method: 'POST', headers, agent: false }, (response) => {
        response.resume();
        resolve([invited, response.statusCode, response.headers.connection]);
      });
      held.on('error', () => expect(invited).toBe(false));
      held.on('continue', () => {
        invited = true;
        held.end(PUT);
      });
      held.flushHeaders();
    });
  expect((await hold(PUT.length)).slice(0, 2)).toEqual([true, 200]);
  for (const length of [4097, 10_000_000]) expect(await hold(length)).toEqual([false, 413, 'close']);
});
