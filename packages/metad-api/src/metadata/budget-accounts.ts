import type { StateView } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { Callers } from '../hosts/callers.ts';
import { RecordCache } from '../hosts/record-cache.ts';
import type { BudgetAccountOf } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { addressOf, inNetwork } from '../http/client-name.ts';
import { networkOf } from '../http/ip-address.ts';
import { type ClientProfile, type ClientProfiles, profileAt } from '../view/client-profiles.ts';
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
 * A client with access of its own has an account for its address. All other clients, including those of a range, count
 * by their IPv4 address or their IPv6 /64, in which one machine could use any address.
 */
export function createBudgetAccounts(parts: {
  readonly feed: ChangeFeed;
  readonly profiles: ClientProfiles;
  readonly callers: Callers;
  readonly maxRecords: number;
}): BudgetAccounts {
  const { feed, profiles, callers } = parts;

  const atOf = (view: StateView) => ({
    view,
    version: view.version(),
    changesKnownTo: feed.publishedVersion,
  });
  const profileIn = (view: StateView, host: string): ClientProfile => profileAt(profiles, host, atOf(view));
  // Most guests open a connection for each read, and a fleet has more of them than there are cached profiles.
  const ownAccess = new RecordCache({
    feed,
    maxEntries: parts.maxRecords,
    changedBy: ['owner', 'mapping', 'rules'],
    load(view, host) {
      const ofSelf = profiles.forSelf(view, host, atOf(view));
      // The profile from `forSelf` may lack the boot files.
      const profile = seesAnything(ofSelf) ? ofSelf : profileIn(view, host);
      return seesAnything(profile) && profile.range === undefined;
    },
  });

  const accountOf = (host: string | null): BudgetAccount => {
    if (host === null) return UNIDENTIFIED;
    if (ownAccess.get(host)) return { name: host, rank: 'client' };
    const at = { version: feed.version, changesKnownTo: feed.publishedVersion };
    const profile = profiles.known(host, at) ?? feed.read((view) => profileIn(view, host));
    const rank = seesAnything(profile) ? 'client' : 'stranger';
    return { name: inNetwork(networkOf(addressOf(host)), networkNameOf(host)), rank };
  };
  return {
    ofRequest: (request) => accountOf(callers.identify(request).client),
    ofConnection: (peerAddress, network) =>
      network === undefined && callers.isProxy(peerAddress)
        ? { name: peerAddress, rank: 'proxy' }
        : accountOf(callers.peer(peerAddress, network)),
  };
}

function seesAnything({ access, boot }: ClientProfile): boolean {
  return access?.allowsAnything || boot !== undefined;
}
