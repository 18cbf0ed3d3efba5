import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:net';
import { markHandled } from '@metad/kv-store/internal';
import { Connections } from '../api/ports/connections.ts';
import { listen } from '../api/ports/listener.ts';
import { answerStarting } from '../api/ports/refusals.ts';
import type { ServerPort } from '../api/ports/server-port.ts';
import { HttpThreadHandle } from '../api/worker/http-thread-handle.ts';
import type { HttpPorts, ReloadedSettings } from '../api/worker/messages.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { ClusterCredentials } from '../peers/handshake/cluster-credentials.ts';
import type { TcpTransport } from '../peers/tcp-transport.ts';
import { offersPeerProtocol } from '../peers/wire/protocol.ts';

export interface ClusterHandlers {
  readonly handle: RequestListener;
  readonly handlePeer: TcpTransport['handleUpgrade'];
}

/** The port numbers in use. They differ from the settings where a setting has port 0. */
export interface BoundPorts extends HttpPorts {
  /** 0 on an invited learner, which has no cluster port. */
  readonly cluster: number;
}

/**
 * The three ports of a node. They are tested before anything is written to disk: a start that fails because a port is in
 * use must leave no new cluster behind. Until `serveCluster` and `http.serve` are called, the metadata port refuses
 * connections, and the other two respond with 503 "starting".
 */
export class NodePorts {
  readonly http: HttpThreadHandle;
  /** 0 on an invited learner, which has no cluster port. */
  readonly clusterPort: number;
  /** Resolves when the HTTP thread has opened its ports. Rejects with a ListenError if one was taken in the meantime. */
  readonly bound: Promise<BoundPorts>;
  readonly connections: Connections;
  readonly #cluster: ServerPort | null;
  #handlers: ClusterHandlers | null = null;

  /**
   * Rejects with a ListenError when a port can't be opened; then the others are closed again. Does not wait for the HTTP
   * thread if its ports are free, so that the node opens its data and finds a leader while that thread loads its code.
   */
  static async open(
    config: NodeConfig,
    credentials: ClusterCredentials,
    onFault: (error: unknown) => void,
  ): Promise<NodePorts> {
    let ports: NodePorts | null = null;
    const handlers = () => (ports === null ? null : ports.#handlers);
    const connections = new Connections(config.limits.connections.cluster);
    const cluster =
      config.start.type === 'invited'
        ? null
        : await listen({
            setting: 'listen_cluster',
            connections,
            address: config.listenCluster,
            limits: config.limits,
            tls: credentials.server,
            handler: (request, response) => (handlers()?.handle ?? answerStarting)(request, response),
            upgrades: {
              accepts: (request) => handlers() !== null && offersPeerProtocol(request.headers.upgrade),
              take: (request, socket, head) => handlers()?.handlePeer(request, socket, head),
            },
          });
    const areFree = await areHttpPortsFree(config);
    ports = new NodePorts(cluster, new HttpThreadHandle({ config, onFault }), connections);
    try {
      // The HTTP thread explains why it cannot open a port.
      if (!areFree) await ports.bound;
      return ports;
    } catch (error) {
      await ports.close();
      throw error;
    }
  }

  private constructor(cluster: ServerPort | null, http: HttpThreadHandle, connections: Connections) {
    this.#cluster = cluster;
    this.http = http;
    this.connections = connections;
    this.clusterPort = cluster?.number ?? 0;
    this.bound = markHandled(http.listening().then((ports) => ({ ...ports, cluster: this.clusterPort })));
  }

  /** Applies the settings that can change while the node runs: certificates, tokens and the log level. */
  reload(settings: ReloadedSettings, credentials: ClusterCredentials): void {
    this.#cluster?.reload(credentials.server);
    this.http.reload(settings);
  }

  serveCluster(handlers: ClusterHandlers): void {
    this.#handlers = handlers;
  }

  /** Keeps serving, but closes each connection after its next response. */
  drain(): void {
    this.http.drain();
    this.#cluster?.drain();
  }

  /** Closes all ports after a failed start. */
  async close(): Promise<void> {
    await Promise.all([this.http.stop(), this.closeCluster(0)]);
  }

  /** Closes the cluster port. Open requests may take `graceMs` more. */
  async closeCluster(graceMs: number): Promise<void> {
    await this.#cluster?.close(graceMs);
  }
}

async function areHttpPortsFree({ listen, listenManage, networkListen = [] }: NodeConfig): Promise<boolean> {
  const servers = [listen, listenManage, ...networkListen.map(({ address }) => address)].map(
    ({ host, port }) =>
      createServer((socket) => socket.resetAndDestroy()).listen({ port, ...(host !== null && { host }) }),
  );
  const outcomes = await Promise.allSettled(servers.map((server) => once(server, 'listening')));
  for (const server of servers) server.close();
  return outcomes.every(({ status }) => status === 'fulfilled');
}
