import { DEFAULT_NETWORK, type StateView } from '@metad/kv-store/internal';
import type { Sender } from '../../core/http/api-request.ts';
import { inNetwork, NETWORK_NAME } from '../../core/http/client-name.ts';
import { readAddress } from '../../core/http/ip-address.ts';
import { NOT_FOUND, type Problem } from '../../core/http/problem.ts';
import type { MetadSettings } from '../../core/settings.ts';
import {
  AddressCallers,
  type Caller,
  isForwarded,
  refusedProxy,
  UNTRUSTED_HOP,
} from '../../core/view/caller.ts';
import type { Feed } from '../../core/view/feed.ts';
import { readOwner } from '../../core/view/owners.ts';
import { isProxyOf, type Networks } from '../networks/networks.ts';
import { GUEST_FORWARDED_HEADER, MARK_HEADER } from '../records/gateway-protocol.ts';
import type { Gateways } from '../records/gateways.ts';
import { isOtherVm } from '../records/tenant-rule.ts';
import { findInstance, INSTANCE_HEADER, isSigned } from './neutron.ts';

const NETWORK_HEADER = 'x-metad-network';
const FORWARDED_HEADER = 'x-forwarded-for';

const UNSIGNED: Problem = {
  reason: 'forbidden',
  message:
    "X-Instance-ID-Signature is not accepted; the nodes need Neutron's secret in --neutron_secret_file",
};

const PROXY_AT_LISTENER = refusedProxy(
  "a listener of --network_listen accepts no forwarded request; add the proxy to the network's proxies, and let it connect to --listen",
);

/** For a VM with the MAC address of another VM's enrolled host. It is not `NOT_FOUND` itself, so no long poll stays open. */
const OTHER_VM: Problem = { ...NOT_FOUND };

interface CallerParts {
  readonly feed: Feed;
  readonly networks: Networks;
  readonly gateways: Gateways;
  readonly settings: MetadSettings;
  readonly onUntrustedProxy?: (() => void) | undefined;
  readonly onUnidentified?: ((peer: string, reason: string) => void) | undefined;
}

/**
 * Identifies the client of each request to the metadata port. It knows the listeners of networks, the trusted proxies,
 * gateways and Neutron's signature. Rules, mappings, session tokens, budgets and long polls see only the resulting
 * client name.
 *
 * A request whose headers specify a network or an instance is never served as another client. Nothing falls back from one
 * network to another.
 */
export class Callers extends AddressCallers {
  readonly #parts: CallerParts;
  readonly #listeners = new Set<string>();
  #secrets: readonly string[] = [];

  /** Throws a RangeError for an invalid setting. */
  constructor(parts: CallerParts) {
    super(parts.settings);
    this.#parts = parts;
    this.setNeutronSecrets(parts.settings.neutronSecrets ?? []);
  }

  setNeutronSecrets(secrets: readonly string[]): void {
    if (secrets.includes(''))
      throw new RangeError(
        'neutronSecrets: an empty secret is not allowed, because anybody could sign requests with it',
      );
    this.#secrets = secrets;
  }

  get hasNeutronSecret(): boolean {
    return this.#secrets.length > 0;
  }

  /** Notes that this node has a port whose clients are all in this network. */
  addListener(network: string): void {
    this.#listeners.add(network);
  }

  hasListener(network: string): boolean {
    return this.#listeners.has(network);
  }

  /** Whether a gateway may serve NICs of this network. It reads the keys of all gateways. */
  hasGateway(view: StateView, network: string): boolean {
    return this.#parts.gateways.serves(view, network);
  }

