import { createSocket } from 'node:dgram';
import { isIPv6, type Socket } from 'node:net';

/**
 * Calls `onLost` if the socket's local address has been removed from this machine, as at the end of an address change.
 * The kernel reports no error on such a connection, but delivers nothing. This function tries to bind the address,
 * because `os.networkInterfaces` needs a netlink socket, which the systemd unit forbids.
 */
export function checkSourceAddress({ localAddress }: Socket, onLost: () => void): void {
  if (localAddress === undefined) return;
  const probe = createSocket(isIPv6(localAddress) ? 'udp6' : 'udp4');
  probe.on('error', (error: NodeJS.ErrnoException) => {
    probe.close();
    if (error.code === 'EADDRNOTAVAIL') onLost();
  });
  probe.bind({ address: localAddress, port: 0, exclusive: true }, () => probe.close());
}
