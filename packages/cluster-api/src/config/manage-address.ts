import { formatAddress, hostNameIn, isLoopback, isWildcard, parseAddress } from '../user-input/address.ts';
import type { NodeConfig } from './node-config.ts';

type Addresses = Pick<NodeConfig, 'advertiseManage' | 'advertiseCluster' | 'listenManage' | 'tls'>;

/**
 * Returns the `HOST:PORT` of the manage port. If that listens on all interfaces, the host is taken from
 * `advertiseCluster`; without that, the result is ''.
 */
export function manageAddressOf({ listenManage, advertiseCluster }: Addresses, port: number): string {
  const host = isWildcard(listenManage) ? hostNameIn(advertiseCluster ?? '') : listenManage.host;
  return host ? formatAddress({ host, port }) : '';
}

/**
 * Returns the `HOST:PORT` at which gateways reach this node, or '' if they can't. `port` is the number that the manage
 * port really listens on, which differs from the setting if that is 0.
 */
export function gatewayAddressOf(config: Addresses, port: number): string {
  const { advertiseManage, advertiseCluster, listenManage, tls } = config;
  if (tls.ports.manage.mode === 'off') return '';
  if (advertiseManage) return advertiseManage;
  const peerAddress = parseAddress(advertiseCluster ?? '');
  // The cluster spans machines, but the manage port is on loopback. With that address, a gateway on another machine
  // would dial itself.
  if (isLoopback(listenManage) && peerAddress !== null && !isLoopback(peerAddress)) return '';
  return manageAddressOf(config, port);
}
