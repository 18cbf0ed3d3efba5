import { networkNameOf } from '@metad/kv-store/internal';
import type { Callers } from '../hosts/callers.ts';
import type { ClaimantOf } from '../http/api-request.ts';
import type { Claimant } from '../http/budget.ts';
import { addressOf, inNetwork } from '../http/client-name.ts';
import { networkOf } from '../http/ip-address.ts';
import { type ClientProfiles, profileAt } from '../view/client-profiles.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';

/** Finds the client whose budgets are charged on the metadata port. */
export interface Claimants {
  /** The client that sent a request, possibly through proxies. */
  readonly ofRequest: ClaimantOf;
  /** The peer of a connection: a client or a proxy. `network` is that of its listener, if it has one. */
  readonly ofConnection: (peerAddress: string, network?: string) => Claimant;
}

const UNIDENTIFIED: Claimant = { name: '', rank: 'stranger' };

/** A client with access of its own counts by its address. Others count by their IPv6 subnet, where they could use any address. */
export function createClaimants(parts: {
  readonly feed: ChangeFeed;
  readonly profiles: ClientProfiles;
  readonly callers: Callers;
}): Claimants {
  const { feed, profiles, callers } = parts;

  const claimantOf = (host: string | null): Claimant => {
    if (host === null) return UNIDENTIFIED;
    const at = { version: feed.version, changesKnownTo: feed.deliveredVersion };
    const { access, boot, range } =
      profiles.known(host, at) ??
      feed.read((view, version) => profileAt(profiles, host, { ...at, view, version }));
    const rank = access?.allowsAnything || boot !== undefined ? 'client' : 'stranger';
    if (rank === 'client' && range === undefined) return { name: host, rank };
    return { name: inNetwork(networkOf(addressOf(host)), networkNameOf(host)), rank };
  };
  return {
    ofRequest: (request) => claimantOf(callers.identify(request).client),
    ofConnection: (peerAddress, network) =>
      network === undefined && callers.isProxy(peerAddress)
        ? { name: peerAddress, rank: 'proxy' }
        : claimantOf(callers.peer(peerAddress, network)),
  };
}
