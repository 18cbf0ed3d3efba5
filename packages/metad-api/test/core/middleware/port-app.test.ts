import { createRoute } from '@hono/zod-openapi';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { ADMIN } from '../../../src/core/credentials/credential.ts';
import { Observer } from '../../../src/core/http/observer.ts';
import { Transfers } from '../../../src/core/http/transfers.ts';
import { manageErrorFormat } from '../../../src/core/manage/base/common.ts';
import { addRoute } from '../../../src/core/routing/add-route.ts';
import type { PortContext } from '../../../src/core/routing/context.ts';
import { scheduler } from '../../../src/core/scheduler.ts';
import { createPortApp, needs, nodeListener, respond } from '../../../src/internal.ts';
import { listening } from '../../support/listening.ts';
import { JSON_TYPE, TestNode } from '../../support/test-node.ts';

// The checks that the manage and cluster ports make before they call a route.

async function get(node: TestNode, path: string, headers: Record<string, string> = {}) {
  const response = await node.manage('GET', path, undefined, { headers: { ...JSON_TYPE, ...headers } });
  return { status: response.status, text: await response.text() };
}

describe('the Host header', () => {
  test.each([
    '127.0.0.1:9611',
    '10.0.0.7',
    '[::1]:9611',
    'localhost:9611',
    'a.localhost',
    'Member-2.example:9611',
    'member-2.example.',
    'given.example:80',
  ])('%s belongs to this node', async (host) => {
    const node = new TestNode({ allowedHosts: ['given.example'] });
    node.replica.memberHosts = ['member-2.example'];
    expect((await get(node, '/v1/data', { host })).status).toBe(200);
  });

  test.each([
    'evil.example:9611',
    'evil.example',
    'localhost.evil.example',
    '127.0.0.1.evil.example',
    '1',
    '',
  ])('%j does not, and the answer says what to do', async (host) => {
    const node = new TestNode({ allowedHosts: ['given.example'] });
    for (const path of ['/v1/data', '/v1/rule', '/metrics', '/openapi.json', '/none']) {
      const { status, text } = await get(node, path, { host });
      expect([path, status]).toEqual([path, 403]);
      expect(text).toContain('--allowed_hosts');
    }
    expect((await get(node, '/health', { host })).status).toBe(200);
  });

  test('does not matter with a valid token', async () => {
    const node = new TestNode({ manageTokens: ['secret'] });
    const host = 'behind-a-proxy.example';
    expect((await get(node, '/v1/data', { host, authorization: 'Bearer secret' })).status).toBe(200);
    expect((await get(node, '/v1/data', { host, authorization: 'Bearer wrong' })).status).toBe(403);
    expect((await get(node, '/v1/data', { host: '127.0.0.1', authorization: 'Bearer wrong' })).status).toBe(
      401,
    );
  });
});

describe('a path', () => {
  test.each([
    '/health/%2e%2e/v1/data',
    '/health/../v1/data',
    '/ready/x/../../v1/data',
    '/v1/preview/..%2Fdata',
    '/health%2F../v1/data',
  ])('%s must not lead from one route to another', async (path) => {
    const { status, text } = await get(new TestNode(), path);
    expect([status, text]).toEqual([400, expect.stringContaining('leads out of')]);
  });
});

describe('a parameter', () => {
  test("that is not a list can't be repeated", async () => {
    const node = new TestNode();
    expect((await get(node, '/v1/data?limit=1&limit=2')).status).toBe(400);
    expect((await get(node, '/v1/rule?hosts=10.0.0.1&hosts=10.0.0.2')).status).toBe(200);
  });

  test('is named in the error, with its value and the expected one', async () => {
    const node = new TestNode();
    expect((await get(node, '/v1/data?limit=0')).text).toContain(
      'limit: expected a number of entries, at least 1, not \\"0\\"',
    );
    expect((await get(node, '/v1/explain')).text).toContain(
      'ip: expected an IP address, or ADDRESS@NETWORK, but it is missing',
    );
  });
});

test('the app also answers Web requests', async () => {
  const node = new TestNode();
  await node.write('PUT', '/v1/data/a b', { c: '1' });
  const { app } = node.apps.manage;
  const response = await app.request('/v1/data/a%20b?pretty=true', { headers: JSON_TYPE });
  expect([response.status, await response.text()]).toEqual([200, '{\n  "c": "1"\n}']);
  expect((await app.request('/v1/data', { method: 'PATCH' })).status).toBe(405);
  expect((await app.request('/health', { method: 'HEAD' })).status).toBe(200);
});

