import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { sharedKeyOf } from '../../../packages/cluster-api/src/tls/shared-key.ts';
import { authority, leaf } from '../../../packages/cluster-api/test/support/own-authority.ts';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { SecretFiles, type Secrets } from '../../harness/secret-files.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const [OLD, NEW] = ['0a'.repeat(32), '1b'.repeat(32)];
const [oldRoot, newRoot] = [await authority('old root'), await authority('new root')];
const [oldIssuer, newIssuer] = [
  await authority('old issuer', oldRoot),
  await authority('new issuer', newRoot),
];
const BOTH = oldRoot.pem + newRoot.pem;
/** Short, so that one of six writers nearly always has a write under way. */
const WRITE_PAUSE_MS = 20;

function open(options: ConnectionOptions): TLSSocket {
  const socket = connect({ host: '127.0.0.1', ca: BOTH, ...options });
  socket.on('error', () => socket.destroy());
  onTestFinished(() => void socket.destroy());
  return socket.resume();
}

/** Sends a request that needs a credential. The answer to HEAD is one chunk. */
function statusOn(socket: Socket): Promise<number | 'closed'> {
  return new Promise((resolve) => {
    if (socket.destroyed) resolve('closed');
    socket.once('close', () => resolve('closed'));
    socket.once('data', (chunk) => resolve(Number(String(chunk).split(' ')[1])));
    socket.write('HEAD /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n');
  });
}

/** The limit is below the time after which a node closes idle connections. */
function whenClosed(...sockets: Socket[]): Promise<true> {
  return waitUntil(() => sockets.every(({ destroyed }) => destroyed), 'closed connections', 20_000);
}

describe('clients', () => {
  const cluster = useCluster();
  const files = new SecretFiles(cluster);

  let ports: readonly number[];

  beforeAll(async () => {
    const secrets = {
      ...(await leaf('node:1', newIssuer)).files,
      ca: BOTH,
      token: `${OLD}\n${NEW}`,
      manageToken: NEW,
    };
    const node = await cluster.add(1, ...files.write(1, secrets), '--tls_manage', 'both');
    await cluster.start(1);
    const body = JSON.stringify({ certificate: true, scopes: { metrics: true } });
    const headers = { Authorization: `Bearer ${NEW}` };
    await send({ port: node.ports.manage, method: 'PUT', path: '/v1/credentials/ops', headers, body });
    ports = [node.ports.manage, node.ports.cluster];
  });

  /** On each port: a connection, one that resumes its session, and one that stops in the middle of its handshake. */
  async function connectThreeWays(own: ConnectionOptions) {
    const all = ports.map(async (port) => {
      const first = open({ port, ...own });
      const [session] = await once(first, 'session');
      const resumed = open({ port, session });
      expect([await statusOn(first), await statusOn(resumed), resumed.isSessionReused()]).toEqual([
        200,
        200,
        true,
      ]);
      const [tcp, held] = [connectTcp(port, '127.0.0.1'), new PassThrough()];
      const late = open({ ...own, socket: Duplex.from({ readable: held, writable: tcp } as never) });
      await once(tcp, 'readable');
      const finish = () => {
        tcp.pipe(held);
        return statusOn(late);
      };
      return { sockets: [first, resumed], finish, resume: () => statusOn(open({ port, session })) };
    });
    return await Promise.all(all);
  }

  test('lose their connections, sessions and handshakes with their authority, and others keep them', async () => {
    const withdrawn = await connectThreeWays((await leaf('client:ops', oldIssuer)).files);
    const kept = await connectThreeWays((await leaf('client:ops', newIssuer)).files);
    await files.reload(1, { ca: newRoot.pem });
    for (const { sockets, finish, resume } of withdrawn) {
      await whenClosed(...sockets);
      expect([await finish(), await resume()]).toEqual([401, 401]);
    }
    for (const { sockets, finish } of kept)
      expect(await Promise.all([...sockets.map(statusOn), finish()])).toEqual([200, 200, 200]);
  });

  test('lose their connections when a certificate of their chain expires', async () => {
    const own = (await leaf('client:ops', await authority('brief', newRoot, { endsInMs: 4000 }))).files;
    const sockets = ports.map((port) => open({ port, ...own }));
    expect(await Promise.all(sockets.map(statusOn))).toEqual([200, 200]);
    await whenClosed(...sockets);
  });

  test('lose a connection whose key comes from a removed token', async () => {
    const [, port = 0] = ports;
    const openWith = (token: string): TLSSocket => {
      const { name: identity, key: psk } = sharedKeyOf(token);
      return open({
        port,
        ciphers: 'TLS_AES_128_GCM_SHA256',
        rejectUnauthorized: false,
        pskCallback: () => ({ identity, psk }),
      });
    };
    const [withdrawn, kept] = [openWith(OLD), openWith(NEW)];
    expect([await statusOn(withdrawn), await statusOn(kept)]).toEqual([401, 401]);
    await files.reload(1, { token: NEW });
    await whenClosed(withdrawn);
    expect(await statusOn(kept)).toBe(401);
  });
});

