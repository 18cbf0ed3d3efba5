import type { ContentCommand } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { storedGatewayKey } from '../../src/credentials/gateway-keys.ts';
import { addressOf } from '../../src/http/client-name.ts';
import { NIC_HEADER } from '../../src/http/gateway-protocol.ts';

// In tests, a request whose `client` is a MAC address arrives on the connection of this gateway.

export const GATEWAY_KEY = 'f'.repeat(64);

/** The command that lets the gateway ask for the NICs of these networks. */
export function addGateway(...networks: string[]): ContentCommand {
  const key = { fingerprint: GATEWAY_KEY, name: 'hv', networks, createdAt: 0, expiresAt: null };
  return { type: 'setSettings', settings: [storedGatewayKey(key)] };
}

export function nicHeaders(client: string): Record<string, string> {
  return { [NIC_HEADER]: `${addressOf(client)}@${networkNameOf(client)}` };
}
