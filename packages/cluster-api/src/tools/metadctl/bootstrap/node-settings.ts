import { isIP } from 'node:net';
import { formatAddress } from '../../../common/values/address.ts';
import type { RecordedNode } from '../setup/cluster-record.ts';

// The paths, ports and settings of a node that `init` makes.

export const SETTINGS_DIR = '/etc/metad';
export const DATA_DIR = '/var/lib/metad';
const MANAGE_PORT = 9611;
const CLUSTER_PORT = 21_001;

export function endpointOf({ address }: Pick<RecordedNode, 'address'>): string {
  return `https://${formatAddress({ host: address, port: MANAGE_PORT })}`;
}

export function clusterAddressOf({ address }: RecordedNode): string {
  return formatAddress({ host: address, port: CLUSTER_PORT });
}

/** The text of metad.yaml. Without `founders`, the node waits to be added. */
export function settingsOf(node: RecordedNode, founders: readonly RecordedNode[] | null): string {
  // Debian resolves a machine's own name to 127.0.1.1, so a node with a name listens on all addresses.
  const host = isIP(node.address) === 0 ? null : node.address;
  const settings = {
    id: node.id,
    ...(founders === null
      ? { standby: true }
      : { initial_cluster: founders.map((one) => `${one.id}=${clusterAddressOf(one)}`).join() }),
    data_dir: DATA_DIR,
    listen_cluster: `"${formatAddress({ host, port: CLUSTER_PORT })}"`,
    ...(host === null && { advertise_cluster: clusterAddressOf(node) }),
    listen_manage: `"${formatAddress({ host, port: MANAGE_PORT })}"`,
    cluster_token_file: `${SETTINGS_DIR}/cluster-token`,
    manage_token_file: `${SETTINGS_DIR}/manage-token`,
    tls_cert: `${SETTINGS_DIR}/node-${node.id}.crt`,
    tls_key: `${SETTINGS_DIR}/node-${node.id}.key`,
    tls_ca: `${SETTINGS_DIR}/ca.crt`,
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name}: ${value}\n`);
  return `# Settings of this node. \`metad --help\` lists all of them.\n${lines.join('')}`;
}
