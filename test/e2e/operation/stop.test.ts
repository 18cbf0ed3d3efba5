import { writeFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, type Write, WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();
const client = '192.0.2.7';
const WAITERS = 40;
const writes: Write[] = [];

beforeAll(async () => {
  for (const id of [1, 2, 3]) cluster.setEnvironment(id, { METAD_DRAIN_TIME: '1s' });
  await cluster.form(3);
  await cluster.manage(1, 'PUT', '/v1/data', { waited: 'for' });
  const rules = [{ path: '/', mode: 1 }];
  await cluster.manage(1, 'PUT', '/v1/rule', { [client]: rules, '127.0.0.1': rules });
  await cluster.converged();
});

test('SIGTERM ends waits, transfers leadership and exits with code 0', async () => {
  const leader = await cluster.leader();
  const others = cluster.ids.filter((id) => id !== leader);
  const { current_term: term } = (await cluster.metrics(leader)).Ok;
  const waiters = Array.from({ length: WAITERS }, () =>
    cluster.metadata(leader, '/waited?wait=true', client),
  );
  const stream = new WriteStream(cluster, 'while-stopping');
  await waitUntil(() => stream.acknowledged.length > 100, 'a hundred acknowledged writes');

  const exited = cluster.stop(leader);
  const stoppedAt = performance.now();
  // The answer is the same as after a timeout. A client that asks again reaches another node.
  for (const answer of await Promise.all(waiters)) {
    expect([answer.status, json(answer)]).toEqual([200, 'for']);
    expect(answer.headers.connection).toBe('close');
  }
  const next = await waitUntil(async () => {
    const { Ok } = await cluster.metrics(await cluster.leader(others));
    return Ok.current_term > term ? Ok : null;
  }, 'another leader');
  const handedOverAt = performance.now();
  expect(others).toContain(next.id);
  expect(next.current_term, 'a transfer needs one election only').toBe(term + 1);
  expect(await exited).toEqual({ code: 0, signal: null });
  const exitedAt = performance.now();

  const sofar = stream.acknowledged.length;
  await waitUntil(() => stream.acknowledged.length > sofar + 100, 'a hundred more acknowledged writes');
  await stream.stop();
  writes.push(...stream.writes);
  console.info(
    `orderly stop: another led after ${Math.round(handedOverAt - stoppedAt)} ms, the process ended after ` +
      `${Math.round(exitedAt - stoppedAt)} ms; ${stream.refused.length} of ${stream.writes.length} writes refused, ` +
      `${stream.writes.length - stream.refused.length - stream.acknowledged.length} unknown`,
  );
  await cluster.start(leader);
});

test(
  'all nodes stop at once during writes, and restart with the same data and version',
  LONG_ONLY,
  async () => {
    const stream = new WriteStream(cluster, 'all-stopping');
    await waitUntil(() => stream.acknowledged.length > 50, 'fifty acknowledged writes');
    const exits = await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
    await stream.stop();
    writes.push(...stream.writes);
    expect(exits).toEqual(cluster.ids.map(() => ({ code: 0, signal: null })));

    for (const id of cluster.ids) cluster.launch(id);
    for (const id of cluster.ids) await cluster.ready(id);
    await cluster.converged();
    for (const id of cluster.ids)
      expect(findLoss(writes, await cluster.readAll(id)), `node ${id}`).toEqual([]);
    const versions = await Promise.all(cluster.ids.map((id) => cluster.version(id)));
    expect(new Set(versions).size, `versions ${versions}`).toBe(1);
  },
);

test(
  'a rolling restart answers every request of clients that reconnect when the server closes',
  LONG_ONLY,
  async () => {
    for (const id of cluster.ids) {
      const { metadata, manage } = cluster.node(id).ports;
      const clients = [
        ...Array.from({ length: 4 }, () => new LeavingClient(metadata, 'GET', '/waited')),
        ...Array.from({ length: 4 }, () => new LeavingClient(metadata, 'GET', '/waited?wait=true&timeout=1')),
        ...Array.from({ length: 4 }, (_, n) => new LeavingClient(manage, 'PUT', `/v1/data/bound/${id}/${n}`)),
      ];
      await waitUntil(() => clients.every(({ answered }) => answered > 1), 'answers for every client');
      expect(await cluster.stop(id)).toEqual({ code: 0, signal: null });
      for (const client of clients) expect(await client.left, client.name).toEqual([200]);
      await cluster.start(id);
    }
  },
);

const token = join(cluster.scratch('token'), 'token');
const settings = join(cluster.scratch('settings'), 'metad.yaml');

test('SIGINT stops a node cleanly, too', async () => {
  await cluster.converged();
  const version = await cluster.version(1);
  expect(await cluster.process(1).end('SIGINT')).toEqual({ code: 0, signal: null });
  writeFileSync(token, 'the-first-manage-token', { mode: 0o600 });
  writeFileSync(settings, `manage_token_file: ${token}\n`);
  await cluster.start(1, '--config', settings);
  expect(await cluster.version(1)).toBe(version);
});

test('SIGHUP reads the tokens and the log level again, and wrong settings change nothing', async () => {
  const { manage, cluster: peers } = cluster.node(1).ports;
  const statusWith = async (secret: string, port = manage) => {
    const headers = { Authorization: `Bearer ${secret}` };
    return (await send({ port, path: port === manage ? '/v1/data' : '/metrics', headers })).status;
  };
  expect([await statusWith('the-first-manage-token'), await statusWith('another-manage-token')]).toEqual([
    200, 401,
  ]);

  writeFileSync(token, 'another-manage-token');
  cluster.process(1).signal('SIGHUP');
  await waitUntil(
    async () => (await statusWith('another-manage-token')) === 200,
    'the new token to be accepted',
  );
  expect(await statusWith('the-first-manage-token')).toBe(401);

  writeFileSync(settings, `manage_token_file: ${token}\nlog_level: loud\n`);
  cluster.process(1).signal('SIGHUP');
  await waitUntil(() => /cannot reload.*log_level/s.test(cluster.process(1).log), 'a refusal in the log');
  expect(await statusWith('another-manage-token')).toBe(200);

  // This comes last: it cuts the node off from its peers, which have no token.
  const secret = 'a-cluster-token-for-one-node';
  writeFileSync(settings, `manage_token_file: ${token}\ncluster_token: ${secret}\n`);
  cluster.process(1).signal('SIGHUP');
  await waitUntil(
    async () => (await statusWith('no-token', peers)) === 401,
    'the cluster port to need a token',
  );
  expect(await statusWith(secret, peers)).toBe(200);
});

/** Sends requests one after another on a kept connection, until the server closes it because it will stop. */
export class LeavingClient {
  readonly name: string;
  answered = 0;
  /** Resolves to all statuses received. Rejects if a request got no answer. */
  readonly left: Promise<readonly number[]>;

  constructor(port: number, method: 'GET' | 'PUT', path: string) {
    this.name = `${method} ${path}`;
    this.left = this.#run(port, method, path);
    // The test awaits it only after the node has stopped.
    this.left.catch(() => undefined);
  }

  async #run(port: number, method: string, path: string): Promise<readonly number[]> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const statuses = new Set<number>();
    for (;;) {
      const answer = await new Promise<IncomingMessage>((resolve, reject) => {
        const sent = request({ host: '127.0.0.1', port, method, path, agent }, (incoming) => {
          incoming.resume().on('end', () => resolve(incoming));
        });
        sent.on('error', reject).end(method === 'PUT' ? `"${this.answered}"` : undefined);
      });
      statuses.add(answer.statusCode ?? 0);
      this.answered += 1;
      if (answer.headers.connection !== 'close') continue;
      agent.destroy();
      return [...statuses];
    }
  }
}