/** The files at the start, and the three steps of a rotation. */
const ROTATIONS: Record<string, (id: number) => Promise<readonly Secrets[]>> = {
  token: async () => [OLD, `${OLD}\n${NEW}`, `${NEW}\n${OLD}`, NEW].map((token) => ({ token })),
  authority: async (id) => [
    { ...(await leaf(`node:${id}`, oldIssuer)).files, ca: oldRoot.pem },
    { ca: BOTH },
    (await leaf(`node:${id}`, newIssuer)).files,
    { ca: newRoot.pem },
  ],
};

describe.for(Object.entries(ROTATIONS))('a new %s', ([name, stepsOf]) => {
  const cluster = useCluster();
  const files = new SecretFiles(cluster);
  const step = async (id: number, number: number): Promise<Secrets> => (await stepsOf(id))[number] ?? {};
  const logOf = (id: number): string => cluster.process(id).log;

  test('fails no write when it is planned', async () => {
    for (const id of [1, 2, 3]) await cluster.add(id, ...files.write(id, await step(id, 0)));
    await cluster.form(3, ...(name === 'authority' ? ['--tls_manage', 'off'] : []));
    const statuses = new Set<number>();
    let isDone = false;
    const writers = [...cluster.ids, ...cluster.ids].map(async (id) => {
      while (!isDone) {
        statuses.add((await cluster.manage(id, 'PUT', '/v1/data/load', Math.random())).status);
        await sleep(WRITE_PAUSE_MS);
      }
    });
    const take = (number: number, ids: readonly number[]) =>
      Promise.all(ids.map(async (id) => files.reload(id, await step(id, number))));
    await take(1, cluster.ids);
    // Two nodes renew their links at the same time, and one alone.
    await take(2, [1, 2]);
    await take(2, [3]);
    await take(3, cluster.ids);
    isDone = true;
    await Promise.all(writers);
    expect([...statuses]).toEqual([200]);
    expect(cluster.ids.map(logOf).join('')).not.toContain('no longer trusted');
  });

  test('cuts off a peer that does not have it, in both directions', async () => {
    await Promise.all([1, 2].map(async (id) => files.reload(id, await step(id, 0))));
    await waitUntil(
      async () => (await cluster.manage(1, 'PUT', '/v1/data/secret', 'x')).status === 200,
      'a write',
    );
    // If node 3 was the leader, it still appends writes until it steps down, and their outcome is unknown.
    await waitUntil(
      async () => (await cluster.manage(3, 'GET', '/ready')).text.includes('no leader is known'),
      'node 3 to miss its leader',
    );
    expect((await cluster.manage(3, 'PUT', '/v1/data/other', 'x')).status).toBe(503);
    expect(await cluster.version(3)).toBeLessThan(await cluster.version(1));
    for (const direction of ['dialled', 'accepted'])
      await expect
        .poll(() => logOf(1))
        .toContain(`"peer":3,"type":"linkDistrusted","direction":"${direction}"`);
    await files.reload(3, await step(3, 0));
    await waitUntil(async () => (await cluster.manage(3, 'GET', '/v1/data/secret')).status === 200, 'node 3');
  });

  test('leaves no log line with the key "node" twice', async () => {
    await cluster.kill9(2);
    await waitUntil(() => logOf(1).includes("node 2 can't be reached"), 'a line about a peer');
    expect(cluster.ids.map(logOf).join('')).not.toMatch(/"node":.*"node":/);
  });
});
