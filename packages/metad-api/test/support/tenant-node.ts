import { createHmac } from 'node:crypto';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { onTestFinished } from 'vitest';
import { type Sent, settle, TestNode } from './test-node.ts';

export const ADDRESS = '10.0.0.5';
export const PROXY = '192.0.2.1';
export const SECRET_PATH = '/self/node/secret';
export const NEUTRON_SECRET = 'shared-with-neutron';

/** A node with hosts. The secret of each host is its name. */
export class TenantNode extends TestNode {
  constructor(...args: ConstructorParameters<typeof TestNode>) {
    super(...args);
    this.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
    // Work that is scheduled must end before the state is closed.
    onTestFinished(() => {
      this.apps.stop();
      return settle();
    });
  }

  register(name: string, address: string, more: object = {}): Promise<number> {
    return this.write('PUT', `/v1/hosts/${name}`, { addresses: [address], data: { secret: name }, ...more });
  }

  /** The secret that a request gets, or the status of its refusal. */
  async secret(sent: Sent, query = ''): Promise<string | number> {
    const response = await this.metadata(SECRET_PATH + query, sent);
    return response.ok ? response.text() : response.status;
  }

  askToken(sent: Sent): Promise<Response> {
    const headers = { ...sent.headers, 'x-metad-token-ttl-seconds': '3600' };
    return this.metadata('/latest/api/token', { ...sent, method: 'PUT', headers });
  }

  /** The request `sent`, with a new token of `owner`. */
  async withToken(sent: Sent, owner = sent): Promise<Sent> {
    const token = await (await this.askToken(owner)).text();
    return { ...sent, headers: { ...sent.headers, 'x-metad-token': token } };
  }
}

export function viaProxy(network: string, forwardedFor = ADDRESS, client = PROXY): Sent {
  return { client, headers: { 'x-metad-network': network, 'x-forwarded-for': forwardedFor } };
}

export function viaNeutron(id: string, more: Record<string, string> = {}, secret = NEUTRON_SECRET): Sent {
  const signature = createHmac('sha256', secret).update(id).digest('hex');
  const headers = { 'x-forwarded-for': ADDRESS, 'x-instance-id': id, 'x-instance-id-signature': signature };
  return { client: PROXY, headers: { ...headers, 'x-tenant-id': 'shop', ...more } };
}
