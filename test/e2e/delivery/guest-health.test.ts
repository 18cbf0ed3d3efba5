import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { sendRaw } from '../../harness/raw-socket.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// What health, the metrics and the logs say of guests and of expiries, on three voters and an invited learner.

const LEARNER = 11;
/** By host: the node that it asks. Operators ask node 1. */
const NODES = [2, 2, 3, 3, LEARNER, LEARNER];

const cluster = useCluster();

async function ok(line: string): Promise<string> {
  const ran = await metadctl(...line.split(' '), ...cluster.endpoints(1));
  expect(ran).toMatchObject({ code: 0 });
  return ran.output;
}

async function metricsOf(node: number): Promise<string> {
  return (await cluster.manage(node, 'GET', '/metrics')).text;
}

async function allGet(status: number, path = '/self'): Promise<boolean> {
  const replies = await Promise.all(
    NODES.map((node, host) =>
      cluster.metadata(node, path, `10.0.0.${host + 1}`, { 'X-Metad-Network': 'red' }),
    ),
  );
  return replies.every((reply) => reply.status === status);
}

beforeAll(async () => {
  await cluster.form(3, '--access_log');
  const manage = cluster.client([1]);
  await cluster.addInvited(LEARNER, (await manage.cluster.invite()).invitation);
  await cluster.start(LEARNER);
  await manage.networks.put('red', { proxies: ['127.0.0.1'] });
  for (const host of NODES.keys()) {
    const addresses = [`10.0.0.${host + 1}@red`, `fd00::${host + 1}@red`];
    await manage.hosts.put(`web-${host}`, { addresses, data: { port: '80' } });
  }
  await manage.hosts.put('new', { addresses: ['10.0.1.1'] });
}, 180_000);

test('health and the metrics name a network whose hosts lack tokens, until they are served again', async () => {
  await waitUntil(() => allGet(200), 'all hosts to be served');
  expect(await ok('check health')).not.toMatch(/guests|expiry/);
  await ok('network set red --session required');
  await waitUntil(() => allGet(401), 'all hosts to be refused');
  expect((await cluster.metadata(2, '/self', 'fd00::1', { 'X-Metad-Network': 'red' })).status).toBe(401);
  expect((await cluster.metadata(3, '/nocloud/meta-data', '10.0.1.1')).status).toBe(404);
  const warning = /WARNING +guests: network red: 6 of 6 hosts .* refused because a session token is required/;
  await waitUntil(async () => warning.test(await ok('check health')), 'the warning');
  const refused = 'metad_guests_refused{network="red",cause="tokenMissing"} 6';
  await waitUntil(async () => (await metricsOf(1)).includes(refused), 'the metrics');
  expect(await metricsOf(1)).toContain('metad_guests_locked_out{network="red"} 1');
  const noBootFiles = 'metad_guests_refused{network="default",cause="noBootFiles"} 1';
  await waitUntil(async () => (await metricsOf(1)).includes(noBootFiles), 'the host without boot files');
  for (const line of ['requests new', 'explain new /nocloud/meta-data'])
    expect(await ok(line)).toContain('this host has no boot files');
  expect(await metricsOf(LEARNER)).not.toMatch(/metad_guests|"red"/);
  await ok('network set red --session reported');
  await waitUntil(() => allGet(200), 'all hosts to be served again');
  expect((await cluster.metadata(2, '/self', 'fd00::1', { 'X-Metad-Network': 'red' })).status).toBe(200);
  expect(await ok('check health')).not.toContain('guests');
  expect((await cluster.client([3]).fleet.guests()).networks).toMatchObject([
    { network: 'default', refused: 1, lockedOut: false },
    { network: 'red', served: 6, refused: 0, causes: [], lockedOut: false },
  ]);
});

test('health and the metrics name a network whose hosts fail to apply a change, until they succeed', async () => {
  const { version } = await cluster.client([1]).data.merge('/nodes/web-0', { port: '81' });
  expect(await allGet(200, `/self?min_version=${version}&failed=${version}&step=reload`)).toBe(true);
  const warning = 'guests: network red: 6 of 6 hosts could not apply a change at the step reload';
  await waitUntil(async () => (await ok('check health')).includes(warning), 'the warning');
  const failed = 'metad_guests_failed{network="red",unit="hosts"}';
  await waitUntil(async () => (await metricsOf(1)).includes(`${failed} 6`), 'the metric');
  expect(await allGet(200, `/self?applied=${version}`)).toBe(true);
  await waitUntil(async () => (await metricsOf(1)).includes(`${failed} 0`), 'the end of the failures');
  expect(await ok('check health')).not.toContain('guests');
});

test("health and the metrics name a group's invitation that has expired, until it is revoked", async () => {
  const { cluster: members } = cluster.client([1]);
  await members.invite({ expires: '1s' });
  const { id } = await members.invite({ uses: null, expires: '1s' });
  const report = await waitUntil(async () => {
    const text = await ok('check health');
    return text.includes(`expiry: the invitation ${id} expired`) && text;
  }, 'the warning');
  expect(report.match(/expiry:/g)).toHaveLength(1);
  expect(await metricsOf(1)).toContain('metad_expiries_due{kind="invitation"} 1');
  await cluster.metadata(LEARNER, `/?min_version=${await cluster.version(1)}`, '10.9.9.9');
  expect(await metricsOf(LEARNER)).toContain('metad_expiries_due{kind="invitation"} 0');
  await ok(`invitation revoke ${id}`);
  await cluster.converged([1, 2, 3]);
  expect(await ok('check health')).not.toContain('expiry');
});

test.for([
  ['GET /s3cret path HTTP/1.1\r\nHost: a\r\n\r\n', 400, 'a space in the path'],
  ['GET /s3cret HTTP/1.1\r\n\r\n', 400, 'no Host header'],
  [`GET / HTTP/1.1\r\nHost: a\r\nCookie: ${'s3cret'.repeat(5000)}\r\n\r\n`, 431, 'too large'],
  ['PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\nGET /s3cret HTTP/1.1\r\nHost: a\r\n\r\n', 400, 'a PROXY header'],
  ['GET /s3cret HTTP/1.1\r\nHost: a\r\nExpect: s3cret\r\nConnection: close\r\n\r\n', 417, 'Expect header'],
] as const)('malformed request %# is logged, counted and listed', async ([bytes, status, reason]) => {
  const series = `metad_http_requests_total{app="metadata",route="malformed",method="-",status="${status}"} `;
  const count = async () => Number.parseInt((await metricsOf(2)).split(series)[1] ?? '0', 10);
  const before = await count();
  expect(await sendRaw(cluster.node(2).ports.metadata, bytes)).toMatch(`HTTP/1.1 ${status} `);
  expect(await count()).toBe(before + 1);
  expect(await ok('requests 127.0.0.1')).toMatch(
    new RegExp(`2 +via 127.0.0.1 +- +- - +${status} .*${reason}`),
  );
  const line = new RegExp(`"peer":"127.0.0.1".*"status":${status}.*${reason}`);
  await waitUntil(() => line.test(cluster.process(2).log), 'a line of the access log');
  expect(cluster.process(2).log).not.toContain('s3cret');
});
