import { randomBytes } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { version } from '@metad/kv-store';
import { ADMIN, createPortApp, Observer, Transfers } from '@metad/metad-api/internal';
import { EMPTY_MEMBERSHIP, logIndex, nodeId, term } from '@metad/raft-core';
import pino from 'pino';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { joinRoute } from '../../../src/api/routes/join-route.ts';
import { clusterProblems } from '../../../src/api/routes/openraft-json.ts';
import { JOIN, JoinLoop } from '../../../src/node/membership/join-loop.ts';
import { PLAIN_LINKS } from '../../../src/peers/handshake/cluster-credentials.ts';
import { ASK, CHALLENGE, ClusterToken, SignedRequest } from '../../../src/peers/handshake/cluster-token.ts';
import type { Call, CallOutcome } from '../../../src/peers/wire/call.ts';

const TOKEN = randomBytes(24).toString('hex');
const MAX_EXCESS_FACTOR = { timeout: 30_000 };
const NEW_NODE = '[4,"127.0.0.1:21004"]';
const ADDED = { type: 'addLearner', node: 4, addr: '127.0.0.1:21004' };

/** A member with the route `/join`. `calls` has the requests that it accepted. */
function member(clusterToken: string | null) {
  const calls: Call[] = [];
  const execute = (call: Call): Promise<CallOutcome> => {
    calls.push(call);
    const logId = { term: term(1), leader: nodeId(1), index: logIndex(1) };
    const result = { type: 'applied', version: version(1) } as const;
    return Promise.resolve({ type: 'done', logId, result, membership: EMPTY_MEMBERSHIP });
  };
  const app = createPortApp({
    name: 'cluster',
    problems: clusterProblems(() => null),
    observer: new Observer({}),
    guard: () => ADMIN,
    transfers: new Transfers({ maxReceivedBytes: 1 }),
    limits: { maxBodyBytes: 1, maxPathBytes: 100, maxPathDepth: 2 },
  });
  joinRoute(app, {
    clusterToken: new ClusterToken(clusterToken === null ? [] : [clusterToken]),
    router: { execute },
    isProtected: () => false,
  });
  const post = async (headers: Record<string, string>) => app.request('/join', { method: 'POST', headers });
  const challenge = async () => (await post({ [CHALLENGE]: ASK })).headers.get(CHALLENGE) ?? '';
  return { app, calls, post, challenge };
}

describe('POST /join', () => {
  test('accepts a signed request once, and signs its answer', async () => {
    const { calls, post, challenge } = member(TOKEN);
    const signed = new SignedRequest(TOKEN, await challenge(), { [JOIN]: NEW_NODE });
    const answer = await post(signed.headers);
    expect(answer.status).toBe(200);
    expect(signed.isAnsweredBy(Object.fromEntries(answer.headers))).toBe(true);
    expect((await post(signed.headers)).status, 'a challenge is valid for one request').toBe(401);
    expect(calls).toEqual([ADDED]);
  });

  test('refuses a request that is not completely signed with the token', async () => {
    const { calls, post, challenge } = member(TOKEN);
    const signed = async (token: string) =>
      new SignedRequest(token, await challenge(), { [JOIN]: NEW_NODE }).headers;
    const refused = [
      { [JOIN]: NEW_NODE },
      { [JOIN]: NEW_NODE, Authorization: `Bearer ${TOKEN}` },
      await signed('another'),
      { ...(await signed(TOKEN)), [JOIN]: '[5,"127.0.0.1:21005"]' },
      { ...(await signed(TOKEN)), [CHALLENGE]: await challenge() },
      new SignedRequest(TOKEN, await member(TOKEN).challenge(), { [JOIN]: NEW_NODE }).headers,
    ];
    for (const headers of refused) expect((await post(headers)).status).toBe(401);
    expect(calls).toEqual([]);
  });

  test('without a cluster token needs no signature, and gives no challenge', async () => {
    const { calls, post } = member(null);
    expect((await post({ [JOIN]: NEW_NODE })).status).toBe(200);
    expect((await post({ [CHALLENGE]: ASK })).status).toBe(401);
    expect((await post({ [JOIN]: NEW_NODE, Origin: 'http://elsewhere' })).status).toBe(403);
    expect(calls).toEqual([ADDED]);
  });
});

/** A server in place of a member. Keeps the requests. */
async function listener(answer: (request: IncomingMessage, response: ServerResponse) => void) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    answer(request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { requests, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

function headersOf({ headers }: IncomingMessage): [string, string][] {
  return Object.entries(headers).map(([name, value]) => [name, String(value)]);
}

function join(...members: string[]) {
  const lines: string[] = [];
  const logger = pino({ level: 'debug' }, { write: (line: string) => lines.push(line) });
  const stopping = new AbortController();
  const loop = new JoinLoop({
    members,
    node: nodeId(4),
    addr: '127.0.0.1:21004',
    token: new ClusterToken([TOKEN]),
    security: PLAIN_LINKS,
    isMember: () => false,
    signal: stopping.signal,
    logger,
  });
  void loop.run();
  onTestFinished(() => stopping.abort());
  return lines;
}

describe('--join', () => {
  test('asks a member to add this node, and skips its own address', async () => {
    const { app, calls } = member(TOKEN);
    const { address } = await listener((request, response) => {
      void Promise.resolve(app.request('/join', { method: 'POST', headers: headersOf(request) })).then(
        async (answer) =>
          response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(await answer.text()),
      );
    });
    const lines = join('127.0.0.1:21004', address);
    await vi.waitFor(() => expect(lines.join('')).toContain('added as a learner'), MAX_EXCESS_FACTOR);
    expect(calls).toEqual([ADDED]);
    expect(lines.join('')).not.toContain('has not been added');
  });

  test('never sends the token, and ignores an answer that is not signed with it', async () => {
    const { address, requests } = await listener((request, response) => {
      const isQuestion = request.headers[CHALLENGE] === ASK;
      const headers = isQuestion
        ? { [CHALLENGE]: 'made-up' }
        : { 'x-metad-joined': 'yes', 'x-metad-proof': 'x' };
      response.writeHead(isQuestion ? 401 : 200, headers).end('{"Ok":{}}');
    });
    const lines = join(address);
    await vi.waitFor(
      () => expect(lines.join('')).toContain('not signed with the cluster token'),
      MAX_EXCESS_FACTOR,
    );
    expect(lines.join('')).not.toContain('added as a learner');
    expect(requests.length).toBeGreaterThanOrEqual(2);
    for (const { rawHeaders, url } of requests) expect([url, ...rawHeaders].join('\n')).not.toContain(TOKEN);
  });
});
