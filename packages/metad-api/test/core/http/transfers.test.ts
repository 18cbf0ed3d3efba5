import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { answerOf } from '../../../src/core/http/answer.ts';
import type { ApiRequest } from '../../../src/core/http/api-request.ts';
import { Budget, budgetAccountAt } from '../../../src/core/http/budget.ts';
import { readBody } from '../../../src/core/http/read-body.ts';
import { Transfers } from '../../../src/core/http/transfers.ts';
import { webBody } from '../../../src/core/routing/web-request-adapter.ts';
import { listening } from '../../support/listening.ts';
import { TestNode } from '../../support/test-node.ts';

const MIB = 1024 * 1024;

describe('large bodies', () => {
  /** Serves the manage API. `begin` sends the first bytes of a body that never ends, and `answers` collects the statuses. */
  async function serve(settings: ConstructorParameters<typeof TestNode>[0]) {
    const node = new TestNode(settings);
    const { port } = await listening(node.apps.manage.listener);
    const answers: string[] = [];
    const begin = (bytes: number): Socket => {
      const socket = connect(port, '127.0.0.1').on('error', () => undefined);
      socket.on('data', (text) => answers.push(String(text).slice(0, 12)));
      socket.write(`PUT /v1/data/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${8 * MIB}\r\n\r\n"`);
      socket.write('x'.repeat(bytes));
      return socket;
    };
    const put = async (bytes: number): Promise<number> => {
      const body = JSON.stringify('x'.repeat(bytes));
      const response = await fetch(`http://127.0.0.1:${port}/v1/data/b`, { method: 'PUT', body });
      return response.status;
    };
    return { node, port, answers, begin, put, used: () => node.apps.budgets().transfers.received.used };
  }

  test('of one client take no more than its share of the memory', async () => {
    const { answers, begin, put, used } = await serve({ maxBodiesBytes: 8 * MIB });
    const sockets = Array.from({ length: 20 }, () => begin(MIB));
    await vi.waitFor(() => expect(answers.length).toBeGreaterThanOrEqual(15), 10_000);
    expect(new Set(answers)).toEqual(new Set(['HTTP/1.1 429']));
    expect(used()).toBeLessThanOrEqual(5 * MIB);
    expect(await put(1000), 'a small body is not charged').toBe(200);
    for (const socket of sockets) socket.destroy();
    await vi.waitFor(() => expect(used()).toBe(0), 10_000);
    expect(await put(MIB / 2)).toBe(200);
    await vi.waitFor(() => expect(used()).toBe(0), 10_000);
  });

  test('without keep-alive are received to their end after a refusal, so that the client can read it', async () => {
    const { port } = await serve({ maxBodiesBytes: MIB });
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    const response = text(socket.iterator({ destroyOnReturn: false }));
    const head = `PUT /v1/data/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: ${8 * MIB}`;
    socket.write(`${head}\r\n\r\n${'x'.repeat(2 * MIB)}`);
    expect(await response).toContain('nothing was written');
    for (let sent = 2; sent < 8; sent += 1) await promisify(socket.write.bind(socket))('x'.repeat(MIB));
    expect(await once(socket.end(), 'close')).toEqual([false]);
  });
});

test('a body is charged to one client, even if its budget account changes meanwhile', async () => {
  const budget = new Budget({ things: 'bytes', limit: 8 * MIB });
  let asked = 0;
  let done = (): void => undefined;
  const chunks = [new Uint8Array(MIB), new Uint8Array(MIB), new Uint8Array(MIB)];
  const request = {
    get claimant() {
      asked += 1;
      return budgetAccountAt(`10.0.0.${asked}`);
    },
    body: webBody(new Request('http://host/', { method: 'PUT', body: new Blob(chunks) })),
    onDone: (listener: () => void) => {
      done = listener;
    },
  };
  expect((await readBody(request, { maxBytes: 8 * MIB, budget })).type).toBe('ok');
  expect([asked, budget.used > 2 * MIB]).toEqual([1, true]);
  done();
  expect(budget.used).toBe(0);
  expect(budget.take(budgetAccountAt('10.0.0.2'))).toMatchObject({ value: { used: 1 } });
});

