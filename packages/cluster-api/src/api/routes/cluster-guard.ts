import type { Socket } from 'node:net';
import { createGuard, type GuardOptions, type PortOptions, type Problem } from '@metad/metad-api/internal';
import { servesOnlyLocalClients } from '../../config/exposures.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { isLoopback } from '../../user-input/address.ts';

export type AccessSettings = Pick<NodeConfig, 'manageTokens' | 'listenCluster' | 'insecure' | 'tls'>;

/** The route on which members read each other's status. */
export const STATUS_PATH = '/metrics';

const UNENCRYPTED: Problem = {
  reason: 'forbidden',
  message:
    'the cluster port has no certificate, so it refuses clients on other machines, whose tokens and data would not be encrypted; ' +
    'set tls_cert, tls_key and tls_ca on the node and use https://, or send the request from the machine of the node',
};

/**
 * Returns the guard of the cluster port. Without a cluster token, clients need the manage token, because both ports
 * allow everything. The status then stays open, because members have no token to send.
 */
export function createClusterGuard(
  options: Omit<GuardOptions, 'port'>,
  settings: () => AccessSettings,
): PortOptions['guard'] {
  const byClusterToken = createGuard({ ...options, port: 'cluster' });
  const byManageToken = createGuard({ ...options, port: 'manage', tokens: () => settings().manageTokens });
  return (request) => {
    const { socket, target } = request;
    if (socket !== null && servesOnlyLocalClients(settings()) && isPlainAndRemote(socket)) return UNENCRYPTED;
    const sender = byClusterToken(request);
    if (options.tokens().length > 0 || settings().manageTokens.length === 0) return sender;
    return target === STATUS_PATH && !('reason' in sender) ? sender : byManageToken(request);
  };
}

/** Members pass this check, because they encrypt their requests with a key that is derived from the cluster token. */
function isPlainAndRemote(socket: Socket): boolean {
  const { remoteAddress: host = null, localAddress } = socket;
  return !('encrypted' in socket) && host !== localAddress && !isLoopback({ host, port: 0 });
}
