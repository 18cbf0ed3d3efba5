import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { type Reply, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const CLIENT = '192.0.2.7';

/** Asks a node for a token, as a client behind the proxy on this machine. */
function askToken(id: number): Promise<Reply> {
  const headers = { 'X-Forwarded-For': CLIENT, 'X-aws-ec2-metadata-token-ttl-seconds': '300' };
  return send({
    port: cluster.node(id).ports.metadata,
    method: 'PUT',
    path: '/latest/api/token',
    headers,
  });
}

async function statusOf(id: number, token?: string, client = CLIENT): Promise<number> {
  const headers = token === undefined ? {} : { 'X-aws-ec2-metadata-token': token };
  return (await cluster.metadata(id, '/secret', client, headers)).status;
}

test('every node accepts the tokens of every other one, also without a majority', async () => {
  await cluster.form(3);
  await cluster.manage(1, 'PUT', '/v1/data', { secret: 'x' });
  await cluster.manage(1, 'PUT', '/v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }] });
  const early = await askToken(1);
  expect(early.status).toBe(200);
  const switched = await cluster.manage(2, 'PUT', '/v1/sessions', { default: 'required' });
  expect(switched.status, switched.text).toBe(200);
  await cluster.converged();

  const tokens = await Promise.all(cluster.ids.map(async (id) => (await askToken(id)).text));
  for (const id of cluster.ids) {
    expect(await statusOf(id)).toBe(401);
    expect(await statusOf(id, early.text)).toBe(401);
    for (const token of tokens) {
      expect(await statusOf(id, token)).toBe(200);
      expect(await statusOf(id, token, '192.0.2.8')).toBe(401);
    }
  }
  const { text } = await cluster.manage(1, 'GET', '/metrics');
  expect(text).toMatch(/^metad_reads_without_token_total\{mode="required"\} 5$/m);

  const alone = await cluster.leader();
  cluster.serveStale(alone);
  await cluster.kill9(...cluster.ids.filter((id) => id !== alone));
  await waitUntil(
    async () => (await cluster.metrics(alone)).Ok.state !== 'Leader',
    'the leader to step down',
  );
  for (const token of [...tokens, (await askToken(alone)).text]) {
    expect(await statusOf(alone, token)).toBe(200);
  }
  expect(await statusOf(alone)).toBe(401);
});
