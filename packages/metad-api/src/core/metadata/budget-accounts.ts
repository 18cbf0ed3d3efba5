import { networkNameOf } from '@metad/kv-store/internal';
import type { BudgetAccountOf } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { addressOf, inNetwork } from '../http/client-name.ts';
import { subnetOf } from '../http/ip-address.ts';
import type { AddressCallers } from '../view/caller.ts';
import type { Client } from '../view/client.ts';
import type { Clients } from '../view/clients.ts';

/** Finds the budget account that a request or a connection of the metadata port is charged to. */
export interface BudgetAccounts {
  /** The account of the client that sent a request. Behind a trusted proxy, the client is charged and not the proxy. */
  readonly ofRequest: BudgetAccountOf;
  /** The account of the peer of a connection: a client or a proxy. `network` is set for the listener of one network. */
  readonly ofConnection: (peerAddress: string, network?: string) => BudgetAccount;
}

/**
 * A client that may read data through its own rules, mapping or boot files has an account for its address. All other
 * clients, including those with the rules of an address range, are charged by their IPv4 address or their IPv6 /64, in
 * which one guest could use any address. A client that may see nothing has the rank `stranger`.
 */
export function accountOf(client: Client, sharesConnection = false): BudgetAccount {
  const { name } = client;
  if (name === null) return { name: '', rank: 'stranger', sharesConnection };
  const standing = client.standing();
  if (standing === 'own') return { name, rank: 'client', sharesConnection };
  const subnet = inNetwork(subnetOf(addressOf(name)), networkNameOf(name));
  return { name: subnet, rank: standing === 'none' ? 'stranger' : 'client', sharesConnection };
}

export function createBudgetAccounts(parts: {
  readonly clients: Clients;
  readonly callers: AddressCallers;
}): BudgetAccounts {
  const { clients, callers } = parts;
  return {
    ofRequest: (request) => accountOf(clients.of(callers.identify(request).client)),
    ofConnection: (peerAddress, network) =>
      network === undefined && callers.isProxy(peerAddress)
        ? { name: peerAddress, rank: 'proxy' }
        : accountOf(clients.of(callers.peer(peerAddress, network))),
  };
}
