import { networkNameOf } from '@metad/kv-store/internal/portable';
import type { ManagedNetwork, MetadError, MetadManageClient, NetworkSettings } from '@metad/metad-api/client';
import { plural, printable } from '../text.ts';

interface Session {
  readonly client: MetadManageClient;
  readonly signal: AbortSignal;
}

/** A new host that gets no boot files. */
export interface BareHost {
  readonly name: string;
  readonly addresses: readonly string[];
}

/**
 * Warns of new hosts without boot files in a network with `holdUnregistered`. In such a network, a booting VM waits
 * until its address has a host, and then continues at once. So boot files that follow in a second write come too late.
 * `remedy` says how to write the host and its files together.
 */
export async function warningsOfEmptyBoot(
  hosts: readonly BareHost[],
  remedy: string,
  session: Session,
): Promise<string[]> {
  if (hosts.every(({ addresses }) => addresses.length === 0)) return [];
  const networks = await readNetworksIfAllowed(session);
  const holding = new Set(networks.filter((one) => one.holdUnregistered).map(({ name }) => name));
  const [first, ...others] = hosts.filter(({ addresses }) =>
    addresses.some((address) => holding.has(networkNameOf(address))),
  );
  if (first === undefined) return [];
  return [
    printable(
      others.length === 0
        ? `${first.name} has no boot files, so a VM that was waiting to be registered will now boot without user-data; ${remedy}`
        : `${first.name} and ${plural(others.length, 'more host')} have no boot files, so a VM that was waiting to be registered will now boot without user-data; ${remedy}`,
    ),
  ];
}

/** The profiles that a network may give to the VMs that it enrolls. */
export function enrollmentProfilesOf({ enroll = [], enrollChoices = [] }: NetworkSettings = {}): string[] {
  return [...enroll, ...enrollChoices];
}

export async function readNetworksIfAllowed({ client, signal }: Session): Promise<ManagedNetwork[]> {
  const networks: ManagedNetwork[] = [];
  try {
    for await (const network of client.networks.list({ signal })) networks.push(network);
  } catch (error) {
    // A credential may allow the write without this list.
    if ((error as Partial<MetadError>).status !== 403) throw error;
  }
  return networks;
}
