import type { Version } from '../../commands/version.ts';
import type { HostEdits } from './host-edits.ts';

/**
 * Creates the hosts of the existing mappings when the cluster reaches `HOSTS_LEVEL`: a key `node` that points to
 * `/nodes/NAME` creates the host NAME. Returns whether any host was created.
 */
export function createMappedHosts(
  hosts: HostEdits,
  all: readonly string[],
  { version, clientsAtOnce }: { readonly version: Version; readonly clientsAtOnce: number },
): boolean {
  let hasAny = false;
  for (let at = 0; at < all.length; at += clientsAtOnce) {
    const clients = all.slice(at, at + clientsAtOnce);
    hosts.follow(clients);
    hasAny = hosts.finish(clients, { version, prior: null }) !== null || hasAny;
  }
  return hasAny;
}
