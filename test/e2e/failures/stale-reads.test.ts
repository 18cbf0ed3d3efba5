import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const GUEST = '10.0.0.5';

function localReads(headers = {}) {
  const { manage, cluster: port } = cluster.node(1).ports;
  return Promise.all([
    send({ port, method: 'POST', path: '/read?consistency=local', body: '"a"', headers }),
    send({ port, path: '/read-all?consistency=local', headers }),
    send({ port: manage, path: '/v1/data?consistency=local', headers }),
    send({ port: manage, path: '/v1/hosts?consistency=local', headers }),
  ]).then((replies) => replies.map(({ status, headers }) => [status, headers['x-metad-stale']]));
}

const envelope = (etag?: string) =>
  cluster.metadata(1, '/self?envelope=true', GUEST, etag === undefined ? {} : { 'If-None-Match': etag });

async function expectStale(): Promise<void> {
  await waitUntil(
    async () => (await localReads()).every(([status, mark]) => status === 200 && mark),
    'stale reads',
  );
  expect((await localReads({ 'X-Metad-Stale': 'refuse' })).map(([status]) => status)).toEqual([
    503, 503, 503, 503,
  ]);
}

beforeAll(async () => {
  await cluster.form(2);
  cluster.serveStale(1);
  await cluster.client().hosts.put('web', { addresses: [GUEST], data: { a: '1' } });
  await cluster.converged();
});

test('polls of /v1/changes end when their clients disconnect', async () => {
  const path = `/v1/changes?from=${await cluster.version(1)}&wait=true&timeout=`;
  const port = cluster.node(1).ports.manage;
  const clients = Array.from({ length: 300 }, () => new AbortController());
  const polls = clients.map(({ signal }) => send({ port, path: `${path}600`, signal }).catch(() => null));
  expect(await Promise.race(polls)).toMatchObject({ status: 429 });
  for (const client of clients) client.abort();
  await waitUntil(
    async () => (await send({ port, path: `${path}1` })).status === 200,
    'a free place for a poll',
  );
});

test('every port marks or refuses local reads while the node is stale, and no ETag outlasts that', async () => {
  expect(await localReads({ 'X-Metad-Stale': 'refuse' })).toEqual(Array(4).fill([200, undefined]));
  const current = await envelope();
  cluster.pause(2);
  await expectStale();
  const stale = await envelope(current.headers.etag);
  expect(json(stale)).toMatchObject({ stale: true });
  // Gateways read the version from this form.
  expect(stale.headers.etag).toBe(`"0${versionOf(stale)}.json"`);
  expect(await envelope(stale.headers.etag)).toMatchObject({
    status: 304,
    headers: { etag: stale.headers.etag },
  });

  cluster.resume(2);
  await waitUntil(async () => (await localReads()).every(([, mark]) => !mark), 'current reads');
  expect(json(await envelope(stale.headers.etag))).toMatchObject({ stale: false });
  expect(await envelope(current.headers.etag)).toMatchObject({ status: 304 });
});

test('every port serves the last known state after a restart without a quorum, and the status says so', async () => {
  await cluster.kill9(1, 2);
  cluster.launch(1, '--last_state_after', '200ms');
  await expectStale();
  expect(await cluster.client([1]).cluster.status()).toMatchObject({ serving: 'lastKnown', stale: true });
});
