import type { RequestListener } from 'node:http';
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
 * The three ports of a node. They open before anything is written to disk: a start that fails because a port is in use
 * must leave no new cluster behind. Until `serveCluster` and `http.serve` are called, the metadata port refuses
 * connections, and the other two respond with 503 "starting".
 */
export class NodePorts {
  readonly http: HttpThreadHandle;
  readonly bound: BoundPorts;
  readonly connections: Connections;
  readonly #cluster: ServerPort | null;
  #handlers: ClusterHandlers | null = null;

  /** Rejects with a ListenError when a port can't be opened; then the others are closed again. */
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
    const http = new HttpThreadHandle({ config, onFault });
    try {
      const { metadata, manage } = await http.listening();
      ports = new NodePorts(cluster, http, connections, { metadata, manage, cluster: cluster?.number ?? 0 });
      return ports;
    } catch (error) {
      await Promise.all([http.stop(), cluster?.close(0)]);
      throw error;
    }
  }

  private constructor(
    cluster: ServerPort | null,
    http: HttpThreadHandle,
    connections: Connections,
    bound: BoundPorts,
  ) {
    this.#cluster = cluster;
    this.http = http;
    this.connections = connections;
    this.bound = bound;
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

  /** Closes all ports at the same time. */
  /** Closes all ports after a failed start. */
  async close(): Promise<void> {
    await Promise.all([this.http.stop(), this.closeCluster(0)]);
  }

  /** Closes the cluster port. Open requests may take `graceMs` more. */
  async closeCluster(graceMs: number): Promise<void> {
    await this.#cluster?.close(graceMs);
  }
}
