import { connect } from 'node:net';
import { describe, expect, test } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { listening } from '../../support/listening.ts';
import { JSON_TYPE, settle, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const CLIENT = '10.1.0.1';

async function openNode(...args: ConstructorParameters<typeof TestNode>): Promise<TestNode> {
  const node = new TestNode(...args);
  await node.write('PUT', '/v1/data', { a: '1', b: '2' });
  await node.allow(CLIENT, '/');
  return node;
}

describe('jitter', () => {
  test('delays the answer to a change by a random part, and sends the newest state', async () => {
    const draws = [0.1, 0.9];
    const node = await openNode({}, { random: () => draws.shift() ?? 0 });
    const soon = await node.hold('/a?wait=true&jitter=10');
    const late = await node.hold('/a?wait=true&jitter=10');
    const plain = await node.hold('/a?wait=true');
    await node.write('PUT', '/v1/data/a', 'x');
    expect(await plain.json()).toBe('x');
    expect(await soon.isAnswered()).toBe(false);
    expect(node.apps.waiters()).toBe(2);
    node.clock.advance(1200);
    expect(await soon.json()).toBe('x');
    await node.write('PUT', '/v1/data/a', 'y');
    expect(await late.isAnswered()).toBe(false);
    node.clock.advance(8000);
    expect(await late.json()).toBe('y');
    expect([node.apps.waiters(), node.clock.timersLater()]).toEqual([0, 0]);
  });

  test('never exceeds the time-out', async () => {
    const node = await openNode({}, { random: () => 0.99 });
    const held = await node.hold('/a?wait=true&jitter=60&timeout=5');
    await node.write('PUT', '/v1/data/a', 'x');
    node.clock.advance(5200);
    expect(await held.json()).toBe('x');
  });

  test('defaults to the setting, and is at most 60 s', async () => {
    const node = await openNode({ waitJitterSeconds: 10 }, { random: () => 0.5 });
    const standard = await node.hold('/a?wait=true&timeout=500');
    const long = await node.hold('/a?wait=true&timeout=500&jitter=99999');
    const none = await node.hold('/a?wait=true&jitter=0');
    await node.write('PUT', '/v1/data/a', 'x');
    expect(await none.isAnswered()).toBe(true);
    node.clock.advance(5200);
    expect([await standard.isAnswered(), await long.isAnswered()]).toEqual([true, false]);
    node.clock.advance(25_000);
    expect(await long.isAnswered()).toBe(true);
    expect((await node.metadata('/a?wait=true&jitter=x')).status).toBe(400);
  });

  test('does not delay an answer that is due at once, nor the stop of the node', async () => {
    const node = await openNode({}, { random: () => 0.5 });
    await node.write('PUT', '/v1/data/a', 'x');
    expect((await node.metadata('/a?wait=true&jitter=10&prev_version=2')).status).toBe(200);
    const held = await node.hold('/a?wait=true&jitter=10');
    await node.write('PUT', '/v1/data/a', 'y');
    node.apps.stop();
    expect(await (await held.response).json()).toBe('y');
  });

  test('delays the events of streams, too; a heartbeat has no id while a change is delayed', async () => {
    const node = await openNode({}, { random: () => 0.9 });
    const stream = await TestStream.open(node, '/a?jitter=60');
    await node.write('PUT', '/v1/data/a', 'x');
    node.clock.advance(14_000);
    expect([stream.lastId, await stream.data()]).toEqual(['2', ['1']]);
    await node.write('PUT', '/v1/data/a', 'y');
    node.clock.advance(42_000);
    expect(await stream.data()).toEqual(['1', 'y']);
  });
});

describe('the limit per client address', () => {
  test('one more wait gets 429; other clients are not affected', async () => {
    const node = await openNode({ maxWaitersPerAddress: 2 });
    const first = await node.hold('/a?wait=true');
    const stream = await TestStream.open(node, '/a');
    for (const headers of [JSON_TYPE, { accept: 'text/event-stream' }]) {
      const refused = await node.metadata('/a?wait=true', { headers });
      expect([refused.status, refused.headers.get('retry-after')]).toEqual([429, '1']);
    }
    await node.hold('/a?wait=true', { client: '10.1.0.2' });
    expect((await node.metadata('/a')).status).toBe(200);
    stream.leave();
    await settle();
    await node.hold('/b?wait=true');
    await node.write('PUT', '/v1/data/a', 'x');
    await first.response;
    await node.hold('/b?wait=true');
    expect((await node.metadata('/b?wait=true')).status).toBe(429);
  });

  test('requests that wait for a version count, too', async () => {
    const node = await openNode({ maxWaitersPerAddress: 1 });
    const held = await node.hold('/a?min_version=50');
    expect((await node.metadata('/a?min_version=50')).status).toBe(503);
    node.clock.advance(6000);
    expect((await held.response).status).toBe(503);
    await node.hold('/a?min_version=50');
  });

  test('0 means no limit', async () => {
    const node = await openNode({ maxWaitersPerAddress: 0, maxWaiters: 3 });
    for (let i = 0; i < 3; i += 1) await node.hold('/a?wait=true');
    expect((await node.metadata('/a?wait=true')).status).toBe(503);
  });

  test('closed connections free their waits of all kinds', async () => {
    const node = new TestNode({ maxWaitersPerAddress: 30 });
    await node.write('PUT', '/v1/data', { a: '1' });
    await node.allow('127.0.0.1', '/');
    const { port } = await listening(node.apps.metadataListener);
    for (let round = 0; round < 3; round += 1) {
      const sockets = Array.from({ length: 10 }, () => connect(port, '127.0.0.1'));
      for (const socket of sockets) {
        socket.write('GET /a?wait=true HTTP/1.1\r\nHost: x\r\n\r\n');
        socket.write('GET /a HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n');
        socket.write('GET /a?min_version=99 HTTP/1.1\r\nHost: x\r\n\r\n');
      }
      await waitFor(() => expect(node.apps.waiters()).toBe(30));
      for (const socket of sockets) socket.destroy();
      await waitFor(() => expect(node.apps.waiters()).toBe(0));
    }
    expect(node.clock.timerCount).toBe(0);
  });
});

describe('clients that try to take all waits', () => {
  /** Sends `count` waits and returns the statuses of the refused ones. */
  async function flood(node: TestNode, count: number, clientOf: (i: number) => string): Promise<number[]> {
    const refused: number[] = [];
    for (let i = 0; i < count; i += 1) {
      const client = clientOf(i);
      void node.metadata('/a?wait=true', { client }).then(({ status }) => refused.push(status));
    }
    await settle();
    return refused;
  }

  test('leave some for others; clients without access get the least', async () => {
    const node = await openNode({ maxWaiters: 40 });
    await node.allow('10.1.0.2', '/a');
    await node.write('POST', '/v1/rule', { '10.9.0.1': [{ path: '/', mode: 0 }] });
    const unknownClients = await flood(node, 80, (i) => `10.9.0.${i % 2}`);
    expect(unknownClients).toHaveLength(80 - node.apps.waiters());
    expect(node.apps.waiters()).toBeLessThanOrEqual(10);
    expect(new Set(await flood(node, 40, () => CLIENT))).toEqual(new Set([429]));
    await node.hold('/a?wait=true', { client: '10.1.0.2' });
  });

  test('count as one client within an IPv6 network, unless they can see something', async () => {
    const node = await openNode({ maxWaiters: 400, maxWaitersPerAddress: 3 });
    expect(await flood(node, 10, (i) => `2001:db8::${i + 1}`)).toEqual(Array(7).fill(429));
    await node.allow('2001:db8::77', '/a');
    await node.hold('/a?wait=true', { client: '2001:db8::77' });
  });

  test('count separately behind a trusted proxy', async () => {
    const node = await openNode({ xff: true, trustedProxies: ['10.0.0.9'], maxWaitersPerAddress: 1 });
    for (const forwarded of ['10.1.0.1', '10.1.0.2']) {
      const headers = { 'x-forwarded-for': forwarded };
      await node.hold('/a?min_version=50', { client: '10.0.0.9', headers });
      expect((await node.metadata('/a?min_version=50', { client: '10.0.0.9', headers })).status).toBe(503);
    }
  });
});

describe('a node that can no longer answer reads', () => {
  test('does not answer waits either', async () => {
    const node = await openNode();
    const held = await node.hold('/a?wait=true&timeout=5');
    node.replica.caughtUp = false;
    node.clock.advance(5200);
    expect((await held.response).status).toBe(503);
  });

  test('answers 503 to requests that wait for a version when it stops', async () => {
    const node = await openNode();
    const ahead = await node.hold('/a?wait=true&prev_version=50');
    const tagged = await node.hold('/a', { headers: { 'if-none-match': '"50"' } });
    node.apps.stop();
    for (const held of [ahead, tagged]) {
      const response = await held.response;
      expect([response.status, response.headers.get('retry-after')]).toEqual([503, '1']);
    }
    expect(node.apps.waiters()).toBe(0);
  });
});
