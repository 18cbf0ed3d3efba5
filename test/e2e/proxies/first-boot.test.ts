import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle, NETWORKS_EXAMPLE, startProxy } from '../../harness/example-proxy.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const ALL = [...EXAMPLES, NETWORKS_EXAMPLE];
const OPTIONS = skipFor(ALL.map(findObstacle).find((obstacle) => obstacle !== null) ?? null);
const [GUEST, STRANGER] = ['127.0.1.1', '127.0.1.9'];
const LATER_FILES = ['user_data', 'vendor_data.json', 'vendor_data2.json', 'network_data.json'];
const MIN_HOLD_MS = 7500;

/** Starts two voters, so that either is stale without the other. */
async function formCluster(): Promise<void> {
  await cluster.form(2, '--trusted_proxies', '127.0.0.1');
  const network = { holdUnregistered: true };
  const documents = {
    'networks/default': network,
    'networks/red': { ...network, proxies: ['127.0.0.1'] },
    'hosts/web': { addresses: [GUEST, `${GUEST}@red`], cloudInit: { 'user-data': '#!/bin/sh' } },
  };
  for (const [path, body] of Object.entries(documents))
    await waitUntil(async () => (await cluster.manage(1, 'PUT', `/v1/${path}`, body)).status === 200, path);
  await cluster.converged();
}

/** Returns the status, or how the connection ended. Like cloud-init, it follows a redirect. */
async function outcomeOf(port: number, file: string, { from = GUEST, agent = 'Cloud-Init/22.4.2' }) {
  const request = { port, from, path: `/openstack/2018-08-27/${file}`, headers: { 'User-Agent': agent } };
  const start = performance.now();
  try {
    let reply = await send(request);
    if (reply.status === 307) reply = await send({ ...request, path: request.path + reply.headers.location });
    return `${reply.status}${reply.headers['x-metad-unregistered'] ? ' unregistered' : ''}`;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error;
    return performance.now() - start < MIN_HOLD_MS ? 'dropped early' : 'held';
  }
}

/** Starts each example in front of one node. */
async function startProxies(id: number) {
  const proxies = await Promise.all(
    ALL.map(async (example) => {
      const proxy = await startProxy(example, cluster, [cluster.node(id).ports.metadata]);
      onTestFinished(proxy.stop);
      return { ...example, ...proxy };
    }),
  );
  const answer = (name: string, expected: RegExp, client = {}) =>
    Promise.all(
      proxies.map(async ({ port, file }) =>
        expect(await outcomeOf(port, name, client), `${name} of node ${id}, ${file}`).toMatch(expected),
      ),
    );
  return {
    answer,
    holdOnlyLaterFiles: () =>
      Promise.all([
        ...LATER_FILES.map((name) => answer(name, /held/)),
        answer('user_data', /503$/, { agent: 'Cloud-Init/24.4.1-0ubuntu0~24.04.2' }),
        answer('meta_data.json', /50[23]$/),
        answer('user_data', /50[23]$/, { agent: 'Ignition/2.20.0' }),
      ]),
    haveNoNode: () =>
      proxies.every(({ program, log }) => program === 'nginx' || log().includes("'nodes' has no server")),
  };
}

test("the proxies hold and drop cloud-init's later requests if no node may answer", OPTIONS, async () => {
  await formCluster();
  const [lagging, dead] = [await startProxies(1), await startProxies(2)];
  for (const { answer } of [lagging, dead]) {
    await answer('user_data', /200/);
    await answer('user_data', /503 unregistered/, { from: STRANGER });
  }

  await cluster.kill9(2);
  const isStale = async () => (await cluster.manage(1, 'GET', '/current')).status === 503;
  await Promise.all([
    // The health checks have not noticed the kill yet.
    dead.holdOnlyLaterFiles(),
    waitUntil(dead.haveNoNode, 'the health checks').then(dead.holdOnlyLaterFiles),
    waitUntil(isStale, 'a stale node').then(lagging.holdOnlyLaterFiles),
  ]);
});
