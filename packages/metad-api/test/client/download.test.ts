import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { MetadManageClient } from '../../src/client/index.ts';
import { deadUrl, failure, IN_ORDER, refuse, type StubHandler, StubNode } from '../support/client-stub.ts';

function clusterOf(...endpoints: readonly (StubNode | string)[]) {
  const urls = endpoints.map((one) => (typeof one === 'string' ? one : one.url));
  const client = new MetadManageClient({ endpoints: urls, ...IN_ORDER });
  onTestFinished(() => client.close());
  return client.cluster;
}

const whole: StubHandler = (_, response) => response.end('whole');
const broken: StubHandler = (_, response) => {
  response.writeHead(200, { 'content-length': 5 }).write('wh', () => response.destroy());
};

/** A node without a quorum. Its local backup is its version. */
async function survivor(version: number): Promise<StubNode> {
  const node = await StubNode.start(({ target }, response) => {
    if (target.endsWith('local')) response.end(String(version));
    else refuse(response, 503, { 'retry-after': '30', 'x-metad-version': String(version) });
  });
  node.health = 'stale';
  return node;
}

test('a backup that breaks off is read again from the next node', async () => {
  const cluster = clusterOf(await StubNode.start(broken), await StubNode.start(whole));
  expect(await cluster.withBackup(text, { local: true })).toBe('whole');
});

test('after a stream has failed, the next one comes from another node', async () => {
  const cluster = clusterOf(await StubNode.start(broken), await StubNode.start(whole));
  await expect(text(await cluster.backup({ local: true }))).rejects.toThrow('aborted');
  expect(await text(await cluster.backup({ local: true }))).toBe('whole');
});

test('a failure of the reader is not repeated', async () => {
  const endless = await StubNode.start((_, response) => response.write('wh'));
  const other = await StubNode.start(whole);
  const full = new Error('the disk is full');
  const reading = clusterOf(endless, other).withBackup(() => Promise.reject(full), { local: true });
  await expect(reading).rejects.toBe(full);
  expect(other.received).toEqual([]);
});

test('a node without free space for a backup is passed over', async () => {
  const full = await StubNode.start((_, response) => refuse(response, 507));
  expect(await clusterOf(full, await StubNode.start(whole)).withBackup(text)).toBe('whole');
  expect(await failure(clusterOf(full, await deadUrl()).backup())).toMatchObject({ status: 507 });
});

test('without a quorum, the local backup comes from the survivor with the newest state', async () => {
  const cluster = clusterOf(await survivor(3), await survivor(5), await survivor(4), await deadUrl());
  expect(await failure(cluster.backup())).toMatchObject({ kind: 'unavailable' });
  expect(await cluster.withBackup(text, { local: true })).toBe('5');
});