  /**
   * Finds the client that sent a request. This is in the path of every read. The first case that applies decides:
   * - On the connection of a gateway, the client is the NIC that it specifies. No other connection can specify a NIC.
   * - Neutron's `X-Instance-ID` specifies a host.
   * - At the listener of a network, the client is the peer.
   * - `X-Metad-Network` specifies a network other than the default. The peer must be one of its proxies.
   * - `X-Forwarded-For` specifies the client if the peer is a trusted proxy, or a proxy of the default network. A proxy of
   *   only other networks must specify its network.
   * - Otherwise the client is the peer, unless the request is forwarded.
   */
  override identify(request: Sender): Caller {
    if (request.gatewayKey !== undefined) return this.#identifyNic(request, request.gatewayKey);
    const { networks } = this.#parts;
    if (request.header(INSTANCE_HEADER) !== undefined) return this.#identifyInstance(request);
    const { peerAddress = '', network: listener } = request;
    // The addresses on a network's listener are the tenant's choice, so none of them is a proxy.
    if (listener !== undefined)
      return isForwarded(request)
        ? PROXY_AT_LISTENER
        : { client: this.peer(peerAddress, listener), via: 'connection' };
    const assertedNetwork = request.header(NETWORK_HEADER) ?? DEFAULT_NETWORK;
    const forwardedFor = request.header(FORWARDED_HEADER);
    if (assertedNetwork !== DEFAULT_NETWORK)
      return this.#identifyBehindProxy(peerAddress, assertedNetwork, forwardedFor);
    const caller = super.identify(request);
    if (forwardedFor === undefined || caller.via === 'forwarded') return caller;
    const namedAt = this.#parts.feed.version;
    if (networks.hasProxy(peerAddress) || this.#isProxyOf(assertedNetwork, peerAddress))
      return this.#identifyBehindProxy(peerAddress, assertedNetwork, forwardedFor);
    return { ...caller, namedBy: 'networks', namedAt };
  }

  /** Tells the log about a proxy that may be set up wrongly. Call it once for each request. */
  logProxyProblems(request: Sender, { via, fault }: Caller): void {
    const { onUnidentified, onUntrustedProxy } = this.#parts;
    if (fault === undefined) return;
    onUnidentified?.(this.peer(request.peerAddress, request.network) ?? '', fault);
    if (via === 'connection') onUntrustedProxy?.();
  }

  override isProxy(peerAddress: string): boolean {
    return super.isProxy(peerAddress) || this.#parts.networks.hasProxy(peerAddress);
  }

  /**
   * Whether the client itself made the request. False if the client only forwards the request of somebody else, as an
   * open proxy does.
   */
  isFromClientItself(request: Sender, { via }: Caller): boolean {
    const forwardedFor = request.header(FORWARDED_HEADER);
    if (via === 'gateway') return (forwardedFor ?? request.header(GUEST_FORWARDED_HEADER)) === undefined;
    // `identify` has refused a request that an unknown proxy has forwarded.
    return via === 'forwarded' || via === 'proxy' || forwardedFor === undefined;
  }

  /**
   * Whether Neutron has signed the caller's instance id, or a gateway reports the UUID of the VM that the host is for. A
   * session token would prove nothing, because a node issues it to whoever has the address.
   */
  isKnownMachine({ client, via, uuid, refusal }: Caller): boolean {
    if (via === 'neutron') return true;
    if (client === null || uuid === undefined || refusal !== undefined) return false;
    const holder = this.#parts.gateways.holders.get(client);
    if (holder === null) return false;
    if (holder.uuid !== undefined) return holder.uuid === uuid;
    return this.#parts.feed.read(
      (view) => view.registry().host(holder.host)?.instanceId.toLowerCase() === uuid,
    );
  }

  #isProxyOf(network: string, peerAddress: string): boolean {
    return isProxyOf(this.#parts.networks.get(network), peerAddress);
  }

  #identifyBehindProxy(peerAddress: string, network: string, forwardedFor = ''): Caller {
    const namedAt = this.#parts.feed.version;
    const unidentified = (fault: string): Caller => ({
      client: null,
      via: 'proxy',
      namedBy: 'networks',
      namedAt,
      fault,
    });
    if (!NETWORK_NAME.test(network))
      return unidentified('X-Metad-Network is not a single valid network name');
    if (!this.#isProxyOf(network, peerAddress))
      return unidentified(`the sender is not in the "proxies" of the network ${network}`);
    // Only one element is accepted, because a guest may have the address of a proxy.
    if (forwardedFor.includes(',')) return { ...UNTRUSTED_HOP, via: 'proxy', namedBy: 'networks', namedAt };
    const address = readAddress(forwardedFor.trim());
    if (address === null) return unidentified('X-Forwarded-For is not an address');
    return { client: inNetwork(address, network), via: 'proxy', namedBy: 'networks', namedAt };
  }

  /**
   * Sets no `namedBy`, although a write can revoke the key. A revoked key closes the connection instead, because a response
   * would make the guest believe that it has lost its host.
   */
  #identifyNic(request: Sender, fingerprint: string): Caller {
    const { gateways } = this.#parts;
    const named = gateways.findNic(request, fingerprint);
    if (named.type === 'problem')
      return { client: null, via: 'gateway', refusal: named.problem, fault: named.problem.message };
    const { client, uuid } = named.value;
    return isOtherVm(gateways.holders.get(client), uuid, request.header(MARK_HEADER))
      ? { ...named.value, refusal: OTHER_VM }
      : named.value;
  }

  #identifyInstance(request: Sender): Caller {
    const source = { via: 'neutron', namedBy: 'instance', namedAt: this.#parts.feed.version } as const;
    const unidentified = (refusal: Problem, fault: string): Caller => ({
      client: null,
      ...source,
      refusal,
      fault,
    });
    if (request.network !== undefined)
      return unidentified(
        UNSIGNED,
        'the request arrived on a listener for a single network, and such a listener does not accept X-Instance-ID',
      );
    if (this.#secrets.length === 0)
      return unidentified(
        UNSIGNED,
        'this node has no neutron_secret, so it cannot verify X-Instance-ID-Signature',
      );
    if (!isSigned(request, this.#secrets))
      return unidentified(UNSIGNED, 'X-Instance-ID is not signed with neutron_secret');
    // One transaction: the address may have its next owner a moment later.
    return this.#parts.feed.read((view) => {
      const found = findInstance(view, request);
      if (found.type === 'problem') return unidentified(NOT_FOUND, found.problem.message);
      return { client: found.value, ...source, owner: readOwner(view, found.value) };
    });
  }
}
