import type { ContentCommand } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { addressOf } from '../../src/core/http/client-name.ts';
import type { MetadApps } from '../../src/metad-apps.ts';
import { storedGatewayKey } from '../../src/vm/records/gateway-keys.ts';
import {
  NIC_HEADER,
  QUERY_HEADER,
  REPORT_HEADER,
  UUID_HEADER,
} from '../../src/vm/records/gateway-protocol.ts';
import { listening } from './listening.ts';

// In tests, a request whose `client` is a MAC address arrives on the connection of this gateway.

export const GATEWAY_KEY = 'f'.repeat(64);

/** The command that lets the gateway ask for the NICs of these networks. */
export function addGateway(...networks: string[]): ContentCommand {
  const key = { fingerprint: GATEWAY_KEY, name: 'hv', networks, createdAt: 0, expiresAt: null };
  return { type: 'setSettings', settings: [storedGatewayKey(key)] };
}

export function nicHeaders(client: string): Record<string, string> {
  return { [NIC_HEADER]: `${addressOf(client)}@${networkNameOf(client)}`, [UUID_HEADER]: VM_UUID };
}

export const VM_UUID = '7c9e6679-7425-40de-944b-e07fc1f90ae7';

/** A VM as the guide makes it, in the form of a gateway's report. */
export function guideVm(nic: string, more: object = {}): object {
  const vm = {
    nic,
    name: 'vm',
    uuid: VM_UUID,
    smbios: { product: 'OpenStack Nova' } as object | undefined,
    ...more,
  };
  return { ...vm, smbios: vm.smbios && { assetTag: '', noCloud: false, ...vm.smbios } };
}

/** The report of a gateway without VMs and problems. */
export const HEALTHY = {
  vms: [],
  unserved: [],
  release: '0.7.0',
  guard: true,
  authorities: ['c'.repeat(64)],
  warnings: [],
  unreachable: [],
  otherClusters: [],
};

/** The gateway's own requests to one node. */
export async function connectGateway(apps: MetadApps, key = GATEWAY_KEY) {
  const { server, port } = await listening(apps.metadataListener);
  server.prependListener('connection', (socket) => apps.admitGateway(socket, key));
  const send = (query: string, digest: string, init: RequestInit = {}) =>
    fetch(`http://127.0.0.1:${port}/`, {
      ...init,
      headers: { [QUERY_HEADER]: query, [REPORT_HEADER]: digest },
    });
  return {
    /** Returns the status of the answer. */
    report: async (vms: unknown, digest = 'a') =>
      (await send('vms', digest, { method: 'POST', body: JSON.stringify({ ...HEALTHY, vms }) })).status,
    /** Passes on a guest's boot report. Returns the status of the answer. */
    phoneHome: async (nic: string, query: string, body: string) => {
      const url = `http://127.0.0.1:${port}/phone-home${query}`;
      return (await fetch(url, { method: 'POST', headers: nicHeaders(nic), body })).status;
    },
    /** Returns whether the node asks for the report. */
    probe: async (digest = 'a') => 'wantsVms' in ((await (await send('status', digest)).json()) as object),
  };
}
