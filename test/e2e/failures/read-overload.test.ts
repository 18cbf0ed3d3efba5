import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { SEED } from '../../runner/effort.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';
import { times, values } from './largest-requests.ts';

const cluster = useCluster();
const CLIENTS = times(250, (i) => `192.0.2.${i + 1}`);
const GUEST = '198.51.100.1';

beforeAll(() => cluster.form(1));

test('a burst of connections fits into the queue of a node that accepts none', LINUX_ONLY, async () => {
  const count = Math.min(800, Number(readFileSync('/proc/sys/net/core/somaxconn', 'utf8')));
  cluster.pause(1);
  const sockets = times(count, () => connect(cluster.node(1).ports.metadata, '127.0.0.1'));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    cluster.resume(1);
  });
  expect(await Promise.all(sockets.map((socket) => once(socket, 'connect')))).toHaveLength(count);
});

test('health, the metric and the log report the refusals that guests got, and boots go on', async () => {
  await cluster.manage(1, 'PUT', '/v1/data/large', values(90_000));
  // Different wildcard rules keep the clients from sharing a rendering.
  const rulesOf = (client: string) => [
    { path: '/large', mode: 1 },
    { path: `/large/*/hidden-from-${client}`, mode: 0 },
  ];
  await cluster.manage(1, 'PUT', '/v1/rule', Object.fromEntries(CLIENTS.map((one) => [one, rulesOf(one)])));
  await cluster.manage(1, 'PUT', '/v1/hosts/vm', {
    addresses: [GUEST],
    cloudInit: { 'user-data': '#!/bin/sh\n' },
  });
  const health = async () => (await metadctl('check', 'health', ...cluster.endpoints(1))).output;
  expect(await health()).not.toContain('overload');

  const port = cluster.node(1).ports.metadata;
  const read = (client: string) => send({ port, path: '/large', headers: { 'X-Forwarded-For': client } });
  const flood = Promise.all(
    new Random(SEED).shuffled(CLIENTS).map(async (client) => ({ client, ...(await read(client)) })),
  );
  expect(await cluster.metadata(1, '/nocloud/user-data', GUEST)).toMatchObject({ status: 200 });
  const {
    200: served = [],
    503: refused = [],
    ...others
  } = Object.groupBy(await flood, ({ status }) => status);
  expect([served.length > 0, refused.length > 0, others]).toEqual([true, true, {}]);

  const report = await health();
  expect(report).toMatch(/^WARNING +overload: node 1: it has refused reads/m);
  expect(report).not.toContain('refused writes');
  expect((await cluster.manage(1, 'GET', '/metrics')).text).toContain(
    `\nmetad_http_reads_shed_total ${refused.length}\n`,
  );
  const [, advisedText = '?'] = /search the log of node 1 for "(.*?)"/.exec(report) ?? [];
  await expect.poll(() => cluster.process(1).log).toContain(advisedText);
  const lines = cluster
    .process(1)
    .log.split('\n')
    .filter((line) => line.includes(advisedText));
  expect(lines).not.toEqual([]);
  for (const line of lines) {
    expect(line).toContain('/large');
    expect(refused.map(({ client }) => client)).toContain(/192\.0\.2\.\d+/.exec(line)?.[0]);
  }
  expect((await read(refused[0]?.client ?? '')).status).toBe(200);
});
