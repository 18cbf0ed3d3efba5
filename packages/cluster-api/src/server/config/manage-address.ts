import { formatAddress, isLoopback, isWildcard, parseAddress } from '../../common/values/address.ts';
import type { NodeConfig } from './node-config.ts';

/**
 * Returns the `HOST:PORT` at which gateways look for this node, or '' if it has none for them. `port` is the one that the
 * manage port has got.
 */
export function gatewayAddressOf(
  config: Pick<NodeConfig, 'advertiseManage' | 'advertiseCluster' | 'listenManage' | 'tls'>,
  port: number,
): string {
  const { advertiseManage, advertiseCluster, listenManage, tls } = config;
  if (tls.ports.manage.mode === 'off') return '';
  if (advertiseManage) return advertiseManage;
  const peerAddress = parseAddress(advertiseCluster ?? '');
  // A gateway would look for it on its own machine.
  if (isLoopback(listenManage) && peerAddress !== null && !isLoopback(peerAddress)) return '';
  const host = isWildcard(listenManage) ? peerAddress?.host : listenManage.host;
  return host ? formatAddress({ host, port }) : '';
}
