import { once } from 'node:events';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { PeerNetwork } from '../../faults/causes/peer-network.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle, NETWORKS_EXAMPLE, startProxy } from '../../harness/example-proxy.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const ALL = [...EXAMPLES, NETWORKS_EXAMPLE];
const GUEST = '127.0.1.1';
const LEARNER = 2;
const USER_DATA = '/openstack/latest/user_data';

async function write(method: string, path: string, body?: object): Promise<void> {
  await waitUntil(
    async () => (await cluster.manage(1, method, path, body)).status === 200,
    `${method} ${path}`,
  );
}

const addHost = (name: string) =>
  write('PUT', `/v1/hosts/${name}`, { addresses: [GUEST, `${GUEST}@red`], cloudInit: { 'user-data': name } });

/** A guest behind its own proxy. Its reads share one kept-alive connection. */
async function startGuest(example: (typeof ALL)[number]) {
  const { port, stop } = await startProxy(example, cluster);
  const agent = new http.Agent({ keepAlive: true });
  onTestFinished(() => {
    agent.destroy();
    return stop();
  });
  const get = async (headers = {}): Promise<http.IncomingMessage> => {
    const request = http.get({
      host: '127.0.0.1',
      port,
      path: USER_DATA,
      localAddress: GUEST,
      agent,
      headers,
    });
    // The proxy may reset a stream.
    request.on('error', () => request.destroy());
    return (await once(request, 'response'))[0];
  };
  /** Enough reads in a row to reach each node. */
  const readsOnly = (expected: string) =>
    waitUntil(async () => {
      for (let count = 0; count < 12; count += 1) {
        const response = await get();
        expect(`${await text(response)}${response.headers['x-metad-stale'] ? ', stale' : ''}`).toBe(expected);
      }
      return true;
    }, `only "${expected}" through ${example.file}`);
  /** Opens a stream on each node. nginx leaves it to the node to end them, which takes a heartbeat. */
  const openStreams = () =>
    Array.from({ length: example.program === 'haproxy' ? 3 : 0 }, () => get({ Accept: 'text/event-stream' }));
  return { get, readsOnly, openStreams };
}

test(
  'the proxies avoid a cut-off learner that knows only the previous owner of an address, which refuses them unless it has serve-stale',
  skipFor(ALL.map(findObstacle).find((obstacle) => obstacle !== null) ?? null),
  async () => {
    const network = new PeerNetwork();
    onTestFinished(() => network.close());
    const timing = ['--heartbeat_interval', '50ms', '--election_timeout', '400ms'];
    const ports = await cluster.ports(2);
    for (const [index, port] of ports.entries()) {
      const flags = ['--advertise_cluster', `127.0.0.1:${port}`, '--trusted_proxies', '127.0.0.1', ...timing];
      const node = await cluster.add(index + 1, ...flags);
      await network.route(node.id, port, node.ports.cluster);
    }
    await cluster.start(1);
    await cluster.start(LEARNER, '--join', cluster.node(1).addr);
    await write('PUT', '/v1/networks/red', { proxies: ['127.0.0.1'] });
    await addHost('old');
    await cluster.converged();
    expect((await cluster.metrics(LEARNER)).Ok.state).toBe('Learner');
    const guests = await Promise.all(ALL.map(startGuest));
    for (const guest of guests) await guest.readsOnly('old');
    const streams = await waitUntil(
      () => Promise.all(guests.flatMap((guest) => guest.openStreams())),
      'streams',
    );
    for (const stream of streams) stream.resume();

    network.part([1], [LEARNER]);
    await write('DELETE', '/v1/hosts/old');
    await addHost('new');
    await waitUntil(
      async () => (await cluster.manage(LEARNER, 'GET', '/current')).status === 503,
      'a stale learner',
    );
    expect((await cluster.manage(LEARNER, 'GET', '/metrics')).text).toMatch(/^metad_stale 1$/m);
    for (const guest of guests) await guest.readsOnly('new');
    await waitUntil(() => streams.every(({ closed }) => closed), "the end of the old owner's streams");

    await cluster.kill9(1);
    // Enough reads to reach each node. A proxy may close the connection when it notices the kill.
    for (const guest of guests)
      for (let count = 0; count < 3; count += 1) {
        const response = await guest.get().catch(() => null);
        expect(response?.resume().statusCode ?? 503).toBeGreaterThan(501);
      }
    cluster.serveStale(LEARNER);
    for (const guest of guests) await guest.readsOnly('old, stale');
    for (const guest of guests)
      expect(await text(await guest.get({ 'User-Agent': 'Cloud-Init/22.4.2' }))).toBe('old');
    for (const guest of guests)
      expect((await guest.get({ 'X-Metad-Stale': 'refuse' })).statusCode).toBeGreaterThan(501);
  },
);
