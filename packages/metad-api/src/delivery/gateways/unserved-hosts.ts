import type { StateView } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { addressOf } from '../../http/client-name.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { HeardGateways, Sender } from './heard-gateways.ts';

/** Tenants may use the same MAC address. It is looked up in this many networks. */
const MAX_NETWORKS = 16;

interface Owner {
  readonly name: string;
  readonly addresses: readonly string[];
}

/**
 * Finds the hosts whose VM runs on a hypervisor, but has no served NIC, as after its network was withdrawn. Their requests
 * never reach a node, so only the gateways' reports show that.
 */
export class UnservedHosts {
  readonly #feed: ChangeFeed;
  readonly #gateways: HeardGateways;
  readonly #owners = new WeakMap<Sender, readonly Owner[]>();

  constructor(feed: ChangeFeed, gateways: HeardGateways) {
    this.#feed = feed;
    this.#gateways = gateways;
  }

  /** Looks up the hosts of all NICs that are not served. */
  *update(): Steps<void> {
    const meter = new StepMeter();
    for (const sender of [...this.#gateways.senders.values()].flat()) {
      const owners: Owner[] = [];
      for (const { mac, network } of sender.report?.body.unserved ?? []) {
        if (!this.#feed.isLive) return;
        const found = this.#feed.read((view) => ownersOf(view, mac, network));
        owners.push(...found);
        if (meter.shouldYieldAfter((1 + 2 * found.length) * QUERY_COST)) yield;
      }
      this.#owners.set(sender, owners);
    }
  }

  /** Names the hosts that the last update has found at these senders, unless some gateway serves them now. */
  at(senders: readonly Sender[]): string[] {
    return senders
      .flatMap((one) => (this.#gateways.isRecent(one.confirmedAt) && this.#owners.get(one)) || [])
      .filter(({ addresses }) => this.#gateways.find(addresses).length === 0)
      .map(({ name }) => name);
  }
}

/** `network` is empty if the gateway does not know it. */
function ownersOf(view: StateView, mac: string, network: string): Owner[] {
  const registry = view.registry();
  return registry
    .names('address', { prefix: mac, limit: MAX_NETWORKS })
    .filter((client) => addressOf(client) === mac && (network === '' || networkNameOf(client) === network))
    .flatMap((client) => registry.binding(client)?.host ?? [])
    .map((name) => ({ name, addresses: registry.host(name)?.addresses ?? [] }));
}
