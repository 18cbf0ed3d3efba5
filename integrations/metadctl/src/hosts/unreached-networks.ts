import { DEFAULT_NETWORK, isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/**
 * At most this many addresses are checked, because each takes a request. One IP or MAC address stands for all of its
 * kind in its network.
 */
const MAX_CHECKED = 16;

/**
 * Returns the new addresses of a host that must be reachable. An IP address beside a MAC address need not be: it may be
 * there only for `local-ipv4`. The metadata port serves every IP address of the default network.
 */
export function addressesToReach(added: readonly string[], all: readonly string[]): string[] {
  const exempt = [DEFAULT_NETWORK, ...all.filter(isMacClient).map(networkNameOf)];
  return added.filter((address) => isMacClient(address) || !exempt.includes(networkNameOf(address)));
}

/**
 * Warns of each network in which no request can come from these addresses, often because its name is misspelled. The node
 * decides, as for `explain`. It is only a warning, because another node may have a listener for the network.
 */
export async function warningsOfUnreached(
  addresses: readonly string[],
  session: ManageSession,
): Promise<string[]> {
  const groups = Map.groupBy(addresses, (one) => `${isMacClient(one)} ${networkNameOf(one)}`);
  const warnings: string[] = [];
  for (const [ip = ''] of [...groups.values()].slice(0, MAX_CHECKED)) {
    if (!(await isUnreached(ip, session))) continue;
    const network = networkNameOf(ip);
    warnings.push(
      printable(
        isMacClient(ip)
          ? `no gateway serves the network ${network}, so ${ip} gets no metadata yet; ${adviceFor(network)}`
          : `no proxy or listener serves the network ${network}, so ${ip} gets no metadata yet; check the network name, or give the network a trusted proxy (metadctl network set --add-proxies) or its own listener on the nodes`,
      ),
    );
  }
  return warnings;
}

/** Warns of a network that no gateway serves. Any MAC address stands for all. */
export async function warningsOfNoGateway(network: string, session: ManageSession): Promise<string[]> {
  if (!(await isUnreached(`02:00:00:00:00:00@${network}`, session))) return [];
  return [`no gateway serves the network ${network}; ${adviceFor(network)}`];
}

function adviceFor(network: string): string {
  return `check the network name, or pass --network ${network}=BRIDGE to metadctl gateway assign or gateway add`;
}

async function isUnreached(ip: string, { client, signal }: ManageSession): Promise<boolean> {
  // This path shows no data, so the response is cheap.
  const { refusals } = await client.explain({ ip, path: '/favicon.ico', limit: 1 }, { signal });
  return refusals.some(({ cause, certain }) => cause === 'network' && certain);
}
