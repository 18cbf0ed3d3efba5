import { formatAddress, isLoopback } from '../user-input/address.ts';
import type { NodeConfig } from './node-config.ts';

/** A gap in the security settings, such as a port without a token or without TLS. The node still runs, and warns. */
export interface Exposure {
  readonly fault: string;
  readonly remedy: string;
}

/** The ports that allow writes, and therefore need a token and TLS. */
export const GUARDED_PORTS = ['cluster', 'manage'] as const;
export type GuardedPort = (typeof GUARDED_PORTS)[number];

type PortSettings = Pick<
  NodeConfig,
  'listenCluster' | 'listenManage' | 'clusterTokens' | 'manageTokens' | 'tls' | 'insecure'
>;

interface ExposureOptions {
  /**
   * Whether the cluster has a credential. Once one exists, a port without a token refuses anonymous clients.
   * Credentials are in the replicated state, so only a running node knows this.
   */
  readonly hasCredentials?: boolean;
  /** Whether the cluster has other members. */
  readonly hasPeers?: boolean;
  readonly ports?: readonly GuardedPort[];
}

/**
 * Returns the exposures of the cluster and the manage port. A node on loopback without any token or credential has
 * none.
 */
export function findExposures(
  config: PortSettings,
  { hasCredentials = false, hasPeers = false, ports = GUARDED_PORTS }: ExposureOptions = {},
): Exposure[] {
  const isClosedToMembers = hasCredentials && hasPeers && config.clusterTokens.length === 0;
  return ports
    .flatMap((port) => [findPlainHttp(config, port), hasCredentials ? null : findMissingToken(config, port)])
    .concat(isClosedToMembers ? [CLOSED_TO_MEMBERS] : [])
    .filter((exposure) => exposure !== null);
}

const CLOSED_TO_MEMBERS: Exposure = {
  fault:
    "the cluster has credentials from metadctl token create but no cluster token, so members can't read each other's status, and no node can join",
  remedy: 'set cluster_token_file on all nodes',
};

const LISTEN = { cluster: 'listenCluster', manage: 'listenManage' } as const;
const CERTIFICATE_SETTINGS = { cluster: 'tls_cert, tls_key and tls_ca', manage: 'tls_cert and tls_key' };

/** Whether the cluster port refuses unencrypted requests from other machines, because it has no certificate. */
export function servesOnlyLocalClients({
  listenCluster,
  insecure,
  tls,
}: Pick<NodeConfig, 'listenCluster' | 'insecure' | 'tls'>): boolean {
  return !insecure && tls.ports.cluster.certificate === null && !isLoopback(listenCluster);
}

function findPlainHttp(config: PortSettings, port: GuardedPort): Exposure | null {
  const address = config[LISTEN[port]];
  const { mode, certificate } = config.tls.ports[port];
  if (isLoopback(address) || mode === 'only') return null;
  if (port === 'cluster' && servesOnlyLocalClients(config)) return null;
  const only = `tls_${port} to "only"`;
  return {
    fault:
      `the ${port} port (${formatAddress(address)}) serves writes and backups to other machines over plain HTTP, ` +
      'where tokens and data are not encrypted',
    remedy: certificate === null ? `set ${CERTIFICATE_SETTINGS[port]}, and ${only}` : `set ${only}`,
  };
}

/** Reports a port without a token. On loopback, it does so only if the other port has a token. */
function findMissingToken(config: PortSettings, port: GuardedPort): Exposure | null {
  if (config[`${port}Tokens`].length > 0) return null;
  const address = config[LISTEN[port]];
  const hasOtherToken = config.clusterTokens.length + config.manageTokens.length > 0;
  if (isLoopback(address) && !hasOtherToken) return null;
  const who = isLoopback(address) ? 'every user of this machine' : 'anybody who can reach the port';
  const risk =
    port === 'cluster' && hasOtherToken
      ? `its clients need the manage token, but ${who} can read the status and pose as a member`
      : `unless the cluster has a credential from metadctl token create, ${who} can change data and membership`;
  return {
    fault: `the ${port} port (${formatAddress(address)}) has no token: ${risk}`,
    remedy: `set ${port}_token_file`,
  };
}
