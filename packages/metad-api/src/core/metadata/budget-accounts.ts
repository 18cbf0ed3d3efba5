import { networkNameOf } from '@metad/kv-store/internal';
import type { BudgetAccountOf } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { addressOf, inNetwork } from '../http/client-name.ts';
import { subnetOf } from '../http/ip-address.ts';
import type { AddressCallers } from '../view/caller.ts';
import type { Entitlements } from '../view/entitlement-cache.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { RecordCache } from '../view/record-cache.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';

/** Finds the budget account that a request or a connection of the metadata port is charged to. */
export interface BudgetAccounts {
  /** The account of the client that sent a request. Behind a trusted proxy, the client is charged and not the proxy. */
  readonly ofRequest: BudgetAccountOf;
  /** The account of the peer of a connection: a client or a proxy. `network` is set for the listener of one network. */
  readonly ofConnection: (peerAddress: string, network?: string) => BudgetAccount;
}

const UNIDENTIFIED: BudgetAccount = { name: '', rank: 'stranger' };

/**
 * A client that may read data through its own rules, mapping or boot files has an account for its address. All other
 * clients, including those with the rules of an address range, are charged by their IPv4 address or their IPv6 /64, in
 * which one guest could use any address. A client that may see nothing has the rank `stranger`.
 */
export function createBudgetAccounts(parts: {
  readonly feed: ChangeFeed;
  readonly entitlements: Entitlements;
  readonly callers: AddressCallers;
  readonly maxRecords: number;
}): BudgetAccounts {
  const { feed, entitlements, callers } = parts;

  // Most guests open a connection for each read, and there may be more guests than cached entitlements (compiled rules
  // and mappings). The result of this check therefore has a larger cache of its own.
  const hasOwnAccess = new RecordCache({
    feed,
    maxEntries: parts.maxRecords,
    changedBy: ['owner', 'mapping', 'rules'],
    load(view, client) {
      const ofSelf = entitlements.forSelf(view, client);
      // The entitlement from `forSelf` may not include the boot files.
      const entitlement = seesAnything(ofSelf) ? ofSelf : entitlements.in(view, client);
      return seesAnything(entitlement) && entitlement.range === undefined;
    },
  });

  const accountOf = (client: string | null): BudgetAccount => {
    if (client === null) return UNIDENTIFIED;
    if (hasOwnAccess.get(client)) return { name: client, rank: 'client' };
    const rank = seesAnything(entitlements.current(client)) ? 'client' : 'stranger';
    return { name: inNetwork(subnetOf(addressOf(client)), networkNameOf(client)), rank };
  };
  return {
    ofRequest: (request) => accountOf(callers.identify(request).client),
    ofConnection: (peerAddress, network) =>
      network === undefined && callers.isProxy(peerAddress)
        ? { name: peerAddress, rank: 'proxy' }
        : accountOf(callers.peer(peerAddress, network)),
  };
}

function seesAnything({ access, boot }: Entitlement): boolean {
  return access?.allowsAnything || boot !== undefined;
}
