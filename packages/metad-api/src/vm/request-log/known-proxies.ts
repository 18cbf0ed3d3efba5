import { DEFAULT_NETWORK, isMacClient, networkNameOf } from '@metad/kv-store/internal';
import type { Sender } from '../../core/http/api-request.ts';
import { addressOf, inNetwork } from '../../core/http/client-name.ts';
import { readAddress } from '../../core/http/ip-address.ts';
import type { Caller } from '../../core/view/caller.ts';
import type { Feed } from '../../core/view/feed.ts';
import { INSTANCE_HEADER } from '../callers/neutron.ts';

/** The maximum number of remembered pairs of a proxy and a network. Beyond it, all are forgotten. */
const MAX_PAIRS = 100_000;

/** The guest that the headers of a proxy name, in a request for which the proxy was not accepted. */
export interface AssertedClient {
  readonly client: string;
  readonly cause: 'proxy' | 'neutron';
}

/**
 * The proxies through which this node has served registered guests. If such a proxy is no longer accepted, its requests
 * have no identified client, but their headers still tell which guest is refused. The headers of any other sender don't
 * qualify, because anybody can forge them.
 */
export class KnownProxies {
  readonly #feed: Feed;
  /** By the peer address of each proxy: the networks in which it has had guests served. */
  readonly #networks = { proxy: new Map<string, Set<string>>(), neutron: new Map<string, Set<string>>() };
  #pairs = 0;

  constructor(feed: Feed) {
    this.#feed = feed;
  }

  noteServed({ peerAddress }: Sender, { client, via }: Caller): void {
    if ((via !== 'proxy' && via !== 'neutron') || client === null || peerAddress === undefined) return;
    const network = networkNameOf(client);
    if (this.#networks[via].get(peerAddress)?.has(network)) return;
    if (this.#pairs === MAX_PAIRS) {
      for (const known of Object.values(this.#networks)) known.clear();
      this.#pairs = 0;
    }
    this.#pairs += 1;
    this.#networks[via].set(
      peerAddress,
      (this.#networks[via].get(peerAddress) ?? new Set<string>()).add(network),
    );
  }

  /**
   * Returns the guest that a request specifies, if it came through a known proxy and was not accepted as that guest's.
   * Otherwise null.
   */
  findAssertedClient(request: Sender, { client, via }: Caller): AssertedClient | null {
    if (this.#pairs === 0 || request.network !== undefined || client !== null || via === 'gateway')
      return null;
    const cause = via === 'neutron' ? via : 'proxy';
    const networks = this.#networks[cause].get(request.peerAddress ?? '');
    if (networks === undefined) return null;
    const forwardedFor = request.header('x-forwarded-for') ?? '';
    const address = readAddress(forwardedFor.slice(forwardedFor.lastIndexOf(',') + 1).trim());
    const network = request.header('x-metad-network') ?? DEFAULT_NETWORK;
    const namedClients =
      cause === 'neutron' ? this.#addressesOfInstance(request) : address ? [inNetwork(address, network)] : [];
    const clientsInServedNetworks = namedClients.filter((one) => networks.has(networkNameOf(one)));
    const asserted =
      clientsInServedNetworks.find((one) => addressOf(one) === address) ?? clientsInServedNetworks[0];
    return asserted === undefined ? null : { client: asserted, cause };
  }

  #addressesOfInstance(request: Sender): readonly string[] {
    return this.#feed.read((view) => {
      const registry = view.registry();
      const [name] = registry.hostsBy('instance', request.header(INSTANCE_HEADER) ?? '', { limit: 1 });
      const host = name === undefined ? undefined : registry.host(name);
      return host?.addresses.filter((address) => !isMacClient(address)) ?? [];
    });
  }
}