describe('a route', () => {
  /** Serves one route with a stream, and collects the reported errors and statuses. */
  async function serve(source: () => ReadableStream<Uint8Array>) {
    const [errors, statuses]: [unknown[], number[]] = [[], []];
    const observer = new Observer({
      onError: (error) => errors.push(error),
      onRequest: ({ status }) => statuses.push(status),
    });
    const guard = vi.fn(() => ADMIN);
    const app = createPortApp({
      name: 'cluster',
      problems: manageErrorFormat({ version: 0 as never }),
      observer,
      guard,
      transfers: new Transfers({ maxReceivedBytes: 100 }),
      limits: { maxBodyBytes: 100, maxPathBytes: 100, maxPathDepth: 10 },
    });
    const responses = { 200: { description: 'A stream' } };
    addRoute(app, createRoute({ method: 'get', path: '/stream', ...needs(['read']), responses }), (c) =>
      respond(c, { headers: { 'Content-Type': 'text/plain' }, stream: source() }),
    );
    const hang = vi.fn((_: PortContext) => new Promise<never>(() => undefined));
    addRoute(app, createRoute({ method: 'get', path: '/hang', ...needs(['read']), responses }), hang);
    const { port } = await listening(nodeListener(app, observer));
    return {
      port,
      guard,
      hang,
      observer,
      errors,
      statuses,
      ask: () => fetch(`http://127.0.0.1:${port}/stream`),
    };
  }

  test('that throws is answered 500, and later requests are answered', async () => {
    const broken = new Error('broken');
    const { errors, ask } = await serve(() => {
      throw broken;
    });
    expect([(await ask()).status, (await ask()).status]).toEqual([500, 500]);
    expect(errors).toEqual([broken, broken]);
  });

  test('that fails before it has a request id is reported too', async () => {
    const broken = new Error('broken');
    const { observer, errors, ask } = await serve(() => new ReadableStream());
    vi.spyOn(observer, 'begin').mockImplementation(() => {
      throw broken;
    });
    expect((await ask()).status).toBe(500);
    expect(errors).toEqual([broken]);
  });

  test('whose stream is always ready lets other work run between its chunks', async () => {
    let [chunks, waiting, longestWait] = [0, 0, 0];
    // Each chunk takes a millisecond.
    const clock = vi.spyOn(scheduler.clock, 'now').mockImplementation(() => chunks);
    onTestFinished(() => clock.mockRestore());
    const { ask } = await serve(
      () =>
        new ReadableStream({
          pull(controller) {
            longestWait = Math.max(longestWait, ++waiting);
            setImmediate(() => {
              waiting = 0;
            });
            controller.enqueue(new Uint8Array(1));
            if (++chunks === 200) controller.close();
          },
        }),
    );
    expect((await (await ask()).arrayBuffer()).byteLength).toBe(200);
    expect(longestWait).toBeLessThan(5);
  });

  test('whose stream fails closes the connection, and reports the error', async () => {
    const broken = new Error('broken');
    const { errors, statuses, ask } = await serve(
      () =>
        new ReadableStream({
          pull(controller) {
            controller.enqueue(new Uint8Array(10));
            controller.error(broken);
          },
        }),
    );
    await expect(ask().then((response) => response.text())).rejects.toMatchObject({
      cause: { code: 'UND_ERR_SOCKET' },
    });
    await waitFor(() => expect([errors, statuses]).toEqual([[broken], [500]]));
  });

  test('that outlasts its client no longer checks the credential', async ({ onTestFinished }) => {
    const { port, guard, hang } = await serve(() => new ReadableStream());
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const client = new AbortController();
    fetch(`http://127.0.0.1:${port}/hang`, { signal: client.signal }).catch(() => undefined);
    await waitFor(() => expect(hang).toHaveBeenCalled());
    const checksInASecond = () => {
      guard.mockClear();
      vi.advanceTimersByTime(1000);
      return guard.mock.calls.length;
    };
    expect(checksInASecond()).toBeGreaterThan(0);
    client.abort();
    await waitFor(() => expect(checksInASecond()).toBe(0));
  });

  test('whose client disconnects cancels its stream, and reports no error', async () => {
    const cancelled = vi.fn();
    const { errors, statuses, ask } = await serve(
      () =>
        new ReadableStream({
          pull: (controller) => controller.enqueue(new Uint8Array(100_000)),
          cancel: cancelled,
        }),
    );
    const response = await ask();
    await response.body?.cancel();
    await waitFor(() => expect([statuses, cancelled.mock.calls.length]).toEqual([[200], 1]));
    expect(errors).toEqual([]);
  });
});
