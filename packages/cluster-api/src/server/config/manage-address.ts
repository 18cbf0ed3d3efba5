import {
  formatAddress,
  hostNameIn,
  isLoopback,
  isWildcard,
  parseAddress,
} from '../../common/values/address.ts';
import type { NodeConfig } from './node-config.ts';

type Addresses = Pick<NodeConfig, 'advertiseManage' | 'advertiseCluster' | 'listenManage' | 'tls'>;

/** For a port on all interfaces, the host is the name by which the other members know this node. '' if it has none. */
export function manageAddressOf({ listenManage, advertiseCluster }: Addresses, port: number): string {
  const host = isWildcard(listenManage) ? hostNameIn(advertiseCluster ?? '') : listenManage.host;
  return host ? formatAddress({ host, port }) : '';
}

/** Returns the `HOST:PORT` at which gateways look for this node, or ''. `port` is the one that the manage port has got. */
export function gatewayAddressOf(config: Addresses, port: number): string {
  const { advertiseManage, advertiseCluster, listenManage, tls } = config;
  if (tls.ports.manage.mode === 'off') return '';
  if (advertiseManage) return advertiseManage;
  const peerAddress = parseAddress(advertiseCluster ?? '');
  // A gateway would look for it on its own machine.
  if (isLoopback(listenManage) && peerAddress !== null && !isLoopback(peerAddress)) return '';
  return manageAddressOf(config, port);
}