describe('large answers', () => {
  /** A request of this client, and a function that ends it. */
  function request(client: string): { request: ApiRequest; done: () => void } {
    let done = (): void => undefined;
    const claimant = budgetAccountAt(client);
    const onDone = (listener: () => void): void => {
      done = listener;
    };
    return { request: { claimant, onDone } as unknown as ApiRequest, done: () => done() };
  }

  const large = (bytes: number) =>
    answerOf({ form: { format: 'text', pretty: false }, body: [Buffer.alloc(bytes)], version: null });

  test('that a client does not read leave capacity for other clients', () => {
    const transfers = new Transfers({ maxReceivedBytes: 1 });
    const { limit } = transfers.sent;
    const reader = request('10.0.0.1');
    expect(transfers.admit(large(limit / 2 + 1), reader.request)).toBeNull();
    const refused = transfers.admit(large(limit / 8), request('10.0.0.1').request);
    expect(refused).toHaveProperty('reason', 'tooManyRequests');
    expect(transfers.admit(large(limit / 8), request('10.0.0.2').request)).toBeNull();
    reader.done();
    expect(transfers.sent.used).toBe(limit / 8);
  });

  /** Returns the seconds after which a client that never reads, and one that reads every 12 s, are disconnected. */
  function cutAfter(isScarceAt: (second: number) => boolean): (number | null)[] {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const transfers = new Transfers({ maxReceivedBytes: 1, maxSentBytes: 8 * MIB });
    const [small, ballast] = [large(MIB), large(4 * MIB)];
    const cutAt: (number | null)[] = [null, null];
    let second = 0;
    for (const [i, sentMark] of [() => 0, () => Math.floor(second / 12)].entries()) {
      const disconnect = () => (cutAt[i] ??= second);
      transfers.admit(small, { ...request(`10.0.0.${i}`).request, sentMark, disconnect });
    }
    for (second = 1; second < 100; second += 1) {
      const other = request('10.0.0.9');
      if (isScarceAt(second)) expect(transfers.admit(ballast, other.request)).toBeNull();
      vi.advanceTimersByTime(1000);
      other.done();
    }
    return cutAt;
  }

  test('may pause for a minute, but only for 3 s while memory is scarce', () => {
    expect(cutAfter(() => false)).toEqual([61, null]);
    expect(cutAfter((second) => second === 8)).toEqual([61, null]);
    expect(cutAfter((second) => second % 5 === 0)).toEqual([20, null]);
    expect(cutAfter(() => true)[0]).toBe(4);
  });

  test('are not charged to a prompt client while slow clients still receive them', () => {
    const transfers = new Transfers({ maxReceivedBytes: 1, maxSentBytes: 16 * MIB });
    const refused: string[] = [];
    for (let change = 0; change < 14; change += 1) {
      const [answer, prompt] = [large(MIB), request('10.0.0.1')];
      expect(transfers.admit(answer, prompt.request)).toBeNull();
      const problem = transfers.admit(answer, request('10.0.0.2').request);
      if (problem !== null) refused.push(problem.reason);
      prompt.done();
    }
    expect([transfers.sent.used, refused]).toEqual([8 * MIB, Array(6).fill('tooManyRequests')]);
  });

  test('are charged once for all clients, until the last one has received them', () => {
    const transfers = new Transfers({ maxReceivedBytes: 1 });
    const answer = large(MIB);
    const readers = Array.from({ length: 1000 }, (_, i) => request(`10.0.0.${i}`));
    for (const { request } of readers) transfers.admit(answer, request);
    for (const { done } of readers) {
      expect(transfers.sent.used).toBe(MIB);
      done();
    }
    expect(transfers.sent.used).toBe(0);
  });
});
