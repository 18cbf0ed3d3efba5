import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Connections } from '../../src/api/ports/connections.ts';
import { listen } from '../../src/api/ports/listener.ts';
import { ListenError } from '../../src/api/ports/server-port.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import type { NodeConfig } from '../../src/config/node-config.ts';
import { type BoundPorts, NodePorts } from '../../src/daemon/node-ports.ts';
import { ClusterCredentials } from '../../src/peers/handshake/cluster-credentials.ts';

/** A configuration with free ports, except for the given ones. */
function config(given: Readonly<Record<string, number>> = {}): NodeConfig {
  const flags = ['listen', 'listen_manage', 'listen_cluster'].flatMap((setting) => [
    `--${setting}`,
    `127.0.0.1:${given[setting] ?? 0}`,
  ]);
  const outcome = loadConfig(flags, {});
  if (outcome.type === 'exit') throw new Error(outcome.output);
  return outcome.config;
}

const fail = (error: unknown): never => {
  throw error;
};

const open = (config: NodeConfig) => NodePorts.open(config, new ClusterCredentials(config), fail);

const ask = ({ metadata, manage, cluster }: BoundPorts) =>
  Promise.all(
    [metadata, manage, cluster].map(async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/self`).catch(({ cause }: Error) => cause);
      if (!(response instanceof Response)) return response;
      return [response.status, response.headers.get('retry-after'), await response.text()];
    }),
  );

test('until the node serves, the ports answer 503, and the metadata port refuses connections', async () => {
  const ports = await open(config());
  onTestFinished(() => ports.close());
  const refused = expect.objectContaining({ code: 'ECONNREFUSED' });
  const starting = [503, '1', 'this node is starting: try again in a moment\n'];
  expect(await ask(ports.bound)).toEqual([refused, starting, starting]);
  ports.serveCluster({
    handle: (_request, response) => void response.end('served'),
    handlePeer: () => fail(''),
  });
  expect(await ask(ports.bound)).toEqual([refused, starting, [200, null, 'served']]);
});

test.each(['listen', 'listen_manage', 'listen_cluster'] as const)(
  'when the port of --%s is in use, the other ports are closed again',
  async (setting) => {
    const limits = { headerTimeoutMs: 1000, requestTimeoutMs: 1000 };
    const address = { host: '127.0.0.1', port: 0 };
    const taken = await listen({
      setting,
      address,
      handler: () => undefined,
      connections: new Connections(9),
      limits,
    });
    onTestFinished(() => taken.close(0));
    const free = createServer().listen(0, '127.0.0.1');
    await once(free, 'listening');
    const { port } = free.address() as AddressInfo;
    free.close();
    const other = setting === 'listen_cluster' ? 'listen' : 'listen_cluster';
    const opening = open(config({ [setting]: taken.number, [other]: port }));
    await expect(opening).rejects.toThrow(ListenError);
    await expect(fetch(`http://127.0.0.1:${port}`)).rejects.toMatchObject({
      cause: { code: 'ECONNREFUSED' },
    });
  },
);
