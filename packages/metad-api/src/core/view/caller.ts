import type { Version } from '@metad/kv-store';
import { DEFAULT_NETWORK } from '@metad/kv-store/internal';
import type { Sender } from '../http/api-request.ts';
import { inNetwork } from '../http/client-name.ts';
import { TrustedProxies } from '../http/ip-address.ts';
import type { Problem } from '../http/problem.ts';
import type { MetadSettings } from '../settings.ts';
import type { Owner } from './owners.ts';

/** The sender of a request to the metadata port. */
export interface Caller {
  /**
   * The client: `ADDRESS` or `ADDRESS@NETWORK`. Behind a gateway the address is a MAC address. Null if the sender can't
   * be identified; it then sees no data.
   */
  readonly client: string | null;
  /**
   * How the client was identified:
   * - `connection`: by the peer address.
   * - `forwarded`: by `X-Forwarded-For` from one of the `trusted_proxies`.
   * - `proxy`: by the headers of one of a network's `proxies`.
   * - `neutron`: by the instance id that OpenStack's metadata proxy has signed.
   * - `gateway`: by the NIC that a gateway reports.
   */
  readonly via: 'connection' | 'forwarded' | 'proxy' | 'neutron' | 'gateway';
  /** Only behind a gateway: the gateway's name. */
  readonly gateway?: string;
  /**
   * Only behind a gateway: the IP address that the guest used. The guest chooses it, so it must not be trusted for any
   * decision.
   */
  readonly guestAddress?: string;
  /** Only behind a gateway: the hypervisor's name for the VM. Users choose it, so it can be any text. */
  readonly vm?: string;
  /** Only behind a gateway: the UUID of the VM. */
  readonly uuid?: string;
  /**
   * Set if a write can cause the same request to be attributed to another client. With `networks`, a change of a
   * network's settings can have that effect. With `instance`, a change of a host's instance id can also have it.
   */
  readonly namedBy?: 'networks' | 'instance';
  /** Set with `namedBy`: the client was identified in the state of this version, or of a later one. */
  readonly namedAt?: Version;
  /** The owner of the address. Set only if the request specifies an instance, and read in the same transaction. */
  readonly owner?: Owner | null;
  /** Set if the request must be refused at once. Only an unknown instance may instead wait for its registration. */
  readonly refusal?: Problem;
  /** Why the sender can't be identified, for the log. */
  readonly fault?: string;
}

/** Whether a proxy has sent the request. Such a request must never get the data of the proxy's own address. */
export function isForwarded(request: Sender): boolean {
  return (
    (request.header('x-forwarded-for') ?? request.header('forwarded') ?? request.header('x-real-ip')) !==
    undefined
  );
}

export function refusedProxy(message: string): Caller {
  return { client: null, via: 'connection', refusal: { reason: 'forbidden', message }, fault: message };
}

const UNTRUSTED_PROXY = refusedProxy(
  "a forwarded request needs X-Forwarded-For from a trusted proxy; set --xff and --trusted_proxies on the nodes, or add the proxy to its network's proxies",
);

export const UNTRUSTED_HOP = refusedProxy(
  'X-Forwarded-For shows that a machine which is not a trusted proxy has forwarded this request; list every proxy on the way, or send the request without that header',
);

/**
 * Identifies callers as the original Metad does: by the peer address, or by `X-Forwarded-For` from a trusted proxy.
 * `vm/callers` extends this class with networks, gateways and OpenStack.
 */
export class AddressCallers {
  readonly #proxies: TrustedProxies;

  constructor(settings: MetadSettings) {
    this.#proxies = new TrustedProxies(settings);
  }

  identify(request: Sender): Caller {
    const { peerAddress = '' } = request;
    const forwardedFor = request.header('x-forwarded-for');
    if (forwardedFor !== undefined && this.#proxies.has(peerAddress))
      return this.#proxies.hasAllForwarders(forwardedFor)
        ? { client: this.#proxies.clientIp(peerAddress, forwardedFor), via: 'forwarded' }
        : UNTRUSTED_HOP;
    return isForwarded(request) ? UNTRUSTED_PROXY : { client: this.peer(peerAddress), via: 'connection' };
  }

  /** The client at the other end of a connection. */
  peer(peerAddress: string | undefined, listener = DEFAULT_NETWORK): string | null {
    const address = this.#proxies.clientIp(peerAddress);
    return address && inNetwork(address, listener);
  }

  /** Whether a connection to the metadata port carries the requests of many clients. */
  isProxy(peerAddress: string): boolean {
    return this.#proxies.has(peerAddress);
  }
}
