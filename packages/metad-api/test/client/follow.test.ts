import type { RequestListener } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { MetadManageClient } from '../../src/client/index.ts';
import { listening } from '../support/listening.ts';
import { TestNode } from '../support/test-node.ts';

const WITHOUT_ROUTE: RequestListener = (_, response) => response.writeHead(404).end();

async function clientOf(...listeners: RequestListener[]): Promise<MetadManageClient> {
  const endpoints = (await Promise.all(listeners.map(listening))).map(
    ({ port }) => `http://127.0.0.1:${port}`,
  );
  const client = new MetadManageClient({ endpoints, startAt: 'first' });
  onTestFinished(() => client.close());
  return client;
}

test('it yields a list, changes and progress, and ends with its signal', async () => {
  const node = new TestNode();
  const stop = new AbortController();
  const events = (await clientOf(node.apps.manage.listener)).follow('/red', { signal: stop.signal });
  expect((await events.next()).value).toEqual({ type: 'list', version: 0 });
  await node.write('PUT', '/v1/data/red', '1');
  await node.write('PUT', '/v1/data/blue', '1');
  expect((await events.next()).value).toMatchObject({
    type: 'change',
    version: 1,
    changed: [{ after: '1' }],
  });
  expect((await events.next()).value).toEqual({ type: 'progress', version: 2 });
  const last = events.next();
  await waitFor(() => expect(node.apps.waiters()).toBe(1));
  stop.abort();
  expect((await last).done).toBe(true);
  await waitFor(() => expect(node.apps.waiters()).toBe(0));
});

test('it throws if the node does not have the route', async () => {
  const client = await clientOf(WITHOUT_ROUTE);
  await expect(client.follow().next()).rejects.toMatchObject({ kind: 'notFound' });
});

test('it throws if its request is refused', async () => {
  const client = await clientOf(
    new TestNode({ manageTokens: ['the-own-token-of-the-port'] }).apps.manage.listener,
  );
  await expect(client.follow().next()).rejects.toMatchObject({ kind: 'forbidden' });
});
