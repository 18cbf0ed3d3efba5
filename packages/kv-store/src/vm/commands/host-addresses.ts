import { isMacClient } from '../../commands/mac-address.ts';

/** The canonical clients of a host by their kind, under the names that the manage API gives them. */
export interface AddressesByKind {
  readonly addresses: readonly string[];
  readonly macs: readonly string[];
}

export function byKind(clients: readonly string[]): AddressesByKind {
  return { addresses: clients.filter((one) => !isMacClient(one)), macs: clients.filter(isMacClient) };
}

/**
 * Puts clients into the order of `HostRecord.addresses`: the IP addresses first. A host shows the mapping and rules of
 * its first address, and that address must be visible to a program that reads only `addresses`.
 */
export function inHostOrder(clients: readonly string[]): readonly string[] {
  const { addresses, macs } = byKind(clients);
  return [...addresses, ...macs];
}

/** All clients of a host as the manage API shows it: its IP addresses, then its MAC addresses. */
export function allAddressesOf(host: {
  readonly addresses: readonly string[];
  readonly macs?: readonly string[] | undefined;
}): readonly string[] {
  return host.macs === undefined ? host.addresses : [...host.addresses, ...host.macs];
}

/** The members `addresses` and `macs` of a host's document. An empty `macs` is left out. */
export function addressMembers(clients: readonly string[]): {
  readonly addresses: readonly string[];
  readonly macs?: readonly string[];
} {
  const { addresses, macs } = byKind(clients);
  return macs.length === 0 ? { addresses } : { addresses, macs };
}
