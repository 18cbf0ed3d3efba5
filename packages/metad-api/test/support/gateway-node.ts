import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { fingerprintOf } from '../../src/vm/records/gateway-keys.ts';
import { listening } from './listening.ts';
import { ObservedNode } from './observed-nodes.ts';
import type { NodeParts } from './test-node.ts';

export const NIC = '52:54:00:00:00:13@red';

export function newGatewayKey(): { readonly publicKey: string; readonly fingerprint: string } {
  const { publicKey } = generateKeyPairSync('ed25519');
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  return { publicKey: pem, fingerprint: fingerprintOf(publicKey) };
}

interface Relayed {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** A node with the gateway `hv1` and the host `web`, which has `NIC`. The gateway's connections have no TLS here. */
export class GatewayNode extends ObservedNode {
  #port = 0;

  static async open(parts: NodeParts = {}): Promise<GatewayNode> {
    const node = new GatewayNode({}, parts);
    node.replica.now = Date.UTC(2030, 0);
    Object.assign(node.replica, { clusterTime: () => node.replica.now });
    const { publicKey, fingerprint } = newGatewayKey();
    await node.write('PUT', '/v1/gateways/hv1', { networks: ['red'], publicKey, expires: '1h' });
    await node.write('PUT', '/v1/hosts/web', { addresses: [], macs: [NIC], data: { name: 'web' } });
    const { server, port } = await listening(node.apps.metadataListener);
    server.prependListener('connection', (socket) => node.apps.admitGateway(socket, fingerprint));
    node.#port = port;
    return node;
  }

  /** Sends a request for `NIC`. Resolves when the head of the answer has arrived. */
  async begin(path: string, { method, headers, body }: Relayed = {}): Promise<IncomingMessage> {
    const all = { 'X-Metad-Gateway-Nic': NIC, ...headers };
    const sent = request({ host: '127.0.0.1', port: this.#port, path, method, headers: all, agent: false });
    sent.on('error', () => undefined).end(body);
    const [response] = await once(sent, 'response');
    return response;
  }

  /** Returns the status and the body, or `closed`. */
  async relay(path: string, relayed: Relayed = {}): Promise<string> {
    const response = await this.begin(path, relayed).catch(() => null);
    return response === null ? 'closed' : `${response.statusCode} ${await text(response)}`;
  }
}
