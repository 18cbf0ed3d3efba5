import { networkNameOf } from '@metad/kv-store/internal';
import { SESSION_MODES } from '@metad/kv-store/internal/vm';
import { isProxyOf, type Network, parseNetwork } from '../../networks/networks.ts';
import { NEUTRON, type TokenAndProxy } from '../../request-log/client-record.ts';
import { findMode, type Mode, type RecordModes, type SessionPolicy } from '../../sessions/policy.ts';

/**
 * The settings of sessions and networks in one state: the present one, an earlier one, or that after a previewed write.
 */
export interface AdmissionState {
  /** The stored text of a network's settings, or of a host's session mode; null if there is none. */
  record(kind: 'network' | 'session', name: string): string | null;
  readonly policy: SessionPolicy;
}

/** An address, with the name of the host that has it. */
export interface Guest {
  /** The address and its network: `10.0.0.5@red`, or `10.0.0.5` in the default network. */
  readonly client: string;
  readonly host: string | null;
}

/**
 * Decides whether the metadata port would admit a request under some settings, by its session token and its proxy. It
 * does not look at mappings and rules. The preview of a write (`reach/`) and the check of a rollout (`rollout/`) each
 * make one for the settings before the write and one for those after it, and compare their results.
 */
export class Admission {
  readonly #state: AdmissionState;
  readonly #networks = new Map<string, Network>();
  readonly #modes: RecordModes<string | null> = {
    ofHost: (host) => {
      const text = host === null ? null : this.#state.record('session', host);
      return SESSION_MODES.find((mode) => mode === text);
    },
    ofNetwork: (name) => this.network(name).session,
  };

  constructor(state: AdmissionState) {
    this.#state = state;
  }

  /**
   * Returns the reason why a read with this token and proxy is refused, or null if it is admitted. Any token is treated as
   * valid.
   */
  refusal(guest: Guest, { hasToken, proxy }: TokenAndProxy): string | null {
    const name = networkNameOf(guest.client);
    if (proxy === NEUTRON) {
      if (!this.network(name).neutron) return `the network ${name} does not accept Neutron's proxy`;
    } else if (proxy !== null && !isProxyOf(this.network(name), proxy))
      return `${proxy} is not in the "proxies" of the network ${name}`;
    return hasToken || this.modeOf(guest) !== 'required'
      ? null
      : 'a session token is required, and the request has none';
  }

  /** Returns the session mode that applies to a guest. The mode `required` refuses reads without a session token. */
  modeOf({ client, host }: Guest): Mode {
    return findMode(this.#state.policy, this.#modes, client, host);
  }

  network(name: string): Network {
    return this.#networks.getOrInsertComputed(name, () => parseNetwork(this.#state.record('network', name)));
  }
}
